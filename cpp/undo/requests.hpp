// What a planner (planner.hpp) is asked, what it asks its user, and what it returns.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "undo/destination.hpp"
#include "undo/key_survey.hpp"
#include "undo/kube/plans/disks.hpp"
#include "undo/kube/plans/plan.hpp"
#include "undo/saved_keys.hpp"

namespace paxledger::undo {

// How a planner talks to its user. No text is escaped.
struct Dialog {
  enum class Answer : std::uint8_t {
    keep,   // Set Retain on the disks.
    leave,  // Plan on without keeping them.
    stop,   // End the planning, and return the disks.
  };
  using Disks = std::vector<kube::Disk>;
  using Teller = std::function<void(const std::string&)>;

  // Gets what the planner waits for, what has failed without ending it, and the bursts to choose
  // from after a refused time.
  Teller tell = [](const std::string& /*text*/) {};
  // Gets the disks that have come into danger since the last call: those that the planner can keep,
  // and those that only kubectl can.
  std::function<Answer(const Disks& own, const Disks& others)> ask_about_disks =
      [](const Disks& /*own*/, const Disks& /*others*/) { return Answer::leave; };
  // Gets the same disks afterwards. Disk::is_kept() tells what has happened to each.
  std::function<void(const kube::Request&, const Disks&)> report_disks =
      [](const kube::Request& /*request*/, const Disks& /*disks*/) {};
};

// What the user must know before the writes of a plan.
struct Remarks {
  std::vector<std::string> warnings;
  std::optional<Error> lack_of_room;       // The whole plan does not fit into etcd's quota.
  bool has_moved_start = false;            // The plan begins at another state than the named one.
  std::optional<Revision> saved_revision;  // of the mirror, if that state serves as a backup
};

struct KeyRequest {
  client::UndoQuery query;
  ReadBackup backup;  // If set, it replaces the history.
  // If set, the plan leaves out the objects of Kubernetes, and this may refuse it for its size.
  // Precondition: the query has a prefix and `since`.
  CheckSize check_size;
};

struct KeyPlan : Remarks {
  Destination::SharedUndo undo;
  std::set<std::string> kubernetes_prefixes;  // with changes that `check_size` has left out
};

struct ObjectRequest {
  kube::Request request;
  ReadBackup backup;  // If set, it fills `request.backup`.
  kube::Pace pace;    // The dialog replaces its `on_wait`.
  // Without this, it does not wait for the end of a deletion once a disk is in danger.
  bool waits_despite_disks = true;
};

struct ObjectPlan : Remarks {
  kube::Plan plan;                // only the request, if `is_stopped`
  std::vector<kube::Disk> disks;  // all that were found in danger
  bool is_stopped = false;        // by Dialog::Answer::stop
  client::Outages outages;        // of a mirror, within the period
};

}  // namespace paxledger::undo
