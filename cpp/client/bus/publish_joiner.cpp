#include "client/bus/publish_joiner.hpp"

#include "client/transport/async_calls.hpp"

namespace paxledger::client {
namespace {

// Whether a part of the messages may succeed. Limits count bytes, keys and leases.
bool is_refused_for_size(const Outcome& outcome) {
  return outcome.code == ErrorCode::too_large;
}

void tell_callers(const std::vector<Client::Callback>& callers, const Outcome& outcome) {
  if (!outcome.ok()) {
    for (const Client::Callback& done : callers) done(outcome);
    return;
  }
  const auto published =
      kv::Append::Published::of(outcome.value.view(), outcome.revision, callers.size());
  for (std::size_t i = 0; i < callers.size(); ++i) {
    callers[i](
        {.revision = published.numbers[i], .height = outcome.height, .endpoint = outcome.endpoint});
  }
}

}  // namespace

void PublishJoiner::publish(Client& client, const kv::Publication& message, const CallOptions& call,
                            Client::Callback done, const std::vector<Guard>& guards) {
  Background& background = *client.background();
  const auto held = background.lock();
  std::shared_ptr<PublishJoiner>& joiner = background.joiner();
  if (!joiner) joiner = std::make_shared<PublishJoiner>(client);

  const Duration time =
      std::min<Duration>(call.deadline.value_or(client.options().deadline), std::chrono::hours(24));
  const bool may_join = guards.empty() && !call.endpoint && !call.tie &&
                        time > kWaitMax + kDeadlineSpreadMax && background.client() != nullptr;
  if (may_join) return joiner->add(message, time, std::move(done));
  joiner->send_waiting(message.topic);
  MessageBatch alone;
  std::ignore = alone.add(message);
  alone.send(client, call, std::move(done), guards);
}

void PublishJoiner::add(const kv::Publication& message, Duration time, Client::Callback done) {
  const Clock::time_point deadline = client_.now() + time;
  auto lane = lanes_.find(message.topic);
  if (lane != lanes_.end() && lane->second.waiting) {
    Joined& joined = *lane->second.waiting;
    if (std::chrono::abs(deadline - joined.deadline) <= kDeadlineSpreadMax &&
        joined.messages.add(message)) {
      return joined.callers.push_back(std::move(done));
    }
    // A client that refuses the command at once ends the lane, or calls back a caller.
    send_waiting(message.topic);
    return add(message, time, std::move(done));
  }
  if (lane == lanes_.end()) lane = lanes_.try_emplace(std::string(message.topic)).first;

  const auto joined = std::make_shared<Joined>(Joined{.deadline = deadline});
  std::ignore = joined->messages.add(message);
  joined->callers.push_back(std::move(done));
  if (lane->second.under_way < kCommandsMax) {
    send(lane, joined);
    return;
  }
  lane->second.waiting = joined;
  client_.background()->after(kWaitMax, [this, topic = lane->first, due = std::weak_ptr(joined)] {
    const auto found = lanes_.find(topic);
    if (found != lanes_.end() && found->second.waiting == due.lock()) send_waiting(topic);
  });
}

void PublishJoiner::send_waiting(std::string_view topic) {
  const auto lane = lanes_.find(topic);
  if (lane != lanes_.end() && lane->second.waiting)
    send(lane, std::exchange(lane->second.waiting, nullptr));
}

void PublishJoiner::end_command(Lanes::iterator lane) {
  const auto held = client_.background()->lock();
  --lane->second.under_way;
  if (lane->second.waiting) {
    send(lane, std::exchange(lane->second.waiting, nullptr));
  } else if (lane->second.under_way == 0) {
    lanes_.erase(lane);
  }
}

// The lane is free again before a caller wakes, so that its next publish does not wait.
Detached PublishJoiner::send(Lanes::iterator lane, std::shared_ptr<Joined> joined) {
  ++lane->second.under_way;
  const AsyncCalls calls(client_);
  std::vector<Joined> left;  // The next one is at the end.
  left.push_back(std::move(*joined));
  for (bool is_first = true; !left.empty(); is_first = false) {
    Joined& next = left.back();
    const kv::Operation command = kv::Append{next.messages.writer().messages_only()};
    const CallOptions call{.deadline = next.deadline - client_.now()};
    const Outcome outcome = co_await calls.execute(command, call);
    if (is_first) end_command(lane);
    if (is_refused_for_size(outcome) && next.callers.size() > 1) {
      left.push_back(next.take_first_half());
    } else {
      tell_callers(next.callers, outcome);
      left.pop_back();
    }
  }
}

PublishJoiner::Joined PublishJoiner::Joined::take_first_half() {
  Joined half{.messages = messages.take_first_half(), .deadline = deadline};
  const auto middle = callers.begin() + static_cast<std::ptrdiff_t>(half.messages.size());
  half.callers.assign(std::make_move_iterator(callers.begin()), std::make_move_iterator(middle));
  callers.erase(callers.begin(), middle);
  return half;
}

}  // namespace paxledger::client
