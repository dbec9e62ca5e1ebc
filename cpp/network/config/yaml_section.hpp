// Typed, positioned reading of a YAML document.
//
// A YamlDocument remembers the first thing that is wrong; from then on every read leaves its
// target alone, so that the code that reads a file needs no error handling between its lines.
#pragma once

#include <yaml-cpp/yaml.h>

#include <cstdint>
#include <filesystem>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "network/config/warning.hpp"

namespace paxledger::config {

class YamlDocument {
 public:
  // `name` is what messages call the document: the file's path as the user gave it. Without one,
  // errors name no place, which suits a text that a program has written.
  // `text` outlives the document.
  YamlDocument(std::string name, std::string_view text) : name_(std::move(name)), text_(text) {}

  // Keeps the first error only. Adds the likely cause if the text has one there, such as a tab.
  void fail(const YAML::Mark& mark, const std::string& text);
  void fail_at_line_one(const std::string& text);
  // Each adds a warning: of the kind `not_as_written`, and of the kind `advice`.
  void warn(const YAML::Mark& mark, const std::string& text);
  void advise(const YAML::Mark& mark, const std::string& text);
  // Remembers the first key without a value.
  void note_empty_value(const YAML::Mark& mark, const std::string& key, const std::string& section);
  // Fails if there was one. Call it last, because a key that is required has a better message.
  void refuse_empty_values();

  [[nodiscard]] bool failed() const { return error_.has_value(); }
  // Precondition: failed().
  [[nodiscard]] const Error& error() const { return *error_; }
  [[nodiscard]] const std::vector<Warning>& warnings() const { return warnings_; }
  // Whether the text has `value` as it is, and not with escapes.
  [[nodiscard]] bool has_verbatim(std::string_view value) const {
    return text_.find(value) != std::string_view::npos;
  }
  [[nodiscard]] std::string place(const YAML::Mark& mark) const;  // "file:line:column"

 private:
  std::string name_;
  std::string_view text_;
  std::optional<Error> error_;
  std::vector<Warning> warnings_;
  std::optional<std::pair<YAML::Mark, std::string>> empty_value_;  // with the message
};

// What a node is, for messages: `the list`, `"abc"`, …
[[nodiscard]] std::string found(const YAML::Node& node);

// The known key that `key` was probably meant to be; empty if none is near.
[[nodiscard]] std::string nearest(std::string_view key, const std::vector<std::string_view>& known);

// A mapping with a fixed set of keys. The constructor refuses anything else: another type, an
// unknown key (with a suggestion), a key that stands twice. A null node is an empty mapping.
// A merge key, <<, adds the entries of other mappings. Keys that begin with x- are ignored, as in
// Docker Compose: they hold anchors. The document outlives its sections.
class YamlSection {
 public:
  YamlSection(YamlDocument& document, const YAML::Node& node, std::string name,
              std::initializer_list<std::string_view> known);

  // The value under `key`, if it is there and not null.
  [[nodiscard]] std::optional<YAML::Node> at(std::string_view key) const;
  // The same, and its absence is an error.
  [[nodiscard]] std::optional<YAML::Node> required(std::string_view key,
                                                   std::string_view expected) const;

  // Whether the key is there, but without a value.
  [[nodiscard]] bool is_null(std::string_view key) const;

  // Each sets `target` if the key is there and its value is within the bounds (both inclusive).
  void read(std::string_view key, std::string& target) const;
  void read(std::string_view key, bool& target) const;
  void read_count(std::string_view key, std::size_t& target, std::uint64_t min,
                  std::uint64_t max) const;
  void read_size(std::string_view key, std::size_t& target, std::uint64_t min,
                 std::uint64_t max) const;
  void read_duration(std::string_view key, Duration& target, Duration min, Duration max) const;
  // Returns the absolute path of a file, which need not exist, or an empty one without the key.
  [[nodiscard]] std::filesystem::path read_path(std::string_view key,
                                                const std::filesystem::path& base) const;

  // Refuses a value with a typographic quote or an invisible character, unless that is escaped.
  void refuse_pasted_marks(std::string_view key) const;

  [[nodiscard]] const YAML::Mark& mark() const { return mark_; }
  // Where the value of `key` stands; where the section starts if it is not there.
  [[nodiscard]] YAML::Mark mark_of(std::string_view key) const;

 private:
  // Adds the entries whose keys are new. Returns the mappings that `node` merges.
  std::vector<YAML::Node> add_entries(const YAML::Node& node,
                                      const std::vector<std::string_view>& keys);
  // " for SECTION.KEY, expected …"
  [[nodiscard]] std::string expectation(std::string_view key, std::string_view expected) const;
  void refuse(std::string_view key, std::string_view expected) const;
  [[nodiscard]] std::optional<std::string> scalar(std::string_view key,
                                                  std::string_view expected) const;

  YamlDocument* document_;
  std::string name_;
  YAML::Mark mark_;
  std::vector<std::pair<std::string, YAML::Node>> entries_;
  // The places of keys without a value. yaml-cpp puts such a value where the next key is.
  std::vector<std::pair<std::string, YAML::Mark>> empty_keys_;
};

// A whole number as YAML writes it: 4096, 4_096, 0x1000, 1e6. Nothing for anything else.
[[nodiscard]] std::optional<std::uint64_t> parse_count(std::string_view text);

}  // namespace paxledger::config
