// All operations against the model of the simulator, which shares no code with them.
#include <gtest/gtest.h>

#include "core/kv/transactions/evaluation.hpp"
#include "sim/checks/model_changes.hpp"
#include "unit/history/random_ledger.hpp"

namespace paxledger {
namespace {

TEST(Model, AgreesWithEveryResultAndWithTheTree) {
  for (std::uint64_t seed = 1; seed <= 60 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RandomLedger ledger(seed);
    for (int block = 0; block < 60; ++block) {
      (void)ledger.grow();
      if (block % 7 == 0) (void)kv::Tree(ledger.state.store().tree()).digest();
    }
    // Cutting and grafting must leave the shape, and so the digest, that the keys alone give.
    const kv::Tree& tree = ledger.state.store().tree();
    kv::Tree expected;
    for (auto cursor = tree.walk(kv::KeyRange::of_prefix("\xffpaxledger/state/"));
         const auto entry = cursor.next();) {
      expected.put(*entry);
    }
    const auto state = ledger.model.state_at(ledger.model.revision());
    for (const auto& [key, item] : state) {
      expected.put({key, item.value, Revision(item.created), Revision(item.revision), item.version,
                    LeaseId(item.lease)});
    }
    EXPECT_EQ(tree.digest(), expected.digest());
    EXPECT_EQ(tree.size(), expected.size());
    EXPECT_EQ(tree.encoded_bytes(), expected.encoded_bytes());
    EXPECT_EQ(ledger.state.store().key_count(), state.size());
    EXPECT_EQ(ledger.state.store().leases().size(), ledger.model.leases().size());
  }
}

TEST(Model, AgreesWithViewsAtEveryRecentRevision) {
  for (std::uint64_t seed = 1; seed <= 20 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RandomLedger ledger(seed);
    ledger.state.keep_recent_changes(seed % 2 == 0 ? 3000 : 1 << 20);
    for (int block = 0; block < 60; ++block) (void)ledger.grow();
    const kv::RecentChanges& recent = ledger.state.recent_changes();
    EXPECT_EQ(recent.oldest() > Revision(0), seed % 2 == 0);
    kv::RecentChanges::Rewinding past{ledger.state.store().tree(), recent.end()};
    for (std::uint64_t revision = ledger.model.revision() + 1;
         revision-- > recent.oldest().value();) {
      recent.rewind(past, recent.position_of(Revision(revision)));
      const std::string view = ledger.transaction(false);
      EXPECT_EQ(kv::evaluate(view, past.tree, 0).result.value.view(),
                ledger.model.view(view, revision));
    }
  }
}

TEST(Model, AgreesWithWatchesFromEveryRecentRevision) {
  for (std::uint64_t seed = 1; seed <= 20 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RandomLedger ledger(seed);
    ledger.state.keep_recent_changes(1 << 20);
    for (int block = 0; block < 60; ++block) (void)ledger.grow();
    const Revision newest(ledger.model.revision());
    for (Revision first(1); first <= newest; first = first.plus(ledger.prng.between(1, 9))) {
      kv::ChangeQuery query{ledger.range(), kv::PastPlace{first, {}}, ledger.prng.chance(1, 2)};
      for (std::uint64_t work = 0; query.from->revision <= newest;) {
        const kv::ChangePage page =
            ledger.state.recent_changes().page(query, newest, ledger.prng.between(1, 400), work);
        ASSERT_EQ(sim::compare_page(ledger.model, query, page), "");
        ASSERT_FALSE(page.next == *query.from);
        query.from = page.next;
      }
    }
  }
}

}  // namespace
}  // namespace paxledger
