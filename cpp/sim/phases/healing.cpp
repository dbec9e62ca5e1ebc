#include "sim/phases/healing.hpp"

#include <algorithm>

#include "disk/upkeep/upkeep.hpp"
#include "sim/world/describe.hpp"

namespace paxledger::sim {
namespace {

// The longest back-off of the upkeep has 64 ticks, and one repair may wait for another.
constexpr int kHealingTicks = 300;

std::string hole_text(const upkeep::Hole& hole) {
  static constexpr const char* kParts[] = {"blocks ", "index ", "base "};
  static constexpr const char* kStates[] = {" (filling)", " (waiting)", " (lost)",
                                            " (unconfirmed)"};
  return kParts[static_cast<std::size_t>(hole.part)] +
         storage::HeightRange{hole.first, hole.last}.text() +
         kStates[static_cast<std::size_t>(hole.state)];
}

std::string upkeep_text(const upkeep::Status& status) {
  std::string text;
  for (const upkeep::Hole& hole : status.holes) text += "; lacks " + hole_text(hole);
  for (const std::string& error :
       {status.snapshot_error, status.pruning_error, status.repair_error, status.scrub_error}) {
    if (!error.empty()) text += "; " + error;
  }
  return text;
}

// Tells whether the hole follows from an excused loss. Below a lost block, a node trusts only what
// a majority has, and it cannot write a base below a lost part of the index.
bool follows_from_loss(const World& world, const upkeep::Hole& hole) {
  const Excuses& excuses = world.excuses();
  if (hole.part != upkeep::Hole::Part::base) {
    return excuses.first_whole() > world.first_kept() && hole.last < excuses.first_whole();
  }
  return excuses.first_sound(world.history()) > world.first_kept();
}

}  // namespace

void Simulation::Healing::run() {
  world_.check_copies(world_.inventories());
  if (!run_.check()) return;
  if (profile_.options.disk.scrub_interval == Duration(0)) {
    for (const NodeId node : world_.nodes()) {
      if (world_.disk(node).was_ever_damaged()) world_.verify(node);
    }
  }
  // A pruning that is under way may still lose something.
  await_nodes("healing", [this](NodeId node) {
    if (!world_.upkeep_status(node).holes.empty()) world_.check_copies(world_.inventories());
    return lack_of(node);
  });
  const bool is_lost = world_.excuses().has_loss();
  if (run_.failed() || (!is_lost && profile_.work.prunes_permille == 0)) return;

  // An operator prunes past what is lost.
  const bool prunes_all = is_lost || profile_.options.disk.prunes();
  const std::uint64_t height = world_.history().height().value();
  await_prune(Height(prunes_all ? UINT64_MAX : prng_.between(1, height + 1)));
  if (!run_.failed()) await_nodes("healing", [this](NodeId node) { return lack_of(node); });
  for (const NodeId node : world_.nodes()) {
    if (run_.check()) world_.check_erasure(node);
  }
}

void Simulation::Healing::await_prune(Height first) {
  const auto mark = [this] { return world_.checkpoints().prune_mark(world_.history().height()); };
  const Height before = world_.history().height();
  const Height wanted = std::min(first, before);
  run_.wait_for("long after a prune was begun", kHealingTicks * world_.upkeep_tick(),
                [&](auto* why) {
                  if (mark().asked_at > before && mark().first >= wanted) return true;
                  if (world_.history().messages().pin().value_or(wanted) < wanted) {
                    world_.ask_to_free(world_.nodes().back(), wanted);
                    *why = "the old messages are not carried";
                  } else {
                    run_.operator_.prune(world_, first);
                    *why = "it is not decided";
                  }
                  return false;
                });
  if (run_.failed()) return;
  await_nodes("erasure", [&](NodeId node) {
    const bool is_done = world_.upkeep_status(node).pruned == mark().asked_at;
    return is_done ? ""
                   : "has not carried out the prune of block " +
                         std::to_string(mark().asked_at.value());
  });
}

// Runs until `lack` has given an empty text for each node.
void Simulation::Healing::await_nodes(const std::string& rule,
                                      const std::function<std::string(NodeId)>& lack) {
  std::string why;
  int ticks = 0;
  for (const NodeId node : world_.nodes()) {
    for (; run_.check(); ++ticks) {
      if (run_.poll_) run_.poll_();
      why = world_.running(node) ? lack(node) : "is down";
      if (why.empty() || ticks >= kHealingTicks) break;
      run_.run_until(run_.now() + world_.upkeep_tick());
    }
    if (!run_.check()) return;
    if (why.empty()) continue;

    std::string text = rule + ": node " + name(node) + ": ";
    text += why + "; the history is kept from block " + std::to_string(world_.first_kept().value());
    for (const NodeId each : world_.nodes()) {
      text += "\n  " + name(each) + ": " + world_.disk(each).inventory().text();
      if (world_.running(each)) text += upkeep_text(world_.upkeep_status(each));
    }
    return run_.fail(RunVerdict::liveness, std::move(text));
  }
}

// Below World::first_kept(), a node may hold what its peers have pruned by their setting. Damage
// there cannot heal, and without that index the node cannot write its base either.
std::string Simulation::Healing::lack_of(NodeId node) {
  const DiskOptions& setting = profile_.options.disk;
  const upkeep::Status& status = world_.upkeep_status(node);
  const Height kept = world_.first_kept();
  const upkeep::Upkeep& keeper = world_.disk(node).upkeep();
  const Height whole = std::max(kept, world_.excuses().first_whole());
  const Height first = std::max({whole, keeper.first_block(), keeper.history().first()});
  if (first > std::max(whole, world_.first_promised())) {
    return "lacks the history below block " + std::to_string(first.value());
  }
  bool has_base = true;
  for (const upkeep::Hole& hole : status.holes) {
    if (hole.state == upkeep::Hole::State::unconfirmed) continue;
    const bool is_base = hole.part == upkeep::Hole::Part::base;
    const bool is_old = (is_base ? hole.last.next() : hole.last) < kept;
    const bool may_stay = (setting.prunes() && is_old) || follows_from_loss(world_, hole);
    if (!may_stay || hole.state == upkeep::Hole::State::filling) {
      return "has a hole: " + hole_text(hole);
    }
    if (!is_base || is_old) has_base = false;
  }

  // The files come before the reads, which would show the node damage that its scrub has missed.
  if (world_.disk(node).was_ever_damaged()) {
    const Inventory files = world_.disk(node).inventory();
    if (files.damage.first >= first) return "has not repaired " + files.damage.second;
    if (files.snapshot.next() < files.first_block) return "has no snapshot to start from";
    for (Height height = first; height <= files.synced; height = height.next()) {
      const bool has_index = height > files.snapshot || files.index.contains(height);
      if (has_index && files.blocks.contains(height)) continue;
      return "has no file for block " + std::to_string(height.value()) + " or its index";
    }
    world_.disk(node).forget_healed_rot();
  }
  const Height sound = world_.excuses().first_sound(world_.history());
  auto read = world_.read_history(node, first, has_base && sound <= first);
  if (read && has_base && sound > first) read = world_.read_history(node, sound, true);
  return read ? lack_of_messages(node) : "cannot read its history: " + read.error().message;
}

std::string Simulation::Healing::lack_of_messages(NodeId node) {
  if (!world_.running(node)) return "is down";
  if (world_.upkeep_status(node).messages.state != upkeep::KeptMessages::State::complete)
    return "does not say that it has all kept messages";
  const auto read = world_.read_kept_messages(node);
  return read ? "" : "cannot read a kept message: " + read.error().message;
}

}  // namespace paxledger::sim
