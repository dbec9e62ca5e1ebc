#include "network/config/yaml_section.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <list>
#include <numeric>
#include <set>

#include "base/bytes.hpp"
#include "base/text.hpp"
#include "network/config/letters.hpp"
#include "network/config/pasted_marks.hpp"
#include "network/config/quantities.hpp"
#include "network/config/typed_path.hpp"

namespace paxledger::config {
namespace {

std::size_t edit_distance(std::string_view a, std::string_view b) {
  std::vector<std::size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), std::size_t{0});
  for (std::size_t i = 1; i <= a.size(); ++i) {
    std::size_t diagonal = row[0];
    row[0] = i;
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const std::size_t replaced = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
      diagonal = row[j];
      row[j] = std::min({replaced, row[j] + 1, row[j - 1] + 1});
    }
  }
  return row[b.size()];
}

std::string list_of(const std::vector<std::string_view>& known) {
  std::string text;
  for (const std::string_view key : known) {
    if (!text.empty()) text += ", ";
    text += key;
  }
  return text;
}

std::string unknown_key(const std::string& key, const YAML::Node& value, const std::string& section,
                        const std::vector<std::string_view>& keys) {
  const std::string meant = nearest(lower_ascii(key), keys);
  std::string text = "found the unknown key \"" + as_typed(key) + "\" in " + section +
                     ", expected " +
                     (meant.empty() ? "one of " + list_of(keys)
                                    : "perhaps \"" + meant + "\" (known: " + list_of(keys) + ")");
  if (value.IsNull() && key.find_first_of("0123456789") == 0) {
    text += ". Between braces a comma ends a value; write decimals with a point";
  } else if (value.IsNull() && key.find(':') != std::string::npos) {
    text += ". The colon after a key needs a space";
  }
  return text;
}

// What is hard to see in a line, and makes YAML read it in another way; or empty.
std::string_view slip_in(std::string_view line) {
  line = line.substr(0, line.find(" #"));
  const std::size_t start = std::min(line.find_first_not_of(" \t-"), line.size());
  if (line.substr(start).starts_with('#')) return {};
  const auto has = [line](std::string_view part) { return line.find(part) != line.npos; };
  if (line.starts_with("```")) return "is a fence of Markdown; remove it";
  if (line.find('\t') < start) return "is indented with a tab; YAML needs spaces";
  if (has("\xc2\xa0")) return "has a no-break space; YAML needs ordinary spaces";
  if (has("“") || has("”") || has("‘") || has("’")) {
    return "has typographic quotes; YAML needs straight ones";
  }
  const std::size_t after = line.find_first_not_of("abcdefghijklmnopqrstuvwxyz_", start);
  if (after == start || after == line.npos || after + 1 == line.size()) return {};
  if (trimmed(line.substr(after)).starts_with('=')) return "has =; YAML needs key: value";
  const bool is_tight = line[after] == ':' && line[after + 1] != ' ' && line[after + 1] != '\t';
  return is_tight ? "needs a space after the colon" : "";
}

// Describes a slip in the line with that index, or in one next to it: YAML may notice a slip early
// or late.
std::string slip_near(std::string_view text, int wanted) {
  for (int index = 0; index <= wanted + 1 && !text.empty(); ++index) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    const std::string_view slip = index >= wanted - 1 ? slip_in(line) : "";
    if (!slip.empty()) return ". Line " + std::to_string(index + 1) + " " + std::string(slip);
  }
  return {};
}

}  // namespace

std::string YamlDocument::place(const YAML::Mark& mark) const {
  if (mark.is_null()) return name_ + ":1:1";
  return name_ + ":" + std::to_string(mark.line + 1) + ":" + std::to_string(mark.column + 1);
}

void YamlDocument::fail(const YAML::Mark& mark, const std::string& text) {
  if (error_) return;
  const std::string start = name_.empty() ? "" : place(mark) + ": ";
  error_ = Error{ErrorCode::configuration, start + text + slip_near(text_, mark.line)};
}

void YamlDocument::fail_at_line_one(const std::string& text) {
  fail(YAML::Mark::null_mark(), text);
}

void YamlDocument::warn(const YAML::Mark& mark, const std::string& text) {
  warnings_.push_back({WarningKind::not_as_written, place(mark) + ": " + text});
}

void YamlDocument::advise(const YAML::Mark& mark, const std::string& text) {
  warnings_.push_back({WarningKind::advice, place(mark) + ": " + text});
}

void YamlDocument::note_empty_value(const YAML::Mark& mark, const std::string& key,
                                    const std::string& section) {
  if (empty_value_) return;
  empty_value_.emplace(mark, "found no value for \"" + key + "\" in " + section +
                                 ", expected one; for the default, remove the key");
}

