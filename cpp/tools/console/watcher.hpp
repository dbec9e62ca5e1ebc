// Asks the nodes what they do, and adds what changes to an EventLog.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/transport/client.hpp"
#include "client/transport/node_status.hpp"
#include "network/config/configuration.hpp"
#include "operations/local_cluster/local_cluster.hpp"
#include "tools/console/bus_watch.hpp"
#include "tools/console/demo_workload.hpp"
#include "tools/console/event_log.hpp"

namespace paxledger::console {

// Threads: any. The work is done by a thread of its own, which never waits for a node.
class Watcher {
 public:
  static constexpr auto kInterval = std::chrono::milliseconds(100);

  // The endpoints of `db` are the nodes of the configuration, in its order.
  Watcher(const config::Configuration& configuration, client::Client& db, EventLog& events);
  ~Watcher();  // ends the thread
  Watcher(const Watcher&) = delete;
  Watcher& operator=(const Watcher&) = delete;

  void switch_workload(bool on);

 private:
  using Clock = std::chrono::steady_clock;
  using MessageCounts = std::map<std::pair<std::uint32_t, std::string>, std::uint64_t>;

  // What is known of a node.
  struct Node {
    bool asked = false;         // and not answered yet
    bool answering = false;     // the last question was answered
    client::NodeStatus status;  // its last answer
    Json event;                 // the last event about it
    std::optional<MessageCounts> sent;
  };
  // Shared with callbacks, which may outlive the watcher.
  struct Answers {
    std::mutex mutex;
    std::map<std::size_t, client::Outcome> status;  // by endpoint
    std::optional<Result<wire::ChainReply>> blocks;
  };

  void run();
  void look();
  void take_answers();
  void ask();
  void add_nodes(const local_cluster::FaultRecord& faults);
  void add_voters();
  void add_health();
  void add_checkpoints();
  void add_links(const local_cluster::FaultRecord& faults);
  void add_messages(std::size_t endpoint, Json& messages);
  void add_blocks();
  void ask_for_blocks();
  void add_sample(Clock::time_point now);

  const config::Configuration configuration_;
  const local_cluster::LocalCluster cluster_;
  client::Client& db_;
  EventLog& events_;
  DemoWorkload workload_;
  BusWatch bus_;
  bool is_watched_ = true;  // by a page, now or a moment ago
  std::vector<Node> nodes_;
  Json heights_ = Json::object();
  Json voters_;
  Json health_;
  Json checkpoints_ = Json::object();
  Json links_ = Json::array();
  std::shared_ptr<Answers> answers_ = std::make_shared<Answers>();
  bool asked_for_blocks_ = false;
  std::uint64_t top_ = 0;  // the greatest height of all nodes
  Height newest_block_;
  std::optional<std::uint64_t> revision_;  // at the last sample
  Clock::time_point sampled_ = Clock::now();

  std::mutex mutex_;
  std::condition_variable changed_;
  bool ended_ = false;
  bool workload_on_ = false;
  std::thread thread_;
};

}  // namespace paxledger::console
