#include "disk/upkeep/repair/needs.hpp"

#include <algorithm>
#include <ranges>

namespace paxledger::upkeep {
namespace {

class NeedFinder {
 public:
  NeedFinder(const Context& context, const Peers& peers)
      : context_(context),
        peers_(peers),
        history_(context.history),
        first_to_keep_(context.first_to_keep()) {}

  std::vector<Need> find() {
    find_blocks();
    find_index();
    find_base();
    for (Need& need : needs_) need.is_missed = is_missed(need);
    // Pruning must not wait for a long copy, and no hole for a confirmation.
    std::ranges::stable_sort(needs_, {}, [](const Need& need) {
      return std::pair(need.cause != Cause::pruning, need.cause == Cause::confirmation);
    });
    return std::move(needs_);
  }

 private:
  using Part = Hole::Part;
  using Cause = Need::Cause;
  using State = history::SegmentHeader::State;

  void add(Part part, Cause cause, HeightRange heights, storage::FileDamage damage = {}) {
    if (!heights.empty()) needs_.push_back({part, cause, heights, std::move(damage)});
  }

  [[nodiscard]] bool is_missed(const Need& need) const {
    if (need.part == Part::base || !context_.has_missed(need.heights)) return false;
    if (need.part == Part::blocks) return !need.damage.is_flawed;
    return std::ranges::none_of(history_.segments(), [&need](const auto& segment) {
      return segment.state == State::damaged && segment.span.heights().overlaps(need.heights);
    });
  }

  // A peer that has not said what it holds may hold everything.
  [[nodiscard]] Height lowest_of_peers(Height Holdings::*first) const {
    Height lowest = peers_.first_vanished();
    for (const auto& [node, peer] : peers_.all()) {
      if (peer.holdings) {
        lowest = std::min(lowest, (*peer.holdings).*first);
      } else {
        lowest = Height(1);
      }
    }
    return lowest;
  }

  // Nothing is wrong with an unconfirmed copy of what only a minority is meant to keep.
  [[nodiscard]] bool may_be_confirmed(Height height) const {
    const auto keepers = std::ranges::count_if(peers_.all(), [height](const auto& each) {
      return !each.second.holdings || each.second.holdings->first_block <= height;
    });
    return static_cast<std::size_t>(keepers) >= context_.situation.quorum;
  }

  void find_blocks() {
    const auto defects = context_.blocks.defects();
    for (const auto& [heights, damage] : defects | std::views::reverse) {
      // A flawed file is repaired even if it is due for pruning, since that may be long in coming.
      const Height lowest = damage.is_flawed ? context_.situation.mark.first : first_to_keep_;
      add(Part::blocks, Cause::damage, heights.from(lowest), damage);
    }
    // Kept messages are missing even if no peer has them.
    Height lowest = std::min(lowest_of_peers(&Holdings::first_block), context_.situation.pin);
    for (const auto& entry : context_.detached.entries())
      lowest = std::min(lowest, entry.file.first);
    uncopied_ = {std::max(lowest, first_to_keep_), height_below(context_.blocks.first())};
    add(Part::blocks, Cause::copy, uncopied_);
  }

  void find_index() {
    const Height first_block = std::max(context_.blocks.first(), context_.situation.mark.first);
    const Height floor = std::max(first_block, first_to_keep_);
    for (const history::SegmentHeader& segment : history_.segments() | std::views::reverse) {
      const HeightRange heights = segment.span.heights();
      if (segment.state != State::whole) {
        // The base for the next pruning needs the index from there on.
        add(Part::index, Cause::damage,
            heights.from(segment.state == State::damaged ? first_block : index_floor(floor)));
      } else if (segment.is_unconfirmed &&
                 (may_be_confirmed(heights.last) || can_derive(context_, heights.last))) {
        add(Part::index, Cause::confirmation, heights.from(floor));
      }
    }

    // Releases before 0.2.0 had no index, so blocks without one are no hole in themselves.
    const Height last = height_below(history_.first());
    const bool has_had_more = history_.known_first() <= last;
    Height lowest = std::min(history_.known_first(), lowest_of_peers(&Holdings::first_indexed));
    if (can_derive(context_, last)) lowest = Height(1);
    const HeightRange oldest{std::max(lowest, floor), last};
    add(Part::index, has_had_more ? Cause::damage : Cause::copy, oldest);
    index_first_ = oldest.empty() ? history_.first() : oldest.first;
  }

