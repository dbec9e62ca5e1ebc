// Lists the named subscribers again and again, so that a scrape never waits for the cluster.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "client/bus/subscribers.hpp"
#include "servers/zeromq/report/report.hpp"

namespace paxledger::zeromq {

// Lists all subscribers, also those of other programs. If its user may not, it lists those of
// the front's topics. A listing that fails leaves no subscribers, so that old numbers never look
// new.
//
// Threads: one calls begin() and refresh(), and any latest().
class SubscriberSurvey : public std::enable_shared_from_this<SubscriberSurvey> {
 public:
  static constexpr std::chrono::seconds kInterval{10};

  void begin(client::Client& client, std::optional<Duration> history);
  // Starts a listing if one is due. Never waits.
  void refresh(const Report& report);
  [[nodiscard]] std::vector<client::SubscriberStatus> latest() const;

 private:
  using Listing = std::vector<client::SubscriberStatus>;

  void store(const std::string& prefix, Result<Listing> listing);

  client::Client* client_ = nullptr;
  std::optional<Duration> history_;
  mutable std::mutex mutex_;  // guards the rest
  std::chrono::steady_clock::time_point due_;
  std::size_t under_way_ = 0;
  bool may_list_all_ = true;
  std::map<std::string, Listing> listings_;  // by the prefix that was asked for
};

}  // namespace paxledger::zeromq
