#include "disk/upkeep/repair/base_builder.hpp"

#include <algorithm>
#include <span>

#include "base/try.hpp"
#include "disk/history/base_source.hpp"
#include "disk/storage/disk/height_files.hpp"
#include "disk/upkeep/repair/value_rescue.hpp"
#include "disk/upkeep/safety.hpp"

namespace paxledger::upkeep {
namespace {

class BaseBuilder {
 public:
  BaseBuilder(Context& context, Peers& peers, Height height)
      : context_(context),
        history_(context.history),
        peers_(peers),
        height_(height),
        source_(height),
        writer_(context.disk, history_.directory(), height),
        nodes_(peers.reachable()),
        rescue_(context, peers),
        pacer_(context.host, context.pace, Lane::repair) {}

  [[nodiscard]] Duration waited() const { return pacer_.waited(); }

  Task<Outcome> run() {
    if (height_ > Height(0)) {
      const auto written = co_await write();
      if (!written) writer_.abandon();
      if (!written) co_return written.error();
    }
    const bool was_damaged = history_.is_base_damaged();
    CO_RETURN_IF_ERROR(history_.use_base(height_));
    storage::Pace pace;
    if (may_wait()) pace = [this] { return pacer_.step(storage::kSnapshotPieceBytes); };
    assert_may_remove_other_bases(context_, height_);
    const auto remove = [&] { return remove_other_bases(pace); };
    CO_RETURN_IF_ERROR(co_await context_.run(Lane::repair, remove));
    CO_RETURN_IF_ERROR(history_.set_base_doubts(doubts_));

    if (doubts_.is_incomplete) co_return Outcome::waiting;
    if (doubts_.has_lost_values) co_return Outcome::lost;
    if (was_damaged) ++context_.status.counters.files_repaired;
    co_return doubts_.has_unconfirmed() ? Outcome::waiting : Outcome::progress;
  }

 private:
  using Item = history::BaseSource::Item;
  using State = OldValues::State;
  using Votes = std::map<NodeId, OldValues::Value>;

  // A repair must not wait, whether it is this base or the next work of the repairer.
  [[nodiscard]] bool may_wait() const {
    return std::ranges::none_of(context_.status.holes, [](const Hole& hole) {
      return hole.part == Hole::Part::base || hole.state == Hole::State::filling;
    });
  }

  Task<> write() {
    const auto begin = [this] { return writer_.begin(); };
    CO_RETURN_IF_ERROR(co_await context_.run(Lane::repair, begin));
    while (!source_.is_done()) {
      CO_RETURN_IF_ERROR(co_await refresh_state());
      CO_ASSIGN_OR_RETURN(items, next_items());
      CO_RETURN_IF_ERROR(co_await write_items(items));
    }
    // A crash may leave either base, so the doubts must hold for both.
    history::BaseDoubts both = history_.base_doubts();
    both.add(doubts_);
    CO_RETURN_IF_ERROR(history_.set_base_doubts(std::move(both)));
    const auto finish = [this] { return writer_.finish(); };
    co_return co_await context_.run(Lane::repair, finish);
  }

  // A copy of the state keeps alive what is overwritten meanwhile, so it must not get old.
  Task<> refresh_state() {
    if (state_ && context_.host.now() - state_time_ < context_.options.tick / 2) co_return {};
    CO_ASSIGN_OR_RETURN(state, co_await context_.copy_state());
    state_ = std::move(state);
    state_time_ = context_.host.now();
    co_return {};
  }

  Result<std::vector<Item>> next_items() {
    if (history_.table().span().revision < state_->revision) {
      return Error{ErrorCode::disk_full, "the newest blocks wait for room on the disk"};
    }
    if (std::max(history_.first(), context_.blocks.first()) > height_.next() ||
        history_.last() < height_) {
      return Error{ErrorCode::pruned,
                   "the node lacks the index of block " + std::to_string(height_.next().value())};
    }
    history::Reader reader = context_.reader();
    auto items = source_.next_items(reader, *state_);
    context_.finish(reader);
    return items;
  }

  [[nodiscard]] bool needs_peers(const Item& item) const {
    const auto& [key, change] = item.key;
    if (item.entry.empty()) return true;
    if (!history_.base_doubts().is_unconfirmed(change.previous)) return false;
    const auto present = state_->tree.find(key);
    return !present || present->revision != change.previous;
  }

