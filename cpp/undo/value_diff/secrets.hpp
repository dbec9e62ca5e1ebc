// Finds the data of Kubernetes Secrets.
#pragma once

#include <string_view>

#include "undo/value_diff/document.hpp"

namespace paxledger::value_diff {

// Whether it has the form /PREFIX/secrets/NAMESPACE/NAME.
[[nodiscard]] bool is_key_of_secret(std::string_view key);

// For bytes whose structure is unknown, such as YAML or cut JSON: whether they have `kind: Secret`
// and a member `data` or `stringData`, or the envelope of a Secret in protobuf.
[[nodiscard]] bool may_hold_secret(std::string_view bytes);

// Hides the data of each Secret at any depth, and strings that may hold one. The names of the
// entries stay. Returns whether it hid anything.
bool hide_secrets(Node& node);

}  // namespace paxledger::value_diff
