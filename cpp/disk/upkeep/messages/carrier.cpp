#include "disk/upkeep/messages/carrier.hpp"

#include <algorithm>
#include <deque>

#include "base/try.hpp"
#include "core/kv/runs/message_loader.hpp"
#include "core/kv/topics/carry.hpp"
#include "core/kv/topics/finished.hpp"
#include "disk/upkeep/messages/carry_plan.hpp"
#include "disk/upkeep/messages/checked_blocks.hpp"
#include "disk/upkeep/messages/pages.hpp"

namespace paxledger::upkeep {
namespace {

// What all nodes that the leader hears want, and can afford.
struct Demand {
  Height wanted;  // the first block to keep by some node's setting `history`
  Height asked;   // the same for a prune
  std::uint64_t room_bytes = 0;

  static Demand of(const Context& context, const Peers& peers) {
    Demand demand{context.first_by_policy(), context.situation.asked_first,
                  context.room_for_carries()};
    for (const auto& [node, peer] : peers.all()) {
      if (!peer.can_answer() || !peer.is_current) continue;
      demand.wanted = std::max(demand.wanted, peer.holdings->wanted_first);
      demand.asked = std::max(demand.asked, peer.holdings->asked_first);
      demand.room_bytes = std::min(demand.room_bytes, peer.holdings->room_bytes);
    }
    demand.asked = std::min(demand.asked, context.blocks.height().next());
    return demand;
  }
  [[nodiscard]] Height end() const { return std::max(wanted, asked); }
  bool operator==(const Demand&) const = default;
};

// A command, and a message whose place shows whether it was applied.
struct Cleanup {
  SharedBytes command;
  std::string list;
  kv::Run witness;

  [[nodiscard]] bool is_applied_in(const kv::Tree& tree) const {
    const auto kept = kv::RunList(tree, list).first_in({witness.first, witness.first});
    return !kept || kept->at.height != witness.at.height;
  }
};

// The messages that a phase has not looked at yet.
using Remaining = std::deque<OldMessages::List>;

// Runs as a job. Returns nothing once no finished message remains.
std::optional<Cleanup> next_drop(const kv::Tree& tree, Remaining& remaining) {
  while (!remaining.empty()) {
    const OldMessages::List list = remaining.front();
    const kv::TopicKeys topic(kv::topic_of(list.name));
    kv::FinishedMessages finished;
    // Parts are dropped with their message.
    if (list.name == topic.prefix) finished = kv::find_finished(tree, topic, list.numbers);
    if (finished.next) {
      remaining.front().numbers.first = *finished.next;
    } else {
      remaining.pop_front();
    }
    if (finished.ranges.empty()) continue;
    const kv::NumberRange range{list.numbers.first, finished.ranges.back().last};
    return Cleanup{kv::DropFinished::command_for(topic, range), list.name,
                   *kv::RunList(tree, list.name).first_in(finished.ranges.front())};
  }
  return std::nullopt;
}

// Runs as a job. Returns the first runs of the list below `end`, about enough for one command.
std::vector<kv::Run> next_runs(const kv::Tree& tree, const OldMessages::List& list, Height end,
                               std::size_t bytes_goal) {
  const kv::RunList pages(tree, list.name);
  std::vector<kv::Run> runs;
  std::uint64_t bytes = 0;
  for (kv::NumberRange rest = list.numbers; !rest.empty();) {
    const auto page = pages.page_for(rest.first);
    if (!page) break;
    for (const kv::Run& whole : page->runs) {
      const kv::Run run = whole.slice(rest);
      if (run.count == 0 || run.at.height >= end) continue;
      runs.push_back(run);
      bytes += run.bytes;
    }
    if (page->bound >= rest.last || bytes >= bytes_goal || runs.size() >= kv::kBatchMessagesMax)
      break;
    rest.first = page->bound.next();
  }
  return runs;
}

class Pass {
 public:
  Pass(Context& context, const Peers& peers)
      : context_(context), peers_(peers), demand_(Demand::of(context, peers)) {}

  // The error is the first obstacle that it has met.
  Task<> run() {
    CO_RETURN_IF_ERROR(co_await refresh());
    CO_ASSIGN_OR_RETURN(before, co_await survey());
    CO_ASSIGN_OR_RETURN(has_dropped, co_await drop_finished(before));
    if (!has_dropped) co_return co_await carry(before);
    CO_ASSIGN_OR_RETURN(after, co_await survey());
    co_return co_await carry(after);
  }

