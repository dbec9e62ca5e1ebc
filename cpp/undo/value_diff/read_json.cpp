#include <utility>

#include "base/json/tree.hpp"
#include "undo/value_diff/document.hpp"

namespace paxledger::value_diff {
namespace {

// Takes the texts out of `parsed`, which is inside of `depth` others. Returns nothing if it is too
// deep.
std::optional<Node> node_of_json(json::Node& parsed, std::size_t depth) {
  using Kind = json::Node::Kind;
  Node node{.name = std::move(parsed.name)};
  if (parsed.kind == Kind::string) {
    node.kind = Node::Kind::string;
    node.text = std::move(parsed.string);
  } else if (parsed.kind == Kind::object || parsed.kind == Kind::array) {
    if (depth == kDepthMax) return {};
    node.kind = parsed.kind == Kind::object ? Node::Kind::map : Node::Kind::list;
  } else {
    node.kind = Node::Kind::literal;
    node.text = parsed.source == "-0" ? "0" : parsed.source;  // An integer has only one zero.
  }
  node.children.reserve(parsed.children.size());
  for (json::Node& each : parsed.children) {
    auto child = node_of_json(each, depth + 1);
    if (!child) return {};
    node.children.push_back(std::move(*child));
  }
  return node;
}

}  // namespace

std::optional<Node> read_json(std::string_view text, std::size_t& nodes_left) {
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  if (first == std::string_view::npos || (text[first] != '{' && text[first] != '[')) return {};
  if (text.find('\0') != std::string_view::npos) return {};  // The parser takes it for the end.
  json::Tree tree = json::parse_tree(text, nodes_left, kDepthMax);
  nodes_left -= tree.node_count;
  if (!tree.ok()) return {};
  return node_of_json(tree.root, 0);
}

}  // namespace paxledger::value_diff
