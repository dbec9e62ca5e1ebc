// /metrics, under etcd's names. It leaves out those for which there is no true value.
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "network/net/metrics/metrics_text.hpp"
#include "servers/etcd/server/call.hpp"
#include "servers/etcd/service/parts.hpp"

namespace paxledger::etcd {

class Metrics {
 public:
  void count_start(Method method) { ++of(method).started; }
  void count_end(const CallReport& report);
  // Returns the metrics in the text format of Prometheus. It asks no node.
  [[nodiscard]] std::string page(const Parts& front) const;

 private:
  // The upper bounds of the buckets, in seconds.
  static constexpr std::array kBounds = {.005, .01, .025, .05, .1, .25, .5, 1., 2.5, 5., 10.};
  struct Calls {
    std::uint64_t started = 0;
    std::array<std::uint64_t, kCodeNames.size()> ended{};
    std::array<std::uint64_t, kBounds.size() + 1> buckets{};
    double seconds = 0;
  };

  Calls& of(Method method) { return calls_.at(static_cast<std::size_t>(method)); }
  void write_calls(net::MetricsText& text) const;

  std::array<Calls, kMethodCount> calls_;
};

}  // namespace paxledger::etcd
