// Asks the cluster once per second whether it serves, who leads, and for what Status reports.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "client/transport/node_status.hpp"
#include "network/net/metrics/metrics_text.hpp"
#include "servers/etcd/service/backend.hpp"

namespace paxledger::etcd {

class Monitor {
 public:
  struct Facts {
    std::uint64_t height = 0;
    std::int64_t data_bytes = 0;
    std::int64_t data_bytes_max = 0;
    bool is_full = false;
    bool knows_leader = true;  // the node that answered
    std::uint64_t keys = 0;
    std::uint32_t leader = 0;  // a node
  };

  // Calls `on_failure` after each check that failed for as long as a request may take.
  Monitor(Backend& backend, std::function<void(const Error&)> on_failure);

  [[nodiscard]] bool has_leader() const { return has_leader_; }
  // Whether the last check could read. Unlike has_leader(), false at first and for a refused user.
  [[nodiscard]] bool serves() const { return serves_; }
  [[nodiscard]] const Facts& facts() const { return facts_; }
  // How long each node took to sync its log.
  [[nodiscard]] const std::map<std::uint32_t, net::Histogram>& syncs() const { return syncs_; }
  [[nodiscard]] std::uint64_t leader_changes() const { return leader_changes_; }
  // Updates the facts, and the term in the backend's headers, if a node answers.
  Async<bool> refresh() { return ask(std::nullopt); }

 private:
  Detached run();
  // Asks one node after the other for its syncs.
  Detached survey();
  // Returns whether that node leads.
  Async<bool> ask(std::optional<std::size_t> endpoint);
  Async<bool> find_leader();
  void note_distance(std::size_t endpoint, const client::NodeStatus& status,
                     client::Clock::time_point asked_at);
  // Returns the leader's endpoint, or the nearest one if the leader is known to be further away.
  [[nodiscard]] std::size_t best_endpoint() const;

  Backend* backend_;
  std::function<void(const Error&)> on_failure_;
  bool has_leader_ = true;
  bool serves_ = false;
  Facts facts_;
  std::map<std::uint32_t, net::Histogram> syncs_;  // by node
  std::map<std::size_t, Duration> distances_;  // the quickest answer of each endpoint that serves
  std::uint64_t leader_changes_ = 0;
  std::uint32_t last_leader_ = 0;  // a node
  std::size_t leader_ = 0;         // an endpoint
};

}  // namespace paxledger::etcd
