#include "tools/console/undo/disk_plan.hpp"

#include <algorithm>
#include <utility>

#include "base/try.hpp"
#include "cmdline/arguments/words.hpp"
#include "undo/kube/plans/volumes.hpp"

namespace paxledger::console {
namespace {

constexpr std::size_t kDiskTextMax = 1000;

PlanRow row_of_disk(const kube::Disk& disk) {
  PlanRow row{disk.key, PlanRow::Effect::revert,
              kube::retained(kubernetes::Object(disk.version.value.view())), disk.version.value};
  row.details["object"] = {{"namespace", ""},
                           {"kind", disk.volume.kind.text()},
                           {"name", printable(disk.volume.name, kDiskTextMax)}};
  row.details["revision"] = disk.version.revision.value();
  row.details["reason"] =
      printable("keeps the disk of the claim " + disk.claim.namespace_name + "/" + disk.claim.name,
                kDiskTextMax);
  return row;
}

class DiskPlan final : public Plan {
 public:
  DiskPlan(SharedPlanner planner, kube::Request request, std::vector<kube::Disk> disks)
      : planner_(std::move(planner)), request_(std::move(request)), disks_(std::move(disks)) {
    plan_again = true;
    notes.push_back(with_commands(
        "The deletion is still running, and will erase these disks. Keep them now, by setting "
        "their reclaim policy to Retain, and then plan again to bring the objects back. Once the "
        "claims are back, this sets the old policy again:",
        command_to_set_back()));
    for (const kube::Disk& disk : disks_) {
      if (disk.can_be_kept()) {
        rows.push_back(row_of_disk(disk));
        continue;
      }
      const kube::Note note = kube::note_on_keeping(disk);
      notes.push_back(with_commands(printable(note.text, kDiskTextMax), note.commands));
    }
  }

  [[nodiscard]] Result<Json> describe(const Ticked& ticked) const override {
    arguments::Words commands;
    for (const kube::Disk& disk : chosen(ticked)) {
      for (const std::string& command : disk.command_to_keep()) commands.push_back(command);
    }
    return Json{{"command", arguments::join(commands, "; ")},
                {"remark", "Only the reclaim policy changes."}};
  }

  [[nodiscard]] Result<Json> carry_out(const Ticked& ticked,
                                       const OnProgress& /*on_progress*/) const override {
    std::vector<kube::Disk> disks = chosen(ticked);
    RETURN_IF_ERROR(planner_->keep_disks(disks));
    Revision last;
    for (const kube::Disk& disk : disks) {
      if (!disk.is_kept()) {
        return Error{ErrorCode::compare_failed,
                     printable(disk.text() + " is gone, or others keep changing it", kDiskTextMax)};
      }
      last = std::max(last, disk.kept);
    }
    return Json{{"count", disks.size()}, {"revision", last.value()}};
  }

 private:
  [[nodiscard]] std::vector<kube::Disk> chosen(const Ticked& ticked) const {
    std::vector<kube::Disk> disks = disks_;
    std::erase_if(disks, [&](const kube::Disk& disk) { return !ticked.contains(disk.key); });
    return disks;
  }

  // The volumes have their old policies in the state of the newest of their versions.
  [[nodiscard]] kube::Commands command_to_set_back() const {
    std::vector<kube::Disk> disks = disks_;
    std::erase_if(disks, [](const kube::Disk& disk) { return !disk.can_be_kept(); });
    Revision newest;
    for (const kube::Disk& disk : disks) newest = std::max(newest, disk.version.revision);
    for (kube::Disk& disk : disks) disk.kept = newest.next();
    return kube::command_to_set_back(request_, disks);
  }

  const SharedPlanner planner_;
  const kube::Request request_;
  const std::vector<kube::Disk> disks_;
};

}  // namespace

NewPlan plan_disks(SharedPlanner planner, kube::Request request, std::vector<kube::Disk> disks) {
  return std::make_shared<DiskPlan>(std::move(planner), std::move(request), std::move(disks));
}

// Commands are printable ASCII, and are never cut, since a part of one could do harm.
std::string with_commands(std::string text, const std::vector<std::string>& commands) {
  for (const std::string& command : commands) text.append("\n").append(command);
  return text;
}

}  // namespace paxledger::console
