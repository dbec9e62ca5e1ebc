#include "servers/zeromq/workers/worker_pool.hpp"

#include <algorithm>

namespace paxledger::zeromq {
namespace {

constexpr Duration kPauseAfterFailedFetch = std::chrono::seconds(1);

}  // namespace

// The delays are those of `paxledger work`.
WorkerPool::WorkerPool(Services& services, Tally& tally, const config::ZeromqEntry& entry,
                       std::uint32_t attempts_max)
    : services_(services),
      tally_(tally),
      entry_(entry),
      settings_{.ttl_ms = kLeaseTtlMs,
                .attempts_max = attempts_max,
                .backoff_ms = 1000,
                .backoff_ms_max = 60'000,
                .concurrency = 1,
                .keeps_in_outage = true} {}

void WorkerPool::start() {
  is_started_ = true;
  fill();
}

void WorkerPool::add(Worker& worker) {
  workers_.push_front(&worker);
}

void WorkerPool::remove(Worker& worker) {
  workers_.remove(&worker);
  if (!fetch_ || !workers_.empty()) return;
  callbacks_.drop_all();
  member_->cancel(std::exchange(fetch_, nullptr), services_.errands.begin());
}

std::size_t WorkerPool::room() const {
  std::size_t room = 0;
  for (const Worker* const worker : workers_) room += worker->room();
  return room;
}

void WorkerPool::fill() {
  if (!is_started_ || fetch_ || pause_.is_pending()) return;
  const std::size_t count = std::min<std::size_t>(room(), kv::kBatchMessagesMax);
  if (count == 0) return;
  if (!member_)
    member_ = client::Member::open(services_.client, entry_.topic, entry_.group, settings_);
  fetch_ = std::make_shared<client::Fetch>(client::Fetch{.count = count});
  const auto fetched = [this](const client::Outcome& outcome) { on_fetched(outcome); };
  member_->fetch(fetch_, std::nullopt, callbacks_.posted(fetched));
}

void WorkerPool::on_fetched(const client::Outcome& outcome) {
  const std::shared_ptr<client::Fetch> fetch = std::exchange(fetch_, nullptr);
  failure_ = outcome.ok() ? "" : outcome.error().message;
  if (outcome.ok()) {
    deal(fetch->messages);
    return fill();
  }
  tally_.warn("fetch", "the workers get no messages: " + failure_);
  // Only a new member creates a deleted group again.
  if (outcome.reason == Reason::no_group) member_.reset();
  pause_ = services_.loop.after(kPauseAfterFailedFetch, [this] { fill(); });
}

void WorkerPool::deal(const client::Messages& messages) {
  client::Messages left;
  for (const auto& message : messages) {
    const auto next =
        std::ranges::find_if(workers_, [](const Worker* worker) { return worker->room() > 0; });
    if (next == workers_.end()) {
      left.push_back(message);
      continue;
    }
    workers_.splice(workers_.end(), workers_, next);
    workers_.back()->give(message);
    ++tally_.counters.delivered;
  }
  settle(std::move(left), {.kind = client::Verdict::Kind::unseen});
}

void WorkerPool::settle(client::Messages messages, client::Verdict verdict) {
  // These messages are lost, perhaps with an earlier member, and the group has them back.
  std::erase_if(messages, [](const auto& message) { return message->ending().has_value(); });
  if (messages.empty() || !member_) return;
  verdict.is_final = true;
  member_->settle(messages, verdict, services_.errands.begin());
}

void WorkerPool::tick() {
  if (!member_) return;
  for (const std::string& warning : member_->take_warnings()) tally_.warn("member", warning);
}

void WorkerPool::close() {
  invariant(workers_.empty(), "a pool outlives its workers");
  if (member_) std::exchange(member_, nullptr)->close(services_.errands.begin());
}

std::string WorkerPool::problem() const {
  if (workers_.empty()) return {};
  return member_ ? member_->obstacle().value_or(failure_) : failure_;
}

}  // namespace paxledger::zeromq
