// A value with a structure, whether it was JSON or protobuf.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace paxledger::value_diff {

// The readers give up beyond these limits, so all other code may recurse.
inline constexpr std::size_t kDepthMax = 100;
inline constexpr std::size_t kNodesMax = 200'000;

struct Node {
  // A literal is safe to print: a number, a time, true. The `text` of a hidden or folded node is
  // compared, but never printed.
  enum class Kind : std::uint8_t { literal, string, hidden, folded, map, list };

  Kind kind = Kind::map;
  std::string text;
  std::string name;  // in a map, where it need not be unique
  std::vector<Node> children;
  bool is_bytes = false;  // Kubernetes writes this string as base64 in JSON and YAML.

  // Makes it hidden or folded. All its content goes into `text`.
  void conceal(Kind as);

  [[nodiscard]] const Node* find(std::string_view wanted) const {
    for (const Node& child : children) {
      if (child.name == wanted) return &child;
    }
    return nullptr;
  }
  // Empty unless that member is a string.
  [[nodiscard]] std::string_view string_at(std::string_view wanted) const {
    const Node* found = find(wanted);
    return found && found->kind == Kind::string ? found->text : std::string_view();
  }
};

// An object or an array, with the order of its members and the digits of its numbers. Each node
// takes one from `nodes_left`. Nothing for other text, or beyond the limits.
[[nodiscard]] std::optional<Node> read_json(std::string_view text, std::size_t& nodes_left);

// Returns an object in Kubernetes' protobuf as kubectl would show it. Unknown fields are named by
// their numbers. Returns nothing if it is damaged, or beyond the limits.
[[nodiscard]] std::optional<Node> read_kubernetes(std::string_view value);

}  // namespace paxledger::value_diff
