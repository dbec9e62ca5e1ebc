#include "core/kv/topics/queues.hpp"

#include <algorithm>
#include <set>

#include "core/kv/topics/reading.hpp"

namespace paxledger::kv {
namespace {

constexpr std::size_t kQueuesMax = 10'000;  // of a group; further ones are not seen

std::string summary_prefix_of(const GroupKeys& group) {
  return group.prefix + "queue/";
}

// Removes a number, and the character before it, from the start of a JSON array.
std::uint64_t next_in_array(std::string_view& text) {
  text.remove_prefix(std::min<std::size_t>(text.size(), 1));
  const std::uint64_t number = std::min(decimal_in(text), kNumberMax.value());
  const std::size_t digits = text.substr(0, kNumberDigits).find_first_not_of("0123456789");
  text.remove_prefix(std::min({digits, kNumberDigits, text.size()}));
  return number;
}

// Returns the key of the page that would have this number.
Revision page_for(const Tree& tree, const QueueKeys& keys, Revision number) {
  const KeyRange up_to{keys.page_prefix, with_number(keys.page_prefix, number.next())};
  const auto page = tree.walk(up_to, true).next();
  return std::max(page ? number_in(page->key) : Revision(0), Revision(1));
}

bool has_pages(const Tree& tree, const Queue& queue) {
  return static_cast<bool>(NumberedWalk(tree, queue.keys.page_prefix));
}

// Takes the first messages out of one returned queue.
class Reopening {
 public:
  Reopening(WriteTransaction& writes, const GroupKeys& group, Revision cursor, Queue queue)
      : writes_(writes), group_(group), cursor_(cursor), queue_(std::move(queue)) {}

  void run() {
    while (work_ < kMessagesAtOnceMax) {
      const NumberedWalk page(writes_.tree(), queue_.keys.page_prefix);
      if (!page) break;
      reopen_page(page.number, ranges_of_queue_page(page.entry));
    }
    writes_.block_work().keys += work_;
    queue_.summary.serial = 0;
    if (has_pages(writes_.tree(), queue_)) {
      writes_.put(queue_.keys.summary, queue_.summary.encode());
    } else {
      writes_.remove({queue_.keys.summary});
    }
  }

 private:
  void reopen_page(Revision first, std::vector<NumberRange> ranges) {
    for (NumberRange& range : ranges) {
      const std::uint64_t count = std::min(range.size(), kMessagesAtOnceMax - work_);
      if (count == 0) break;
      reopen({range.first, range.first.plus(count - 1)});
      range.first = range.first.plus(count);
      work_ += count;
    }
    ++work_;
    std::erase_if(ranges, [](NumberRange range) { return range.empty(); });
    const std::string key = with_number(queue_.keys.page_prefix, first);
    if (ranges.empty()) {
      writes_.remove({key});
    } else {
      writes_.put(key, encode_queue_page(first, ranges));
    }
  }

  // After a rewind, the numbers above the cursor are new again.
  void reopen(NumberRange numbers) {
    QueueSummary& summary = queue_.summary;
    summary.unreceived -= std::min(summary.unreceived, numbers.size());
    const RunList list(writes_.tree(), group_.topic.prefix);
    for (const Run& run : list.runs_in(numbers, numbers.size())) {
      summary.bytes -= std::min(summary.bytes, run.bytes);
      for (Revision each = run.first; each <= std::min(run.last(), cursor_); each = each.next()) {
        const std::string key = with_number(open_prefix_, each);
        if (!writes_.find(key)) writes_.put(key, attempts_value(1, kGivenBack));
      }
    }
  }

