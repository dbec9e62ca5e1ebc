// Takes changes back, in two calls.
//
// plan_undo() reads what differs between two moments, and divides it into steps that each fit into
// one command (core/recipes/undo.hpp). undo() sends the steps one after the other. Each step writes
// the old values on the condition that its keys have not changed again, so an undo never overwrites
// a later write. One step is atomic, but a plan of several steps can stop half way.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/history/outages.hpp"
#include "client/transport/client.hpp"
#include "core/recipes/undo.hpp"

namespace paxledger::client {

// Selects the changes of `revision`, or those after `since`. With neither, it selects the last
// change of `key`. The other fields narrow the selection.
struct UndoQuery {
  std::optional<Revision> revision;
  std::optional<std::string> key;
  std::optional<std::string> prefix;
  std::optional<kv::Moment> since;
  kv::Moment until;
  std::optional<std::string> user;
  bool takes_all_keys = false;       // Without this, an empty prefix is refused.
  std::vector<std::string> only;     // as in DiffFilter::parse()
  std::vector<std::string> exclude;  // the same
  // Leaves the keys alone that have changed after `until`, instead of failing.
  bool skips_conflicts = false;
  bool allows_partial = false;  // Without this, a plan that leaves keys alone is refused.
  bool takes_objects = false;   // Without this, a plan with objects of Kubernetes is refused.
  recipes::UndoPlan::Limits limits;
};

// A plan never changes once it is made. It holds the values of all its keys.
struct Undo {
  recipes::UndoPlan plan;
  Revision since;  // the keys go back to this state
  Revision until;
  std::shared_ptr<ClusterTie> tie;    // a plan holds in one cluster only
  std::vector<std::string> warnings;  // The user should read them before the undo runs.
  Outages outages;                    // of a mirror, within the period
  std::optional<Error> refusal;       // The plan may be shown, but not written (undo_refusal.hpp).

  // Returns the plan for those of its changes that `keeps` accepts, in the same order.
  [[nodiscard]] std::shared_ptr<const Undo> subset(
      const std::function<bool(const kv::Difference&)>& keeps) const;
};

// Writes nothing. A plan of several steps leaves out the keys that have their old value again, so
// that it continues an earlier one. The deadline is for each request. On a mirror, a named period
// must pass check_undo_period(). The plan warns of crossed gaps and of unknown times (outages.hpp).
// Errors: compare_failed (a key has changed after `until`); bad_request; pruned; not_found (the key
// has no change); those of the calls.
void plan_undo(Client& client, const UndoQuery& query, const CallOptions& call,
               const Done<std::shared_ptr<const Undo>>& done);

// Checks what a query selects, and returns its keys. It ignores the moments. Errors: bad_request.
[[nodiscard]] Result<kv::KeyRange> selected_range(const UndoQuery& query);

// Plans to give the selected keys the state `wanted`, which has the revision `since` in a backup.
// The changes have no time and no user. It blocks. Precondition: the keys of `wanted` rise, and
// are in the selected range. Errors: bad_request, those of a scan.
[[nodiscard]] Result<std::shared_ptr<const Undo>> plan_undo_to(
    Client& client, const UndoQuery& query, const std::vector<kv::ScanItem>& wanted,
    Revision since);

// Visits the present keys of a range in rising order, and returns the revision of that state.
using PresentScan = std::function<Result<Revision>(
    const kv::KeyRange&, const std::function<void(const kv::ScanItem&)>&)>;
// Does the same as plan_undo_to() for any store. The plan is tied to no cluster.
[[nodiscard]] Result<Undo> plan_undo_of_scan(const PresentScan& scan_present,
                                             const UndoQuery& query,
                                             const std::vector<kv::ScanItem>& wanted,
                                             Revision since);

// Adds to the failure of a step what the steps before it have written.
[[nodiscard]] Outcome with_undo_progress(Outcome failed, const recipes::UndoPlan& plan,
                                         std::size_t step);

// Returns all warnings for a caller that does not show the plan. Unless it is refused, they also
// say which keys the undo leaves alone, and whether it needs several transactions.
[[nodiscard]] std::vector<std::string> warnings_of(const Undo& undo);

// Outcome::revision is that of the last step, or 0 for an empty plan. Outcome::count is the number
// of keys that were written, also after an error. A plan with a refusal fails with that.
void undo(Client& client, const std::shared_ptr<const Undo>& undo, const CallOptions& call,
          const Client::Callback& done);

}  // namespace paxledger::client
