// Finds links that lose many messages of every size.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "core/engine/consensus/links.hpp"
#include "core/engine/step.hpp"
#include "core/paxos/messages.hpp"

namespace paxledger::engine {

// On such a link a heartbeat still arrives in each election timeout, and a test (link_tests.hpp)
// passes sooner or later, but a request may need dozens of resends. So while a request is late, a
// node sends an empty LinkProbe with each heartbeat, and counts the answers.
//
// Invariants:
//  1. Without calls of watch() at two moments, nothing is sent. A single loss causes no probes.
//  2. A link is lossy once it has lost a third of the recent probes, and until that is less than a
//     fifth or twelve probes in a row were answered. It stays watched for that long.
//  3. A single outage that has ended does not make a link lossy. Nor does slowness: a probe is lost
//     if a later one was answered, or if the link has carried it and half a stall timeout is over.
class LossWatch {
 public:
  // Something on this link is late. Probes begin if that is said again, and end soon after.
  void watch(NodeId peer, const Step& step);
  void on_ack(NodeId peer, const paxos::LinkProbeAck& ack);
  // Judges the links, and returns the probes to send. Call it at each heartbeat.
  [[nodiscard]] std::vector<paxos::Envelope> take_due(const Links& links, const Step& step);

  [[nodiscard]] bool is_lossy(NodeId peer) const;
  // Whether the link has answered several recent probes, and lost none.
  [[nodiscard]] bool is_clean(NodeId peer) const;

 private:
  struct Probe {
    std::uint64_t id = 0;
    Instant sent_at;
    bool is_answered = false;
  };
  struct Watch {
    Instant first_call;
    Instant last_call;
    std::deque<Probe> probes;  // the recent ones, oldest first
    std::uint64_t newest_answered = 0;
    bool is_lossy = false;
    bool is_clean = false;
  };

  static void judge(NodeId peer, Watch& watch, const Links& links, const Step& step);

  std::uint64_t next_id_ = std::uint64_t{1} << 62;  // above those of LinkTests
  std::map<NodeId, Watch> watches_;
};

}  // namespace paxledger::engine
