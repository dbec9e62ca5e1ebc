// Takes changes back: makes a plan, and carries it out (recipes/undo.hpp).
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/transport/client.hpp"
#include "recipes/undo.hpp"

namespace paxledger::client {

// Either `revision` or `since`; with neither, the last change of `key`. The others narrow it.
struct UndoQuery {
  std::optional<Revision> revision;
  std::optional<std::string> key;
  std::optional<std::string> prefix;
  std::optional<kv::Moment> since;
  kv::Moment until;
  std::optional<std::string> user;
  bool takes_all_keys = false;  // else an empty prefix is refused
};

// It does not change once it is made, and holds the values of all its keys.
struct Undo {
  recipes::UndoPlan plan;
  Revision since;  // the keys go back to this state
  Revision until;
  std::shared_ptr<ClusterTie> tie;  // a plan holds in one cluster only
};

// Writes nothing. A plan of several steps leaves out the keys that have their old value again, so
// that it continues an earlier one. The deadline is for each request.
// Errors: compare_failed (a key has changed after `until`); bad_request; pruned; not_found (the key
// has no change); those of the calls.
void plan_undo(Client& client, const UndoQuery& query, const CallOptions& call,
               const Done<std::shared_ptr<const Undo>>& done);

// For a caller that does not show the plan: what it leaves alone, and whether it is not atomic.
[[nodiscard]] std::vector<std::string> warnings_of(const recipes::UndoPlan& plan);

// Outcome::revision is that of the last step, or 0 for an empty plan. Outcome::count is the number
// of keys that were written, also after an error.
void undo(Client& client, const std::shared_ptr<const Undo>& undo, const CallOptions& call,
          const Client::Callback& done);

}  // namespace paxledger::client