 private:
  Task<> refresh() {
    CO_ASSIGN_OR_RETURN(state, co_await context_.copy_state());
    tree_ = std::move(state.tree);
    co_return {};
  }

  Task<OldMessages> survey() {
    const auto stretches = stretches_of(context_.blocks.extent(), context_.situation.pin,
                                        demand_.wanted, demand_.asked);
    const auto find = [&] { return find_old_messages(tree_, demand_.end(), stretches); };
    OldMessages old = co_await context_.run(Lane::messages, find);
    co_return old;
  }

  // Returns whether it has dropped any.
  Task<bool> drop_finished(const OldMessages& old) {
    Remaining remaining(old.lists.begin(), old.lists.end());
    const auto find = [&] { return next_drop(tree_, remaining); };
    for (bool has_dropped = false;; has_dropped = true) {
      const std::optional<Cleanup> drop = co_await context_.run(Lane::messages, find);
      if (!drop) co_return has_dropped;
      CO_RETURN_IF_ERROR(co_await propose(*drop));
    }
  }

  Task<> carry(const OldMessages& old) {
    constexpr std::uint64_t kFilesLate = 4;
    const std::uint64_t file_bytes = context_.blocks.options().file_bytes;
    const CarryPlan plan = plan_carry(old, {demand_.asked, file_bytes, demand_.room_bytes});
    if (plan.lacking_bytes > 0) obstacle_ = lack_of_room(plan.lacking_bytes);
    if (plan.end == Height(0)) co_return obstacle_;

    const bool hurries = demand_.asked > context_.situation.pin || context_.lacks_room() ||
                         plan.gain_bytes > kFilesLate * file_bytes;
    CheckedBlocks blocks(context_, tree_);
    for (OldMessages::List list : old.lists) {
      while (!list.numbers.empty()) {
        const Instant began = context_.host.now();
        CO_ASSIGN_OR_RETURN(has_carried, co_await carry_some(list, plan.end, blocks));
        const Duration pause = context_.repair_pause(began);
        if (has_carried && !hurries) co_await context_.rest(Lane::messages, pause);
      }
    }
    co_return obstacle_;
  }

  // Carries the first messages of the list that lie below `end`, and takes them off `list`.
  // Returns whether there were any.
  Task<bool> carry_some(OldMessages::List& list, Height end, CheckedBlocks& blocks) {
    const auto find = [&] { return next_runs(tree_, list, end, bytes_goal()); };
    const std::vector<kv::Run> runs = co_await context_.run(Lane::messages, find);
    if (runs.empty()) {
      list.numbers.first = list.numbers.last.next();
      co_return false;
    }
    tree_ = {};  // While a copy of the state exists, each write must copy its path in the tree.
    kv::CarriedRunWriter writer;
    std::optional<kv::Run> witness;
    for (const kv::Run& run : runs) {
      CO_ASSIGN_OR_RETURN(messages, co_await load(list.name, run, blocks));
      if (!witness && !messages.empty()) witness = run;
      const std::size_t count = add_while_they_fit(writer, run, messages);
      list.numbers.first = count < messages.size() ? run.first.plus(count) : run.last().next();
      if (count < messages.size()) break;
    }
    if (!witness) {
      CO_RETURN_IF_ERROR(co_await refresh());
      co_return false;
    }
    const std::string body = writer.encode();
    // Others may have used the room since the plan was made.
    if (Demand::of(context_, peers_).room_bytes < std::min(body.size(), bytes_goal()))
      co_return lack_of_room(body.size());
    const Cleanup cleanup{kv::leader_command(kv::Carry{{list.name, body}}), list.name, *witness};
    CO_RETURN_IF_ERROR(co_await propose(cleanup));
    context_.status.counters.bytes_carried += body.size();
    co_return true;
  }

