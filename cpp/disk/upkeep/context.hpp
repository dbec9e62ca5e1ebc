// What the chores of the upkeep share, and how they wait.
//
// Each chore is a coroutine in the thread of the Upkeep, so it needs no lock. But anything may have
// changed after a co_await. A chore waits for a condition with
//
//   while (!condition) co_await context.next_event();
#pragma once

#include <functional>
#include <type_traits>
#include <vector>

#include "base/async.hpp"
#include "disk/history/past_keys.hpp"
#include "disk/history/reader.hpp"
#include "disk/storage/blocks/detached_blocks.hpp"
#include "disk/storage/blocks/leftover_blocks.hpp"
#include "disk/upkeep/host.hpp"
#include "disk/upkeep/inputs.hpp"
#include "disk/upkeep/messages/pins.hpp"
#include "disk/upkeep/pace.hpp"

namespace paxledger::upkeep {

using storage::height_below;
using storage::HeightRange;
using storage::kHeightMax;

// Every step of a chore can fail. base/async.hpp has the rules for co_await.
template <class Value = void>
using Task = Async<Result<Value>>;

class Context {
 public:
  // `settled` runs whenever all chores wait again.
  Context(Host& its_host, Stores stores, history::Store its_history, Options its_options,
          std::function<void()> settled);

  Host& host;
  storage::Disk& disk;
  storage::DataDirectory& directory;
  const storage::DirectoryPaths paths;
  storage::BlockStore& blocks;
  storage::SnapshotStore& snapshots;
  storage::DetachedBlocks detached;
  storage::LeftoverBlocks leftovers;
  history::Store history;
  const Options options;
  // The node had no block below its snapshot at the start, as after it has received one.
  const bool began_without_history;

  Situation situation;
  std::uint64_t ticks = 0;
  Status status;    // Each chore keeps its own fields up to date.
  SharedPace pace;  // Jobs use it too.
  std::optional<Instant> appended_at;
  Pins pins{snapshots, options.tick};

  // --- what the chores tell each other
  Height first_wanted;     // Pruning waits for the base before this block.
  Height pruned_below{1};  // What was pruned below it is not copied again.
  bool writes_base = false;
  Duration base_waited{0};          // how long the last attempt to write a base waited for the pace
  std::optional<Error> base_error;  // of the last attempt to write one
  // Pruning removes the files below the first block, and a copy adds some. They take turns.
  bool is_changing_old_files = false;
  std::optional<Height> snapshot_wanted_above;  // because a snapshot or a later block was lost
  bool has_outdated_pins = false;               // Newer snapshots would let much more be pruned.
  bool has_surveyed_detached = false;
  bool derives_index = false;
  // The node has skipped these blocks with the snapshot of a peer, and has not copied all of them.
  HeightRange missed;

  // The first block that the node should keep, by the prune mark, its setting `history` and the
  // pin.
  [[nodiscard]] Height first_to_keep() const;
  // The same by the setting alone.
  [[nodiscard]] Height first_by_policy() const { return first_by_policy_; }
  // Tells whether these blocks may have kept messages.
  [[nodiscard]] bool is_pinned(HeightRange heights) const { return heights.last >= situation.pin; }
  // How many bytes of carried messages the disk can take now.
  [[nodiscard]] std::uint64_t room_for_carries() const;
  // Below first_to_keep() while a pending base may need older blocks, or their index.
  [[nodiscard]] Height first_needed() const;
  // Tells whether the next snapshot and the next base may not fit on the disk.
  [[nodiscard]] bool lacks_room() const;
  // Tells whether the disk is too full to wait for a base.
  [[nodiscard]] bool must_free_space() const;
  // Tells whether a gap is one that the node has skipped, and so is no damage.
  [[nodiscard]] bool has_missed(HeightRange gap) const { return gap.within(missed) == gap; }
  // Call it when the time or the block files have changed.
  void apply_policy();
  // Tells whether the block files come close to their bound (docs/decisions/0091).
  [[nodiscard]] bool is_pruning_late() const { return is_pruning_late_; }
  // Tells whether the disk, an operator or a peer cannot wait for paced chores.
  [[nodiscard]] bool is_urgent() const;

