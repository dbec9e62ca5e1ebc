#include "undo/value_diff/text_lines.hpp"

#include <fmt/format.h>

#include <array>
#include <utility>

#include "base/text.hpp"
#include "base/utf8.hpp"
#include "cmdline/terminal/escape.hpp"
#include "cmdline/terminal/format.hpp"

namespace paxledger::value_diff {
namespace {

void add_line(TextLines& lines, std::size_t indent, const std::string& shown,
              std::string_view unshown = {}) {
  if (lines.size() < kLinesMax) {
    return lines.push_back({std::string(indent, ' ') + shown, std::string(unshown)});
  }
  if (lines.size() == kLinesMax) lines.push_back({"(further lines are not shown)"});
  lines.back().unshown.append(shown).append(unshown).push_back('\n');
}

void add_text(TextLines& lines, std::size_t indent, std::string_view text) {
  while (!text.empty()) {
    const std::string_view line = take_until(text, '\n');
    const std::string shown = terminal::escape_message(line);
    add_line(lines, indent, shown, shown == line ? "" : line);
  }
}

std::string in_quotes(std::string_view text) {
  std::string out = "\"";
  for (const char c : terminal::escape(text)) {
    if (c == '"') out += '\\';
    out += c;
  }
  return out + '"';
}

// In quotes where it could pass for something else, such as "(hidden)".
std::string yaml_string(std::string_view text) {
  constexpr std::string_view kSpecial = " \"'([{|>#&*!";
  const bool is_plain = !text.empty() && kSpecial.find(text.front()) == kSpecial.npos &&
                        !text.ends_with(' ') && !text.ends_with(':') && !text.starts_with("- ") &&
                        text.find(": ") == text.npos && terminal::escape(text) == text;
  return is_plain ? std::string(text) : in_quotes(text);
}

// For all nodes that JSON and YAML show alike. Precondition: no string, and no children.
void add_leaf(TextLines& lines, std::size_t indent, const std::string& label, const Node& node) {
  if (node.kind == Node::Kind::hidden)
    return add_line(lines, indent, label + "(hidden)", node.text);
  if (node.kind == Node::Kind::folded) return add_line(lines, indent, label + "{…}", node.text);
  if (node.kind == Node::Kind::literal) return add_line(lines, indent, label + node.text);
  add_line(lines, indent, label + (node.kind == Node::Kind::map ? "{}" : "[]"));
}

void add_json(TextLines& lines, std::size_t indent, const std::string& label, const Node& node) {
  if (node.kind == Node::Kind::string) return add_line(lines, indent, label + in_quotes(node.text));
  if (node.children.empty()) return add_leaf(lines, indent, label, node);
  const bool is_map = node.kind == Node::Kind::map;
  add_line(lines, indent, label + (is_map ? "{" : "["));
  for (const Node& child : node.children) {
    add_json(lines, indent + 2, is_map ? in_quotes(child.name) + ": " : "", child);
    if (lines.size() <= kLinesMax) lines.back().has_comma = &child != &node.children.back();
  }
  add_line(lines, indent, is_map ? "}" : "]");
}

// `label` is "NAME: ", or "- " for an item of a list.
void add_yaml(TextLines& lines, std::size_t indent, const std::string& label, const Node& node) {
  if (node.kind == Node::Kind::string) {
    const std::string& text = node.text;
    if (!is_text(text)) return add_line(lines, indent, label + describe_binary(text), text);
    if (text.find('\n') == text.npos) return add_line(lines, indent, label + yaml_string(text));
    add_line(lines, indent, label + (text.ends_with('\n') ? "|" : "|-"));
    return add_text(lines, indent + 2, text);
  }
  if (node.children.empty()) return add_leaf(lines, indent, label, node);
  const bool is_item = label == "- ";
  if (!is_item) add_line(lines, indent, label.substr(0, label.size() - 1));
  const std::size_t first = lines.size();
  for (const Node& child : node.children) {
    const bool is_map = node.kind == Node::Kind::map;
    add_yaml(lines, indent + 2, is_map ? yaml_string(child.name) + ": " : "- ", child);
  }
  if (is_item && first < kLinesMax) lines[first].shown[indent] = '-';
}

}  // namespace

TextLines lines_of_text(std::string_view text) {
  TextLines lines;
  add_text(lines, 0, text);
  return lines;
}

TextLines lines_of_json(const Node& root) {
  TextLines lines;
  add_json(lines, 0, "", root);
  return lines;
}

TextLines lines_of_yaml(const Node& root) {
  TextLines lines;
  for (const Node& child : root.children) add_yaml(lines, 0, yaml_string(child.name) + ": ", child);
  return lines;
}

bool is_text(std::string_view bytes) {
  return bytes.find('\0') == bytes.npos && utf8_length(bytes) == bytes.size();
}

std::string describe_binary(std::string_view bytes) {
  constexpr std::size_t kShownBytesMax = 32;
  static constexpr std::array<std::pair<std::string_view, std::string_view>, 7> kFormats = {{
      {"\x1f\x8b", "gzip"},
      {"\x28\xb5\x2f\xfd", "Zstandard"},
      {"PK\x03\x04", "ZIP"},
      {"\x89PNG", "PNG"},
      {"\xff\xd8\xff", "JPEG"},
      {"%PDF-", "PDF"},
      {"\xd9\xd9\xf7", "CBOR"},
  }};
  const std::string size = terminal::format_size(bytes.size());
  for (const auto& [magic, name] : kFormats) {
    if (bytes.starts_with(magic)) return fmt::format("({} data, {})", name, size);
  }
  if (bytes.size() > kShownBytesMax) return fmt::format("(binary data, {})", size);
  return fmt::format("(binary data, {}: {})", size, terminal::escape(bytes));
}

}  // namespace paxledger::value_diff
