#include "disk/upkeep/upkeep.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "disk/upkeep/chores/compressor.hpp"
#include "disk/upkeep/chores/pruner.hpp"
#include "disk/upkeep/chores/scrubber.hpp"
#include "disk/upkeep/chores/snapshotter.hpp"
#include "disk/upkeep/messages/carrier.hpp"
#include "disk/upkeep/messages/inventory.hpp"
#include "disk/upkeep/peers/answerer.hpp"
#include "disk/upkeep/repair/detached_feeder.hpp"
#include "disk/upkeep/repair/hole_marks.hpp"
#include "disk/upkeep/repair/repairer.hpp"
#include "disk/upkeep/reporter.hpp"
#include "disk/upkeep/safety.hpp"

namespace paxledger::upkeep {

struct Upkeep::Chores {
  Chores(Host& host, Stores stores, history::Store history, Options options)
      : context(host, stores, std::move(history), std::move(options), [this] { publish(); }) {}

  void start() {
    hole_marks.check_marked_files();
    tasks.push_back(feed_detached_blocks(context));
    tasks.push_back(snapshotter.run());
    tasks.push_back(pruner.run());
    tasks.push_back(repairer.run());
    tasks.push_back(scrubber.run());
    tasks.push_back(compress_block_files(context));
    tasks.push_back(free_pinned_blocks(context, peers));
    tasks.push_back(inventory.run());
    for (const Task<>& task : tasks) task.handle().resume();
  }

  void publish() {
    reporter.describe_files();
    if (!tasks.empty()) {
      const std::vector<Need> needs = find_needs(context, peers);
      hole_marks.update(needs);
      reporter.report(needs);
      inventory.describe();
    }
    scrubber.describe(context.status);
    context.host.publish(context.status);
  }

  // A node that keeps more history than its peers can have a hole that they have all pruned. For a
  // reader, that is as good as pruned. Returns the height after the last such hole, or 0.
  [[nodiscard]] Height pruned_by_peers() const {
    Height first;
    for (const Hole& hole : context.status.holes) {
      if (hole.state == Hole::State::lost && peers.have_all_pruned(hole))
        first = std::max(first, hole.last.next());
    }
    return first;
  }

  // The reader says `pruned` of all that is older than what the node holds.
  [[nodiscard]] Error unless_in_hole(const history::Reader& reader, Error pruned) const {
    const Height first = std::max(context.blocks.first(), context.history.first());
    const Height first_of_peers = pruned_by_peers();
    for (const Hole& hole : context.status.holes) {
      if (hole.state == Hole::State::unconfirmed || hole.last < first_of_peers) continue;
      // A repaired base brings back values, but no changes.
      const bool matters =
          hole.part == Hole::Part::base ? reader.has_missed_value() : hole.first < first;
      if (matters) return refusal_for(hole);
    }
    return pruned;
  }

  // Returns null if the node is not trying to get this block.
  [[nodiscard]] const Hole* hole_at(Height block) const {
    for (const Hole& hole : context.status.holes) {
      if (hole.part == Hole::Part::blocks && hole.first <= block && block <= hole.last)
        return &hole;
    }
    return nullptr;
  }

  // A node that was away for longer than it keeps history has a gap that nothing will fill, until
  // it can prune what it had before. This tells whether an unreadable block lies in such a gap.
  [[nodiscard]] bool is_given_up(Height block) const {
    if (block < pruned_by_peers()) return true;
    return block < context.first_to_keep() && hole_at(block) == nullptr;
  }

  // Tells whether all parts of the index that the reader could not read lie in such a gap.
  [[nodiscard]] bool has_only_old_gaps(const history::Reader& reader) const {
    const auto is_old_gap = [this](const auto& damaged) {
      const history::SegmentHeader& header = context.history.header(damaged.first);
      if (header.span.last < pruned_by_peers()) return true;
      return header.state == history::SegmentHeader::State::missing &&
             header.span.last < context.first_to_keep();
    };
    return std::ranges::all_of(reader.damaged_parts(), is_old_gap);
  }

  // A value from such a gap may have been current for longer. The next base then brings it, unless
  // a hole that nothing will fill keeps the node from writing one.
  [[nodiscard]] bool awaits_base() const {
    const Height served = context.history.base_height().next();
    return served < context.first_to_keep() && served >= pruned_by_peers();
  }