  // Returns no message if the block cannot be read. They are valid until the next call.
  Task<std::span<const kv::StoredMessage>> load(const std::string& list, const kv::Run& run,
                                                CheckedBlocks& blocks) {
    if (!loader_.has_open(run.at.height)) {
      read_ = co_await blocks.read(run.at.height);
      if (!read_ && read_.error().code == ErrorCode::no_quorum) co_return read_.error();
    }
    const auto messages = loader_.load(list, run);
    if (messages) co_return *messages;
    if (obstacle_) {
      obstacle_ = Error{ErrorCode::damaged, "cannot read the messages of block " +
                                                std::to_string(run.at.height.value()) + ": " +
                                                messages.error().message};
    }
    co_return std::span<const kv::StoredMessage>();
  }

  [[nodiscard]] std::size_t add_while_they_fit(kv::CarriedRunWriter& writer, const kv::Run& run,
                                               std::span<const kv::StoredMessage> messages) const {
    kv::CarriedRun about{
        .first = run.first, .is_large = run.is_large, .time_ms = run.time_ms, .from = run.at};
    std::size_t count = 0;
    for (; count < messages.size(); ++count) {
      if (!writer.has_room(messages[count].value.size(), bytes_goal())) break;
      writer.add(about, messages[count].value);
      about.first = about.first.next();
      ++about.from.index;
    }
    return count;
  }

  // Waits until the command is applied, and leaves that state in `tree_`.
  Task<> propose(const Cleanup& cleanup) {
    constexpr int kLooksMax = 20;
    constexpr int kFirstLookPerTick = 512;
    context_.host.tell_replica(engine::CleanupWanted{cleanup.command});
    Duration delay = context_.options.tick / kFirstLookPerTick;
    for (int looks = 0; looks < kLooksMax && context_.situation.leads; ++looks) {
      tree_ = {};
      co_await context_.rest(Lane::messages, delay);
      CO_RETURN_IF_ERROR(co_await refresh());
      if (cleanup.is_applied_in(tree_)) {
        ++context_.status.counters.cleanups;
        co_return {};
      }
      delay = std::min(2 * delay, context_.options.tick / 2);
    }
    co_return Error{ErrorCode::no_quorum, "the cluster does not apply its commands"};
  }

  [[nodiscard]] std::size_t bytes_goal() const { return 2 * context_.options.message_bytes; }

  static Error lack_of_room(std::uint64_t bytes) {
    return {ErrorCode::disk_full, "a copy of the kept messages needs " +
                                      std::to_string((bytes >> 20) + 1) +
                                      " MiB more on the fullest disk"};
  }

  Context& context_;
  const Peers& peers_;
  const Demand demand_;
  kv::Tree tree_;  // a recent state
  Result<void> obstacle_;
  Result<SharedBytes> read_ = SharedBytes();  // the ops of the block that the loader opens next
  kv::MessageLoader loader_{[this](Height /*height*/) { return read_; }};
};

}  // namespace

Task<> free_pinned_blocks(Context& context, const Peers& peers) {
  constexpr int kRestPerIdlePass = 20;
  std::string& obstacle = context.status.messages.carry_obstacle;
  // A pass that has found nothing to do would find the same again, until one of these changes.
  std::optional<std::pair<Demand, Height>> idle_at;
  Instant next;
  for (;;) {
    const std::uint64_t ticks = context.ticks;
    while (context.ticks == ticks) co_await context.next_event();
    const Situation& situation = context.situation;
    const std::pair now(Demand::of(context, peers), context.blocks.height());
    if (!situation.leads || situation.is_disk_full || now.first.end() <= situation.pin) {
      obstacle.clear();
      continue;
    }
    if (idle_at == now || context.host.now() < next) continue;

    const Instant began = context.host.now();
    const std::uint64_t cleanups = context.status.counters.cleanups;
    Pass pass(context, peers);
    const auto done = co_await pass.run();
    const bool was_idle = context.status.counters.cleanups == cleanups;
    idle_at = done && was_idle ? std::optional(now) : std::nullopt;
    const bool has_waited = !done && done.error().code == ErrorCode::no_quorum;
    if (was_idle && !has_waited) next = began + kRestPerIdlePass * (context.host.now() - began);
    if (done || !context.situation.leads) {
      obstacle.clear();
    } else if (std::exchange(obstacle, done.error().message) != done.error().message) {
      context.warn("cannot free old blocks of their kept messages: " + obstacle);
    }
  }
}

}  // namespace paxledger::upkeep