void YamlDocument::refuse_empty_values() {
  if (empty_value_) fail(empty_value_->first, empty_value_->second);
}

std::string found(const YAML::Node& node) {
  switch (node.Type()) {
    case YAML::NodeType::Scalar:
      return "\"" + as_typed(node.Scalar()) + "\"";
    case YAML::NodeType::Sequence:
      return "a list";
    case YAML::NodeType::Map:
      return "a mapping";
    case YAML::NodeType::Null:
    case YAML::NodeType::Undefined:
      break;
  }
  return "nothing";
}

std::string nearest(std::string_view key, const std::vector<std::string_view>& known) {
  std::string best;
  std::size_t best_distance = std::max<std::size_t>(2, key.size() / 2) + 1;
  for (const std::string_view each : known) {
    const std::size_t distance = edit_distance(key, each);
    if (distance < best_distance) {
      best_distance = distance;
      best = each;
    }
  }
  return best;
}

std::optional<std::uint64_t> parse_count(std::string_view text) {
  std::string digits(text.substr(text.starts_with('+') ? 1 : 0));
  std::erase(digits, '_');
  if (digits.ends_with(".0")) digits.resize(digits.size() - 2);
  const bool is_hexadecimal = digits.starts_with("0x");
  const char* const last = digits.data() + digits.size();
  std::uint64_t value = 0;
  const auto [end, failure] = std::from_chars(digits.data() + (is_hexadecimal ? 2 : 0), last, value,
                                              is_hexadecimal ? 16 : 10);
  if (failure == std::errc() && end == last) return value;
  // Other fractions are refused: 1.000 can mean a thousand.
  double real = 0;
  if (digits.find_first_of("eE") == std::string::npos ||
      std::from_chars(digits.data(), last, real).ptr != last || !(real >= 1 && real <= 1e15) ||
      real != std::floor(real)) {
    return std::nullopt;
  }
  return static_cast<std::uint64_t>(real);
}

YamlSection::YamlSection(YamlDocument& document, const YAML::Node& node, std::string name,
                         std::initializer_list<std::string_view> known)
    : document_(&document), name_(std::move(name)), mark_(node.Mark()) {
  constexpr int kMergesMax = 64;  // a mapping can merge itself
  if (!node.IsDefined() || node.IsNull()) return;
  const std::vector<std::string_view> keys(known);
  // A list, because assigning a YAML::Node changes the document.
  std::list<YAML::Node> mappings{node};
  for (int merges = 0; !mappings.empty() && !document.failed(); ++merges) {
    const YAML::Node next = mappings.front();
    mappings.pop_front();
    if (merges > kMergesMax) {
      document.fail(mark_, "found a merge key (<<) without an end in " + name_ +
                               ", expected at most " + std::to_string(kMergesMax) + " merges");
    } else if (!next.IsMap()) {
      document.fail(next.Mark(), "found " + found(next) +
                                     (merges > 0 ? " to merge into " : " for ") + name_ +
                                     ", expected a mapping with the keys " + list_of(keys));
    } else {
      const auto merged = add_entries(next, keys);
      mappings.insert(mappings.begin(), merged.begin(), merged.end());
    }
  }
}

std::vector<YAML::Node> YamlSection::add_entries(const YAML::Node& node,
                                                 const std::vector<std::string_view>& keys) {
  std::vector<YAML::Node> merged;
  std::set<std::string> seen;
  for (const auto& entry : node) {
    const YAML::Mark mark = entry.first.Mark();
    if (!entry.first.IsScalar()) {
      document_->fail(mark, "found " + found(entry.first) + " as a key of " + name_ +
                                ", expected one of " + list_of(keys));
      break;
    }
    const std::string& key = entry.first.Scalar();
    if (key == "<<" && entry.second.IsSequence()) {
      for (const auto& each : entry.second) merged.push_back(each);
    } else if (key == "<<") {
      merged.push_back(entry.second);
    } else if (key.starts_with("x-")) {
      continue;
    } else if (std::ranges::find(keys, key) == keys.end()) {
      document_->fail(mark, unknown_key(key, entry.second, name_, keys));
    } else if (!seen.insert(key).second) {
      document_->fail(
          mark, "found the key \"" + key + "\" of " + name_ + " a second time, expected it once");
    } else if (!at(key) && !is_null(key)) {
      entries_.emplace_back(key, entry.second);
      if (entry.second.IsNull()) empty_keys_.emplace_back(key, mark);
      const bool is_empty =
          entry.second.IsNull() || (entry.second.IsScalar() && entry.second.Scalar().empty());
      if (is_empty) document_->note_empty_value(mark, key, name_);
    }
  }
  return merged;
}