  static Error refusal_for(const Hole& hole) {
    const std::string name = name_of(hole.part, {hole.first, hole.last});
    if (hole.state == Hole::State::lost) {
      return {ErrorCode::repairing, "no node has " + name + " any more; see `paxledger status`"};
    }
    return {ErrorCode::repairing, "this node has not restored " + name + " yet"};
  }

  Context context;
  Peers peers{context};
  Answerer answerer{context};
  Snapshotter snapshotter{context};
  Pruner pruner{context};
  Scrubber scrubber{context};
  HoleMarks hole_marks{context};
  Repairer repairer{context, peers};
  Reporter reporter{context, peers, repairer};
  Inventory inventory{context, peers};
  std::vector<Task<>> tasks;  // Declared last, because tasks refer to the members above.
};

Upkeep::Upkeep(Host& host, Stores stores, history::Store history, Options options)
    : chores_(std::make_unique<Chores>(host, stores, std::move(history), std::move(options))) {
  chores_->context.status.free_bytes = host.free_bytes();
  chores_->publish();
}

Upkeep::~Upkeep() = default;

const history::Store& Upkeep::history() const {
  return chores_->context.history;
}

void Upkeep::check_invariants() const {
  const Context& context = chores_->context;
  if (context.blocks.failure() != nullptr) return;  // Only the next start can tell what counts.
  context.history.check_invariants();
  invariant(context.pruned_below <= context.blocks.first(), "pruned blocks are not copied again");
  invariant(context.status.holes.size() <= Status::kHolesMax, "the list of holes is bounded");
  for (const Hole& hole : context.status.holes) {
    invariant(hole.first > Height(0) && hole.first <= hole.last, "a hole has a block");
  }
  assert_are_safe(context, find_needs(context, chores_->peers));
}

// --- inputs --------------------------------------------------------------------------------------

void Upkeep::tick(Situation situation) {
  Context& context = chores_->context;
  context.situation = std::move(situation);
  ++context.ticks;
  context.status.free_bytes = context.host.free_bytes();
  context.apply_policy();
  context.close_blocks();
  chores_->peers.follow_situation();
  // A node that has missed a prune finds it in a block or a snapshot, and both need room.
  if (context.lacks_room()) {
    Height& urgent_first = context.situation.urgent_first;
    urgent_first = std::max(urgent_first, chores_->peers.pruned_by_mark());
  }
  chores_->answerer.drop_unused();
  chores_->snapshotter.ask_if_needed();
  context.pace.follow(context.situation, context.is_urgent());
  chores_->scrubber.renew_log_if_due();
  if (chores_->tasks.empty()) chores_->start();
  context.run_chores();
}

Result<void> Upkeep::add(kv::BlockRecord record) {
  Context& context = chores_->context;
  // On a full disk the table grows only until no block fits either.
  auto added = context.history.add(std::move(record));
  if (!added && added.error().code != ErrorCode::disk_full) return added;
  if (context.history.last() < context.blocks.height()) return {};
  context.appended_at = context.host.now();
  context.pace.note_write(*context.appended_at, context.blocks.appended_bytes());
  if (!context.detached.entries().empty()) context.run_chores();
  return {};
}

void Upkeep::receive(NodeId from, const paxos::UpkeepMessage& message) {
  Peers& peers = chores_->peers;
  if (!peers.all().contains(from)) return;
  Message content = decode_message(message.bytes.view());
  if (auto* const holdings = std::get_if<Holdings>(&content)) {
    peers.on_holdings(from, message, std::move(*holdings));
  } else if (message.is_answer) {
    peers.on_answer(from, message, std::move(content));
  } else {
    const Message answer = chores_->answerer.answer(from, content);
    chores_->context.host.send(from, {message.id, true, encode_message(answer)});
  }
  chores_->context.run_chores();
}

void Upkeep::offer_state(const history::State& state) {
  chores_->context.offer_state(state);
  chores_->context.run_chores();
}

Result<void> Upkeep::write_snapshot(const engine::StateCopy& copy) {
  Context& context = chores_->context;
  invariant(copy.height() <= context.history.last(), "a snapshot follows its blocks");
  RETURN_IF_ERROR(context.history.save());
  RETURN_IF_ERROR(context.blocks.sync());
  chores_->snapshotter.add(copy);
  context.run_chores();
  return {};
}

void Upkeep::verify(Verified verified) {
  chores_->scrubber.request(std::move(verified));
  chores_->context.run_chores();
}

void Upkeep::note_backup(Timestamp time) {
  chores_->reporter.note_backup(time);
  chores_->context.run_chores();
}

void Upkeep::hold_pin() {
  Context& context = chores_->context;
  const Instant now = context.host.now();
  const bool is_held = context.pins.held(now, Pins::kTicksHeld) != kHeightMax;
  if (is_held || context.situation.has_pin()) context.pins.hold(now);
}

// --- reads ---------------------------------------------------------------------------------------

Result<std::vector<SharedBytes>> Upkeep::read_blocks(Height first, std::size_t bytes_max) {
  Context& context = chores_->context;
  const std::uint64_t damage_before = context.blocks.damage_found();
  auto blocks = context.blocks.read(first, bytes_max);
  if (context.blocks.damage_found() != damage_before) context.run_chores();
  if (blocks) return blocks;
  if (const Hole* const hole = chores_->hole_at(first)) return Chores::refusal_for(*hole);
  if (blocks.error().code != ErrorCode::damaged) return blocks;
  const bool is_kept = first >= context.first_to_keep();
  return Error{is_kept ? ErrorCode::repairing : ErrorCode::pruned, blocks.error().message};
}

Height Upkeep::first_block() const {
  const Context& context = chores_->context;
  Height first = context.blocks.first();
  // What lies before a gap that is due for pruning is as good as pruned.
  for (const storage::BlockStore::Defect& defect : context.blocks.defects()) {
    if (defect.heights.last < context.first_to_keep()) first = defect.heights.last.next();
  }
  for (const Hole& hole : context.status.holes) {
    if (hole.part == Hole::Part::blocks && hole.state == Hole::State::filling)
      first = std::min(first, hole.first);
  }
  return first;
}

Result<std::vector<SharedBytes>> Upkeep::read_outcomes(Height first, std::size_t count) {
  Context& context = chores_->context;
  std::vector<SharedBytes> outcomes(count);
  constexpr std::size_t kBytesWithPutsMax = std::size_t{2} << 20;
  std::size_t total_bytes = 0;
  history::Reader reader = context.reader();
  for (std::size_t i = 0; i < count; ++i) {
    if (reader.damaged_parts().contains(context.history.part_at(first.plus(i)))) continue;
    auto bytes = reader.outcomes(first.plus(i));
    if (!bytes && bytes.error().code == ErrorCode::io)
      return Error{ErrorCode::repairing, bytes.error().message};
    if (bytes) total_bytes += bytes->size();
    if (bytes && !bytes->empty() && total_bytes > kBytesWithPutsMax) {
      bytes = kv::without_puts(*bytes);
    }
    if (bytes) outcomes[i] = SharedBytes(std::move(*bytes));
  }
  context.finish(reader);
  if (!reader.damaged_parts().empty()) context.run_chores();

  // Outcomes that are about to return must not pass for unknown in an export or a backup.
  const HeightRange heights{first, height_below(first.plus(count))};
  for (const Hole& hole : context.status.holes) {
    if (hole.part != Hole::Part::index || hole.state != Hole::State::filling) continue;
    if (heights.overlaps({hole.first, hole.last})) return Chores::refusal_for(hole);
  }
  return outcomes;
}

Result<void> Upkeep::read_history(Revision revision,
                                  const std::function<Result<void>(history::Reader&)>& work) {
  Context& context = chores_->context;
  if (context.history.table().span().revision < revision) {
    return Error{ErrorCode::repairing, "the newest blocks of this node wait for room on its disk"};
  }
  std::optional<Height> unreadable;
  history::Reader reader = context.reader(&unreadable, chores_->pruned_by_peers());
  auto done = work(reader);
  context.finish(reader);
  if (done) return done;

  context.close_blocks();
  const Error& error = done.error();
  if (error.code == ErrorCode::pruned) return chores_->unless_in_hole(reader, error);
  if (error.code != ErrorCode::damaged && error.code != ErrorCode::io) return done;
  const bool has_old_parts = chores_->has_only_old_gaps(reader);
  context.run_chores();  // The chores record any new damage as a hole.
  const bool is_old_gap =
      unreadable ? chores_->is_given_up(*unreadable) : !reader.damaged_parts().empty();
  const bool awaits_base = reader.has_missed_value() && chores_->awaits_base();
  if (error.code == ErrorCode::damaged && has_old_parts && is_old_gap && !awaits_base) {
    const char* const keeper =
        chores_->pruned_by_peers() > Height(0) ? "its peers keep" : "it keeps";
    return chores_->unless_in_hole(
        reader,
        {ErrorCode::pruned, error.message + ", which are older than the history that " + keeper});
  }
  return Error{ErrorCode::repairing, error.message};
}

}  // namespace paxledger::upkeep
