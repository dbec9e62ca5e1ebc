// Keeps a recent report of the message bus for the Watcher, whose thread must not wait.
#pragma once

#include <chrono>
#include <future>

#include "network/config/configuration.hpp"
#include "operations/health/bus/bus_report.hpp"
#include "operations/health/health.hpp"

namespace paxledger::console {

// Threads: one at a time. The destructor waits for the questions that are under way.
class BusWatch {
 public:
  static constexpr auto kFrontInterval = std::chrono::seconds(1);
  static constexpr auto kTopicInterval = std::chrono::seconds(5);

  // Both must outlive this object.
  BusWatch(const config::Configuration& configuration, client::Client& db)
      : configuration_(configuration), db_(db) {}

  // Takes the answers that have arrived, and asks again if that is due.
  void refresh(const health::Health& health);
  [[nodiscard]] const health::BusReport& report() const { return report_; }

 private:
  using Clock = std::chrono::steady_clock;

  const config::Configuration& configuration_;
  client::Client& db_;
  health::BusReport report_;
  Clock::time_point fronts_due_;
  Clock::time_point topics_due_;
  // Apart, so that a cluster without a majority does not delay the report of the front.
  std::future<health::BusReport> fronts_;
  std::future<health::BusReport> topics_;
};

}  // namespace paxledger::console
