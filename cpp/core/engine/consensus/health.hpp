// Judges this node, its links and the leader by the work that gets done (docs/decisions/0102).
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <vector>

#include "core/engine/consensus/link_tests.hpp"
#include "core/engine/consensus/links.hpp"
#include "core/engine/consensus/loss_watch.hpp"
#include "core/engine/status.hpp"
#include "core/engine/step.hpp"
#include "core/paxos/election.hpp"
#include "core/paxos/messages.hpp"

namespace paxledger::engine {

// Heartbeats are small and have a connection of their own. They may arrive while no write does. So
// each heartbeat also says how the work of its sender goes (paxos::Health), and this class draws
// the conclusions once per heartbeat interval.
//
// Rules:
//  H1. The leader fails, as a follower sees it, if its oldest proposal is stalled or if the link to
//      it loses data. The follower then says so in its heartbeats.
//  H2. A node that hears of a failing leader tests all its links.
//  H3. A follower challenges a failing leader only if it has passed that test with a majority that
//      does not include the leader, and whose disks work. So an election that cannot help does not
//      begin, and the old leader serves what it still can.
//  H4. A node whose links are known to lose data lets the others run first.
//  H5. A follower that cannot reach the leader sends its commands and reads through a peer that
//      can. That peer passes them on to the leader only, so they cannot circle.
//  H6. The leader also fails for a follower that has no way to it, or a lossy one. It fails for all
//      if a proposal is late and each majority has a lossy link. No size is to blame then, so the
//      heartbeats name one byte. Only a node with clean links to a majority challenges such a
//      leader.
//  H7. A leader that refuses writes for full disks fails in the same way if it no longer hears one
//      of those nodes. It proposes nothing, so no stall would show that the others have room again.
// Nothing here is durable, and safety does not depend on it.
class HealthWatch {
 public:
  explicit HealthWatch(const Settings& settings) : tests_(settings) {}

  // What only the replica knows of itself.
  struct Own {
    bool may_run = false;           // it votes, and its disk keeps up and has room
    bool disk_lags = false;         // a write of its log is taking an election timeout
    std::size_t stalled_bytes = 0;  // it leads, and its oldest proposal of this size is stalled
    bool is_late = false;  // it leads, and its oldest proposal is older than an election timeout
    bool refuses_on_old_news = false;  // it leads, and H7 applies
  };
  // Call it before each round of heartbeats. Returns the probes to send.
  [[nodiscard]] std::vector<paxos::Envelope> judge(const Own& own, const Links& links,
                                                   const Step& step);
  // Data of this size for the peer has had no answer. With 0, the size is of no interest.
  void suspect(NodeId peer, std::size_t bytes, const Step& step);
  // Data of this size is known to be lost on its way to the peer.
  void on_lost(NodeId peer, std::size_t bytes, const Step& step) {
    tests_.doubt(peer);
    suspect(peer, bytes, step);
  }
  void on_ack(NodeId peer, const paxos::LinkProbeAck& ack, Instant now) {
    tests_.on_ack(peer, ack, now);
    losses_.on_ack(peer, ack);
  }
  // A request that went to the peer is late.
  void watch(NodeId peer, const Step& step) { losses_.watch(peer, step); }
  // What was found about the last leader says nothing about the next.
  void on_new_leader();
  void on_peers_changed(const paxos::Election& election);

  [[nodiscard]] const paxos::Health& own() const { return own_; }
  // The health in a heartbeat for this peer.
  [[nodiscard]] paxos::Health told_to(NodeId peer, const paxos::Election& election,
                                      Instant now) const;
  [[nodiscard]] const paxos::Standing& standing() const { return standing_; }
  // H5. The peer through which this node reaches the leader; kNobody if it needs or has none.
  [[nodiscard]] NodeId detour() const { return detour_; }
  // H5. Whether this node passes the commands and reads of `peer` on.
  [[nodiscard]] bool relays_for(NodeId peer, const Step& step) const;
  // Whether the link is known to lose large packets, in either direction.
  [[nodiscard]] bool loses_data(NodeId peer, const paxos::Election& election) const;
  [[nodiscard]] Holdup holdup(NodeId peer, const Links& links, const paxos::Election& election,
                              const Timing& timing, Instant now) const;

 private:
  [[nodiscard]] std::size_t stuck_bytes(const Own& own, const Step& step) const;
  void watch_own_links(const Step& step);
  // Returns the size that the tests of all links must pass.
  std::size_t begin_tests(const Links& links, const Step& step);
  [[nodiscard]] bool has_usable_majority(const Step& step) const;
  [[nodiscard]] bool has_tested_majority(std::size_t bytes, const Step& step) const;
  [[nodiscard]] bool reaches_leader(const Step& step) const;
  [[nodiscard]] NodeId find_detour(const Step& step) const;
  [[nodiscard]] Duration time_to_yield(const Step& step) const;
  void report_lost_data(const Step& step);

  LinkTests tests_;
  std::set<NodeId> reported_;  // the peers whose loss of data is in the log
  LossWatch losses_;
  Instant lossy_until_;  // H6, for a leader
  paxos::Health own_;    // without the fields that are about the receiver
  paxos::Standing standing_;
  std::optional<Instant> cut_off_since_;  // from the leader
  NodeId detour_;
  Instant disk_slow_until_;
};

}  // namespace paxledger::engine
