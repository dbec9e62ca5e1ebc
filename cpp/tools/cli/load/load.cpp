#include "tools/cli/load/load.hpp"
#include "client/keys/put_batch.hpp"
#include "client/keys/reads.hpp"
#include "core/kv/transactions/transaction_results.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace paxledger::cli {
namespace {

using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

std::string key_of(const LoadPlan& plan, std::uint64_t number) {
  char text[32];
  std::snprintf(text, sizeof text, "%08llu", static_cast<unsigned long long>(number));
  return plan.prefix + text;
}

std::string random_value(Prng& prng, std::size_t bytes) {
  std::string value;
  value.reserve(bytes + 8);
  while (value.size() < bytes) append_le(value, prng.next());
  value.resize(bytes);
  return value;
}

Instant now_instant() {
  return Instant(Clock::now().time_since_epoch());
}

// The state of one run. Callbacks of requests that end late hold it too, so it outlives them.
// begin() and finished() may be called from any thread.
class Run : public std::enable_shared_from_this<Run> {
 public:
  Run(const Clients& clients, const LoadPlan& plan)
      : clients_(clients),
        plan_(plan),
        begin_(now_instant()),
        measured_from_(begin_ + plan.warm_up),
        end_(measured_from_ + plan.duration),
        // Report just before whole seconds, so that the warm-up's last report falls into it.
        next_report_(begin_ + milliseconds(990)),
        prng_(plan.seed),
        value_(random_value(prng_, plan.value_bytes)),
        tally_(begin_, measured_from_, end_) {}

  LoadResult go(const LoadListener& listener) {
    if (plan_.rate > 0) {
      open_loop(listener);
    } else {
      for (std::size_t i = 0; i < plan_.outstanding; ++i) begin(client_of(i), std::nullopt);
      wait_until(end_, listener, [] { return false; });
    }
    wait_until(end_ + plan_.grace, listener, [this] { return tally_.under_way() == 0; });
    // The result counts a request that ends later as unfinished.
    const std::lock_guard lock(mutex_);
    closed_ = true;
    const Instant now = now_instant();
    if (listener) listener(tally_.progress(now));
    return tally_.result(now);
  }

 private:
  void open_loop(const LoadListener& listener) {
    const double interval_ns = 1e9 / plan_.rate;
    for (std::uint64_t number = 0;; ++number) {
      const Instant due = begin_ + std::chrono::nanoseconds(static_cast<std::int64_t>(
                                       static_cast<double>(number) * interval_ns));
      if (due >= end_ || is_stopped_) return;
      // Sleeping for each request of a high rate would cost more than the request: what falls
      // into the same millisecond begins together, and is measured from its own due time.
      if (due > now_instant() + milliseconds(1)) {
        wait_until(due, listener, [] { return false; });
      }
      begin(client_of(number), due);
      if (now_instant() >= next_report_) report(listener);
    }
  }

  client::Client& client_of(std::size_t number) { return *clients_[number % clients_.size()]; }

  // Starts a request. Without a due time it is due now.
  void begin(client::Client& db, std::optional<Instant> due) {
    bool read = false;
    std::uint64_t number = 0;
    LoadTally::RequestIndex index = 0;
    std::string fresh;
    {
      const std::lock_guard lock(mutex_);
      if (closed_) return;
      read = plan_.workload == Workload::get ||
             (plan_.workload == Workload::mixed && prng_.chance(1, 2));
      number = prng_.below(plan_.keys);
      if (plan_.has_fresh_values && !read) fresh = random_value(prng_, plan_.value_bytes);
      index = tally_.begin(due ? *due : now_instant());
    }
    auto done = [run = shared_from_this(), &db, index](const client::Outcome& outcome) {
      run->finished(db, index, outcome);
    };
    const std::string key = key_of(plan_, number);
    const std::string& value = plan_.has_fresh_values ? fresh : value_;
    if (plan_.workload > Workload::mixed) {
      begin_many(db, number, value, std::move(done));
    } else if (read) {
      db.get(key, kv::Consistency::linearizable, {}, std::move(done));
    } else {
      db.execute(kv::Put{key, value}, {}, std::move(done));
    }
  }

