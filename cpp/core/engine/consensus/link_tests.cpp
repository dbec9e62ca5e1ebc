#include "core/engine/consensus/link_tests.hpp"

#include <algorithm>
#include <string>

namespace paxledger::engine {

void LinkTests::begin(NodeId peer, std::size_t bytes, Instant now) {
  // A peer may name any size. This one fits into a packet.
  constexpr std::size_t kProbeBytesMax = std::size_t{4} << 20;
  bytes = std::clamp(bytes, kProbeBytesMin, kProbeBytesMax);
  Test& test = tests_[peer];
  if (test.bytes >= bytes) return;
  if (test.passed_bytes >= bytes && now < test.repeats_at) return;
  test.id = next_id_++;
  test.bytes = bytes;
}

void LinkTests::doubt(NodeId peer) {
  const auto found = tests_.find(peer);
  if (found == tests_.end()) return;
  Test& test = found->second;
  test.repeats_at = std::min(test.repeats_at, test.passed_at + period_);
}

void LinkTests::on_ack(NodeId peer, const paxos::LinkProbeAck& ack, Instant now) {
  const auto found = tests_.find(peer);
  if (found == tests_.end()) return;
  Test& test = found->second;
  if (test.id != ack.id || !test.sent_at) return;
  const Duration rest = std::max(period_, 8 * (now - *test.sent_at));
  test = {.passed_bytes = test.bytes, .passed_at = now, .repeats_at = now + rest};
}

std::vector<paxos::Envelope> LinkTests::take_due(const Links& links, Instant now) {
  std::vector<paxos::Envelope> probes;
  for (auto& [peer, test] : tests_) {
    if (test.bytes == 0) continue;
    if (test.sent_at) {
      const Duration wait = test.misses < kMissesMax ? interval_ : period_;
      if (now - *test.sent_at < wait || links.carries(peer, *test.sent_at, now)) continue;
      test.misses = std::min(test.misses + 1, kMissesMax);
    }
    test.sent_at = now;
    // A probe would only wait behind the data that is stuck, so it counts as lost.
    if (links.is_stuck(peer, now)) continue;
    const SharedBytes zeros(std::string(test.bytes, '\0'));
    probes.push_back({peer, paxos::LinkProbe{test.id, zeros}});
  }
  return probes;
}

bool LinkTests::passes(NodeId peer, std::size_t bytes, Instant now) const {
  const auto found = tests_.find(peer);
  if (found == tests_.end()) return false;
  const Test& test = found->second;
  // The result holds while the next test runs.
  const bool is_recent = now < test.repeats_at + kMissesMax * interval_;
  return is_recent && test.misses < kMissesMax &&
         test.passed_bytes >= std::max<std::size_t>(bytes, 1);
}

std::size_t LinkTests::lost_bytes(NodeId peer) const {
  const auto found = tests_.find(peer);
  return found != tests_.end() && found->second.misses == kMissesMax ? found->second.bytes : 0;
}

}  // namespace paxledger::engine
