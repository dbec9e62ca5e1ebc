// JSON and YAML as one kind of tree. Unlike the trees of their libraries, it keeps lines, repeated
// names and the spelling of numbers: version 1.10 must not become 1.1.
#pragma once

#include <vector>

#include "operations/importer/source.hpp"

namespace paxledger::importer {

struct Element {
  enum class Kind : std::uint8_t {
    string,
    literal,
    list,
    map
  };  // literal: a number, true, false or null

  Kind kind = Kind::map;
  std::uint64_t line = 1;
  std::string text;  // of a string or a literal
  std::string name;  // in a map
  std::vector<Element> children;
  bool is_unquoted = false;  // Such a string of YAML may stand for a boolean or a number.

  // The member of a map, with `lower_name` in any case; null if there is none.
  [[nodiscard]] const Element* find(std::string_view lower_name) const;
  [[nodiscard]] bool has(std::string_view lower_name) const { return find(lower_name) != nullptr; }
  [[nodiscard]] bool is_null() const { return kind == Kind::literal && text == "null"; }
  [[nodiscard]] std::string json() const;
  // What a key gets: a string without its quotes, all else as JSON.
  [[nodiscard]] std::string value() const { return kind == Kind::string ? text : json(); }
};

// Errors of both: bad_request, too_large; with the line.
[[nodiscard]] Result<Element> parse_json_document(std::string_view text,
                                                  std::uint64_t first_line = 1);
// Resolves aliases and merge keys, and leaves out empty documents.
[[nodiscard]] Result<std::vector<Element>> parse_yaml_documents(std::string_view text);

}  // namespace paxledger::importer
