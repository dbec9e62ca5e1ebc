// Generates load on a cluster.
//
// Closed loop: a fixed number of requests is outstanding; a new one starts when one ends. This
// measures the throughput.
// Open loop: requests start at fixed times, and latency counts from the planned start. So a stall
// shows in the latency of every request that it delays (no coordinated omission).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/prng.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "client/transport/client.hpp"
#include "tools/cli/load/load_tally.hpp"

namespace paxledger::cli {

enum class Workload : std::uint8_t {
  put,
  get,
  mixed,  // half of each
  txn,    // a condition that holds, and two puts
  range,  // of kRangeKeys keys
  batch,  // as one of put_many, with kBatchKeys keys
};
inline constexpr std::uint32_t kRangeKeys = 1000;
inline constexpr std::size_t kBatchKeys = 1800;

struct LoadPlan {
  Workload workload = Workload::put;
  std::size_t outstanding = 64;  // closed loop
  double rate = 0;               // open loop: requests per second; 0: closed loop
  Duration warm_up = std::chrono::seconds(1);
  Duration duration = std::chrono::seconds(10);  // after the warm-up
  Duration grace = std::chrono::seconds(10);     // for what is under way then
  std::size_t value_bytes = 256;
  bool has_fresh_values = false;  // Otherwise all puts have the same value, which compresses well.
  std::size_t keys = 10'000;      // drawn uniformly
  std::string prefix;             // of all keys; a number of eight digits follows it
  // Is asked about once a second, on the caller's thread. True ends the filling or the load early.
  std::function<bool()> should_stop = [] { return false; };
  Seed seed{1};
};

using Clients = std::vector<std::unique_ptr<client::Client>>;

// Called about once a second, and at the end with the counts of the result.
using LoadListener = std::function<void(const LoadProgress&)>;

// Writes every key once, so that reads find something, or one key if there are no reads. Returns
// the first failure, or `ok`.
[[nodiscard]] client::Outcome fill(client::Client& db, const LoadPlan& plan);

// Spreads the requests over the clients. After the measured time, waits up to `grace` for
// outstanding requests; the rest are unfinished. Precondition: the clients together allow
// plan.outstanding calls at once.
[[nodiscard]] LoadResult run_load(const Clients& clients, const LoadPlan& plan,
                                  const LoadListener& listener);

}  // namespace paxledger::cli
