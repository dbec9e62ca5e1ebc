// When an etcd front may serve nobody (docs/decisions/0070).
//
// A front with new credentials finds no accounts under them. It would let everybody at the keys
// that the accounts of the old credentials protect. So a front is locked if all of this holds:
//
//  1. Its own settings do not turn authentication on.
//  2. Its user is new: it has neither a record with its present prefix
//  (core/kv/commands/owners.hpp),
//     nor settings under its key that leave authentication off.
//  3. Other settings turn authentication on, and their owner's prefix overlaps that of its user,
//     or is unknown.
//
// The result of RegisterFront depends on these functions. Only a new cluster version may change
// what they return.
#pragma once

#include <optional>
#include <string_view>

#include "core/kv/tree/tree.hpp"
#include "core/kv/user.hpp"

namespace paxledger::kv {

// Returns whether these settings (etcd/store/settings.hpp) turn authentication on, or are
// malformed.
[[nodiscard]] bool are_protected(std::string_view settings);

// Returns the user with this key. A node, or a client of an unsecured cluster, is an
// administrator without a name.
[[nodiscard]] User user_of_front(const Tree& tree, std::string_view key);

// Returns the present or removed user with this key, if the state tells.
[[nodiscard]] std::optional<User> find_owner(const Tree& tree, std::string_view key);

// Returns whether some key is open to both users.
[[nodiscard]] bool share_keys(const User& one, const User& other);

// `key` is the public key of the front's user, or empty in an unsecured cluster.
[[nodiscard]] bool is_front_locked(const Tree& tree, std::string_view key);

}  // namespace paxledger::kv
