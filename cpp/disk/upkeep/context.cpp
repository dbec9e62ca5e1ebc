#include "disk/upkeep/context.hpp"

#include <algorithm>
#include <bit>

#include "base/try.hpp"
#include "disk/storage/recovery/missed_blocks.hpp"

namespace paxledger::upkeep {

Context::Context(Host& its_host, Stores stores, history::Store its_history, Options its_options,
                 std::function<void()> settled)
    : host(its_host),
      disk(stores.disk),
      directory(stores.directory),
      paths(stores.directory.paths()),
      blocks(stores.blocks),
      snapshots(stores.snapshots),
      detached(stores.disk, stores.blocks.place()),
      leftovers(stores.disk, stores.blocks),
      history(std::move(its_history)),
      options(std::move(its_options)),
      began_without_history(blocks.first() > snapshots.newest()),
      missed(storage::read_missed_blocks(disk, paths)),
      settled_(std::move(settled)) {
  status.counters = options.counters;
  // A limit in bytes prunes whole files, and so leaves some room. A start must not fill that room
  // with what the last process has pruned.
  const auto& bytes_max = blocks.options().history.bytes_max;
  const std::uint64_t room = 2 * blocks.options().file_bytes;
  const bool has_pruned = history.base_height().next() == blocks.first() && !began_without_history;
  if (bytes_max && has_pruned && blocks.extent().bytes + room > *bytes_max) {
    pruned_below = blocks.first();
  }
}

Height Context::first_to_keep() const {
  return std::min(std::max({situation.mark.first, pruned_below, first_by_policy_}), situation.pin);
}

// A carry may use half of the reserve, because it lets a pruning free space. A few bytes are always
// worth it, and a full disk takes no blocks and so limits nobody. The result is a power of two, so
// that the Holdings change seldom.
std::uint64_t Context::room_for_carries() const {
  if (situation.is_disk_full) return UINT64_MAX;
  const std::uint64_t reserve = std::max(options.reserve_bytes, options.copy_reserve_bytes / 2);
  const std::uint64_t spare = status.free_bytes - std::min(status.free_bytes, reserve);
  return std::max<std::uint64_t>(std::bit_floor(spare), 4 * options.message_bytes);
}

Height Context::first_needed() const {
  const Height kept = first_to_keep();
  if (must_free_space()) return kept;
  // A node that copies its history begins with a high base, and writes a lower one afterwards.
  const Height served = history.base_height().next();
  const bool may_fill_hole = std::ranges::any_of(status.holes, [](const Hole& hole) {
    return hole.state == Hole::State::filling || hole.state == Hole::State::waiting;
  });
  const bool awaits_lower_base = served > kept && blocks.first() > kept && may_fill_hole;
  return awaits_lower_base ? Height(1) : std::min(kept, served);
}

bool Context::must_free_space() const {
  return situation.is_disk_full || (base_error && base_error->code == ErrorCode::disk_full);
}

void Context::apply_policy() {
  first_by_policy_ = blocks.first_by_policy(situation.wall);
  // A node that was restarted while it copied its kept messages only seems to have pruned them.
  pruned_below = std::min(pruned_below, situation.pin);
  const storage::BlockStoreOptions& settings = blocks.options();
  if (!settings.history.bytes_max) return;
  // The two snapshots hold back at most this much, and only whole files go.
  const std::uint64_t usual = std::max(*settings.history.bytes_max, 3 * options.checkpoint_bytes);
  const std::uint64_t extra = situation.data_bytes / 3 * 2 + settings.file_bytes;
  const storage::BlockStore::Extent extent = blocks.extent();
  // No haste frees the files from the pin on.
  std::uint64_t unpinned = 0;
  for (const auto& file : extent.files) unpinned += file.first < situation.pin ? file.bytes : 0;
  is_pruning_late_ = extent.bytes > usual && std::min(extent.bytes - usual, unpinned) > extra;
}

bool Context::lacks_room() const {
  const std::uint64_t room = options.reserve_bytes + 2 * situation.data_bytes;
  return situation.is_disk_full || status.free_bytes < room;
}

bool Context::is_urgent() const {
  const bool is_asked_to_prune = situation.mark.asked_at > status.pruned;
  // A snapshot that has only failed leaves the earlier ones as they were.
  const bool has_loss = snapshot_wanted_above && status.snapshot_error.empty();
  // Neither a start nor a peer could use a snapshot whose next block is pruned.
  const bool lacks_snapshot = has_loss || snapshots.newest().next() < blocks.first();
  return lacks_room() || is_asked_to_prune || is_pruning_late_ || lacks_snapshot ||
         situation.is_catching_up;
}

void Context::run_chores() {
  has_news_ = true;
  while (blocks.failure() == nullptr && std::exchange(has_news_, false)) {
    for (const std::coroutine_handle<> chore : std::exchange(waiting_, {})) chore.resume();
  }
  if (const Error* const failure = blocks.failure()) return host.on_disk_failed(*failure);
  settled_();
}

void Context::hand_out(Job job, std::coroutine_handle<> chore) {
  if (blocks.failure() != nullptr) return;  // Only the next start can tell which files count.
  job.done = [this, chore] {
    chore.resume();
    run_chores();
  };
  host.run(std::move(job));
}

Duration Context::repair_pause(Instant began) const {
  constexpr int kRestPerWork = 6;
  const Instant now = host.now();
  if (!appended_at || now - *appended_at > options.tick / 4) return Duration(0);
  // The limit keeps a distant peer from slowing the repair down sevenfold.
  return std::min(kRestPerWork * (now - began), options.tick / 8);
}

Task<history::State> Context::copy_state() {
  std::optional<history::State> state;
  awaited_states_.push_back(&state);
  host.want_state();
  while (!state) co_await next_event();
  co_return std::move(*state);
}

void Context::offer_state(const history::State& state) {
  for (std::optional<history::State>* const each : std::exchange(awaited_states_, {}))
    *each = state;
}

Result<storage::BlockRun> Context::read_last_spare(HeightRange range, std::size_t bytes_max) {
  storage::BlockRun run = detached.read_last(range, bytes_max);
  ASSIGN_OR_RETURN(higher, leftovers.read_last(range.from(run.heights().last.next()), bytes_max));
  if (!higher.blocks.empty()) run = std::move(higher);
  return run;
}

history::Reader Context::reader(std::optional<Height>* unreadable, Height after_gap) {
  const auto read_block = [this, unreadable](Height height) -> Result<SharedBytes> {
    const auto found = blocks.read(height, 0);
    if (!found) {
      if (unreadable != nullptr && found.error().code == ErrorCode::damaged) {
        *unreadable = std::max(height, unreadable->value_or(height));
      }
      return found.error();
    }
    if (found->empty()) return Error{ErrorCode::repairing, "this node fetches its blocks again"};
    return found->front();
  };
  return {history, {blocks.first(), read_block, open_blocks_, situation.mark, after_gap}};
}

void Context::finish(const history::Reader& reader) {
  constexpr std::size_t kOpenBlockBytesMax = std::size_t{16} << 20;
  using State = history::SegmentHeader::State;
  for (const auto& [part, text] : reader.damaged_parts()) {
    if (history.header(part).state != State::whole) continue;
    error("cannot read the history: " + text);
    history.mark(part, State::damaged);
    notify();
  }
  if (open_blocks_->memory_bytes > kOpenBlockBytesMax) close_blocks();
}

bool Context::drop_if_of_other_chain(std::size_t part) {
  const HeightRange heights = history.span(part).heights();
  const auto hash = blocks.trusted_hash(heights.last);
  history::Reader index = reader();
  const auto summary = index.summary(heights.last);
  if (!hash || !*hash || !summary || !*summary) return false;
  if ((*summary)->hash == history::short_hash(**hash)) return false;
  error("the index of the blocks " + heights.text() + " is of another chain");
  history.mark(part, history::SegmentHeader::State::missing);
  close_blocks();
  notify();
  return true;
}

void Context::report(std::string& field, const std::string& text) {
  if (std::exchange(field, text) != text) error(text);
}

}  // namespace paxledger::upkeep
