#include "core/kubernetes/owner_order.hpp"

#include <gmock/gmock.h>

namespace paxledger::kubernetes {
namespace {

TEST(OwnerOrder, AnObjectFollowsAllOfItsOwners) {
  // The first object names one of its owners twice.
  EXPECT_THAT(owners_first({{1, 2, 2}, {2}, {}}), testing::ElementsAre(2U, 1U, 0U));
}

TEST(OwnerOrder, LeavesOutACircleAndItsDependents) {
  EXPECT_THAT(owners_first({{1}, {0}, {1, 3}, {}, {4}}), testing::ElementsAre(3U));
}

}  // namespace
}  // namespace paxledger::kubernetes
