// The one path on which commands change keys.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "core/kv/commands/refusal.hpp"
#include "core/kv/entry.hpp"
#include "core/kv/leases/leases.hpp"
#include "core/kv/runs/run_index.hpp"
#include "core/kv/topics/topic_list.hpp"
#include "core/kv/tree/tree.hpp"

namespace paxledger::kv {

struct CommandResult {
  ErrorCode code = ErrorCode::ok;
  Revision revision;             // after the command: of its key, or of all keys for a transaction
  SharedBytes value;             // of a Read: the value; OpenSession: the id; Transaction:
                                 // core/kv/transactions/evaluation.hpp
  Reason reason = Reason::none;  // of a failure; cluster version 2 neither stores nor forwards it

  bool operator==(const CommandResult& other) const {
    return code == other.code && revision == other.revision && value == other.value;
  }
  // Whether it is the result of all copies of its command, with a Refusal as the value.
  [[nodiscard]] bool has_refusal() const { return code != ErrorCode::ok && !value.empty(); }

  static CommandResult of(const Refusal& refusal) {
    return {refusal.error().code, {}, SharedBytes(refusal.encode())};
  }
  // Replaces an encoded refusal by its sentence and reason, as clients get it.
  void explain() {
    if (code == ErrorCode::ok) return;
    if (const auto refusal = Refusal::parse(value.view()))
      *this = {code, revision, SharedBytes(refusal->error().message), refusal->reason};
  }
};

// What a command did to one key, or to all keys of a range that it deleted.
struct Change {
  NodePointer before;  // a leaf, or the keys of the range; null: the key is new
  NodePointer after;   // a leaf; null: deleted
  Revision revision;
  bool expired = false;      // deleted because the time of its lease was up
  std::uint16_t order = 0;   // as in WatchedChange
  bool is_computed = false;  // its command does not name it

  [[nodiscard]] bool is_of_range() const { return before.get() != nullptr && !before->is_leaf(); }
  // Precondition: `tree` is as this change left it.
  void undo(Tree& tree) const;
};

// What reading has cost.
struct ReadWork {
  std::uint64_t keys = 0;    // returned, or compared in a range
  std::uint64_t bytes = 0;   // of these
  std::uint64_t steps = 0;   // through the tree; no result depends on them
  std::uint64_t levels = 0;  // of the tree that ranges passed, beyond the depth of ordinary keys

  ReadWork& operator+=(const ReadWork& other) {
    return *this = {keys + other.keys, bytes + other.bytes, steps + other.steps,
                    levels + other.levels};
  }
};

// Whether the cluster is a mirror of etcd, and whether its keys are a state that etcd had. Each
// command and read asks, so this repeats what the entries of core/kv/mirror/mirror_state.hpp say.
enum class Mirroring : std::uint8_t { off, whole, within_gap };

// The tree, and what is counted about it.
struct Keyspace {
  Tree tree;
  Revision revision;           // of the last change
  std::uint64_t keys = 0;      // that commands wrote
  std::uint64_t receipts = 0;  // ever written
  Leases leases;
  TopicIndex topics;
  RunIndex runs;
  Version version = kFirstVersion;  // of the cluster
  Mirroring mirroring = Mirroring::off;
  // The current block.
  Height height;
  Timestamp timestamp;
  ClusterTime now;
  ReadWork work;
  // The current command.
  std::uint32_t position = 0;  // in its block
  LeaseId granted;             // its first lease

  // The value and its revision, or not_found.
  [[nodiscard]] CommandResult read(std::string_view key) const;
  // Removes the first key with this prefix.
  void remove_oldest(std::string_view prefix);
};

// Changes take effect at once, so an operation that fails after its first one rolls back.
//
// Invariants:
//  1. All changes share one revision, above all earlier ones. Without a change it takes none.
//  2. `changes` has each change, in order.
class WriteTransaction {
 public:
  // `owner`: of the session.
  WriteTransaction(Keyspace& space, std::vector<Change>& changes, std::string_view owner = {})
      : space_(&space),
        changes_(&changes),
        owner_(owner),
        began_at_(space.revision),
        keys_(space.keys) {
    changes.clear();
  }

  // Valid until the next change.
  [[nodiscard]] std::optional<Entry> find(std::string_view key) const {
    return space_->tree.find(key);
  }
  [[nodiscard]] CommandResult read(std::string_view key) const { return space_->read(key); }

  [[nodiscard]] const Tree& tree() const { return space_->tree; }
  [[nodiscard]] Revision revision() const { return space_->revision; }
  [[nodiscard]] Version version() const { return space_->version; }
  [[nodiscard]] Height height() const { return space_->height; }  // of the block
  // Returns the place of this command's message with that index.
  [[nodiscard]] Location location(std::uint32_t index) const {
    return {space_->height, space_->position, index};
  }
  [[nodiscard]] RunIndex& runs() { return space_->runs; }
  [[nodiscard]] Timestamp timestamp() const { return space_->timestamp; }
  [[nodiscard]] ClusterTime now() const { return space_->now; }
  [[nodiscard]] Revision began_at() const { return began_at_; }
  [[nodiscard]] const std::vector<Change>& changes() const { return *changes_; }
  [[nodiscard]] bool has_changes() const { return !changes_->empty(); }
  [[nodiscard]] std::string_view owner() const { return owner_; }
  // Whether the owner is a user with a prefix.
  [[nodiscard]] bool is_confined() const;
  [[nodiscard]] ReadWork& block_work() { return space_->work; }

