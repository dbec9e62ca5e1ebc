// What a program learns about the message bus of a cluster: its ZeroMQ fronts, topics and named
// subscribers. bus_health.hpp judges it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/bus/subscribers.hpp"
#include "core/kv/topics/topic_list.hpp"
#include "operations/health/bus/front_report.hpp"

namespace paxledger::health {

struct Health;

struct BusReport {
  std::vector<FrontReport> fronts;
  // The cluster tells the rest, so it is empty without a leader.
  std::vector<kv::TopicStatus> topics;
  std::vector<client::SubscriberStatus> subscribers;
  std::string error;             // why the topics or the subscribers are incomplete
  std::uint64_t read_at_ms = 0;  // the Unix time at which the topics were read

  // Returns the group of an entry, or null if it has none, or that is unknown.
  [[nodiscard]] const kv::GroupStatus* group_of(const FrontReport::Entry& entry) const;
};

// Adds the topics and subscribers to `fronts`, unless `health` shows that the cluster would not
// answer. A user who may not list all topics gets those of the `fronts`. `history` is that setting,
// if it is a known duration. Each request waits for two seconds at most.
[[nodiscard]] BusReport read_topics(client::Client& client, const Health& health,
                                    std::optional<Duration> history,
                                    std::vector<FrontReport> fronts = {});

}  // namespace paxledger::health
