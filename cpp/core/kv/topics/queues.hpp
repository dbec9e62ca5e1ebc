// Messages that a member has passed on to programs which cannot acknowledge them, such as the PULL
// sockets of a ZeroMQ front. It never learns whether the last ones are done, and there may be
// millions. So it acknowledges them at once, and in the same command lists them in its *queue*:
//
//   queue/ID         →  [bytes,unreceived,serial]     the summary
//   queued/ID/FIRST  →  [gap,count,gap,count,…]       a page, with numbers from FIRST on
//   holder/queue/ID  →  "host:pid"                    It has the lease of the member.
//
// `gap` is the first number of a range minus the number after the last range, or minus FIRST. The
// member writes these keys with transactions, and removes a message once it is certainly done.
//
// A listed message is not finished, so the topic keeps it. But only later messages can release it,
// so it does not count towards the budget, nor towards the messages that a group may hold. A queue
// without its holder has *returned*: takes give its messages an `open/N` each, a thousand at a
// time. They are no suspects.
#pragma once

#include <span>
#include <vector>

#include "core/kv/runs/run_index.hpp"
#include "core/kv/topics/keys.hpp"
#include "core/kv/transactions/write_transaction.hpp"

namespace paxledger::kv {

// These are part of the replicated behaviour. A page stays below 1 KiB, so a member can write it at
// the data limit. Each of its ranges has at most kBatchMessagesMax numbers.
inline constexpr std::size_t kQueuePageRangesMax = 40;
// As Take::Request::attempts_max: the member finds poison messages itself. It gets suspects like
// other messages that came back, and its takes make no dead letters.
inline constexpr std::uint32_t kWithoutSuspects = UINT32_MAX;

struct QueueKeys {
  QueueKeys(const GroupKeys& group, Revision id);

  std::string summary;
  std::string page_prefix;
  std::string holder;
};

struct QueueSummary {
  std::uint64_t bytes = 0;       // of the listed messages
  std::uint64_t unreceived = 0;  // how many have not reached a program, and so are not done
  // The member counts its writes here. A node that changes the queue sets it to 0.
  std::uint64_t serial = 0;

  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static QueueSummary of(std::string_view value);
};

// Precondition: the ranges rise from `first` on, and keep the limits above.
[[nodiscard]] std::string encode_queue_page(Revision first, std::span<const NumberRange> ranges);
[[nodiscard]] bool is_queue_page(std::string_view key);
// Accepts any value. The ranges rise, and keep the limits above.
[[nodiscard]] std::vector<NumberRange> ranges_of_queue_page(const Entry& page);

struct Queue {
  QueueKeys keys;
  QueueSummary summary;
  bool is_held = false;

  // Returns its first ranges that overlap these numbers.
  [[nodiscard]] std::vector<NumberRange> ranges_in(const Tree& tree, NumberRange numbers,
                                                   std::size_t count_max) const;
  // Returns 0 if it lists no message.
  [[nodiscard]] Revision newest(const Tree& tree) const;
};

[[nodiscard]] std::vector<Queue> queues_of(const Tree& tree, const GroupKeys& group);
// Returns a message of a returned queue, if there is one.
[[nodiscard]] std::optional<Revision> first_of_returned_queues(const Tree& tree,
                                                               const GroupKeys& group);

// Gives the first messages of a returned queue an `open/N`, and deletes the queue after its last.
void reopen_returned_queue(WriteTransaction& writes, const GroupKeys& group, Revision cursor);
// Deletes the returned queues that list nothing.
void remove_empty_queues(WriteTransaction& writes, const GroupKeys& group);
// For a rewind, after which a member could get a message that it has listed: all queues return.
void return_queues(WriteTransaction& writes, const GroupKeys& group);

// Both return the bytes of kept messages that count towards the budget: of one topic, and of all.
[[nodiscard]] std::uint64_t budgeted_bytes(const Tree& tree, const RunIndex& runs,
                                           const TopicKeys& topic);
[[nodiscard]] std::uint64_t budgeted_bytes(const Tree& tree, const RunIndex& runs);

}  // namespace paxledger::kv
