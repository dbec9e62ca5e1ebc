#include "undo/value_diff/secrets.hpp"

#include <algorithm>
#include <cctype>

namespace paxledger::value_diff {
namespace {

constexpr std::string_view kLastApplied = "kubectl.kubernetes.io/last-applied-configuration";

bool is_letter(char c) {
  return std::isalpha(static_cast<unsigned char>(c)) != 0;
}

// Whether the word `name` is followed by a colon and `value`, with any quotes and spaces between.
// An empty `value` stands for any.
bool has_member(std::string_view text, std::string_view name, std::string_view value = {}) {
  const auto skip = [](std::string_view rest) {
    return rest.substr(std::min(rest.size(), rest.find_first_not_of(" \t\r\n\"'\\")));
  };
  for (auto at = text.find(name); at != std::string_view::npos; at = text.find(name, at + 1)) {
    const bool begins_word =
        at == 0 || !is_letter(text[at - 1]) || (at > 1 && text[at - 2] == '\\');
    std::string_view rest = skip(text.substr(at + name.size()));
    if (!begins_word || !rest.starts_with(':')) continue;
    rest = skip(rest.substr(1));
    if (value.empty()) return true;
    if (rest == value || (rest.starts_with(value) && !is_letter(rest[value.size()]))) return true;
  }
  return false;
}

void hide(Node& node) {
  node.conceal(Node::Kind::hidden);
}

bool has_kind(const Node& node, std::string_view kind) {
  return std::ranges::any_of(node.children, [kind](const Node& child) {
    return child.name == "kind" && child.text == kind;
  });
}

// `is_secret`: the node is a Secret or a part of one.
bool hide_within(Node& node, bool is_secret) {
  if (node.kind == Node::Kind::string && may_hold_secret(node.text)) {
    hide(node);
    return true;
  }
  is_secret = is_secret || has_kind(node, "Secret") || has_kind(node, "SecretList");
  bool has_hidden = false;
  for (Node& child : node.children) {
    const std::string& name = child.name;
    const bool is_data = name == "data" || name == "stringData";
    const bool is_unknown = !name.empty() && name.find_first_not_of("0123456789") == name.npos;
    if (!is_secret || !(is_data || is_unknown || name == kLastApplied)) {
      has_hidden = hide_within(child, is_secret) || has_hidden;
      continue;
    }
    has_hidden = true;
    if (is_data && child.kind == Node::Kind::map) {
      std::ranges::for_each(child.children, hide);
    } else {
      hide(child);
    }
  }
  return has_hidden;
}

}  // namespace

bool is_key_of_secret(std::string_view key) {
  if (!key.starts_with('/')) return false;
  for (int i = 0; i < 2; ++i) key = key.substr(0, key.rfind('/'));
  return key.ends_with("/secrets");
}

bool may_hold_secret(std::string_view bytes) {
  constexpr std::string_view kKindInProtobuf = "\x12\x06Secret\x12";
  if (bytes.find(kKindInProtobuf) != std::string_view::npos) return true;
  return (has_member(bytes, "kind", "Secret") || has_member(bytes, "kind", "SecretList")) &&
         (has_member(bytes, "data") || has_member(bytes, "stringData"));
}

bool hide_secrets(Node& node) {
  return hide_within(node, false);
}

}  // namespace paxledger::value_diff
