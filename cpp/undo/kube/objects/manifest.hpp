// Shows a stored object in the form that kubectl prints and applies.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "undo/value_diff/document.hpp"

namespace paxledger::kube {

// Returns nothing if the value is encrypted, malformed, or not an object.
[[nodiscard]] std::optional<value_diff::Node> document_of(std::string_view value);

// Removes what only tools read: `managedFields`, and the copy that `kubectl apply` keeps.
void remove_bookkeeping(value_diff::Node& document);
// Also removes what the cluster has added, such as the status, the UID and the owners.
void keep_content(value_diff::Node& document);

// Hides the data of Secrets. Returns whether it hid anything.
bool hide_secret_data(std::string_view key, value_diff::Node& document);

// Both are safe to print, and a parser reads every string back exactly. Bytes are base64. A hidden
// value is the list ["hidden"], which kube-apiserver refuses in the place of a string.
[[nodiscard]] std::string to_yaml(const value_diff::Node& document);
[[nodiscard]] std::string to_json(const value_diff::Node& document);

}  // namespace paxledger::kube
