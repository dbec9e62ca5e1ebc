#include "base/text.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace paxledger {
namespace {

constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
constexpr std::array<std::string_view, 5> kSpaces{" ", "\t", "\r", "\n", "\xc2\xa0"};

void append_utf8(std::string& text, std::uint32_t point) {
  constexpr std::array<std::uint32_t, 4> kLeadingBits{0x00, 0xC0, 0xE0, 0xF0};
  std::size_t following = 0;
  for (const std::uint32_t limit : {0x80U, 0x800U, 0x10000U}) following += point >= limit ? 1 : 0;
  text += static_cast<char>(kLeadingBits.at(following) | point >> (6 * following));
  while (following > 0) text += static_cast<char>(0x80U | (point >> (6 * --following) & 0x3FU));
}

std::string_view without_trailing_spaces(std::string_view text) {
  for (;;) {
    const auto* const space =
        std::ranges::find_if(kSpaces, [&](std::string_view each) { return text.ends_with(each); });
    if (space == kSpaces.end()) return text;
    text.remove_suffix(space->size());
  }
}

std::vector<std::string_view> split_lines(std::string_view text) {
  std::vector<std::string_view> lines;
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::size_t end = std::min(text.find('\n', begin), text.size());
    lines.push_back(text.substr(begin, end - begin));
    begin = end + 1;
  }
  return lines;
}

}  // namespace

void TextDecoder::detect_encoding() {
  encoding_ = Encoding::utf8;
  if (pending_.starts_with("\xff\xfe")) encoding_ = Encoding::utf16_little;
  if (pending_.starts_with("\xfe\xff")) encoding_ = Encoding::utf16_big;
  if (encoding_ != Encoding::utf8) {
    pending_.erase(0, 2);
  } else if (pending_.starts_with(kByteOrderMark)) {
    pending_.erase(0, kByteOrderMark.size());
  }
}

std::string TextDecoder::take_utf16(bool is_last) {
  const std::size_t high = encoding_ == Encoding::utf16_little ? 1 : 0;
  const auto unit_at = [&](std::size_t at) {
    return std::uint32_t{static_cast<unsigned char>(pending_[at + high])} << 8U |
           static_cast<unsigned char>(pending_[at + 1 - high]);
  };
  std::string text;
  std::size_t at = 0;
  for (; at + 2 <= pending_.size(); at += 2) {
    std::uint32_t point = unit_at(at);
    const bool begins_pair = (point & 0xFC00U) == 0xD800;
    const bool has_next = at + 4 <= pending_.size();
    if (begins_pair && !has_next && !is_last) break;
    if (begins_pair && has_next && (unit_at(at + 2) & 0xFC00U) == 0xDC00) {
      at += 2;
      point = 0x10000 + ((point & 0x3FFU) << 10U | (unit_at(at) & 0x3FFU));
    }
    append_utf8(text, point);
  }
  pending_.erase(0, at);
  if (is_last && !pending_.empty()) text += '\xff';
  return text;
}

std::string TextDecoder::add(std::string_view bytes, bool is_last) {
  pending_ += bytes;
  if (encoding_ == Encoding::unknown) {
    if (pending_.size() < kByteOrderMark.size() && !is_last) return {};
    detect_encoding();
  }
  std::string text =
      encoding_ == Encoding::utf8 ? std::exchange(pending_, {}) : take_utf16(is_last);
  if (!after_return_ && text.find('\r') == std::string::npos) return text;
  std::string with_line_feeds;
  for (const char each : text) {
    if (each != '\n' || !after_return_) with_line_feeds += each == '\r' ? '\n' : each;
    after_return_ = each == '\r';
  }
  return with_line_feeds;
}

std::string decode_text(std::string_view bytes) {
  const std::string decoded = TextDecoder().add(bytes, true);
  std::string text;
  for (const std::string_view line : split_lines(decoded)) {
    text += without_trailing_spaces(line);
    text += '\n';
  }
  text.pop_back();
  return text;
}

std::vector<std::string> text_lines(std::string_view bytes) {
  const std::string text = decode_text(bytes);
  std::vector<std::string> lines;
  for (const std::string_view line : split_lines(text)) {
    if (!line.empty()) lines.emplace_back(trimmed(line));
  }
  return lines;
}

std::string first_word(std::string_view bytes) {
  const auto lines = text_lines(bytes);
  return lines.empty() ? "" : lines.front().substr(0, lines.front().find_first_of(" \t"));
}

std::string_view trimmed(std::string_view text) {
  for (;;) {
    const auto* const space = std::ranges::find_if(
        kSpaces, [&](std::string_view each) { return text.starts_with(each); });
    if (space == kSpaces.end()) return without_trailing_spaces(text);
    text.remove_prefix(space->size());
  }
}

std::vector<std::string> split(std::string_view text, char separator) {
  std::vector<std::string> parts(1);
  for (const char each : text) {
    if (each == separator) {
      parts.emplace_back();
    } else {
      parts.back() += each;
    }
  }
  return parts;
}

std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view taken = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), taken.size() + 1));
  return taken;
}

std::string lower_ascii(std::string_view text) {
  std::string lower(text);
  for (char& each : lower) {
    if (each >= 'A' && each <= 'Z') each = static_cast<char>(each - 'A' + 'a');
  }
  return lower;
}

std::string shell_word(std::string_view text) {
  constexpr std::string_view kPlain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./,:=@%+";
  if (!text.empty() && text.find_first_not_of(kPlain) == std::string_view::npos) {
    return std::string(text);
  }
  std::string word = "'";
  for (const char each : text) word += each == '\'' ? std::string("'\\''") : std::string(1, each);
  return word + "'";
}

}  // namespace paxledger
