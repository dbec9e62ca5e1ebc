// The history on the disks of the nodes: how it rots, and the checks that it survives.
#include <algorithm>

#include "base/try.hpp"
#include "core/kv/user.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/upkeep/upkeep.hpp"
#include "sim/checks/erasure.hpp"
#include "sim/checks/last_copy.hpp"
#include "sim/checks/model_changes.hpp"
#include "sim/world/describe.hpp"
#include "sim/world/world_node.hpp"

namespace paxledger::sim {

const upkeep::Status& World::upkeep_status(NodeId id) const {
  return node(id).host->status();
}

void World::verify(NodeId id) {
  Node& n = node(id);
  if (!n.replica || n.paused) return;
  n.host->verify();
  follow_upkeep(n);
}

// Call it after each call of the upkeep outside of a task.
void World::follow_upkeep(Node& n) {
  n.host->check();
  if (end_if_failed(n)) return;
  tell_disk(n);
  settle(n);
}

// --- copies --------------------------------------------------------------------------------------

Height World::first_kept() const {
  return std::max(pruned_below_, checkpoints_.prune_mark(checkpoints_.replayed().height()).first);
}

Height World::first_promised() const {
  const DiskOptions& setting = options_.disk;
  if (!setting.prunes()) return first_kept();
  Height first = history().height().next();
  if (setting.history_age > Duration(0)) return first;  // Clocks jump.
  for (std::uint64_t bytes = 2 * setting.block_file_bytes; first > first_kept();) {
    const Height below = storage::height_below(first);
    bytes += storage::kBlockFileHeaderBytes + storage::kFrameBytesMin;
    bytes += history().block(below).ops.size();
    if (bytes > setting.history_bytes) break;
    first = below;
  }
  return first;
}

Revision World::first_promised_revision() const {
  const Height first = std::max(first_promised(), excuses_.first_sound(history()));
  const Height floor = std::min(storage::height_below(first), checkpoints_.replayed().height());
  return checkpoints_.record(floor).revision;
}

std::vector<Inventory> World::inventories() const {
  std::vector<Inventory> disks;
  disks.reserve(nodes_.size());
  for (const auto& each : nodes_) disks.push_back(each->disk.inventory());
  return disks;
}

std::vector<HistoryPart> World::lost_parts(const std::vector<Inventory>& disks,
                                           Height first) const {
  std::vector<OldValue> values;
  for (const auto& [key, versions] : history().versions()) {
    const KeyVersion old = history().at(key, storage::height_below(first));
    if (old.value && !kv::is_system_key(key)) values.push_back({{key, old.revision}, old.height});
  }
  std::vector<HistoryPart> lost = find_lost_parts(disks, first, values);
  for (const Height height : history().messages().blocks()) {
    const auto has_it = [height](const Inventory& disk) { return disk.blocks.contains(height); };
    const auto covers = [height](const Inventory& disk) { return disk.snapshot >= height; };
    if (height < first && std::ranges::any_of(disks, covers) && std::ranges::none_of(disks, has_it))
      lost.push_back({height, HistoryPart::Kind::block});
  }
  std::erase_if(lost, [this](const HistoryPart& part) { return excuses_.covers(part); });
  return lost;
}

void World::check_copies(const std::vector<Inventory>& disks) {
  std::vector<HistoryPart> lost = lost_parts(disks, first_kept());
  for (const HistoryPart& part : lost) {
    if (!taken_.covers(part)) continue;
    excuses_.excuse(part);
    note_loss(Excuse::fault, "a fault took " + part.text() + ", and it has not returned");
  }
  std::erase_if(lost, [this](const HistoryPart& part) { return excuses_.covers(part); });
  if (lost.empty()) return;
  if (accusations_allowed_) return excuses_.count(Excuse::forgery);

  // What the setting does not promise counts as pruned, but no more of it than is lost.
  const std::vector<HistoryPart> promised = lost_parts(disks, first_promised());
  if (promised.empty()) {
    pruned_below_ = first_kept();
    while (!lost_parts(disks, pruned_below_).empty()) pruned_below_ = pruned_below_.next();
    return note_loss(Excuse::retention, "the setting does not keep " + lost.front().text());
  }
  std::string text = "neither it nor a peer has " + promised.front().text();
  text += ", although no fault took the last copy";
  for (const NodeId id : nodes()) text += "\n  " + name(id) + ": " + disks[id.value() - 1].text();
  safety_.violated("last copy", nodes().front(), text);
}

void World::note_loss(Excuse excuse, const std::string& why) {
  excuses_.count(excuse);
  note({.kind = Event::Kind::notice, .name = "loss"},
       [&] { return "history may be lost: " + why; });
}

void World::destroy(NodeId id, const std::function<void()>& fault) {
  // Without a snapshot, the replicas alone keep the blocks, and SafetyCheck judges them.
  if (checkpoints_.logged() == Height(0)) return fault();
  std::vector<Inventory> disks = inventories();
  check_copies(disks);
  fault();
  const Inventory before = std::exchange(disks[id.value() - 1], disk(id).inventory());
  for (const HistoryPart& part : find_taken_parts(before, disks)) taken_.excuse(part);
  const std::vector<HistoryPart> lost = lost_parts(disks, first_kept());
  if (lost.empty()) return;
  for (const HistoryPart& part : lost) excuses_.excuse(part);
  note_loss(Excuse::fault, "a fault took the last copy of " + lost.front().text() + ", and of " +
                               std::to_string(lost.size() - 1) + " more parts");
}

void World::rot(NodeId id, Prng& random) {
  constexpr int kAttempts = 4;
  std::vector<Inventory> others = inventories();
  check_copies(others);
  const Inventory before = std::exchange(others[id.value() - 1], {});
  NodeDisk& own = disk(id);
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    const auto drawn = Rot::draw(own.disk(), own.paths(), running(id), random);
    if (!drawn) continue;
    const auto trial = own.disk().copy();
    drawn->apply(*trial);
    const Inventory after = Inventory::of(*trial, own.paths(), cluster_);
    if (!has_other_copies(before, after, others)) continue;
    own.suffer(*drawn);
    return note({.kind = Event::Kind::notice, .node = id, .name = "rotten"},
                [&] { return drawn->text(); });
  }
}

