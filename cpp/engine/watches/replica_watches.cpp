// The polls of watches.
//
// A poll is answered from the applied state at once, for changes are the same at every node. But
// "nothing has changed" is said only after a majority has confirmed that this node is up to date.
// So a node that is cut off refuses its polls, and their clients go to another one.
#include <algorithm>

#include "engine/replica_impl.hpp"
#include "kv/commands/origin.hpp"

namespace paxledger::engine {

bool Replica::Impl::begin_poll(Poll& poll, Instant deadline) {
  const Duration left = std::max(deadline - now_, Duration::zero());
  const Duration for_confirming = std::min<Duration>(std::chrono::seconds(2), left / 3);
  poll.waits_until = std::min(poll.waits_until, deadline - for_confirming);
  if (poll.waits_until <= now_ || !poll.query.from) return false;
  watches_.on_poll(now_);
  return poll.query.from->revision <= applied_.store().revision().next();
}

void Replica::Impl::answer_read(const ClientRead& read, const Poll& poll) {
  constexpr std::uint64_t kWorkPerPoll = 20;
  constexpr std::uint64_t kBytesPerWork = 128;
  const auto reply = [&](kv::ChangePage page) {
    out_->replies.push_back({read.request, std::move(page), applied_.height(), {}});
  };
  const Revision newest = applied_.store().revision();
  const kv::PastPlace present{newest.next(), {}};
  if (!poll.query.from) return reply({{}, present});
  const Revision first = poll.query.from->revision;
  if (first > present.revision) {
    return refuse_read({read, {}}, ErrorCode::bad_request,
                       "revision " + std::to_string(first.value() - 1) +
                           " is in the future; the newest is " + std::to_string(newest.value()));
  }
  if (auto own = kv::Origin::of(applied_.store().tree()).check_watch(*poll.query.from); !own) {
    return refuse_read({read, {}}, own.error().code, own.error().message);
  }
  if (first <= applied_.recent_changes().oldest()) {
    // The client must hear first how far its place has moved.
    if (poll.has_waited) return reply({{}, *poll.query.from});
    return answer(read.request, {ErrorCode::pruned, newest, {}},
                  "it is not among the recent changes");
  }
  std::uint64_t work = kWorkPerPoll;
  const kv::ChangePage& page = watches_.page(poll, applied_.recent_changes(), newest, work);
  backlog_.charge(work + page.changes.size() / kBytesPerWork, now_);
  const bool waits = page.changes.empty() && page.next == present && now_ < poll.waits_until;
  waits ? watches_.add(read) : reply(page);
}

void Replica::Impl::answer_watches() {
  for (ClientRead& read : watches_.take_woken()) {
    if (is_incomplete()) {
      refuse_read({std::move(read), {}}, ErrorCode::repairing, repair_reason());
    } else {
      answer_read(read);
    }
  }
  if (!leader_ || std::exchange(told_applied_, applied_slot()) == applied_slot()) return;
  // Else they would hear of it only with the next Accept or heartbeat.
  for (const auto& [node, peer] : election_.peers()) {
    if (peer.last.is_watched && election_.hears(node, now_)) send(node, own_heartbeat());
  }
}

void Replica::Impl::confirm_quiet_polls() {
  for (ClientRead& read : watches_.take_due(now_, applied_.store().revision())) {
    const Instant expires = expiry(read.deadline);
    Reader reader{std::move(read), expires};
    if (is_incomplete()) {
      refuse_read(reader, ErrorCode::repairing, repair_reason());
    } else if (reads_.is_full()) {
      refuse_read(reader, ErrorCode::overloaded, "too many reads wait at this node");
    } else {
      reads_.add(std::move(reader));
    }
  }
}

}  // namespace paxledger::engine
