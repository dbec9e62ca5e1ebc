// Parses JSON that nobody has checked into a tree that keeps what was written.
//
// The library's own tree rounds numbers, drops repeated names, and has no limits. This one keeps
// the digits of each number, and all members in their order. It stops at the caller's limits, so
// code that walks the tree may recurse.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace paxledger::json {

struct Node {
  enum class Kind : std::uint8_t { null, boolean, number, string, array, object };

  Kind kind = Kind::null;
  // The node's text in the input. For an array or an object, only the opening bracket.
  std::string_view source;
  std::string name;    // Only a member of an object has a name.
  std::string string;  // The escapes are resolved.
  std::vector<Node> children;
};

struct Tree {
  Node root;  // incomplete unless ok()
  std::size_t node_count = 0;
  bool is_too_complex = false;
  std::string error;  // where the syntax is wrong

  [[nodiscard]] bool ok() const { return !is_too_complex && error.empty(); }
};

// A node may be inside of `depth_max` others. The text must outlive the result.
[[nodiscard]] Tree parse_tree(std::string_view text, std::size_t nodes_max, std::size_t depth_max);

}  // namespace paxledger::json
