// Asks the nodes of a cluster, and waits for them. It changes nothing.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "client/transport/client.hpp"
#include "operations/health/node_report.hpp"
#include "operations/local_cluster/context.hpp"
#include "operations/local_cluster/nodes/node_processes.hpp"

namespace paxledger::local_cluster {

// What a wait demands of a node.
enum class Need : std::uint8_t {
  answer,  // to a question for the status
  ready,   // a linearizable read: the node knows the leader and has all decided blocks
};

class NodeProbe {
 public:
  NodeProbe(const Context& context, const NodeProcesses& processes)
      : context_(context), processes_(processes) {}

  [[nodiscard]] Result<std::unique_ptr<client::Client>> connect() const;
  // Returns the options for a short request to one node.
  [[nodiscard]] client::CallOptions call_to(NodeId node) const;

  // Returns a report for each node of the configuration.
  [[nodiscard]] Result<std::vector<health::NodeReport>> ask_nodes() const;
  // Returns the status of the node of this machine that knows the newest voters; a ready one if
  // possible. It is empty if none answers.
  [[nodiscard]] client::NodeStatus newest_status() const;
  // Whether a majority of the nodes, wherever they are, answers.
  [[nodiscard]] bool has_majority() const;
  // Returns what a node that answers says against a new cluster, or an empty text.
  [[nodiscard]] std::string why_not_new() const;

  // Waits until each of the running `nodes` fulfils the need. After `timeout_for_all`, one node
  // is enough. Errors: no_quorum, bad_request (nodes of another cluster answer).
  [[nodiscard]] Result<void> wait_for(const std::vector<NodeId>& nodes, Need need, Duration timeout,
                                      Duration timeout_for_all) const;
  // Waits briefly if the cluster version is about to rise. A node that the caller stops right after
  // the start would otherwise hold it back.
  void wait_for_version() const;

 private:
  // Whether the cluster serves, and this node is not among its voters.
  [[nodiscard]] bool is_spare(client::Client& client, NodeId node) const;
  [[nodiscard]] const config::Configuration& configuration() const {
    return context_.configuration();
  }

  const Context& context_;
  const NodeProcesses& processes_;
};

}  // namespace paxledger::local_cluster
