// The replicated state: a tree of keys, their leases, and the sessions of clients.
//
// Deterministic: equal calls in equal order give equal states and results on every node. Time is
// cluster time, which the log accumulates (core/ledger/cluster_clock.hpp).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/state_hasher.hpp"
#include "core/kv/commands/command.hpp"
#include "core/kv/sessions/sessions.hpp"
#include "core/kv/tree/tree.hpp"

namespace paxledger::kv {

struct ScanPage {
  std::vector<ScanItem> items;  // in key order
  bool more = false;            // there are further keys after the last item
  std::size_t steps = 0;        // of its cursors
};

// Keys that start with `prefix` and are greater than `after`. Stops after `count_max` keys or
// about `bytes_max` bytes, but returns at least one if there is one. Leaves out system keys
// (core/kv/user.hpp) unless `prefix` begins as they do.
[[nodiscard]] ScanPage scan(const Tree& tree, std::string_view prefix, std::string_view after,
                            std::size_t count_max, std::size_t bytes_max);

// What a command came to. The views are valid until the next command.
struct Effect {
  CommandResult result;
  std::span<Change> changes;  // the caller may move them
  std::string_view owner;     // of its session
  bool repeated = false;      // an earlier copy has run, so this one did not
  LeaseId lease;              // the first that it granted
  std::span<Tree>
      released;  // pages of deleted topics; the caller may move them, to free them later
};

// Invariants:
//  1. Each command that changes keys raises revision(): by one, or by the number of its messages.
//     In a mirror, the revisions are those of etcd (core/kv/mirror/commands.hpp).
//  2. A repeated command whose result is kept changes nothing and returns that result.
//  3. After save(), the tree holds the whole state: load() of it behaves as this one does.
class StateMachine {
 public:
  // Nothing if save() did not write this tree.
  static std::optional<StateMachine> load(Tree tree);
  void save();
  // Returns the time() that save() has written into the value of kCountersKey.
  [[nodiscard]] static ClusterTime time_in(std::string_view counters);

  // Called for each block, before its commands. Ends the sessions that were silent for too long.
  // The height and timestamp of the block are for receipts.
  void advance_time(ClusterTime now, Height height = {}, Timestamp timestamp = {});
  // One that needs a higher version() is refused, as a program of this version would refuse it.
  // `position` counts all commands of the block, from 0.
  Effect apply(const Command& command, std::uint32_t position = 0);
  // Prepares the cache before each command of a block. In a large tree it halves the searches.
  void prefetch(std::span<const Command> commands, std::size_t next) const;

  // Changes no result (Leases::sweep).
  void sweep_leases(std::uint64_t keys) { space_.leases.sweep(space_.tree, keys); }

  // For the engine's own keys (core/kv/state_keys.hpp).
  void put_state(std::string_view key, std::string_view value) { space_.tree.put({key, value}); }
  void remove_state(std::string_view key) { space_.tree.remove(key); }
  // Removes the first key with this prefix.
  void remove_oldest(std::string_view prefix) { space_.remove_oldest(prefix); }

  // The kept result of a command, so that a repeated one need not be proposed again. Results of
  // `read` are not kept: a repeated read reads again (docs/decisions/0012).
  [[nodiscard]] std::optional<CommandResult> known_result(SessionId session,
                                                          Sequence sequence) const;
  [[nodiscard]] bool has_session(SessionId id) const { return sessions_.find(id) != nullptr; }
  // The public key that opened it; null if the session is not open.
  [[nodiscard]] const std::string* owner_of(SessionId id) const;
  [[nodiscard]] SessionId last_session() const { return sessions_.last(); }
  // That of the newest block.
  [[nodiscard]] ClusterTime time() const { return sessions_.time(); }

  [[nodiscard]] const Tree& tree() const { return space_.tree; }
  [[nodiscard]] const Leases& leases() const { return space_.leases; }
  [[nodiscard]] TopicPage topics(const TopicQuery& query) const {
    TopicPage page = list_topics(space_.tree, space_.topics, space_.runs, query);
    page.version = version();
    return page;
  }
  [[nodiscard]] const TopicIndex& topic_index() const { return space_.topics; }
  [[nodiscard]] const RunIndex& runs() const { return space_.runs; }
  [[nodiscard]] bool may_have_topics() const { return !space_.topics.prefixes().empty(); }
  [[nodiscard]] const KeptValues& kept_values() const { return sessions_.values(); }
  // An estimate, of the tree and the indexes of leases. Kept values have a limit of their own.
  [[nodiscard]] std::uint64_t memory_bytes() const {
    return space_.tree.memory_bytes() + space_.leases.index_bytes() - kept_values().bytes_in_tree();
  }
  // Valid until the next change.
  [[nodiscard]] std::optional<Entry> find(std::string_view key) const {
    return space_.tree.find(key);
  }
  // The value and its revision, or not_found.
  [[nodiscard]] CommandResult read(std::string_view key) const { return space_.read(key); }

  [[nodiscard]] Revision revision() const { return space_.revision; }
  [[nodiscard]] Version version() const { return space_.version; }
  [[nodiscard]] Mirroring mirroring() const { return space_.mirroring; }
  [[nodiscard]] std::size_t key_count() const { return space_.keys; }  // that commands wrote
  [[nodiscard]] std::size_t session_count() const { return sessions_.size(); }
  [[nodiscard]] std::size_t result_count() const { return sessions_.result_count(); }

  void hash_into(StateHasher& hasher) const;

 private:
  template <class Kind>
  CommandResult run(const Command& command, const Kind& operation);
  template <class Kind>
  CommandResult run_in_session(const Command& command, const Kind& operation);
  void raise_version(Version version);
  void raise_ids(std::uint64_t base);
  // Deletes the run lists, and the parts of unfinished large messages, whose keys are gone.
  void follow_deletion(const Change& change);

  Keyspace space_;
  Sessions sessions_;
  // The effects of the last command.
  std::vector<Change> changes_;
  std::vector<Tree> released_;
  std::string owner_;
  bool repeated_ = false;
};

}  // namespace paxledger::kv
