#include "undo/value_diff/document.hpp"

#include <utility>

#include "base/byte_reader.hpp"

namespace paxledger::value_diff {
namespace {

void append_content(std::string& out, const Node& node) {
  append_varint_sized(out, node.text);
  append_varint(out, node.children.size());
  for (const Node& child : node.children) {
    append_varint_sized(out, child.name);
    append_content(out, child);
  }
}

}  // namespace

void Node::conceal(Kind as) {
  std::string content;
  append_content(content, *this);
  kind = as;
  text = std::move(content);
  children.clear();
}

}  // namespace paxledger::value_diff
