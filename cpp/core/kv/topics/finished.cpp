#include "core/kv/topics/finished.hpp"

#include <algorithm>

#include "core/kv/runs/run_list.hpp"
#include "core/kv/topics/queues.hpp"
#include "core/kv/topics/ranges.hpp"

namespace paxledger::kv {
namespace {

// A topic with more groups, or more subscribers, finishes nothing. That bounds the work.
constexpr std::size_t kFinishingReadersMax = 10'000;

std::vector<GroupPlace> groups_with_cursor(const Tree& tree, const TopicKeys& topic) {
  std::vector<GroupPlace> groups = groups_of(tree, topic, kFinishingReadersMax);
  if (groups.size() == kFinishingReadersMax) return {{groups.front().keys, Revision(0)}};
  std::erase_if(groups, [](const GroupPlace& group) { return !group.cursor; });
  return groups;
}

Revision received_in(std::string_view place) {
  constexpr std::string_view kField = R"("received":")";
  const std::size_t at = place.find(kField);
  return Revision(at == std::string_view::npos ? 0 : decimal_in(place.substr(at + kField.size())));
}

// Returns nothing if there is no subscriber. One whose key has no place has acknowledged nothing.
std::optional<Revision> lowest_place(const Tree& tree, const TopicKeys& topic,
                                     SubscriberMark mark) {
  constexpr std::string_view kStart = R"({"after":")";
  std::optional<Revision> lowest;
  std::size_t count = 0;
  for (auto cursor = tree.walk(KeyRange::of_prefix(topic.subscribers_prefix()));
       const auto entry = cursor.next();) {
    if (++count == kFinishingReadersMax || !entry->value.starts_with(kStart)) return Revision(0);
    Revision place(decimal_in(entry->value.substr(kStart.size())));
    if (mark == SubscriberMark::received) place = std::max(place, received_in(entry->value));
    lowest = std::min(place, lowest.value_or(place));
  }
  return lowest;
}

Revision finished_through(const Tree& tree, const TopicKeys& topic,
                          const std::vector<GroupPlace>& groups, SubscriberMark mark) {
  const auto retention = Retention::of(tree, topic);
  if (!retention || !retention->is_default) return {};
  const std::optional<Revision> place = lowest_place(tree, topic, mark);
  if (groups.empty() && !place && !tree.find(topic.transient_key())) return {};
  return std::min(lowest_cursor(groups), place.value_or(kNumberMax));
}

}  // namespace

Revision lowest_cursor(const std::vector<GroupPlace>& groups) {
  Revision lowest = kNumberMax;
  for (const GroupPlace& group : groups) lowest = std::min(lowest, group.cursor.value_or(lowest));
  return lowest;
}

bool GivenMessages::Mark::is_held(const Tree& tree, const GroupKeys& keys) const {
  if (is_range) return holder_of(tree, keys, numbers.last).has_value();
  return tree.find(with_number(keys.held_prefix(), numbers.first)).has_value();
}

GivenMessages GivenMessages::in(const Tree& tree, const TopicKeys& topic,
                                const std::vector<GroupPlace>& groups, NumberRange range) {
  const RunList list(tree, topic.prefix);
  range = range.intersection(kAllNumbers);
  const std::optional<Run> first = list.first_in(range);
  GivenMessages given;
  if (!first) return given;
  given.covered = list.first_step_of({first->first, range.last});

  const std::size_t count_max = 1 + kMessagesAtOnceMax / std::max<std::size_t>(groups.size(), 1);
  const auto collect = [&](const std::string& prefix, Mark mark) {
    std::size_t count = 0;
    for (NumberedWalk each(tree, prefix, given.covered.first); each; each.advance()) {
      mark.numbers =
          mark.is_range ? numbers_of_range(each.entry) : NumberRange{each.number, each.number};
      if (mark.numbers.first > given.covered.last) break;
      given.marks.push_back(mark);
      if (++count < count_max) continue;
      given.covered.last = std::min(given.covered.last, each.number);
      break;
    }
    given.work += 1 + count;
  };
  const auto collect_queued = [&](const Queue& queue, std::size_t group) {
    const std::vector<NumberRange> ranges = queue.ranges_in(tree, given.covered, count_max);
    for (const NumberRange each : ranges)
      given.marks.push_back({.numbers = each, .group = group, .is_range = true});
    if (ranges.size() == count_max)
      given.covered.last = std::min(given.covered.last, ranges.back().last);
    given.work += 1 + ranges.size();
  };
  for (std::size_t i = 0; i < groups.size(); ++i) {
    const GroupKeys& keys = groups[i].keys;
    collect(keys.open_prefix(), {.group = i});
    collect(keys.delayed_prefix(), {.group = i});
    collect(keys.dead_prefix(), {.group = i, .is_dead = true});
    collect(keys.range_prefix(), {.group = i, .is_range = true});
    for (const Queue& queue : queues_of(tree, keys)) collect_queued(queue, i);
  }
  if (const auto later = list.first_in({given.covered.last.next(), range.last}))
    given.next = later->first;
  return given;
}

std::vector<NumberRange> GivenMessages::gaps() const {
  std::vector<NumberRange> marked(marks.size());
  std::ranges::transform(marks, marked.begin(), &Mark::numbers);
  std::ranges::sort(marked, {}, &NumberRange::first);
  std::vector<NumberRange> gaps;
  NumberRange rest = covered;
  for (const NumberRange each : marked) {
    const NumberRange before = rest.intersection({rest.first, number_before(each.first)});
    if (!before.empty()) gaps.push_back(before);
    rest.first = std::max(rest.first, each.last.next());
  }
  if (!rest.empty()) gaps.push_back(rest);
  return gaps;
}

Revision finished_through(const Tree& tree, const TopicKeys& topic) {
  return finished_through(tree, topic, groups_with_cursor(tree, topic), SubscriberMark::place);
}

FinishedMessages find_finished(const Tree& tree, const TopicKeys& topic, NumberRange range,
                               SubscriberMark mark) {
  const std::vector<GroupPlace> groups = groups_with_cursor(tree, topic);
  range.last = std::min(range.last, finished_through(tree, topic, groups, mark));
  const GivenMessages given = GivenMessages::in(tree, topic, groups, range);
  FinishedMessages finished{given.gaps(), given.next, given.work + groups.size()};
  const RunList list(tree, topic.prefix);
  std::erase_if(finished.ranges, [&list](NumberRange gap) { return !list.first_in(gap); });
  return finished;
}

}  // namespace paxledger::kv