  [[nodiscard]] Height index_floor(Height floor) const {
    const Height wanted = context_.first_wanted;
    return wanted > context_.blocks.first() ? std::min(floor, wanted) : floor;
  }

  // Nothing fills a gap that is due for pruning, but the history after it needs values from it.
  // Damaged blocks and segments count too. Their repair comes first, but all peers may have pruned.
  [[nodiscard]] Height first_after_old_gaps() const {
    Height first = context_.blocks.first();
    for (const auto& [heights, damage] : context_.blocks.defects()) {
      const bool lacks_all = !damage.is_flawed || damage.untrusted_through > Height(0);
      for (const HeightRange& gap : lacks_all ? std::vector{heights} : damage.gaps) {
        if (gap.last < first_to_keep_) first = std::max(first, gap.last.next());
      }
    }
    for (const history::SegmentHeader& segment : history_.segments()) {
      const bool is_gap = segment.state == State::missing ||
                          (segment.state == State::damaged && segment.span.last < first_to_keep_);
      if (is_gap && segment.span.first < first_to_keep_ && segment.span.last >= first) {
        first = std::max(first, std::min(first_to_keep_, segment.span.last.next()));
      }
    }
    return first;
  }

  // A node that has lost its blocks may still have the last copy of the base before them. A newer
  // base would replace it. A base from before the last prune counts too, since most of its values
  // are those of the base that the node will need.
  [[nodiscard]] bool awaits_blocks_of_base() const {
    const Height base = history_.base_height();
    if (base == Height(0) || history_.is_base_damaged()) return false;
    return !uncopied_.empty() && base < uncopied_.last;
  }

  void find_base() {
    const auto add_base = [this](Cause cause, Height first) {
      add(Part::base, cause, {height_below(first), height_below(first)});
    };
    const Height has = history_.base_height().next();  // the first block that it serves
    const Height first = std::max(first_after_old_gaps(), index_first_);
    const history::BaseDoubts& doubts = history_.base_doubts();

    if (context_.first_wanted > std::max(has, context_.blocks.first())) {
      add_base(Cause::pruning, std::max(context_.first_wanted, first));
    }
    if (has < first) {
      if (awaits_blocks_of_base()) return;
      add_base(Cause::copy, std::max(first, context_.first_wanted));
    } else if (has > std::max({first, first_to_keep_, context_.first_wanted})) {
      add_base(Cause::copy, std::max(first, first_to_keep_));
    } else if (history_.is_base_damaged() || doubts.is_incomplete || doubts.has_lost_values) {
      add_base(Cause::damage, has);
    } else if (doubts.has_unconfirmed() && may_be_confirmed(has)) {
      add_base(Cause::confirmation, has);
    }
  }

  const Context& context_;
  const Peers& peers_;
  const history::Store& history_;
  const Height first_to_keep_;
  HeightRange uncopied_;  // the blocks below the first one that the node should have
  Height index_first_;    // where the index will begin once its holes are filled
  std::vector<Need> needs_;
};

}  // namespace

std::vector<Need> find_needs(const Context& context, const Peers& peers) {
  return NeedFinder(context, peers).find();
}

Duration pause_after_step(const Context& context, const Need& need, Instant began) {
  const bool is_for_messages = need.part == Hole::Part::blocks && context.is_pinned(need.heights);
  return is_for_messages ? Duration(0) : context.repair_pause(began);
}

bool can_derive(const Context& context, Height last) {
  if (context.blocks.first() > Height(1)) return false;
  return std::ranges::none_of(context.blocks.defects(), [last](const auto& defect) {
    const storage::FileDamage& damage = defect.damage;
    if (damage.untrusted_through > Height(0)) return defect.heights.first <= last;
    return !damage.gaps.empty() && damage.gaps.front().first <= last;
  });
}

std::string name_of(Hole::Part part, HeightRange heights) {
  switch (part) {
    case Hole::Part::blocks:
      return "the blocks " + heights.text();
    case Hole::Part::index:
      return "the index of the blocks " + heights.text();
    case Hole::Part::base:
      break;
  }
  return "values from before block " + std::to_string(heights.last.next().value());
}

}  // namespace paxledger::upkeep
