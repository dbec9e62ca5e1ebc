#include "undo/value_diff/value_diff.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cmdline/terminal/escape.hpp"
#include "cmdline/terminal/format.hpp"
#include "core/kubernetes/stored_value.hpp"
#include "undo/value_diff/common_lines.hpp"
#include "undo/value_diff/gaps.hpp"
#include "undo/value_diff/secrets.hpp"
#include "undo/value_diff/text_lines.hpp"

namespace paxledger::value_diff {
namespace {

constexpr std::string_view kHiddenValue = "(hidden: it may hold a Secret)";

// What a value is: a document, or something that is only described, or else text.
struct Reading {
  std::optional<Node> document;
  bool has_hidden = false;  // in the document
  std::string description;
};

std::string describe_encrypted(std::string_view value) {
  const auto [provider, version, key, longest_key] = kubernetes::read_encryption(value);
  return fmt::format("(encrypted by Kubernetes with {} {}, {} {}, {})", terminal::shorten(provider),
                     terminal::shorten(version), provider == "kms" ? "plugin" : "key",
                     terminal::shorten(key), terminal::format_size(value.size()));
}

// Kubernetes notes which client owns each field. That is often longer than the rest of the object.
void fold_field_owners(Node& node) {
  const bool has_owners = node.string_at("fieldsType") == "FieldsV1";
  for (Node& child : node.children) {
    if (has_owners && child.name == "fieldsV1") child.conceal(Node::Kind::folded);
    fold_field_owners(child);
  }
}

Reading read_value(std::string_view key, std::string_view value, const Options& options) {
  if (value.empty()) return {.description = "(empty)"};
  if (kubernetes::is_encrypted(value)) return {.description = describe_encrypted(value)};
  const bool is_protobuf = kubernetes::is_protobuf(value);
  std::size_t nodes_left = kNodesMax;
  auto document = is_protobuf ? read_kubernetes(value) : read_json(value, nodes_left);
  if (is_protobuf && !document) {
    return {.description = fmt::format("(Kubernetes protobuf that is damaged or too complex, {})",
                                       terminal::format_size(value.size()))};
  }
  if (!options.show_secrets) {
    const bool is_secret = document && document->string_at("kind") == "Secret";
    if (is_key_of_secret(key) ? !is_secret : !document && may_hold_secret(value)) {
      return {.description = std::string(kHiddenValue)};
    }
  }
  if (!document) return {.description = is_text(value) ? "" : describe_binary(value)};
  const bool has_hidden = !options.show_secrets && hide_secrets(*document);
  return {std::move(document), has_hidden};
}

TextLines lines_of(std::string_view key, std::string_view value, const Options& options) {
  Reading reading = read_value(key, value, options);
  if (!reading.description.empty()) return {{std::move(reading.description), std::string(value)}};
  if (!reading.document) return lines_of_text(value);
  fold_field_owners(*reading.document);
  return (kubernetes::is_protobuf(value) ? lines_of_yaml : lines_of_json)(*reading.document);
}

// "Deployment default/web"; empty if it is no object of Kubernetes.
std::string object_name(const Node& document) {
  std::string text(document.string_at("kind"));
  if (text.empty() || !document.find("apiVersion")) return {};
  const Node* metadata = document.find("metadata");
  if (!metadata || metadata->string_at("name").empty()) return text;
  const std::string_view space = metadata->string_at("namespace");
  return fmt::format("{} {}{}{}", text, space, space.empty() ? "" : "/",
                     metadata->string_at("name"));
}

std::vector<Line> all_lines(const TextLines& before, const TextLines& after) {
  std::vector<LinePair> pairs = common_lines(before, after);
  pairs.push_back({before.size(), after.size()});
  std::vector<Line> lines;
  std::size_t x = 0;
  std::size_t y = 0;
  for (const LinePair& pair : pairs) {
    for (; x < pair.before; ++x) lines.push_back({Line::Mark::removed, before[x].text()});
    for (; y < pair.after; ++y) lines.push_back({Line::Mark::added, after[y].text()});
    if (y < after.size()) lines.push_back({Line::Mark::same, after[y].text()});
    ++x;
    ++y;
  }
  return lines;
}

}  // namespace

std::string text_of(std::string_view key, std::string_view value, const Options& options) {
  std::string text;
  for (const TextLine& line : lines_of(key, value, options)) text += line.text() + '\n';
  return text;
}

bool hides_secrets(std::string_view key, std::string_view value, const Options& options) {
  const bool may_have =
      is_key_of_secret(key) || value.find("Secret") != std::string_view::npos;  // most have not
  return !options.show_secrets && may_have && text_of(key, value) != text_of(key, value, {true});
}

std::string summary_of(std::string_view key, std::string_view value, std::size_t width,
                       const Options& options) {
  const Reading reading = read_value(key, value, options);
  const std::string name = reading.document ? object_name(*reading.document) : "";
  if (!name.empty()) return terminal::shorten(name, width);
  const std::string_view description = reading.has_hidden ? kHiddenValue : reading.description;
  if (description.empty()) return terminal::shorten(value, width);
  // The description is already escaped.
  return terminal::width(description) <= width ? std::string(description)
                                               : terminal::shorten(description, width);
}

std::vector<Line> diff_lines(std::string_view key, std::optional<std::string_view> before,
                             std::optional<std::string_view> after, const Options& options) {
  if (before == after) return {{Line::Mark::gap, "the value is the same"}};
  const std::vector<Line> lines = all_lines(before ? lines_of(key, *before, options) : TextLines(),
                                            after ? lines_of(key, *after, options) : TextLines());
  if (std::ranges::all_of(lines, [](const Line& line) { return line.mark == Line::Mark::same; })) {
    return {{Line::Mark::gap, "only white space or the encoding differs"}};
  }
  return with_gaps(lines);
}

std::vector<Line> diff_yaml(const Node& before, const Node& after) {
  return with_gaps(all_lines(lines_of_yaml(before), lines_of_yaml(after)));
}

}  // namespace paxledger::value_diff
