#include "core/kv/topics/ranges.hpp"

#include <algorithm>

#include "core/kv/topics/reading.hpp"

namespace paxledger::kv {
namespace {

Revision first_up_to(Revision last, std::string_view digits) {
  const std::uint64_t lowest = std::max(last.value(), kBatchMessagesMax) - kBatchMessagesMax + 1;
  return std::min(Revision(std::max(decimal_in(digits), lowest)), last);
}

void put_numbers(WriteTransaction& writes, const GroupKeys& group, NumberRange numbers) {
  writes.put(with_number(group.range_prefix(), numbers.last),
             std::to_string(numbers.first.value()));
}

}  // namespace

NumberRange numbers_of_range(const Entry& range) {
  const Revision last = number_in(range.key);
  return {first_up_to(last, range.value), last};
}

Revision first_of_holder(const Entry& holder) {
  return first_up_to(number_in(holder.key), holder.value.substr(holder.value.empty() ? 0 : 1));
}

std::optional<Entry> holder_of(const Tree& tree, const GroupKeys& group, Revision number) {
  const NumberedWalk holder(tree, group.holder_prefix(), number);
  if (!holder || first_of_holder(holder.entry) > number) return std::nullopt;
  return holder.entry;
}

GivenRanges GivenRanges::of(const Tree& tree, const GroupKeys& group) {
  GivenRanges ranges;
  NumberedWalk range(tree, group.range_prefix());
  if (!range) return ranges;
  // Both lists are sorted by number, so walk them side by side.
  NumberedWalk holder(tree, group.holder_prefix());
  for (Revision passed; range && ++ranges.work <= kHeldMessagesMax; range.advance()) {
    const NumberRange numbers =
        numbers_of_range(range.entry).intersection({passed.next(), kNumberMax});
    passed = range.number;
    while (holder && holder.number < range.number && ++ranges.work <= kHeldMessagesMax)
      holder.advance();
    if (holder && first_of_holder(holder.entry) <= range.number) {
      ranges.held += numbers.size();
    } else if (!numbers.empty()) {
      ranges.returned.push_back(numbers);
    }
  }
  return ranges;
}

void put_range(WriteTransaction& writes, const GroupKeys& group, NumberRange numbers,
               std::string_view member, LeaseId lease) {
  put_numbers(writes, group, numbers);
  writes.put(with_number(group.holder_prefix(), numbers.last),
             attempts_value(numbers.first.value(), member.empty() ? "null" : member), lease);
}

void forget_ranges_from(WriteTransaction& writes, const GroupKeys& group, Revision first) {
  const NumberedWalk range(writes.tree(), group.range_prefix(), first);
  const Revision begins = range ? numbers_of_range(range.entry).first : first;
  for (const std::string& prefix : {group.range_prefix(), group.holder_prefix()})
    writes.remove(Keys::of(numbered_keys(prefix, first)));
  if (begins < first) put_numbers(writes, group, {begins, number_before(first)});
}

HeldRanges::HeldRanges(const Tree& tree, const GroupKeys& group, const Entry& holder)
    : last_(number_in(holder.key)) {
  NumberRange rest{first_of_holder(holder), last_};
  for (NumberedWalk range(tree, group.range_prefix(), rest.first); range && range.number <= last_;
       range.advance()) {
    before_.push_back(numbers_of_range(range.entry).intersection(rest));
    rest.first = range.number.next();
  }
  left_ = before_;
}

std::vector<NumberRange> HeldRanges::cut(NumberRange numbers) {
  const auto begin = std::ranges::lower_bound(left_, numbers.first, {}, &NumberRange::last);
  const auto end =
      std::ranges::upper_bound(begin, left_.end(), numbers.last, {}, &NumberRange::first);
  std::vector<NumberRange> found;
  if (begin == end) return found;
  for (auto each = begin; each != end; ++each) found.push_back(each->intersection(numbers));
  std::vector<NumberRange> ends{{begin->first, number_before(numbers.first)},
                                {numbers.last.next(), std::prev(end)->last}};
  std::erase_if(ends, [](NumberRange each) { return each.empty(); });
  left_.insert(left_.erase(begin, end), ends.begin(), ends.end());
  return found;
}

void HeldRanges::store(WriteTransaction& writes, const GroupKeys& group) const {
  for (const NumberRange old : before_) {
    if (!std::ranges::binary_search(left_, old.last, {}, &NumberRange::last))
      writes.remove({with_number(group.range_prefix(), old.last)});
  }
  for (const NumberRange range : left_) {
    const auto old = std::ranges::lower_bound(before_, range.last, {}, &NumberRange::last);
    if (*old != range) put_numbers(writes, group, range);
  }
  if (left_.empty()) writes.remove({with_number(group.holder_prefix(), last_)});
}

}  // namespace paxledger::kv
