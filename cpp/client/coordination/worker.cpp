#include "client/coordination/worker.hpp"

#include <algorithm>
#include <list>
#include <thread>

namespace paxledger::client {
namespace {

class Crew {
 public:
  Crew(Member& member, const Work& work) : member_(member), work_(work) {}
  Crew(const Crew&) = delete;
  Crew& operator=(const Crew&) = delete;
  ~Crew() { member_.stop(); }

  // Starts the threads that are missing. Returns whether the work goes on.
  Result<bool> tend() {
    constexpr std::size_t kOverdueMax = 64;
    const std::lock_guard lock(mutex_);
    if (error_) return *error_;
    hands_.remove_if([](const Hand& hand) { return hand.has_left; });
    std::size_t fit = 0;
    for (const Hand& hand : hands_) {
      if (hand.message && hand.message->is_overdue()) continue;
      ++fit;
      if (hand.message) busy_at_ = Clock::now();
    }
    for (; fit < work_.concurrency && hands_.size() < work_.concurrency + kOverdueMax; ++fit) {
      Hand& hand = hands_.emplace_back();
      hand.thread = std::jthread([this, &hand] {
        while (serve(hand)) {
        }
      });
    }
    return !work_.idle || Clock::now() < busy_at_ + *work_.idle;
  }

  [[nodiscard]] bool has_left() {
    const std::lock_guard lock(mutex_);
    return std::ranges::all_of(hands_, &Hand::has_left);
  }

 private:
  struct Hand {
    std::shared_ptr<Message> message;
    bool has_left = false;
    std::jthread thread;
  };

  bool serve(Hand& hand) {
    const auto fetched = member_.fetch(1, std::nullopt);
    std::unique_lock lock(mutex_);
    if (!fetched && fetched.error().code == ErrorCode::pruned) return true;
    if (!fetched) {
      error_ = fetched.error();
      hand.has_left = true;
      return false;
    }
    const auto message = hand.message = fetched->front();
    lock.unlock();
    const auto error = work_.handle(message);
    // Without a wait, so that it travels with the next take.
    message->settle(
        {error ? Verdict::Kind::failed : Verdict::Kind::done, {}, error.value_or(""), true},
        [](const Outcome&) {});
    lock.lock();
    busy_at_ = Clock::now();
    hand.message = nullptr;
    hand.has_left = message->is_overdue();
    return !hand.has_left;
  }

  Member& member_;
  const Work& work_;
  std::mutex mutex_;  // guards what follows
  std::optional<Error> error_;
  Clock::time_point busy_at_ = Clock::now();
  std::list<Hand> hands_;  // last, for it joins the threads
};

}  // namespace

Result<void> work(Member& member, const Work& work) {
  if (const auto joined = member.fetch(0, std::nullopt); !joined) return joined.error();
  constexpr auto kPause = std::chrono::milliseconds(20);
  Result<bool> goes_on = true;
  Crew crew(member, work);
  for (; goes_on && *goes_on && !work.must_stop(); std::this_thread::sleep_for(kPause))
    goes_on = crew.tend();
  for (member.stop(); !crew.has_left(); std::this_thread::sleep_for(kPause)) work.must_stop();
  await([&](const auto& done) { member.close(done); });
  return goes_on ? Result<void>() : goes_on.error();
}

}  // namespace paxledger::client