// --- what a node holds ---------------------------------------------------------------------------

void World::check_erasure(NodeId id) {
  const Height first = checkpoints_.prune_mark(upkeep_status(id).pruned).first;
  const std::string left = find_pruned_secret(disk(id).disk(), history(), first);
  if (left.empty()) return;
  safety_.violated("erasure", id,
                   "says that it has pruned the blocks below " + std::to_string(first.value()) +
                       ", but " + left);
}

Result<void> World::read_history(NodeId id, Height first, bool with_previous) {
  Node& n = node(id);
  if (!n.replica || n.paused) return Error{ErrorCode::timeout, "the node does not answer"};
  auto read = compare_blocks(n, first);
  if (read) read = compare_changes(n, first, with_previous);
  follow_upkeep(n);
  return read;
}

Result<void> World::compare_blocks(Node& n, Height first) {
  if (!n.disk.flush_blocks()) return *n.disk.failure();
  upkeep::Upkeep& keeper = n.disk.upkeep();
  for (Height height = first; height <= keeper.history().last();) {
    ASSIGN_OR_RETURN(blocks, keeper.read_blocks(height, options_.disk.block_file_bytes));
    ASSIGN_OR_RETURN(outcomes, keeper.read_outcomes(height, blocks.size()));
    invariant(!blocks.empty(), "a node gives a block that it has, or an error");
    for (std::size_t i = 0; i < blocks.size(); ++i, height = height.next()) {
      safety_.block_read(n.id, height, blocks[i]);
      if (outcomes[i].view() == checkpoints_.record(height).outcomes) continue;
      const std::string text = "the outcomes of block " + std::to_string(height.value());
      if (outcomes[i].view().empty()) return Error{ErrorCode::repairing, text + " are unknown"};
      safety_.violated("history", n.id, text + " are not those of the decided blocks");
    }
  }
  return {};
}

Result<void> World::compare_changes(Node& n, Height first, bool with_previous) {
  const Revision newest = n.replica->applied().store().revision();
  kv::PastPlace place{checkpoints_.record(storage::height_below(first)).revision.next(), {}};
  const auto compare_next_page = [&](history::Reader& reader) -> Result<void> {
    const kv::ChangeQuery query{.from = place, .previous = with_previous};
    ASSIGN_OR_RETURN(page, reader.follow(query, newest));
    const std::string wrong = compare_page(history().model(), query, page);
    if (!wrong.empty()) safety_.violated("history", n.id, wrong);
    place = page.next;
    return {};
  };
  while (place.revision <= newest && violations().empty()) {
    RETURN_IF_ERROR(n.disk.upkeep().read_history(newest, compare_next_page));
  }
  return {};
}

}  // namespace paxledger::sim