  // Fetched values are written at once, because their sizes are not known beforehand.
  Task<> write_items(std::vector<Item>& items) {
    std::span<Item> rest(items);
    do {
      CO_ASSIGN_OR_RETURN(count, co_await complete(rest));
      std::string entries;
      for (Item& item : rest.first(count)) entries += std::exchange(item.entry, std::string());
      rest = rest.subspan(count);
      const bool waits = rest.empty() && may_wait();
      // While a copy of the state exists, each write must copy its path in the tree.
      if (waits && context_.pace.time_to_turn(context_.host.now()) > Duration(0)) state_.reset();
      // The step includes the reading in the thread of the Upkeep, which must not sleep.
      const auto add = [&]() -> Result<void> {
        RETURN_IF_ERROR(writer_.add(entries));
        return waits ? pacer_.timed_step() : Result<void>();
      };
      CO_RETURN_IF_ERROR(co_await context_.run(Lane::repair, add));
    } while (!rest.empty());
    co_return {};
  }

  // Asks one question, and returns how many of the first items are settled by it.
  Task<std::size_t> complete(std::span<Item> items) {
    AskValues wanted{height_};
    std::vector<std::size_t> places;
    std::size_t end = 0;
    for (std::size_t bytes = 0; end < items.size(); ++end) {
      if (bytes >= context_.options.message_bytes / 4 || places.size() == kListItemsMax) break;
      if (!needs_peers(items[end])) continue;
      wanted.puts.push_back({items[end].key.first, items[end].key.second.previous});
      places.push_back(end);
      bytes += sizeof(AskValues::Put) + wanted.puts.back().key.size();
    }
    if (places.empty()) co_return end;

    const Instant began = context_.host.now();
    const Message question = std::move(wanted);
    CO_ASSIGN_OR_RETURN(answers, co_await ask(question));
    std::size_t count = places.size();
    for (const auto& [node, answer] : answers) count = std::min(count, answer.values.size());
    for (std::size_t index = 0; index < count; ++index) {
      Votes votes;
      for (auto& [node, answer] : answers) votes.emplace(node, std::move(answer.values[index]));
      CO_RETURN_IF_ERROR(co_await settle(items[places[index]], votes));
    }
    const Duration pause = context_.repair_pause(began);
    if (pause > Duration(0)) co_await context_.rest(Lane::repair, pause);
    co_return count == places.size() ? end : places[count];
  }

  // A peer that misses the same question three times is left out for the rest of this base.
  Task<std::map<NodeId, OldValues>> ask(const Message& question) {
    std::map<NodeId, OldValues> answers;
    std::vector<NodeId> silent = nodes_;
    for (int attempt = 0; attempt < 3 && !silent.empty(); ++attempt) {
      CO_ASSIGN_OR_RETURN(more, co_await peers_.ask<OldValues>(silent, question));
      std::erase_if(more, [](const auto& each) { return each.second.values.empty(); });
      answers.merge(more);
      std::erase_if(silent, [&answers](NodeId node) { return answers.contains(node); });
    }
    std::erase_if(nodes_, [&answers](NodeId node) { return !answers.contains(node); });
    co_return answers;
  }

  static bool has_value(const OldValues::Value& vote) {
    return vote.state == State::confirmed || vote.state == State::unconfirmed;
  }
  static bool is_same(const OldValues::Value& one, const OldValues::Value& other) {
    return one.lease == other.lease && one.bytes == other.bytes;
  }

  Task<> settle(Item& item, const Votes& votes) {
    const bool is_disputed = count_votes(item, votes);
    if (!item.entry.empty()) co_return {};

    const Revision revision = item.key.second.previous;
    CO_ASSIGN_OR_RETURN(rescued, co_await rescue_.find(item.key.first, revision));
    if (has_value(rescued)) {
      set_value(item, rescued);
      if (rescued.state == State::unconfirmed) doubts_.unconfirmed.insert(revision);
      co_return {};
    }
    const bool has_missed_peer = votes.size() < peers_.all().size() || rescue_.has_missed_answer();
    if (has_missed_peer) CO_RETURN_IF_ERROR(refuse_if_part_would_go(revision));
    if (is_disputed || has_missed_peer) doubts_.is_incomplete = true;
    note_lack(item, votes);
    co_return {};
  }

