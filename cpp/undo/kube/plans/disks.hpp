// Saves the disks that a running deletion is about to erase. Call this before anything waits.
//
// When a namespace or a release is deleted, its claims stay until their Pods have stopped. For
// those seconds the data still exists, and the reclaim policy Retain on the volume saves it. No
// later undo can. So this search reads only the present volumes and what is around their claims,
// and its time does not depend on the number of other objects.
#pragma once

#include <string>
#include <vector>

#include "undo/kube/plans/advice.hpp"

namespace paxledger::kube {

struct Disk {
  std::string key;  // of the volume; empty if its claim is encrypted too, and so hides its name
  ObjectName volume;
  ObjectName claim;
  std::string policy;  // empty if the volume is encrypted
  StoredObject version;
  bool is_selected = false;     // The volume or its claim is in the selection.
  bool has_lost_claim = false;  // The erasing may have begun.
  Revision kept;                // of the write that has set Retain

  [[nodiscard]] bool can_be_kept() const { return is_selected && !policy.empty(); }
  [[nodiscard]] bool is_kept() const { return kept != Revision(0); }
  // Returns "persistentvolume/pvc-81f2 (shop/data)". It is not escaped.
  [[nodiscard]] std::string text() const;
  // Returns the `kubectl patch` that keeps it.
  [[nodiscard]] Commands command_to_keep() const;
};

// Finds the disks in danger of the selection's claims, and of all others in its namespace. A claim
// that is gone counts if it was deleted after `request.since`, or without that in the last hour.
// A selection that is wrong finds nothing, since make_plan() explains it.
[[nodiscard]] Result<std::vector<Disk>> find_disks_in_danger(Store& store, const Request& request);

// Says that the disk is in danger, why this program does not keep it, and how kubectl does.
[[nodiscard]] Note note_on_keeping(const Disk& disk);

// Sets Retain on the disks that can be kept. A volume that is gone by now stays without `kept`.
[[nodiscard]] Result<void> keep_disks(Store& store, std::vector<Disk>& disks);

// Returns the `kube undo` that gives the kept disks their old policies. It is safe at any time,
// because it refuses a volume whose claim is gone or going.
[[nodiscard]] Commands command_to_set_back(const Request& request, const std::vector<Disk>& disks);

}  // namespace paxledger::kube
