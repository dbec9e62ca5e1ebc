// The steps of planner.hpp for the objects of Kubernetes, up to the plan.
#pragma once

#include <memory>
#include <set>
#include <stop_token>
#include <string>
#include <utility>

#include "undo/requests.hpp"

namespace paxledger::undo {

// Runs once. Its arguments must outlive it.
class ObjectPlanning {
 public:
  // `cluster` may be null only with a backup. If the dialog stops the planning during a pause,
  // this requests `end_pauses`.
  ObjectPlanning(client::Client* cluster, Destination& destination, ObjectRequest wanted,
                 const Dialog& dialog, std::stop_source& end_pauses)
      : cluster_(cluster),
        destination_(destination),
        request_(std::move(wanted.request)),
        backup_(std::move(wanted.backup)),
        pace_(std::move(wanted.pace)),
        waits_despite_disks_(wanted.waits_despite_disks),
        dialog_(dialog),
        end_pauses_(end_pauses) {}

  Result<ObjectPlan> run();
  // Returns the store that the plan was made with.
  [[nodiscard]] std::unique_ptr<kube::Store> take_store() { return std::move(store_); }

 private:
  Result<void> plan();
  Result<void> use_mirror_as_backup();
  Result<void> add_backup();
  Result<void> await_mirror();
  // Deals with the disks that have come into danger since the last call.
  Result<void> save_disks();
  Result<void> fix_start(const kv::Moment& since, const kv::Moment& until);
  Result<void> make_plan();
  Result<void> check_last_changes();

  client::Client* cluster_;
  Destination& destination_;
  kube::Request request_;
  ReadBackup backup_;
  kube::Pace pace_;
  bool waits_despite_disks_;
  const Dialog& dialog_;
  std::stop_source& end_pauses_;
  std::unique_ptr<kube::Store> store_;
  std::set<std::string> seen_disks_;
  ObjectPlan made_;
};

}  // namespace paxledger::undo
