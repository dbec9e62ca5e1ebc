// A disk that does not keep up must not fill the memory of the node.
#include <gtest/gtest.h>

#include <string>

#include "core/engine/replica.hpp"
#include "core/engine/writes/batch.hpp"
#include "unit/engine/engine_fixture.hpp"

namespace paxledger::engine {
namespace {

Replica follower(Settings settings) {
  settings.self = NodeId(2);
  settings.cluster = kCluster;
  return Replica(paxos::Membership({NodeId(1), NodeId(2), NodeId(3)}), settings,
                 Recovered(kCluster), Seed{1}, Instant());
}

SharedBytes batch_of(std::size_t bytes) {
  return encode_batch({Timestamp(1)}, 0, {SharedBytes(std::string(bytes, 'x'))});
}

Output accept(Replica& replica, std::uint64_t slot, std::size_t bytes, Slot applied = Slot(0)) {
  Output out;
  replica.step(Received{NodeId(1),
                        paxos::Accept{
                            {Epoch(1), Round(1), NodeId(1)}, Slot(slot), batch_of(bytes), applied}},
               Instant(), out);
  return out;
}

TEST(LogBackpressure, AcceptsNothingUntilTheDiskHasCaughtUp) {
  Settings settings;
  settings.id_base = 0;
  settings.limits.window_bytes = 1000;
  Replica replica = follower(settings);
  std::uint64_t slot = 1;
  Ticket newest;
  std::size_t accepted_bytes = 0;
  for (;; ++slot) {
    const Output out = accept(replica, slot, 500);
    if (out.persist.empty()) break;
    newest = out.persist.ticket;
    accepted_bytes += 500;
    ASSERT_LT(slot, 100U) << "accepts values though its disk writes nothing";
  }
  EXPECT_LE(accepted_bytes, settings.limits.undurable_bytes_max() + 500);

  Output out;
  replica.step(Persisted{newest, Timestamp(2)}, Instant(), out);
  accept(replica, slot, 500, Slot(slot - 1));  // tells what is applied, so that room is made
  EXPECT_FALSE(accept(replica, slot, 500).persist.empty()) << "the disk has caught up";
}

}  // namespace
}  // namespace paxledger::engine
