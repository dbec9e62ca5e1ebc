// The parts that serve PULL sockets and need no I/O: the pages of a queue, and the trials.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <random>
#include <set>

#include "core/kv/topics/queues.hpp"
#include "servers/zeromq/workers/queue_pages.hpp"
#include "servers/zeromq/workers/trials.hpp"

namespace paxledger::zeromq {
namespace {

using JobNumbers = std::set<std::uint64_t>;
using std::chrono::milliseconds;

// Applies the changes of the pages to `stored`, and returns the numbers that it then lists.
JobNumbers store_pages(QueuePages& pages, std::map<std::string, std::string>& stored) {
  kv::TransactionWriter writer;
  pages.write_changes(writer, "page/");
  pages.note_stored();
  kv::for_each_step(writer.encode(), {}, [&](const kv::Step& step) {
    const std::string key(step.keys.from);
    stored[key] = step.value;
    if (step.kind == kv::Step::Kind::remove) stored.erase(key);
  });
  JobNumbers numbers;
  for (const auto& [key, value] : stored) {
    EXPECT_TRUE(numbers.empty() || *numbers.rbegin() < kv::number_in(key).value());
    for (const kv::NumberRange range : kv::ranges_of_queue_page({key, value})) {
      for (auto each = range.first.value(); each <= range.last.value(); ++each)
        numbers.insert(each);
    }
  }
  return numbers;
}

TEST(QueuePages, StoreExactlyTheirNumbersInFewKeys) {
  std::mt19937_64 random(1);  // NOLINT(bugprone-random-generator-seed): a test must repeat
  QueuePages pages;
  std::map<std::string, std::string> stored;
  JobNumbers expected;
  for (int step = 1; step <= 6000; ++step) {
    const std::uint64_t first = 1 + random() % 5000;
    const std::uint64_t last = first + random() % (step < 3000 ? 3 : 12);
    pages.remove({Revision(first), Revision(last)});
    expected.erase(expected.lower_bound(first), expected.upper_bound(last));
    if (step < 3000 && step % 3 != 0) {
      pages.add({Revision(first), Revision(last)});
      for (std::uint64_t each = first; each <= last; ++each) expected.insert(each);
    }
    if (step % 50 != 0) continue;
    ASSERT_EQ(store_pages(pages, stored), expected);
    ASSERT_LE(stored.size(), 2 + expected.size() / 10);
  }
}

// One worker after the other gets the same jobs of a quiet topic. A job takes 50 ms.
class QuietTopic {
 public:
  struct Life {
    JobNumbers poison;
    Duration length_max = std::chrono::minutes(1);
    Duration idle_max = std::chrono::minutes(1);  // after its first job
    std::size_t jobs_max = SIZE_MAX;
  };

  explicit QuietTopic(std::uint64_t count) { waiting_.push_back({{Revision(1), Revision(count)}}); }

  void live(const Life& life) {
    const Instant began = now_;
    is_on_trial_ = trials_.wants_connection();
    if (is_on_trial_) trials_.begin(now_);
    WorkerEnd end;
    JobList queue;
    std::size_t count = 0;
    for (Instant worked_at = now_; now_ - began < life.length_max;) {
      deal(end, queue);
      now_ = now_ + milliseconds(50);
      if (!end.jobs.empty()) end.trial_time += milliseconds(100);
      if (queue.empty()) {
        if (count > 0 && now_ - worked_at >= life.idle_max) break;
        continue;
      }
      const std::uint64_t job = queue.pop_front(1).numbers.first.value();
      if (life.poison.contains(job)) break;
      done.insert(job);
      worked_at = now_;
      if (++count == life.jobs_max) break;
    }
    waiting_.append(trials_.note_end(end, is_on_trial_, now_).released);
  }

  JobNumbers done;
  JobNumbers dead;

 private:
  void deal(WorkerEnd& end, JobList& queue) {
    Trials::Orders orders = trials_.advance(now_);
    if (orders.has_survived) {
      end.jobs.set_strikes(0);
      end.trial_time /= 2;
    }
    for (const JobSpan& job : orders.dead.spans()) dead.insert(job.numbers.first.value());
    waiting_.append(orders.released);
    is_on_trial_ = trials_.is_running();
    JobList& sent = orders.for_trial;
    if (!is_on_trial_) sent = std::exchange(waiting_, {});
    if (trials_.wants_witness() && !waiting_.empty()) waiting_.move_front_to(sent, 1);
    if (is_on_trial_ && !sent.empty()) trials_.note_sent(now_);
    end.jobs.append(sent);
    queue.append(sent);
  }

  Trials trials_;
  JobList waiting_;
  Instant now_;
  bool is_on_trial_ = false;
};

TEST(Trials, BuryExactlyThePoisonJobs) {
  for (const JobNumbers& poison :
       std::vector<JobNumbers>{{1}, {4}, {200}, {1, 2}, {199, 200}, {7, 100, 101, 150}}) {
    QuietTopic topic(200);
    for (std::size_t i = 0; i < 25 * poison.size() && topic.dead != poison; ++i)
      topic.live({.poison = poison});
    EXPECT_EQ(topic.dead, poison);
    topic.live({});
    EXPECT_EQ(topic.done.size(), 200 - poison.size());
  }
}

TEST(Trials, BuryNoJobOfWorkersThatEndForOtherReasons) {
  std::vector<QuietTopic::Life> lives{{.idle_max = milliseconds(100)},
                                      {.idle_max = milliseconds(3000)},
                                      {.jobs_max = 1},
                                      {.jobs_max = 2}};
  for (int length = 100; length < 25'000; length += length / 2)
    lives.push_back({.length_max = milliseconds(length)});
  for (const QuietTopic::Life& life : lives) {
    for (const std::uint64_t count : {1U, 2U, 5U}) {
      QuietTopic topic(count);
      for (int i = 0; i < 60; ++i) topic.live(life);
      EXPECT_THAT(topic.dead, testing::IsEmpty()) << &life - lives.data() << " " << count;
    }
  }
}

TEST(Trials, BuryNoJobOfWorkersThatAreKilledAtRandom) {
  std::mt19937_64 random(1);  // NOLINT(bugprone-random-generator-seed): a test must repeat
  for (const std::uint64_t longest_ms : {1000U, 4000U, 12'000U}) {
    QuietTopic topic(3);
    for (int i = 0; i < 500; ++i)
      topic.live({.length_max = milliseconds(10 + random() % longest_ms)});
    EXPECT_THAT(topic.dead, testing::IsEmpty());
  }
}

}  // namespace
}  // namespace paxledger::zeromq
