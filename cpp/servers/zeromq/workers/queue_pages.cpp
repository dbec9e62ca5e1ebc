#include "servers/zeromq/workers/queue_pages.hpp"

#include <algorithm>

#include "core/kv/topics/queues.hpp"
#include "core/kv/topics/reading.hpp"

namespace paxledger::zeromq {

std::pair<QueuePages::Pages::iterator, kv::NumberRange> QueuePages::take_first_part(
    kv::NumberRange& numbers) {
  const auto next = pages_.upper_bound(numbers.first);
  kv::NumberRange part = numbers;
  if (next != pages_.end()) part.last = std::min(part.last, kv::number_before(next->first));
  numbers.first = part.last.next();
  return {next == pages_.begin() ? pages_.try_emplace(part.first).first : std::prev(next), part};
}

void QueuePages::add(kv::NumberRange numbers) {
  while (!numbers.empty()) {
    const auto [page, part] = take_first_part(numbers);
    std::vector<kv::NumberRange>& ranges = page->second;
    const auto place = std::ranges::lower_bound(ranges, part.first, {}, &kv::NumberRange::first);
    const bool continues = place != ranges.begin() && std::prev(place)->last.next() == part.first &&
                           std::prev(place)->size() + part.size() <= kv::kBatchMessagesMax;
    if (continues) {
      std::prev(place)->last = part.last;
    } else {
      ranges.insert(place, part);
    }
    balance(page);
  }
}

void QueuePages::remove(kv::NumberRange numbers) {
  while (!numbers.empty()) {
    const auto [page, part] = take_first_part(numbers);
    std::vector<kv::NumberRange> left;
    left.reserve(page->second.size() + 1);
    for (const kv::NumberRange range : page->second) {
      const kv::NumberRange below =
          range.intersection({Revision(1), kv::number_before(part.first)});
      const kv::NumberRange above = range.intersection({part.last.next(), kv::kNumberMax});
      if (!below.empty()) left.push_back(below);
      if (!above.empty()) left.push_back(above);
    }
    page->second = std::move(left);
    balance(page);
  }
}

void QueuePages::balance(Pages::iterator page) {
  changed_.insert(page->first);
  std::vector<kv::NumberRange>& ranges = page->second;
  if (ranges.empty()) {
    pages_.erase(page);
  } else if (ranges.size() > kv::kQueuePageRangesMax) {
    const auto middle = ranges.begin() + static_cast<std::ptrdiff_t>(ranges.size() / 2);
    changed_.insert(middle->first);
    pages_[middle->first].assign(middle, ranges.end());
    ranges.erase(middle, ranges.end());
  } else {
    join_with_next(page);
    if (page != pages_.begin()) join_with_next(std::prev(page));
  }
}

// The joined page has room left, so that the next change does not split it again.
void QueuePages::join_with_next(Pages::iterator page) {
  constexpr std::size_t kJoinedRangesMax = kv::kQueuePageRangesMax * 3 / 4;
  const auto next = std::next(page);
  if (next == pages_.end() || page->second.size() + next->second.size() > kJoinedRangesMax) return;
  page->second.insert(page->second.end(), next->second.begin(), next->second.end());
  changed_.insert({page->first, next->first});
  pages_.erase(next);
}

void QueuePages::write_changes(kv::TransactionWriter& writer, const std::string& prefix) const {
  for (const Revision first : changed_) {
    const std::string key = kv::with_number(prefix, first);
    if (const auto page = pages_.find(first); page != pages_.end()) {
      writer.then({kv::Step::Kind::put, {key}, kv::encode_queue_page(first, page->second)});
    } else {
      writer.then({kv::Step::Kind::remove, {key}});
    }
  }
}

}  // namespace paxledger::zeromq
