// Plans and writes every undo of the command line and of the console. Start here for this module.
//
// The order of its steps keeps data safe:
//  1. It waits a second for a mirror that is behind.
//  2. For objects, it offers to keep the disks that a running deletion will erase. This comes
//  before
//     all that takes time, and again before each pause.
//  3. It waits until the mirror has all that etcd has.
//  4. It fits the period to the gaps of the mirror, and refuses a time that it would have to guess.
//  5. It makes the plan, by the rules of client/history/undo.hpp or of undo/kube/plans/plan.hpp.
//  6. It checks that the plan fits into etcd's quota, and again before the first write.
//
// The old values come from the history, from a backup, or from the past of a mirror whose etcd was
// restored. That past counts as a backup, since its revisions no longer mean anything in etcd.
#pragma once

#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "undo/requests.hpp"

namespace paxledger::undo {

// One planner makes one plan, and writes it. All calls block. Threads: one at a time.
class Planner {
 public:
  // `own_key` is a key or a prefix of the undo. A request to `stop` ends all pauses.
  // Errors: those of Destination::open().
  [[nodiscard]] static Result<std::shared_ptr<Planner>> open(const Destination::Setup& setup,
                                                             std::string own_key,
                                                             const std::stop_token& stop = {});
  Planner(client::Client* cluster, std::shared_ptr<Destination> destination,
          const std::stop_token& stop)
      : cluster_(cluster),
        destination_(std::move(destination)),
        pass_stop_on_(stop, [this] { end_pauses_.request_stop(); }) {}

  [[nodiscard]] const Destination& destination() const { return *destination_; }
  // Precondition: plan_objects() has succeeded.
  [[nodiscard]] kube::Store& store() { return *store_; }

  // Writes nothing. Errors: those of client::plan_undo() and of Destination::catch_up().
  Result<KeyPlan> plan_keys(KeyRequest wanted, const Dialog& dialog = {});
  // Writes only Retain, if the dialog agrees. Errors: those of kube::make_plan() and of catch_up().
  Result<ObjectPlan> plan_objects(ObjectRequest wanted, const Dialog& dialog = {});

  // Returns why a whole plan cannot be written, so that nobody is asked in vain.
  [[nodiscard]] std::optional<Error> refusal_of(const Remarks& plan) const;
  // Both methods take a plan or a part of it, and write nothing unless all of it fits into etcd.
  client::Outcome write_keys(const Destination::SharedUndo& undo);
  kube::Applied write_objects(const kube::Plan& plan, const kube::Pace& pace);
  // Takes disks of a plan that was stopped.
  Result<void> keep_disks(std::vector<kube::Disk>& disks);

 private:
  client::Client* cluster_;  // null if there is only a backup and an etcd
  std::shared_ptr<Destination> destination_;
  std::stop_source end_pauses_;  // of `store_`
  std::stop_callback<std::function<void()>> pass_stop_on_;
  std::unique_ptr<kube::Store> store_;
};

}  // namespace paxledger::undo