  WriteTransaction& writes_;
  const GroupKeys& group_;
  const std::string open_prefix_ = group_.open_prefix();
  const Revision cursor_;
  Queue queue_;
  std::uint64_t work_ = 0;  // in messages and pages
};

}  // namespace

// --- the format ---------------------------------------------------------------------------------

QueueKeys::QueueKeys(const GroupKeys& group, Revision id)
    : summary(with_number(summary_prefix_of(group), id)),
      page_prefix(with_number(group.prefix + "queued/", id) + "/"),
      holder(with_number(group.holder_prefix() + "queue/", id)) {}

std::string QueueSummary::encode() const {
  return "[" + std::to_string(bytes) + "," + std::to_string(unreceived) + "," +
         std::to_string(serial) + "]";
}

QueueSummary QueueSummary::of(std::string_view value) {
  return {next_in_array(value), next_in_array(value), next_in_array(value)};
}

std::string encode_queue_page(Revision first, std::span<const NumberRange> ranges) {
  std::string text = "[";
  for (const NumberRange range : ranges) {
    if (text.size() > 1) text += ',';
    text += std::to_string(range.first.value() - first.value()) + ",";
    text += std::to_string(range.size());
    first = range.last.next();
  }
  return text + "]";
}

bool is_queue_page(std::string_view key) {
  return !group_of(key).empty() && key.starts_with(GroupKeys::of(key).prefix + "queued/");
}

std::vector<NumberRange> ranges_of_queue_page(const Entry& page) {
  std::vector<NumberRange> ranges;
  std::string_view text = page.value;
  for (Revision next = std::max(number_in(page.key), Revision(1));
       next <= kNumberMax && ranges.size() < kQueuePageRangesMax;) {
    const Revision first = next.plus(next_in_array(text));
    const std::uint64_t count = std::min<std::uint64_t>(next_in_array(text), kBatchMessagesMax);
    if (count == 0 || first > kNumberMax) break;
    ranges.push_back({first, std::min(first.plus(count - 1), kNumberMax)});
    next = ranges.back().last.next();
  }
  return ranges;
}

// --- reading ------------------------------------------------------------------------------------

std::vector<NumberRange> Queue::ranges_in(const Tree& tree, NumberRange numbers,
                                          std::size_t count_max) const {
  std::vector<NumberRange> found;
  // A member leaves no page empty. So this bound only stops a walk over keys that a user has put.
  std::size_t pages_left = count_max + 1;
  for (NumberedWalk page(tree, keys.page_prefix, page_for(tree, keys, numbers.first));
       page && page.number <= numbers.last && pages_left-- > 0; page.advance()) {
    for (const NumberRange range : ranges_of_queue_page(page.entry)) {
      if (found.size() == count_max) return found;
      if (!range.intersection(numbers).empty()) found.push_back(range);
    }
  }
  return found;
}

Revision Queue::newest(const Tree& tree) const {
  const auto page = tree.walk(numbered_keys(keys.page_prefix), true).next();
  const std::vector<NumberRange> ranges = ranges_of_queue_page(page.value_or(Entry()));
  return ranges.empty() ? Revision(0) : ranges.back().last;
}

std::vector<Queue> queues_of(const Tree& tree, const GroupKeys& group) {
  std::vector<Queue> queues;
  for (NumberedWalk summary(tree, summary_prefix_of(group)); summary && queues.size() < kQueuesMax;
       summary.advance()) {
    QueueKeys keys(group, summary.number);
    const bool is_held = tree.find(keys.holder).has_value();
    queues.push_back({std::move(keys), QueueSummary::of(summary.entry.value), is_held});
  }
  return queues;
}

std::optional<Revision> first_of_returned_queues(const Tree& tree, const GroupKeys& group) {
  for (const Queue& queue : queues_of(tree, group)) {
    if (queue.is_held) continue;
    if (const NumberedWalk page(tree, queue.keys.page_prefix); page) return page.number;
  }
  return std::nullopt;
}

// --- changes ------------------------------------------------------------------------------------

void reopen_returned_queue(WriteTransaction& writes, const GroupKeys& group, Revision cursor) {
  for (const Queue& queue : queues_of(writes.tree(), group)) {
    if (!queue.is_held && has_pages(writes.tree(), queue))
      return Reopening(writes, group, cursor, queue).run();
  }
}

void remove_empty_queues(WriteTransaction& writes, const GroupKeys& group) {
  for (const Queue& queue : queues_of(writes.tree(), group)) {
    ++writes.block_work().keys;
    if (!queue.is_held && !has_pages(writes.tree(), queue)) writes.remove({queue.keys.summary});
  }
}

void return_queues(WriteTransaction& writes, const GroupKeys& group) {
  for (Queue& queue : queues_of(writes.tree(), group)) {
    ++writes.block_work().keys;
    queue.summary.serial = 0;
    writes.put(queue.keys.summary, queue.summary.encode());
    writes.remove({queue.keys.holder});
  }
}

// --- the budget ---------------------------------------------------------------------------------

namespace {

std::uint64_t kept_bytes_of(const RunIndex& runs, const TopicKeys& topic) {
  return runs.totals_of(topic.prefix).bytes + runs.totals_of(topic.parts_prefix()).bytes;
}

}  // namespace

std::uint64_t budgeted_bytes(const Tree& tree, const RunIndex& runs, const TopicKeys& topic) {
  std::uint64_t bytes = kept_bytes_of(runs, topic);
  for (const GroupPlace& group : groups_of(tree, topic, kAckingGroupsMax)) {
    for (const Queue& queue : queues_of(tree, group.keys))
      bytes -= std::min(bytes, queue.summary.bytes);
  }
  return bytes;
}

// Only the large topics are searched for queues, which bounds the time.
std::uint64_t budgeted_bytes(const Tree& tree, const RunIndex& runs) {
  constexpr std::uint64_t kSearchedMax = 256;
  std::uint64_t bytes = runs.totals().bytes;
  std::set<std::string_view> large;
  for (const auto& [key, list] : runs.lists()) {
    if (list.totals.bytes > bytes / kSearchedMax) large.insert(topic_of(list.name));
  }
  for (const std::string_view name : large) {
    const TopicKeys topic(name);
    bytes -= kept_bytes_of(runs, topic) - budgeted_bytes(tree, runs, topic);
  }
  return bytes;
}

}  // namespace paxledger::kv
