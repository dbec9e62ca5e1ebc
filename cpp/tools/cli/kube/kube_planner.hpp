// Makes the plan of kube undelete and kube undo, and saves the disks on the way.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tools/cli/kube/kube_disks.hpp"
#include "tools/cli/kube/kube_plan_text.hpp"
#include "tools/undo/destination.hpp"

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
  [[nodiscard]] DiskRescue::Consent consent() const {
    if (dry_run) return DiskRescue::Consent::only_tell;
    return yes ? DiskRescue::Consent::given : DiskRescue::Consent::ask;
  }
};

// Reads nothing, so the request lacks its backup.
[[nodiscard]] Result<kube::Request> kube_request_of(const CommonOptions& options,
                                                    const KubeUndoArguments& arguments,
                                                    const kv::Moment& since);
[[nodiscard]] kube::Pace kube_pace_of(const KubeUndoArguments& arguments);

class KubePlanner {
 public:
  // `cluster` is null if there is only a backup and an etcd.
  KubePlanner(client::Client* cluster, undo::Destination& destination,
              const KubeUndoArguments& arguments);

  // `since` is the value of --since. The disks come before all that takes time, and again before
  // each pause.
  Result<kube::Plan> plan(kube::Request request, const kv::Moment& since);

  // Precondition: plan() has succeeded.
  [[nodiscard]] kube::Store& store() { return *store_; }
  [[nodiscard]] const DiskRescue& rescue() const { return rescue_; }
  // Returns what the user must know about a mirror or a snapshot.
  [[nodiscard]] const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  Result<void> add_backup(kube::Request& request, const kv::Moment& since);
  Result<void> await_mirror(const kube::Request& request);
  void fit_to_gaps(kube::Request& request);
  void add_warnings(const kube::Plan& plan);

  client::Client* cluster_;
  undo::Destination& destination_;
  const KubeUndoArguments& arguments_;
  DiskRescue rescue_;
  std::unique_ptr<kube::Store> store_;
  std::vector<std::string> warnings_;
};

}  // namespace paxledger::cli
