// Operations (core/kv/commands/operation.hpp) that let leases and the settings of etcd fronts
// outlive a user's credentials (docs/decisions/0070).
//
// Both are filed under a public key, their owner. The record of an owner keeps the name and the
// prefix of its user, also after the user was removed:
//
//   kOwnerPrefix owner  →  user                                            as in core/kv/user.hpp
//
// A user with a record is not new, so its front is not locked (core/kv/commands/front_lock.hpp).
#pragma once

#include "core/kv/commands/operation.hpp"

namespace paxledger::kv {

inline constexpr std::string_view kOwnerPrefix = "\xffpaxledger/state/owner/";

// `owner` is a public key, or empty in an unsecured cluster.
[[nodiscard]] inline std::string owner_key(std::string_view owner) {
  return std::string(kOwnerPrefix).append(owner);
}

// Writes the record of its sender. It is refused if the sender's front is locked.
struct RegisterFront {
  static constexpr Traits kTraits{
      .kind = CommandKind::register_front, .name = "register_front", .is_housekeeping = true};
  [[nodiscard]] static Need need() { return {Version(4), "the record of an owner"}; }

  static RegisterFront from(const Layout& /*layout*/) { return {}; }
  [[nodiscard]] static Layout layout() { return {}; }
  [[nodiscard]] static std::string text(const TextContext& context);
  [[nodiscard]] static Fields fields() { return {}; }
  static void accesses(auto& /*visit*/) {}
  static CommandResult run(WriteTransaction& transaction);
};

// Writes the record of any owner. Without `user`, it removes the owner's record and its own
// settings. That gives compare_failed while the owner is a user, whose front would be left open.
struct RecordOwner {
  std::string_view owner;
  std::string_view user;

  static constexpr Traits kTraits{CommandKind::record_owner, "record_owner", Sender::administrator};
  [[nodiscard]] static Need need() { return RegisterFront::need(); }

  static RecordOwner from(const Layout& layout) { return {layout.key, layout.value}; }
  [[nodiscard]] Layout layout() const { return {.key = owner, .value = user}; }
  [[nodiscard]] std::string_view validate() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const { return {{"owner", owner}, {"record", user}}; }
  static void accesses(auto& /*visit*/) {}
  CommandResult run(WriteTransaction& transaction) const;
};

// Gives the leases of one owner to another, with their keys and deadlines. One command looks at
// kLeasesPerCommandMax leases, from the id `first` on.
//
//   result := next:u64 moved:u64
//
// `next` is the `first` of the next command, or 0 at the end.
struct MoveLeases {
  std::string_view owner;
  std::string_view new_owner;
  LeaseId first;

  static constexpr Traits kTraits{CommandKind::move_leases, "move_leases", Sender::administrator};
  [[nodiscard]] static Need need() { return {Version(4), "a new owner for leases"}; }

  static MoveLeases from(const Layout& layout) {
    return {layout.key, layout.value, LeaseId(layout.argument)};
  }
  [[nodiscard]] Layout layout() const {
    return {.argument = first.value(), .key = owner, .value = new_owner};
  }
  [[nodiscard]] std::string_view validate() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  [[nodiscard]] static Cost cost(const Leases* all);
  static void accesses(auto& /*visit*/) {}
  CommandResult run(WriteTransaction& transaction) const;
};

}  // namespace paxledger::kv
