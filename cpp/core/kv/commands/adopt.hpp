// Operations (core/kv/commands/operation.hpp) that fill a new cluster with the data of another
// database, under the revisions, versions and lease ids that it had there (docs/decisions/0064).
//
// Only a cluster that began so accepts them, until it gets a compaction mark; keys only until it
// takes a revision in another way. Otherwise their code is compare_failed.
#pragma once

#include "core/kv/commands/operation.hpp"

namespace paxledger::kv {

// Raises the revision, and adds the keys that were last written at the new one.
struct AdoptKeys {
  Revision revision;
  // after:u64 entry*, by rising keys. It runs only at the revision `after`, so that no command of a
  // pipeline overtakes another.
  std::string_view body;

  static constexpr Traits kTraits{CommandKind::adopt_keys, "adopt_keys", Sender::administrator};
  [[nodiscard]] static Need need() { return {Version(3), "a snapshot of etcd"}; }

  static AdoptKeys from(const Layout& layout) { return {Revision(layout.argument), layout.value}; }
  [[nodiscard]] Layout layout() const { return {.argument = revision.value(), .value = body}; }
  [[nodiscard]] Result<void> check() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  void accesses(const AccessVisitor& visit) const;
  CommandResult run(WriteTransaction& transaction) const;
};

// Makes leases of kSharedOwner, or gives them a new time to live. A mirror accepts it too.
struct AdoptLeases {
  std::string_view body;  // { id:u64 ttl_ms:u64 }+

  static constexpr Traits kTraits{CommandKind::adopt_leases, "adopt_leases", Sender::administrator};
  [[nodiscard]] static Need need() { return AdoptKeys::need(); }

  static AdoptLeases from(const Layout& layout) { return {layout.value}; }
  [[nodiscard]] Layout layout() const { return {.value = body}; }
  [[nodiscard]] std::string_view validate() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  static void accesses(auto& /*visit*/) {}
  CommandResult run(WriteTransaction& transaction) const;
};

}  // namespace paxledger::kv
