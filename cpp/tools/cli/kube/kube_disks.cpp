#include "tools/cli/kube/kube_disks.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <iostream>

#include "tools/cli/kube/kube_plan_text.hpp"

namespace paxledger::cli {
namespace {

// Returns a text such as "1 disk: persistentvolume/pvc-81f2 (shop/data)".
std::string list_of_disks(const std::vector<kube::Disk>& disks) {
  arguments::Words texts;
  texts.reserve(disks.size());
  for (const kube::Disk& disk : disks) texts.push_back(escape(disk.text()));
  return fmt::format("{} disk{}: {}", disks.size(), disks.size() == 1 ? "" : "s",
                     arguments::join(texts, ", "));
}

void say_how_to_keep(const kube::Disk& disk) {
  const kube::Note note = kube::note_on_keeping(disk);
  std::cerr << escape(note.text) << "\n" << indented_commands(note.commands);
}

}  // namespace

undo::Dialog DiskRescue::dialog() {
  return {.tell = say,
          .ask_about_disks = std::bind_front(&DiskRescue::ask, this),
          .report_disks = std::bind_front(&DiskRescue::report, this)};
}

undo::Dialog::Answer DiskRescue::ask(const std::vector<kube::Disk>& own,
                                     const std::vector<kube::Disk>& others) const {
  // Print the advice for the other disks first, since the question may wait for a long time.
  for (const kube::Disk& disk : others) say_how_to_keep(disk);
  if (own.empty()) return undo::Dialog::Answer::leave;
  const bool is_late = std::ranges::all_of(own, &kube::Disk::has_lost_claim);
  std::cerr << fmt::format("The deletion {} will erase {}.\n",
                           is_late ? "has removed the claims, and" : "is still running, and",
                           list_of_disks(own));
  return agrees(own.size()) ? undo::Dialog::Answer::keep : undo::Dialog::Answer::leave;
}

std::string DiskRescue::reminder(const kube::Plan& plan) const {
  const auto sentence = [](std::size_t count, const char* of_one, const char* of_many) {
    return count == 0 ? "" : fmt::format(" {} {}.", count, count == 1 ? of_one : of_many);
  };
  const auto is_doubtful = [](const kube::Row& row) { return row.writes() && row.may_lack_data; };
  return sentence(kept_, "disk has got Retain", "disks have got Retain") +
         sentence(unsafe_, "disk may NOT be safe; see the first lines",
                  "disks may NOT be safe; see the first lines") +
         sentence(std::ranges::count_if(plan.rows, is_doubtful),
                  "disk may be erased; check its data", "disks may be erased; check their data");
}

// Keeping a disk harms nothing, so an empty answer is yes. Without any answer, nothing is written.
bool DiskRescue::agrees(std::size_t count) const {
  if (consent_ != Consent::ask) return consent_ == Consent::given;
  std::cerr << (count == 1 ? "Keep it, by setting its reclaim policy to Retain? [Y/n] "
                           : "Keep them, by setting their reclaim policy to Retain? [Y/n] ")
            << std::flush;
  std::string answer;
  if (!std::getline(std::cin, answer)) {
    std::cerr << "\n";
    return false;
  }
  return !lower_ascii(trimmed(answer)).starts_with('n');
}

void DiskRescue::report(const kube::Request& request, const std::vector<kube::Disk>& disks) {
  std::vector<kube::Disk> kept;
  for (const kube::Disk& disk : disks) {
    if (disk.can_be_kept() && !disk.is_kept()) say_how_to_keep(disk);
    Json& json = json_.emplace_back(object_json(disk.key, disk.volume));
    json["claim"] = disk.claim.namespace_name + "/" + disk.claim.name;
    json["policy"] = disk.policy;
    json["kept"] = disk.is_kept();
    json["commands"] =
        disk.is_kept() ? kube::command_to_set_back(request, {disk}) : disk.command_to_keep();
    ++(disk.is_kept() ? kept_ : unsafe_);
    if (!disk.is_kept()) continue;
    kept.push_back(disk);
    if (disk.has_lost_claim) {
      say(fmt::format("warning: the claim of {} was gone already, so the erasing may have begun",
                      disk.text()));
    }
  }
  if (kept.empty()) return;
  const kube::Commands commands = kube::command_to_set_back(request, kept);
  const char* const advice =
      commands.empty() ? "" : " Once the claims are back, this sets the old policy again:";
  std::cerr << fmt::format("Set Retain on {}.{}\n{}", list_of_disks(kept), advice,
                           indented_commands(commands));
}

}  // namespace paxledger::cli
