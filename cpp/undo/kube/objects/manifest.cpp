#include "undo/kube/objects/manifest.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cctype>

#include "base/text.hpp"
#include "base/utf8.hpp"
#include "cmdline/terminal/escape.hpp"
#include "cmdline/terminal/json.hpp"
#include "undo/kube/objects/object.hpp"
#include "undo/value_diff/secrets.hpp"
#include "undo/value_diff/text_lines.hpp"

namespace paxledger::kube {
namespace {

using value_diff::Node;
using MemberNames = std::initializer_list<std::string_view>;

Node* member_at(Node& root, MemberNames path) {
  Node* node = &root;
  for (const std::string_view name : path) {
    const auto child = std::ranges::find(node->children, name, &Node::name);
    if (child == node->children.end()) return nullptr;
    node = &*child;
  }
  return node;
}

void remove_members(Node& root, MemberNames path, MemberNames names) {
  Node* node = member_at(root, path);
  if (node == nullptr) return;
  std::erase_if(node->children,
                [names](const Node& child) { return std::ranges::count(names, child.name) > 0; });
}

// kube-apiserver makes the selector of a Job from its UID, and refuses one that is given.
void remove_job_selector(Node& job) {
  const Node* manual = member_at(job, {"spec", "manualSelector"});
  if (manual != nullptr && manual->text == "true") return;
  const MemberNames labels{"controller-uid", "batch.kubernetes.io/controller-uid"};
  remove_members(job, {"spec"}, {"selector"});
  remove_members(job, {"metadata", "labels"}, labels);
  remove_members(job, {"spec", "template", "metadata", "labels"}, labels);
}

enum class Syntax : std::uint8_t { json, yaml };

std::string quoted_text(std::string_view text, Syntax syntax) {
  std::string out = "\"";
  while (!text.empty()) {
    const auto [character, code_point] = first_character(text);
    const std::uint32_t code = code_point.value_or(U'\ufffd');
    text.remove_prefix(character.size());
    if (code == '"' || code == '\\') {
      out.append("\\").append(character);
    } else if (code == '\n') {
      out += "\\n";
    } else if ((code >= ' ' && code <= '~') || terminal::escape(character) == character) {
      out += character;
    } else if (code <= 0xFFFF) {
      out += fmt::format("\\u{:04x}", code);
    } else if (syntax == Syntax::yaml) {
      out += fmt::format("\\U{:08x}", code);
    } else {
      out += fmt::format("\\u{:04x}\\u{:04x}", 0xD7C0 + (code >> 10U), 0xDC00 + (code & 0x3FFU));
    }
  }
  return out + '"';
}

// A string needs no quotes in YAML if it cannot be taken for a number, a truth value or syntax.
std::string string_text(const std::string& text, Syntax syntax) {
  constexpr std::string_view kWords[] = {"y",   "n",    "yes",   "no",  "on",
                                         "off", "true", "false", "null"};
  const auto is_harmless = [](unsigned char each) {
    return std::isalnum(each) != 0 ||
           std::string_view("-_./:=+").find(static_cast<char>(each)) != std::string_view::npos;
  };
  const bool is_plain =
      syntax == Syntax::yaml && !text.ends_with(':') &&
      (std::isalpha(static_cast<unsigned char>(text[0])) != 0 || text[0] == '/') &&
      std::ranges::all_of(text, is_harmless) && std::ranges::count(kWords, lower_ascii(text)) == 0;
  return is_plain ? text : quoted_text(text, syntax);
}

std::string leaf_text(const Node& node, Syntax syntax) {
  if (node.kind == Node::Kind::string)
    return string_text(node.is_bytes ? terminal::to_base64(node.text) : node.text, syntax);
  if (node.kind == Node::Kind::literal) {
    const bool is_time = node.text.find_first_of(": ") != std::string::npos;
    return is_time ? quoted_text(node.text, syntax) : node.text;
  }
  if (node.kind == Node::Kind::map) return "{}";
  return node.kind == Node::Kind::list ? "[]" : R"(["hidden"])";
}

// A block of lines would change leading white space, and empty lines at the end.
bool fits_a_block(const Node& node) {
  const std::string& text = node.text;
  return node.kind == Node::Kind::string && !node.is_bytes &&
         text.find('\n') != std::string::npos && text.find_first_not_of(" \t\n") == 0 &&
         !text.ends_with("\n\n") && terminal::escape_message(text) == text;
}

// The first child of an item of a list shares the line of the dash.
void append_yaml(std::string& out, const Node& parent, std::size_t indent, bool is_item) {
  const bool is_map = parent.kind == Node::Kind::map;
  for (const Node& node : parent.children) {
    out.append(std::exchange(is_item, false) ? 1 : indent, ' ');
    out += is_map ? string_text(node.name, Syntax::yaml) + ":" : "-";
    if (!node.children.empty()) {
      if (is_map) out += '\n';
      append_yaml(out, node, indent + 2, !is_map);
    } else if (fits_a_block(node)) {
      out += node.text.ends_with('\n') ? " |\n" : " |-\n";
      for (std::string_view rest = node.text; !rest.empty();) {
        out.append(indent + 2, ' ').append(take_until(rest, '\n')).push_back('\n');
      }
    } else {
      out.append(" ").append(leaf_text(node, Syntax::yaml)).push_back('\n');
    }
  }
}

}  // namespace

std::optional<Node> document_of(std::string_view value) {
  std::size_t nodes_left = value_diff::kNodesMax;
  auto document = kubernetes::is_protobuf(value) ? value_diff::read_kubernetes(value)
                                                 : value_diff::read_json(value, nodes_left);
  if (!Object(value).metadata().has("name")) return {};
  return document;
}

void remove_bookkeeping(Node& document) {
  remove_members(document, {"metadata"}, {"managedFields"});
  remove_members(document, {"metadata", "annotations"},
                 {"kubectl.kubernetes.io/last-applied-configuration"});
  const Node* annotations = member_at(document, {"metadata", "annotations"});
  if (annotations != nullptr && annotations->children.empty())
    remove_members(document, {"metadata"}, {"annotations"});
}

void keep_content(Node& document) {
  remove_members(document, {}, {"status"});
  remove_members(
      document, {"metadata"},
      {"uid", "resourceVersion", "selfLink", "generation", "creationTimestamp", "deletionTimestamp",
       "deletionGracePeriodSeconds", "ownerReferences", "finalizers"});
  if (Node* annotations = member_at(document, {"metadata", "annotations"})) {
    std::erase_if(annotations->children,
                  [](const Node& each) { return is_controller_annotation(each.name); });
  }
  if (document.string_at("apiVersion") == "batch/v1" && document.string_at("kind") == "Job")
    remove_job_selector(document);
  remove_bookkeeping(document);
}

bool hide_secret_data(std::string_view key, Node& document) {
  if (!value_diff::is_key_of_secret(key) || document.string_at("kind") == "Secret")
    return value_diff::hide_secrets(document);
  // The object has the key of a Secret, but another form.
  for (Node& child : document.children) child.conceal(Node::Kind::hidden);
  return true;
}

std::string to_yaml(const Node& document) {
  std::string out;
  append_yaml(out, document, 0, false);
  return out;
}

std::string to_json(const Node& document) {
  if (document.children.empty()) return leaf_text(document, Syntax::json);
  const bool is_map = document.kind == Node::Kind::map;
  std::string out = is_map ? "{" : "[";
  for (const Node& child : document.children) {
    if (is_map) out.append(quoted_text(child.name, Syntax::json)).push_back(':');
    out.append(to_json(child)).push_back(',');
  }
  out.back() = is_map ? '}' : ']';
  return out;
}

}  // namespace paxledger::kube
