// Polls of watches, which wait at their node for many seconds.
//
// They are kept apart, so that thousands of them cost the other requests nothing. Their silence
// says nothing about the node. So each second one small linearizable request checks it for all, and
// if that fails, they go to the next node.
#include <algorithm>

#include "client/transport/dispatcher.hpp"

namespace paxledger::client {
namespace {

constexpr auto kCheckInterval = std::chrono::seconds(1);
constexpr int kCheckAttemptTimeouts = 3;

// The time is rounded down, so that one wake-up serves many clients of a process.
Clock::time_point time_of_next_check(Clock::time_point now) {
  constexpr auto kRounding = std::chrono::milliseconds(20);
  return now + kCheckInterval - now.time_since_epoch() % kRounding;
}

}  // namespace

void Dispatcher::park(std::size_t endpoint, std::uint64_t id, Clock::time_point now) {
  Link& link = links_[endpoint];
  if (link.polls.empty() && link.check_at < now) link.check_at = now + kCheckInterval;
  --link.sent;
  link.polls.insert(requests_.extract(id));
}

void Dispatcher::unpark(std::size_t endpoint, std::uint64_t id) {
  auto poll = links_[endpoint].polls.extract(id);
  if (!poll) return;
  ++links_[endpoint].sent;
  requests_.insert(std::move(poll));
}

std::vector<std::uint64_t> Dispatcher::unpark_all(std::size_t endpoint, Clock::time_point due_by) {
  std::vector<std::uint64_t> ids;
  for (const auto& [id, poll] : links_[endpoint].polls) {
    if (poll.deadline <= due_by) ids.push_back(id);
  }
  std::ranges::sort(ids);
  for (const std::uint64_t id : ids) unpark(endpoint, id);
  return ids;
}

bool Dispatcher::has_polls() const {
  return std::ranges::any_of(links_, [](const Link& link) { return !link.polls.empty(); });
}

void Dispatcher::tend_polls(std::size_t endpoint, Clock::time_point now) {
  Link& link = links_[endpoint];
  if (std::exchange(link.check_failed, false)) {
    suspect(endpoint, now);
    for (const std::uint64_t id : unpark_all(endpoint)) {
      if (requests_.contains(id)) try_next_node(id, now);
    }
  }
  if (link.polls.empty() || link.is_checking || now < link.check_at) return;
  link.check_at = time_of_next_check(now);
  link.is_checking = true;
  // The check uses the range of any poll, because the user has the right to watch that. If the user
  // was removed, the check fails, and the watches end too.
  const kv::KeyRange& range =
      std::get<wire::WatchRequest>(link.polls.begin()->second.body).query.range;
  Request check;
  check.body = wire::WatchRequest{.query = {range}};
  check.only_endpoint = endpoint;
  check.deadline = now + kCheckAttemptTimeouts * options_.attempt_timeout;
  check.done = [&link](const Ended& ended) {
    const auto* const failed = std::get_if<wire::ValueReply>(&ended.reply);
    // A reply that is still arriving, or a busy node, is no reason to leave.
    link.check_failed = failed != nullptr && failed->code != ErrorCode::overloaded &&
                        (failed->code != ErrorCode::timeout || !link.received_during_check);
    link.is_checking = false;
  };
  link.received_during_check = false;
  unpark_all(endpoint, now);  // tick() then ends those whose deadline has passed.
  submit(std::move(check), now);
}

}  // namespace paxledger::client