  // The changes that follow are those of the next put or delete of a transaction.
  void end_step() { ++order_; }
  // The changes that follow are not named by the command, as those of a topic. They all have the
  // order 0.
  void begin_computed() {
    is_computing_ = true;
    order_ = 0;
  }
  // Before the first change: its revision is so far above began_at(), so that each of `count`
  // messages has a number of its own.
  void use_numbers(std::size_t count) { step_ = std::max<std::size_t>(count, 1); }
  // Returns the revision.
  Revision put(std::string_view key, std::string_view value, LeaseId lease = kNoLease);
  // Returns how many there were.
  std::uint64_t remove(const Keys& keys);
  void roll_back();
  // The last call, once the changes stay.
  void finish() {
    if (!space_->leases.empty() || is_mirror()) follow_changes();
  }
  // Records this revision for a proof (core/kv/state_keys.hpp). Precondition: has_changes().
  void keep_receipt(std::string_view key, std::string_view value);
  // Later transactions get revisions above this one. Returns the revision of the keyspace.
  Revision skip_to(Revision revision);
  // One of core/kv/state_keys.hpp. It takes no revision, and roll_back() does not undo it.
  void put_state(std::string_view key, std::string_view value, std::uint64_t version = 0) {
    space_->tree.put({.key = key, .value = value, .version = version});
  }
  void remove_state(std::string_view key) { space_->tree.remove(key); }
  // Adds new keys as they are, and moves the revision and the Origin to theirs.
  void adopt(Revision revision, std::span<const Entry> entries);
  // Sets the mark of core/kv/commands/compaction.hpp that the owner sees.
  CommandResult compact(Revision revision);

  // --- mirrors (core/kv/mirror/commands.hpp). Their commands never roll back. ---
  [[nodiscard]] Mirroring mirroring() const { return space_->mirroring; }
  [[nodiscard]] bool is_mirror() const { return mirroring() != Mirroring::off; }
  void set_mirroring(Mirroring mirroring) { space_->mirroring = mirroring; }
  // Moves to this revision, even if no change follows. Precondition: !has_changes().
  void use_revision(Revision revision);
  // Puts an entry of that revision, with the numbers that it has.
  void put_as_it_is(const Entry& entry);
  // Change a key without a revision. Precondition of remove_unrecorded(): the key exists.
  void put_unrecorded(const Entry& entry);
  void remove_unrecorded(std::string_view key);
  // Removes the state entries with this prefix, and returns them.
  Tree cut_state(std::string_view prefix);
  [[nodiscard]] std::vector<LeaseId> missing_leases() const {
    return space_->leases.missing(tree());
  }

  // --- leases. roll_back() does not undo what these do to them. ---
  // Whether the owner may use what Leases::find() gave. Each check returns nothing if it passes.
  [[nodiscard]] std::optional<Refusal> check_use(LeaseId id,
                                                 const std::optional<Lease>& lease) const;
  [[nodiscard]] std::optional<Refusal> check_attach(LeaseId id, std::size_t further_keys);
  [[nodiscard]] std::optional<Refusal> check_new_leases(std::size_t count) const;
  // Whether the owner may choose this id for a lease.
  [[nodiscard]] bool is_free(LeaseId id) const;
  // The first of `count` consecutive unused ids.
  [[nodiscard]] LeaseId next_leases(std::size_t count) const {
    return space_->leases.next_ids(space_->tree, began_at_, count);
  }
  // `is_chosen`: by the client, not by next_leases().
  void grant(LeaseId id, std::uint64_t ttl_ms, bool is_of_one_key, bool is_chosen = false);
  void adopt_lease(LeaseId id, std::uint64_t ttl_ms);
  void give_lease(LeaseId id, std::string_view owner) { Leases::give(space_->tree, id, owner); }
  void renew(LeaseId id, Lease lease) {
    space_->leases.renew(space_->tree, id, std::move(lease), space_->now);
  }
  // As before this transaction.
  [[nodiscard]] std::vector<std::string_view> keys_of(LeaseId id) const {
    return space_->leases.keys_of(tree(), id);
  }
  // Both delete its keys.
  void end_lease(LeaseId id, const Lease& lease);
  void expire_if_due(LeaseId id);

 private:
  Revision take_revision();
  void follow_changes();
  std::uint64_t record_removal(NodePointer removed);

  Keyspace* space_;
  std::vector<Change>* changes_;
  std::string_view owner_;
  Revision began_at_;
  std::uint64_t keys_;  // at that time
  std::uint64_t step_ = 1;
  std::uint16_t order_ = 0;
  bool is_computing_ = false;
};

}  // namespace paxledger::kv
