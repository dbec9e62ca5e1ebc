// Finds out which cluster the node of one connection belongs to.
//
// After a restore or a wipe, a new cluster has the old addresses. A session, and a request with a
// ClusterTie, mean something in one cluster only. So on a new connection, such requests wait for
// one read of kv::kIdBaseKey. The first read is local. If it does not find the key, the node lags
// or its cluster has none yet, and a linearizable read decides.
//
// Invariants:
//  1. The cluster of a connection never changes. A new connection gets a new ClusterCheck.
//  2. At most one question is open, and requests are held only while one is.
//  3. A held request that has not ended is released exactly once.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "client/transport/cluster_tie.hpp"
#include "client/transport/dispatch/request_table.hpp"

namespace paxledger::client {

class ClusterCheck {
 public:
  // Ids of requests in Phase::queued. The caller puts released ones back into their queue.
  using Held = std::set<std::uint64_t>;
  struct Answer {
    Held released;
    bool is_failure = false;  // The node could not answer the deciding question.
  };

  // Every packet of replies names the id of its cluster.
  void heard_from(ClusterId cluster) { cluster_->id = cluster; }
  [[nodiscard]] bool is_same_cluster(const ClusterCheck& other) const;

  // Returns the cluster that the request needs, or null if the request may go to this node.
  [[nodiscard]] const KnownCluster* obstacle_to(const Request& request) const;
  // Holds the request, and asks the node. Returns false instead if the node is known to be of
  // another cluster than `wanted`.
  [[nodiscard]] bool hold(std::uint64_t id, const KnownCluster& wanted, Clock::time_point now);
  [[nodiscard]] bool holds(std::uint64_t id) const { return held_.contains(id); }
  [[nodiscard]] bool holds_any() const { return !held_.empty(); }

  // Returns the cluster, for a session that this node has opened.
  [[nodiscard]] std::shared_ptr<const KnownCluster> tie_session(Clock::time_point now);
  // Sets the cluster of a tie whose request has succeeded here, unless the tie knows its instance.
  void tie(ClusterTie& tie, Clock::time_point now);
  // Asks the node, unless the instance is known or a question is open.
  void ask_for_instance(Clock::time_point now);

  [[nodiscard]] bool has_unsent() const { return unsent_.has_value(); }
  [[nodiscard]] bool add_unsent(wire::RequestWriter& packet) { return move_into(packet, unsent_); }
  [[nodiscard]] static bool is_question(std::uint64_t id);
  [[nodiscard]] Answer take_answer(const wire::ValueReply& reply);

  // Forgets held requests that have ended, and releases the others if the question seems lost.
  [[nodiscard]] Held tick(const RequestTable& requests, Clock::time_point now);
  // Stops waiting for the answer.
  [[nodiscard]] Held release();

 private:
  enum class Match : std::uint8_t { same, other, unknown };

  [[nodiscard]] Match match(const KnownCluster* wanted) const;
  void ask(kv::Consistency consistency, Clock::time_point now);

  // Sessions and ties share the object, so they learn the instance when the answer comes.
  std::shared_ptr<KnownCluster> cluster_ = std::make_shared<KnownCluster>();
  std::optional<wire::GetRequest> unsent_;
  std::optional<Clock::time_point> asked_at_;
  bool is_open_ = false;     // The last question has no answer yet.
  bool is_refused_ = false;  // The node serves no reads.
  std::string sought_;       // the instance that caused the last linearizable question
  std::string ruled_out_;    // an instance that the cluster certainly is not
  Held held_;
};

}  // namespace paxledger::client