  // Starts a request for several keys, of which `number` is the first.
  void begin_many(client::Client& db, std::uint64_t number, std::string_view value,
                  client::Client::Callback done) const {
    const auto key = [&](std::uint64_t step) {
      return key_of(plan_, (number + step) % plan_.keys);
    };
    kv::TransactionWriter writer;
    if (plan_.workload == Workload::txn) {
      writer.when(
          {kv::Condition::Target::version, kv::Condition::Relation::less, {key(0)}, UINT32_MAX});
      writer.then({kv::Step::Kind::put, {key(0)}, value})
          .then({kv::Step::Kind::put, {key(plan_.keys / 2)}, value});
      return db.commit(writer.encode(), {}, std::move(done));
    }
    if (plan_.workload == Workload::range) {
      const std::uint64_t first = number % (plan_.keys - kRangeKeys + 1);
      writer.then({.keys = {key_of(plan_, first), key_of(plan_, first + kRangeKeys)}});
      return db.commit(writer.encode(), {}, [done = std::move(done)](client::Outcome outcome) {
        const SharedBytes entries = kv::first_entries(outcome.value);
        if (outcome.ok() && client::items_of(entries.view(), entries).size() < kRangeKeys)
          outcome.code = ErrorCode::not_found;
        done(std::move(outcome));
      });
    }
    client::PutBatch batch;
    for (std::size_t step = 0; step < kBatchKeys; ++step) {
      const auto added = batch.add(key(step), value);
      invariant(added && *added, "the options are checked");
    }
    batch.send(db, {}, std::move(done));
  }

  void finished(client::Client& db, LoadTally::RequestIndex index, const client::Outcome& outcome) {
    {
      const std::lock_guard lock(mutex_);
      if (closed_) return;
      const Instant now = now_instant();
      tally_.end(index, now, outcome.code);
      if (now >= end_ && tally_.under_way() == 0) ended_.notify_all();
      // In a closed loop a request that cannot even begin must not call itself again at once.
      const bool open = plan_.rate > 0;
      if (open || now >= end_ || outcome.code == ErrorCode::shutting_down) return;
    }
    begin(db, std::nullopt);  // of the same client, whose requests then share packets
  }

  // Waits until `until` or until `enough()`, and reports the progress every second.
  template <class Enough>
  void wait_until(Instant until, const LoadListener& listener, Enough enough) {
    while (!is_stopped_) {
      const Instant next = std::min(until, next_report_);
      {
        std::unique_lock lock(mutex_);
        if (ended_.wait_until(lock, Clock::time_point(next.since_origin()), enough)) return;
      }
      const Instant now = now_instant();
      if (now >= next_report_) report(listener);
      if (now >= until) return;
    }
  }

  void report(const LoadListener& listener) {
    next_report_ = next_report_ + std::chrono::seconds(1);
    is_stopped_ = plan_.should_stop();
    if (!listener) return;
    LoadProgress progress;
    {
      const std::lock_guard lock(mutex_);
      progress = tally_.progress(now_instant());
    }
    listener(progress);
  }

  const Clients& clients_;  // not used once closed_
  const LoadPlan plan_;
  const Instant begin_;
  const Instant measured_from_;
  const Instant end_;
  Instant next_report_;      // of the thread that runs go()
  bool is_stopped_ = false;  // the same

  std::mutex mutex_;  // guards what follows
  std::condition_variable ended_;
  Prng prng_;
  const std::string value_;
  LoadTally tally_;
  bool closed_ = false;
};

}  // namespace

client::Outcome fill(client::Client& db, const LoadPlan& plan) {
  constexpr std::size_t kAtOnce = 256;
  Prng prng(plan.seed);
  std::string value = random_value(prng, plan.value_bytes);
  std::vector<std::future<client::Outcome>> puts;
  const std::size_t keys =
      plan.workload == Workload::put || plan.workload == Workload::batch ? 1 : plan.keys;
  for (std::size_t number = 0; number < keys; ++number) {
    const std::string key = key_of(plan, number);
    if (plan.has_fresh_values) value = random_value(prng, plan.value_bytes);
    puts.push_back(db.execute(kv::Put{key, value}));
    if (puts.size() < kAtOnce && number + 1 < keys) continue;
    for (auto& put : puts) {
      auto outcome = put.get();
      if (!outcome.ok()) return outcome;
    }
    puts.clear();
    if (plan.should_stop()) break;
  }
  return {};
}

LoadResult run_load(const Clients& clients, const LoadPlan& plan, const LoadListener& listener) {
  return std::make_shared<Run>(clients, plan)->go(listener);
}

}  // namespace paxledger::cli