  // --- waiting

  struct EventAwaiter : std::suspend_always {
    Context* context;
    void await_suspend(std::coroutine_handle<> chore) const { context->waiting_.push_back(chore); }
  };
  // Waits for the next tick, message, finished job, or notify().
  [[nodiscard]] EventAwaiter next_event() { return {{}, this}; }
  // Lets the waiting chores look at their conditions again, once this one waits.
  void notify() { has_news_ = true; }
  // Runs the chores until all wait. The Upkeep calls it after each input.
  void run_chores();

  template <class Work>
  struct JobAwaiter : std::suspend_always {
    Context* context;
    Lane lane;
    Duration delay;
    const Work* work;
    std::optional<std::invoke_result_t<Work>> result;

    JobAwaiter(Context* its_context, Lane its_lane, Duration its_delay, const Work* its_work)
        : context(its_context), lane(its_lane), delay(its_delay), work(its_work) {}
    void await_suspend(std::coroutine_handle<> chore) {
      context->hand_out({lane, delay, [this] { result.emplace((*work)()); }}, chore);
    }
    auto await_resume() { return std::move(*result); }
  };
  // Runs `work` as a job, and gives its result.
  template <class Work>
  [[nodiscard]] JobAwaiter<Work> run(Lane lane, const Work& work) {
    return {this, lane, Duration(0), &work};
  }
  // Lets other work use this thread, and waits for `time`.
  [[nodiscard]] auto rest(Lane lane, Duration time) {
    static constexpr auto kNothing = [] { return true; };
    return JobAwaiter<decltype(kNothing)>(this, lane, time, &kNothing);
  }
  // How long a repair rests after a step that began then, so that writes keep their speed.
  [[nodiscard]] Duration repair_pause(Instant began) const;
  [[nodiscard]] Instant after_ticks(int count) const { return host.now() + count * options.tick; }

  // Gives a copy of the applied state, which the host passes to offer_state(). Drop it soon, since
  // it keeps overwritten values alive.
  Task<history::State> copy_state();
  void offer_state(const history::State& state);

  // --- reading the history

  // Reads the highest blocks of `range` that the node has outside its store, as detached blocks or
  // as leftovers of a repair. The caller checks their hashes. Errors: io.
  Result<storage::BlockRun> read_last_spare(HeightRange range, std::size_t bytes_max);

  // The reader must not outlast a co_await.
  // If `unreadable` is given, it gets the height of the newest block that is damaged or missing.
  [[nodiscard]] history::Reader reader(std::optional<Height>* unreadable = nullptr,
                                       Height after_gap = {});
  // Marks the segments in which the reader has met damage, and bounds the cache of blocks.
  void finish(const history::Reader& reader);
  void close_blocks() { *open_blocks_ = {}; }
  // Gives up a segment whose last block is not that of the chain. Returns whether it did.
  bool drop_if_of_other_chain(std::size_t part);

  void info(std::string text) { host.log({storage::Notice::Level::info, std::move(text)}); }
  void warn(std::string text) { host.log({storage::Notice::Level::warning, std::move(text)}); }
  void error(std::string text) { host.log({storage::Notice::Level::error, std::move(text)}); }
  // Stores the text in a field of `status`, and logs it unless that is a repetition.
  void report(std::string& field, const std::string& text);

 private:
  void hand_out(Job job, std::coroutine_handle<> chore);

  std::function<void()> settled_;
  std::vector<std::coroutine_handle<>> waiting_;
  std::vector<std::optional<history::State>*> awaited_states_;
  bool has_news_ = false;
  Height first_by_policy_{1};
  bool is_pruning_late_ = false;
  std::shared_ptr<history::OpenBlocks> open_blocks_ = std::make_shared<history::OpenBlocks>();
};

}  // namespace paxledger::upkeep
