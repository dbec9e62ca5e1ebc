// The history of a mirror, with gaps and revisions in parts, against the model.
#include "sim/phases/mirror_script.hpp"
#include "unit/history/history_node.hpp"

namespace paxledger::history {
namespace {

TEST(MirrorHistory, HasAllFieldsOfEtcdThroughGapsRestartsPruningAndThePromotion) {
  for (std::uint64_t seed = 1; seed <= 12 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RandomLedger etcd(seed);
    for (int block = 0; block < 200; ++block) (void)etcd.grow();
    HistoryNode node(seed);
    const auto send = [&node](const kv::Operation& operation, ErrorCode code) {
      kv::BlockRecord record = node.ledger.run(operation);
      EXPECT_EQ(kv::decode_outcomes(record.outcomes)->at(0).code, code);
      EXPECT_TRUE(node.store->add(std::move(record)).ok());
    };
    sim::MirrorScript script(etcd.model, etcd.prng, send);
    while (script.advance()) {
      ASSERT_EQ(node.ledger.model.state(), script.expected());
      if (!etcd.prng.chance(1, 25)) continue;
      node.take_snapshot();
      if (seed % 2 == 0) node.prune(Height(etcd.prng.between(1, node.snapshot.value())));
      node.start();
      node.check();
    }
    script.promote();
    node.grow(30);
    node.check();
  }
}

}  // namespace
}  // namespace paxledger::history