  // A higher base lets the node remove its old files. If they have the block or the index of this
  // value, a silent peer may have the other part, and the removal would lose the value.
  Result<void> refuse_if_part_would_go(Revision revision) {
    if (height_ <= history_.base_height()) return {};
    ASSIGN_OR_RETURN(holds_part, rescue_.holds_part(revision));
    if (!holds_part) return {};
    return Error{ErrorCode::repairing, "the value of revision " + std::to_string(revision.value()) +
                                           " needs a node that does not answer"};
  }

  // Takes the value on which the peers agree, if there is one. Returns whether they disagree.
  bool count_votes(Item& item, const Votes& votes) {
    const OldValues::Value* any = nullptr;
    const OldValues::Value* of_majority = nullptr;
    bool is_disputed = false;
    for (const auto& [node, vote] : votes) {
      if (!has_value(vote)) continue;
      if (any != nullptr && !is_same(*any, vote)) is_disputed = true;
      any = &vote;
      const auto witnesses = std::ranges::count_if(votes, [any](const auto& other) {
        return other.second.state == State::confirmed && is_same(other.second, *any);
      });
      if (static_cast<std::size_t>(witnesses) >= context_.situation.quorum) of_majority = any;
    }
    const Revision revision = item.key.second.previous;
    for (const auto& [node, vote] : votes) {
      if (!is_disputed || !has_value(vote) || (of_majority && is_same(vote, *of_majority)))
        continue;
      peers_.accuse(node, "its value of revision " + std::to_string(revision.value()) +
                              " differs from that of " +
                              (of_majority ? "the majority" : "another node"));
    }

    if (of_majority != nullptr) {
      set_value(item, *of_majority);
      return is_disputed;
    }
    if (item.entry.empty() && any != nullptr && !is_disputed) set_value(item, *any);
    if (!item.entry.empty()) doubts_.unconfirmed.insert(revision);
    return is_disputed;
  }

  static void set_value(Item& item, const OldValues::Value& value) {
    const auto& [key, change] = item.key;
    item.entry.clear();
    kv::append_entry(item.entry, {key, value.bytes, change.created, change.previous, change.version,
                                  value.lease});
  }

  // Without a sign of damage, a value that no node has was pruned: on a full disk, or by a release
  // that kept no base.
  void note_lack(const Item& item, const Votes& votes) {
    const auto is_said = [&votes](State state) {
      return std::ranges::any_of(votes,
                                 [state](const auto& each) { return each.second.state == state; });
    };
    const bool has_damage = item.is_in_hole || history_.is_base_damaged() ||
                            history_.base_doubts().has_lost_values || is_said(State::in_hole);
    if (has_damage && !is_said(State::pruned)) doubts_.has_lost_values = true;
  }

  // Runs as a job.
  Result<void> remove_other_bases(const storage::Pace& pace) const {
    const std::string directory = context_.paths.history();
    ASSIGN_OR_RETURN(heights,
                     storage::list_heights(context_.disk, directory, history::kBaseSuffix));
    for (const Height other : heights) {
      if (other == height_) continue;
      RETURN_IF_ERROR(
          storage::remove_steadily(context_.disk, history::base_path(directory, other), pace));
    }
    return {};
  }

  Context& context_;
  history::Store& history_;
  Peers& peers_;
  Height height_;
  history::BaseSource source_;
  history::BaseWriter writer_;
  history::BaseDoubts doubts_;  // of the new base
  std::vector<NodeId> nodes_;   // that still answer
  ValueRescue rescue_;
  std::optional<history::State> state_;
  Instant state_time_;
  Pacer pacer_;
};

}  // namespace

Task<Outcome> build_base(Context& context, Peers& peers, Height height) {
  BaseBuilder builder(context, peers, height);
  context.writes_base = true;
  auto outcome = co_await builder.run();
  context.writes_base = false;
  context.base_waited = builder.waited();
  context.base_error = outcome ? std::nullopt : std::optional(outcome.error());
  co_return outcome;
}

}  // namespace paxledger::upkeep
