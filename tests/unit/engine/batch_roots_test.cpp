#include "core/engine/writes/batch_roots.hpp"

#include <gtest/gtest.h>

#include "base/prng.hpp"

namespace paxledger::engine {
namespace {

SharedBytes draw_batch_for_roots(Prng& prng) {
  const std::size_t bytes = prng.chance(1, 5) ? 10 : 40'000;
  std::vector<SharedBytes> commands(prng.below(4));
  for (SharedBytes& command : commands)
    command = SharedBytes(std::string(bytes, static_cast<char>(prng.next())));
  return encode_batch({}, 0, commands);
}

TEST(BatchRoots, AreRightAlsoIfAnotherValueIsChosenOrASlotIsSkipped) {
  Prng prng(Seed{1});
  paxos::Acceptor acceptor;
  BatchRoots roots(true);
  for (Slot slot(1); slot <= Slot(300); slot = slot.next())
    ASSERT_TRUE(acceptor.accept({}, slot, draw_batch_for_roots(prng)));

  int hashed_ahead = 0;
  for (Slot slot(1); slot <= Slot(300); slot = slot.plus(prng.chance(1, 9) ? 2 : 1)) {
    if (prng.chance(1, 4)) acceptor.accept({}, slot, draw_batch_for_roots(prng));
    const Batch batch = *decode_batch(acceptor.at(slot)->value);
    const bool had_some = roots.size() > 0;
    if (const auto root = roots.root_of(slot, batch, acceptor)) {
      ASSERT_EQ(*root, ledger::ops_root(batch.commands));
      if (had_some) ++hashed_ahead;
    }
    ASSERT_LT(roots.size(), ledger::kLanes);
  }
  EXPECT_GT(hashed_ahead, 50);
}

}  // namespace
}  // namespace paxledger::engine