bool YamlSection::is_null(std::string_view key) const {
  return std::ranges::any_of(
      entries_, [&](const auto& entry) { return entry.first == key && entry.second.IsNull(); });
}

std::string YamlSection::expectation(std::string_view key, std::string_view expected) const {
  return " for " + name_ + "." + std::string(key) + ", expected " + std::string(expected);
}

std::optional<YAML::Node> YamlSection::at(std::string_view key) const {
  for (const auto& [name, node] : entries_) {
    if (name == key && !node.IsNull()) return node;
  }
  return std::nullopt;
}

std::optional<YAML::Node> YamlSection::required(std::string_view key,
                                                std::string_view expected) const {
  auto node = at(key);
  if (!node) {
    const std::string missing = is_null(key) ? "found no value for \"" : "found no \"";
    document_->fail(mark_of(key), missing + std::string(key) + "\" in " + name_ + ", expected " +
                                      std::string(expected));
  }
  return node;
}

YAML::Mark YamlSection::mark_of(std::string_view key) const {
  for (const auto& [name, mark] : empty_keys_) {
    if (name == key) return mark;
  }
  for (const auto& [name, node] : entries_) {
    if (name == key) return node.Mark();
  }
  return mark_;
}

std::optional<std::string> YamlSection::scalar(std::string_view key,
                                               std::string_view expected) const {
  const auto node = at(key);
  if (!node || document_->failed()) return std::nullopt;
  if (node->IsScalar()) return node->Scalar();
  refuse(key, expected);
  return std::nullopt;
}

void YamlSection::read(std::string_view key, std::string& target) const {
  if (auto text = scalar(key, "a text")) target = std::move(*text);
}

void YamlSection::read(std::string_view key, bool& target) const {
  const auto text = scalar(key, "true or false");
  if (!text) return;
  if (!YAML::convert<bool>::decode(YAML::Node(*text), target)) refuse(key, "true or false");
}

void YamlSection::read_count(std::string_view key, std::size_t& target, std::uint64_t min,
                             std::uint64_t max) const {
  const std::string expected =
      "a whole number from " + std::to_string(min) + " to " + std::to_string(max);
  const auto text = scalar(key, expected);
  if (!text) return;
  const auto count = parse_count(*text);
  if (!count && text->find_first_of(",. '") != std::string::npos) {
    return refuse(key, expected + ", without a comma, a point or a space");
  }
  if (!count || *count < min || *count > max) return refuse(key, expected);
  target = static_cast<std::size_t>(*count);
}

void YamlSection::read_size(std::string_view key, std::size_t& target, std::uint64_t min,
                            std::uint64_t max) const {
  const std::string expected = "a size from " + format_size(min) + " to " + format_size(max);
  const auto text = scalar(key, expected);
  if (!text) return;
  const auto size = parse_size(*text, expectation(key, expected));
  if (!size) return document_->fail(mark_of(key), size.error().message);
  if (*size < min || *size > max) return refuse(key, expected);
  target = static_cast<std::size_t>(*size);
}

std::filesystem::path YamlSection::read_path(std::string_view key,
                                             const std::filesystem::path& base) const {
  if (!at(key)) return {};
  std::string text;
  read(key, text);
  const auto file =
      text.empty() ? Error{ErrorCode::configuration, "it is empty"} : configured_folder(text, base);
  if (file) return file->path;
  document_->fail(mark_of(key), "found \"" + as_typed(text) + "\"" +
                                    expectation(key, "a file's path: " + file.error().message));
  return {};
}

void YamlSection::read_duration(std::string_view key, Duration& target, Duration min,
                                Duration max) const {
  const std::string expected =
      "a duration from " + format_duration(min) + " to " + format_duration(max);
  const auto text = scalar(key, expected);
  if (!text) return;
  const auto duration = parse_duration(*text, expectation(key, expected));
  if (!duration) return document_->fail(mark_of(key), duration.error().message);
  if (*duration < min || *duration > max) return refuse(key, expected);
  target = *duration;
}

void YamlSection::refuse_pasted_marks(std::string_view key) const {
  const auto text = scalar(key, "a text");
  if (!text || !document_->has_verbatim(*text)) return;
  const auto pasted = find_pasted_mark(*text);
  if (!pasted) return;
  refuse(key, "a value without " + std::string(pasted->kind) + ". If that is meant, write it as " +
                  pasted->escape + " between double quotes");
}

void YamlSection::refuse(std::string_view key, std::string_view expected) const {
  document_->fail(mark_of(key),
                  "found " + found(at(key).value_or(YAML::Node())) + expectation(key, expected));
}

}  // namespace paxledger::config
