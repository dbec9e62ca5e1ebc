#include "disk/upkeep/messages/inventory.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "core/kv/topics/keys.hpp"
#include "disk/upkeep/messages/pages.hpp"

namespace paxledger::upkeep {
namespace {

bool has_any_block(const Holdings& node, HeightRange heights) {
  std::vector<HeightRange> gaps;
  for (const Holdings::Gap& gap : node.gaps) {
    if (gap.part == Hole::Part::blocks) gaps.push_back(gap.heights);
  }
  std::ranges::sort(gaps);
  heights = heights.from(node.first_block);
  for (const HeightRange& gap : gaps) {
    if (gap.contains(heights.first)) heights.first = gap.last.next();
  }
  return !heights.empty();
}

void add_loss(std::vector<KeptMessages::Loss>& losses, std::string_view topic, const kv::Run& run) {
  auto loss = std::ranges::find(losses, topic, &KeptMessages::Loss::topic);
  if (loss == losses.end()) {
    if (losses.size() == KeptMessages::kLossesMax) return;
    loss = losses.insert(loss, {std::string(topic), 0, run.first, run.last()});
  }
  loss->count += run.count;
  loss->first = std::min(loss->first, run.first);
  loss->last = std::max(loss->last, run.last());
}

}  // namespace

// A node that hears no majority, as just after its start, knows too little to say no.
bool Inventory::is_offered(HeightRange heights) const {
  const std::vector<NodeId> heard = peers_.reachable();
  if (heard.size() + 1 < context_.situation.quorum) return true;
  return std::ranges::any_of(heard, [&](NodeId node) {
    const Peers::Peer& peer = peers_.all().at(node);
    if (std::ranges::count(context_.status.wrong_peers, node) > 0) return false;
    return !peer.is_current || has_any_block(*peer.holdings, heights);
  });
}

Inventory::Gaps Inventory::find_gaps() const {
  Gaps gaps;
  for (const Hole& hole : context_.status.holes) {
    const HeightRange heights = HeightRange{hole.first, hole.last}.from(context_.situation.pin);
    if (hole.part != Hole::Part::blocks || heights.empty()) continue;
    if (hole.state == Hole::State::lost) {
      gaps.lost.push_back(heights);
    } else if (is_offered(heights)) {
      gaps.is_any_offered = true;
    } else {
      gaps.awaited.push_back(heights);
    }
  }
  return gaps;
}

void Inventory::describe() {
  using State = KeptMessages::State;
  const Situation& situation = context_.situation;
  KeptMessages& messages = context_.status.messages;
  const Gaps gaps = find_gaps();
  const bool is_counted = count_ && count_->gaps == gaps;
  // A loss stays in the report while the repair asks the peers again.
  if (is_counted || (!gaps.is_any_offered && !gaps.need_count())) {
    messages.lost_count = is_counted ? count_->lost : 0;
    messages.losses = is_counted ? count_->losses : std::vector<KeptMessages::Loss>();
  }
  messages.pin = situation.has_pin() ? std::optional(situation.pin) : std::nullopt;

  // The list of holes is bounded, and has those of the blocks first.
  const std::vector<Hole>& holes = context_.status.holes;
  const bool may_have_more_holes = situation.has_pin() && holes.size() == Status::kHolesMax &&
                                   holes.back().part == Hole::Part::blocks;
  const bool awaits_any = is_counted ? count_->awaited > 0 : gaps.need_count();
  if (situation.is_catching_up) {
    messages.state = State::unknown;
  } else if (gaps.is_any_offered) {
    messages.state = State::copying;
  } else if (awaits_any || may_have_more_holes) {
    messages.state = State::waiting;
  } else {
    messages.state = messages.lost_count > 0 ? State::lost : State::complete;
  }
}

// Runs as a job.
Inventory::Count Inventory::count_in(const kv::Tree& pages, const Gaps& gaps) {
  Count count{gaps};
  for_each_run(pages, [&](std::string_view list, const kv::Run& run) {
    const auto has_it = [&run](const HeightRange& gap) { return gap.contains(run.at.height); };
    if (std::ranges::any_of(gaps.awaited, has_it)) count.awaited += run.count;
    if (std::ranges::none_of(gaps.lost, has_it)) return;
    count.lost += run.count;
    add_loss(count.losses, kv::topic_of(list), run);
  });
  return count;
}

Task<> Inventory::count(const Gaps& gaps) {
  CO_ASSIGN_OR_RETURN(state, co_await context_.copy_state());
  const kv::Tree pages = entries_below(std::exchange(state.tree, {}), kv::kRunsPrefix);
  const auto job = [&] { return count_in(pages, gaps); };
  Count counted = co_await context_.run(Lane::messages, job);
  if (counted.lost > (count_ ? count_->lost : 0)) {
    context_.error("no node has " + std::to_string(counted.lost) +
                   " kept messages any more; `paxledger status` names their topics");
  }
  count_ = std::move(counted);
  co_return {};
}

Task<> Inventory::run() {
  constexpr int kRestPerCount = 20;
  Height counted_at;
  Instant next;
  for (;;) {
    const std::uint64_t ticks = context_.ticks;
    while (context_.ticks == ticks) co_await context_.next_event();
    const Gaps gaps = find_gaps();
    const bool is_current =
        count_ && count_->gaps == gaps && counted_at == context_.blocks.height();
    if (!gaps.need_count() || is_current || context_.host.now() < next) continue;

    const Instant began = context_.host.now();
    counted_at = context_.blocks.height();
    CO_RETURN_IF_ERROR(co_await count(gaps));
    next = began + kRestPerCount * (context_.host.now() - began);
  }
}

}  // namespace paxledger::upkeep
