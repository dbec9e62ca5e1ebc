// Checks what must hold in every run of the protocol, after every step.
//
// The checker sees every record, message and block of all nodes, and changes nothing. Its rules do
// not depend on the implementation.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "core/engine/io.hpp"
#include "core/ledger/block.hpp"
#include "core/paxos/membership.hpp"
#include "core/paxos/records.hpp"
#include "sim/checks/agreed_history.hpp"
#include "sim/disk/node_disk.hpp"

namespace paxledger::sim {

// Whether the leader of `epoch` that proposes `value` proposes a change of the voters.
[[nodiscard]] bool changes_voters(Epoch epoch, const paxos::Value& value);

// The rules. Each violation starts with the name of its rule.
//  - value: each ballot proposes one value per slot, and each slot has one decided value.
//  - chosen: a block is decided only after a quorum has accepted its value durably under one
//    ballot. Votes from before a disk was lost do not count.
//  - members: a node votes only in an epoch whose voters it belongs to, and once the block that
//    began the epoch is on its disk. A leader proposes nothing above a membership change. An
//    operator is told of a change once a quorum of the new voters knows it.
//  - durable: Promise, Accepted, Prepare and Accept are sent only when the log covers them.
//  - promise: a node accepts nothing below a ballot that it promised.
//  - proposal: a leader proposes only what a quorum of promises allows (Paxos Made Simple §2.2,
//    P2c).
//  - regress: a restart loses no promise, acceptance, synced block or snapshot, and adds none.
//  - damage: a start reports damaged data, and never reports intact data as damaged. Blocks that
//    are read for other nodes are the decided ones.
//  - chain: blocks come in height order without gaps, and equal heights have equal hashes.
//  - exactly-once: a command changes the state at most once and keeps its first result. Each copy
//    of a read runs.
//  - read: a read returns what the decided blocks up to its height hold.
//  - watch: a page has exactly the changes of the model between its two places.
class SafetyCheck {
 public:
  // `first`: the voters of the new cluster.
  SafetyCheck(paxos::Membership first, ClusterId cluster)
      : genesis_(ledger::genesis(cluster)), history_(std::move(first)) {}

  // A record is handed to the log of `node`.
  void record_handed_over(NodeId node, const paxos::DurableRecord& record);
  void record_durable(NodeId node, const paxos::DurableRecord& record);
  // A message leaves `from`, whose log durably holds `durable`, complete above `trimmed`, and whose
  // blocks are durable up to `synced`. `is_forged`: a fault has rewritten those blocks.
  void message_leaves(NodeId from, const paxos::Message& message,
                      const paxos::DurableState& durable, Slot trimmed, Height synced,
                      bool is_forged);
  // The node starts with a chain of `height` and a log that promises `promised`.
  void started(paxos::Member node, Height height, const paxos::Ballot& promised) {
    incarnations_[node.node] = node.incarnation;
    next_[node.node] = height.next();
    promised_[node.node] = promised;
  }
  // `node` finds `found` on its disk, and knew `before`. Comes before started().
  void recovered(NodeId node, const Remembered& before, const engine::Recovered& found);
  void block_decided(NodeId node, const ledger::Block& block);
  // `node` has read the block of this height from its disk, for a peer.
  void block_read(NodeId node, Height height, const SharedBytes& bytes);
  // Called after every step with the head of the replica.
  void head_seen(NodeId node, const paxos::Head& head);
  // A result for (session, sequence) is handed to a client.
  void result_given(NodeId node, SessionId session, Sequence sequence,
                    const kv::CommandResult& result);
  // A read of `key` at `height` found `result`.
  void read_answered(NodeId node, const std::string& key, Height height,
                     const kv::CommandResult& result);
  void view_answered(NodeId node, const engine::View& view, const kv::CommandResult& result);
  // `floor`: the newest revision when it was asked.
  void poll_answered(NodeId node, const kv::ChangeQuery& query, Revision floor,
                     const engine::Reply& reply);
  void scan_answered(NodeId node, const std::string& prefix, const std::string& after,
                     std::size_t count_max, Height height, const kv::ScanPage& page);
  // World reports violations of its own rules here: accusation, message, repair, reply and timer.
  void violated(const std::string& rule, NodeId node, const std::string& text);

  [[nodiscard]] const AgreedHistory& history() const { return history_; }
  [[nodiscard]] const std::vector<std::string>& violations() const { return violations_; }

 private:
  using Members = std::set<paxos::Member>;
  struct Votes {
    paxos::Value value;
    Members accepted_by;  // durably
  };

  [[nodiscard]] paxos::Member member(NodeId node) const { return {node, incarnations_.at(node)}; }
  [[nodiscard]] bool is_quorum(Epoch epoch, const Members& members) const;
  void value_seen(NodeId node, const paxos::Ballot& ballot, Slot slot, const paxos::Value& value);
  void check_vote(NodeId node, const paxos::Message& message, const paxos::Ballot& ballot,
                  Height synced, bool is_forged);
  [[nodiscard]] bool may_propose(const paxos::Accept& accept) const;
  [[nodiscard]] bool is_chosen(const ledger::Block& block) const;

  Digest genesis_;
  std::map<Slot, std::map<paxos::Ballot, Votes>> votes_;
  std::map<paxos::Ballot, Members> promised_by_;
  std::map<paxos::Ballot, Slot> changes_;  // where a leader proposed a membership change
  std::map<NodeId, Incarnation> incarnations_;
  std::map<NodeId, Height> next_;
  std::map<NodeId, paxos::Ballot> promised_;  // by the records handed over, durable or not
  AgreedHistory history_;
  std::vector<std::string> violations_;
};

}  // namespace paxledger::sim
