// The arguments of kube undelete and kube undo, and what they ask of the planner.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/cli/kube/kube_plan_text.hpp"
#include "undo/requests.hpp"

namespace paxledger::cli {

struct KubeUndoArguments {
  kube::Request request;  // without its moments and its backup
  kube::Pace pace;
  std::optional<std::string> since;
  std::optional<std::string> until;
  std::vector<std::string> only;
  KubeBackupArguments backup;
  undo::Options into_etcd;
  kube::DiffStyle style;
  bool no_wait = false;
  bool yes = false;
  bool dry_run = false;

  [[nodiscard]] bool is_undo() const { return request.verb == kube::Request::Verb::undo; }
  [[nodiscard]] KubePlanPrinter printer() const { return {request.selection, style}; }
};

// `since` is the value of --since. Reads nothing. Errors: configuration.
[[nodiscard]] Result<undo::ObjectRequest> object_request_of(const CommonOptions& options,
                                                            const KubeUndoArguments& arguments,
                                                            const kv::Moment& since);
[[nodiscard]] kube::Pace kube_pace_of(const KubeUndoArguments& arguments);

}  // namespace paxledger::cli
