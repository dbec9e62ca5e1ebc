// The open sessions of clients, which make a command take effect at most once.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <list>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "core/kv/sessions/kept_values.hpp"
#include "core/kv/sessions/session_results.hpp"
#include "core/kv/tree/tree.hpp"

namespace paxledger::kv {

struct Session {
  std::string owner;              // its public key; empty without keys
  std::uint64_t silence_max = 0;  // microseconds
  ClusterTime last_heard;
  std::uint64_t last_command = 0;  // counted over the commands of all sessions
  SessionResults results;

  // Only for the indexes of Sessions.
  ClusterTime scheduled;  // never above deadline()
  bool is_heavy = false;
  std::list<SessionId>::iterator place;

  // The last moment at which the session is open.
  [[nodiscard]] ClusterTime deadline() const { return last_heard.plus(silence_max); }
};

// Invariants:
//  1. At most kSessionsMax sessions are open. Ids are never reused, so a late copy of a command
//     cannot reach another session.
//  2. A session keeps the results of at most kSessionWindow sequences above its acknowledged one,
//     all sessions together at most kResultsMax. With KeptValues this bounds memory.
//  3. One session too many ends the one that was silent longest. One result too many ends the one
//     that was silent longest of those that keep more than kResultsLight.
class Sessions {
 public:
  Sessions() = default;
  Sessions(const Sessions& other);
  Sessions& operator=(const Sessions& other) { return *this = Sessions(other); }
  Sessions(Sessions&&) = default;
  Sessions& operator=(Sessions&&) = default;

  // Ends the sessions that were silent for too long.
  void advance_time(ClusterTime now);
  SessionId open(std::string_view owner, std::uint64_t silence_ms_max);
  // Later sessions get higher ids.
  void skip_to(SessionId id) { last_ = std::max(last_, id); }
  void close(SessionId id);
  // Notes that the session of this command is alive, and deletes the results that the command
  // acknowledges. Null if the session is not open.
  Session* on_command(const Command& command);
  // Precondition: `session` is that of the last on_command(), for this command.
  void keep(Session& session, const Command& command, const CommandResult& result);

  // The kept result of a command of this session. If its value was displaced, the code is `pruned`.
  [[nodiscard]] std::optional<CommandResult> result_of(SessionId id, const Session& session,
                                                       Sequence sequence) const;
  [[nodiscard]] const Session* find(SessionId id) const;
  [[nodiscard]] SessionId last() const { return last_; }
  [[nodiscard]] ClusterTime time() const { return now_; }
  [[nodiscard]] std::size_t size() const { return sessions_.size(); }
  [[nodiscard]] std::size_t result_count() const { return results_; }
  [[nodiscard]] const KeptValues& values() const { return values_; }
  void limit_values(Tree& tree, std::uint64_t bytes) { values_.set_limit(tree, bytes); }
  void forget_values() { values_.forget_all(); }

  // Writes what changed since the last call into the tree, and appends the counters. Every command
  // changes a session, so this is done only for checkpoints.
  void save(Tree& tree, std::string& counters);
  // Reads what save() wrote. Returns whether it is well-formed. Precondition: this is new.
  [[nodiscard]] bool load(const Tree& tree, ByteReader& counters);

  void hash_into(StateHasher& hasher) const;

 private:
  void add(SessionId id, Session session);
  // Moves the session to the end of the queue for the number of results that it keeps.
  void requeue(Session& session);
  [[nodiscard]] std::list<SessionId>& queue(bool is_heavy) { return queues_[is_heavy ? 1 : 0]; }
  [[nodiscard]] SessionId longest_silent() const;

  ClusterTime now_;
  SessionId last_;  // the id that was given out last
  std::uint64_t commands_ = 0;
  std::size_t results_ = 0;
  // Never iterate over it: its order differs between standard libraries.
  std::unordered_map<SessionId, Session> sessions_;
  // Sessions with up to kResultsLight results, and with more; each by rising last_command.
  std::array<std::list<SessionId>, 2> queues_;
  // When to check whether a session has expired. A command extends the deadline of its session but
  // leaves this entry as it is; a check that comes too early schedules the next one.
  std::set<std::pair<ClusterTime, SessionId>> expiry_;

  KeptValues values_;

  struct Saved {
    SessionId last;
    std::uint64_t commands = 0;
    std::vector<SessionId> closed;  // since then, of those in the tree
  } saved_;
};

}  // namespace paxledger::kv
