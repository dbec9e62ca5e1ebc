// Notices a selection that does not mean what the user has in mind.
#pragma once

#include "tools/cli/kube/kube_commands.hpp"
#include "undo/kube/plans/plan.hpp"

namespace paxledger::cli {

struct KubeDeletion {
  Revision revision;
  std::string when;     // its time; for a change from a mirror, its revision
  Revision last_whole;  // the last revision before the object began to terminate
};
// Reads one page of the history. Returns nothing unless the key's last change is a deletion.
[[nodiscard]] std::optional<KubeDeletion> find_kube_deletion(kube::Store& store,
                                                             const std::string& key);

// Errors: configuration, for a name in --exclude that no object has or had. What an earlier run has
// written makes no difference to that.
[[nodiscard]] Result<void> check_kube_exclusions(kube::Store& store, const kube::Plan& plan);

// Errors: not_found, if the namespace was deleted before the moment of the plan.
[[nodiscard]] Result<void> explain_empty_kube_plan(kube::Store& store, const kube::Plan& plan);

}  // namespace paxledger::cli
