#include "undo/kube/objects/served_version.hpp"

#include <algorithm>
#include <utility>

namespace paxledger::kube {
namespace {

using value_diff::Node;

Node* find_member(Node& parent, std::string_view name) {
  const auto child = std::ranges::find(parent.children, name, &Node::name);
  return child == parent.children.end() ? nullptr : &*child;
}

// Removes a member, and returns it with another name.
std::optional<Node> take_member(Node& parent, std::string_view name, const char* new_name) {
  Node* const found = find_member(parent, name);
  if (found == nullptr) return {};
  Node member = *found;
  member.name = new_name;
  std::erase_if(parent.children, [name](const Node& child) { return child.name == name; });
  return member;
}

// v1beta1 has what all versions share at the top, and v1 has it in each version.
void convert_versions(Node& spec) {
  constexpr std::pair<const char*, const char*> kSharedMembers[] = {
      {"validation", "schema"},
      {"subresources", "subresources"},
      {"additionalPrinterColumns", "additionalPrinterColumns"},
      {"selectableFields", "selectableFields"}};
  std::vector<Node> shared;
  for (const auto& [name, new_name] : kSharedMembers) {
    if (auto member = take_member(spec, name, new_name)) shared.push_back(std::move(*member));
  }
  std::erase_if(spec.children, [](const Node& child) { return child.name == "version"; });
  Node* const versions = find_member(spec, "versions");
  if (versions == nullptr) return;
  for (Node& version : versions->children) {
    for (const Node& member : shared) {
      if (version.find(member.name) == nullptr) version.children.push_back(member);
    }
    Node* const columns = find_member(version, "additionalPrinterColumns");
    if (columns == nullptr) continue;
    for (Node& column : columns->children) {
      if (Node* path = find_member(column, "JSONPath")) path->name = "jsonPath";
    }
  }
}

void convert_webhook(Node& conversion) {
  auto client = take_member(conversion, "webhookClientConfig", "clientConfig");
  auto reviews = take_member(conversion, "conversionReviewVersions", "conversionReviewVersions");
  if (!client) return;
  Node webhook{.name = "webhook", .children = {std::move(*client)}};
  if (reviews) webhook.children.push_back(std::move(*reviews));
  conversion.children.push_back(std::move(webhook));
}

}  // namespace

void convert_to_served_version(Node& document) {
  const std::string stored(document.string_at("apiVersion"));
  // An APIService has the same fields in both versions.
  if (stored == "apiregistration.k8s.io/v1beta1")
    find_member(document, "apiVersion")->text = "apiregistration.k8s.io/v1";
  if (stored != "apiextensions.k8s.io/v1beta1") return;
  find_member(document, "apiVersion")->text = "apiextensions.k8s.io/v1";
  Node* const spec = find_member(document, "spec");
  if (spec == nullptr) return;
  convert_versions(*spec);
  if (Node* conversion = find_member(*spec, "conversion")) convert_webhook(*conversion);
}

}  // namespace paxledger::kube
