// Tests whether large packets reach the peers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "core/engine/consensus/links.hpp"
#include "core/engine/settings.hpp"
#include "core/paxos/messages.hpp"

namespace paxledger::engine {

// A link may pass heartbeats and lose all that is large, as it does after a wrong MTU. Missing
// votes do not tell that from a slow disk, and a node that does not lead sends nothing large. So a
// node tests a link when it has a reason: it sends a LinkProbe of the size in question.
//
// Invariants:
//  1. Without a call of begin(), nothing is sent.
//  2. A link loses data once four probes in a row had no answer, and until one has. A probe counts
//     only after the link has had the time to carry it.
//  3. A test that has passed is not repeated for a stall timeout, or for eight times as long as its
//     probe took. A link that loses data gets one probe per stall timeout.
class LinkTests {
 public:
  // More than a jumbo frame.
  static constexpr std::size_t kProbeBytesMin = 9216;

  explicit LinkTests(const Settings& settings)
      : period_(settings.stall_timeout()), interval_(period_ / 8) {}

  // Tests the link with at least `bytes`, unless such a test is open or has just passed.
  void begin(NodeId peer, std::size_t bytes, Instant now);
  // Data was lost or is stuck on the link, so a slow probe is no reason to wait longer with the
  // next test.
  void doubt(NodeId peer);
  // Ends the tests of peers with which not even heartbeats pass.
  template <class IsGone>
  void forget_if(const IsGone& is_gone) {
    std::erase_if(tests_, [&](const auto& test) { return is_gone(test.first); });
  }
  void on_ack(NodeId peer, const paxos::LinkProbeAck& ack, Instant now);
  // The probes to send now.
  [[nodiscard]] std::vector<paxos::Envelope> take_due(const Links& links, Instant now);

  // Whether a recent test with at least `bytes` has passed.
  [[nodiscard]] bool passes(NodeId peer, std::size_t bytes, Instant now) const;
  // The size of the probes that the link loses; 0 if it is not known to lose any.
  [[nodiscard]] std::size_t lost_bytes(NodeId peer) const;

 private:
  static constexpr int kMissesMax = 4;

  struct Test {
    // The open test.
    std::uint64_t id = 0;
    std::size_t bytes = 0;           // 0 if none is open
    std::optional<Instant> sent_at;  // of its newest probe
    int misses = 0;
    // The last test that has passed.
    std::size_t passed_bytes = 0;
    Instant passed_at;
    Instant repeats_at;
  };

  Duration period_;
  Duration interval_;  // between the first probes of a test
  std::uint64_t next_id_ = 1;
  std::map<NodeId, Test> tests_;
};

}  // namespace paxledger::engine
