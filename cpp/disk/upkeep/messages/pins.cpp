#include "disk/upkeep/messages/pins.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "disk/storage/height_range.hpp"
#include "disk/upkeep/messages/pages.hpp"

namespace paxledger::upkeep {

void Pins::note_snapshot(Height snapshot, Height pin) {
  const std::set<Height> heights = snapshots_.heights();
  std::erase_if(pins_, [&heights](const auto& each) { return !heights.contains(each.first); });
  pins_[snapshot] = pin;
}

std::optional<Height> Pins::unknown_snapshot() const {
  const std::set<Height> heights = snapshots_.heights();
  if (heights.empty() || pins_.contains(*heights.begin())) return std::nullopt;
  return *heights.begin();
}

Height Pins::of_snapshots() const {
  const std::set<Height> heights = snapshots_.heights();
  const auto known = heights.empty() ? pins_.end() : pins_.find(*heights.begin());
  return known == pins_.end() ? Height(1) : known->second;
}

void Pins::hold(Instant now) {
  const bool continues = hold_ && now - hold_->renewed < kTicksHeld * tick_ &&
                         now - hold_->began < kTicksHeldInRowMax * tick_;
  if (!continues) hold_ = Hold{of_snapshots(), now, now};
  hold_->renewed = now;
}

Height Pins::held(Instant now, int ticks) const {
  return hold_ && now - hold_->renewed < ticks * tick_ ? hold_->pin : storage::kHeightMax;
}

Height pin_of_snapshot(const kv::Tree& tree, Height height) {
  Height pin = height.next();
  for_each_run(tree, [&pin](std::string_view /*list*/, const kv::Run& run) {
    pin = std::min(pin, run.at.height);
  });
  return pin;
}

// The first piece is the checkpoint, and the others have entries
// (core/engine/checkpoints/snapshot.hpp).
Result<Height> read_pin_of_snapshot(storage::Disk& disk, const std::string& path, Height height,
                                    const storage::Pace& pace) {
  Height pin = height.next();
  bool is_first = true;
  const auto take = [&](const SharedBytes& piece) -> Result<void> {
    if (std::exchange(is_first, false)) return {};
    for (ByteReader in(piece.view()); !in.empty();) {
      const kv::Entry entry = kv::read_entry(in);
      if (in.failed()) return Error{ErrorCode::damaged, path + " has a malformed entry"};
      if (!entry.key.starts_with(kv::kRunsPrefix)) continue;
      for (const kv::Run& run : kv::RunPage::of(entry).runs) pin = std::min(pin, run.at.height);
    }
    return pace();
  };
  ASSIGN_OR_RETURN(reader, storage::SnapshotReader::open(disk, path, height));
  RETURN_IF_ERROR(reader.read_all(take));
  return pin;
}

}  // namespace paxledger::upkeep
