#include "client/history/diff_filter.hpp"

#include <algorithm>
#include <charconv>

#include "base/try.hpp"

namespace paxledger::client {
namespace {

Error bad_pattern(const char* problem) {
  return {ErrorCode::bad_request, problem};
}

bool skip_sign(std::string_view& rest, char sign) {
  if (!rest.starts_with(sign)) return false;
  rest.remove_prefix(1);
  return true;
}

// Precondition: `rest` is not empty.
Result<std::size_t> take_pattern_byte(std::string_view& rest) {
  const bool is_escaped = skip_sign(rest, '\\');
  if (rest.empty()) return bad_pattern("it ends with a backslash");
  std::size_t byte = static_cast<unsigned char>(rest.front());
  rest.remove_prefix(1);
  if (!is_escaped) return byte;
  // The command line shows these three bytes in the same way.
  if (byte == 'n') return std::size_t{'\n'};
  if (byte == 'r') return std::size_t{'\r'};
  if (byte == 't') return std::size_t{'\t'};
  if (byte != 'x') return byte;
  const char* const digits = rest.data();
  if (rest.size() < 2 || std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2) {
    return bad_pattern("\\x needs two hexadecimal digits");
  }
  rest.remove_prefix(2);
  return byte;
}

// Reads what follows an opening bracket.
Result<std::bitset<256>> take_pattern_set(std::string_view& rest) {
  const bool is_negated = skip_sign(rest, '!') || skip_sign(rest, '^');
  std::bitset<256> bytes;
  do {
    if (rest.empty()) return bad_pattern("a [ is not closed; write \\[ for the sign itself");
    ASSIGN_OR_RETURN(first, take_pattern_byte(rest));
    std::size_t last = first;
    if (rest.size() >= 2 && rest[1] != ']' && skip_sign(rest, '-')) {
      ASSIGN_OR_RETURN(end, take_pattern_byte(rest));
      last = end;
    }
    if (last < first) return bad_pattern("a range ends before it begins");
    for (std::size_t byte = first; byte <= last; ++byte) bytes.set(byte);
  } while (!skip_sign(rest, ']'));
  return is_negated ? ~bytes : bytes;
}

Result<std::bitset<256>> take_pattern_part(std::string_view& rest) {
  if (skip_sign(rest, '*') || skip_sign(rest, '?')) return ~std::bitset<256>();
  if (skip_sign(rest, '[')) return take_pattern_set(rest);
  ASSIGN_OR_RETURN(byte, take_pattern_byte(rest));
  return std::bitset<256>(1) << byte;
}

Result<kv::ChangeKind> parse_change_kind(const std::string& name) {
  if (name == "created") return kv::ChangeKind::created;
  if (name == "changed") return kv::ChangeKind::changed;
  if (name == "deleted") return kv::ChangeKind::deleted;
  return Error{ErrorCode::bad_request, "invalid only: found \"" + printable(name) +
                                           "\", expected deleted, changed or created"};
}

}  // namespace

Result<KeyPattern> KeyPattern::parse(std::string_view text) {
  if (text.empty()) return bad_pattern("invalid pattern: must not be empty");
  KeyPattern pattern;
  pattern.text_ = text;
  for (std::string_view rest = text; !rest.empty();) {
    const bool is_star = rest.starts_with('*');
    const auto bytes = take_pattern_part(rest);
    if (!bytes) {
      return Error{ErrorCode::bad_request,
                   "invalid pattern \"" + printable(text) + "\": " + bytes.error().message};
    }
    pattern.parts_.push_back({*bytes, is_star});
  }
  return pattern;
}

std::string KeyPattern::quote(std::string_view key) {
  std::string text;
  for (const char sign : key) {
    const auto byte = static_cast<unsigned char>(sign);
    if (byte < ' ' || byte > '~') {
      text += "\\x" + to_hex(std::string_view(&sign, 1));
      continue;
    }
    if (std::string_view("*?[\\").find(sign) != std::string_view::npos) text += '\\';
    text += sign;
  }
  return text;
}

// After a mismatch only the last star takes one byte more, so no pattern takes exponential time.
bool KeyPattern::matches(std::string_view key) const {
  std::size_t part = 0;
  std::size_t after_star = 0;  // the part after the last star; 0 before the first
  std::size_t star_end = 0;    // where the bytes of that star end in the key
  for (std::size_t at = 0; at < key.size();) {
    if (part < parts_.size() && parts_[part].is_star) {
      after_star = ++part;
      star_end = at;
    } else if (part < parts_.size() && parts_[part].bytes[static_cast<unsigned char>(key[at])]) {
      ++part;
      ++at;
    } else if (after_star > 0) {
      part = after_star;
      at = ++star_end;
    } else {
      return false;
    }
  }
  while (part < parts_.size() && parts_[part].is_star) ++part;
  return part == parts_.size();
}

Result<DiffFilter> DiffFilter::parse(const std::vector<std::string>& kinds,
                                     const std::vector<std::string>& patterns) {
  DiffFilter filter;
  for (const std::string& name : kinds) {
    ASSIGN_OR_RETURN(kind, parse_change_kind(name));
    filter.only.push_back(kind);
  }
  for (const std::string& text : patterns) {
    ASSIGN_OR_RETURN(pattern, KeyPattern::parse(text));
    filter.exclude.push_back(std::move(pattern));
  }
  return filter;
}

bool DiffFilter::selects(const kv::Difference& difference) const {
  if (!only.empty() && std::ranges::count(only, difference.kind()) == 0) return false;
  return std::ranges::none_of(exclude, [&difference](const KeyPattern& pattern) {
    return pattern.matches(difference.last.key.view());
  });
}

}  // namespace paxledger::client
