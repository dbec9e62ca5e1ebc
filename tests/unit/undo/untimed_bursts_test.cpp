#include "undo/untimed_bursts.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace paxledger::undo {
namespace {

using testing::ElementsAre;

// Each change is a revision and a key, with "-" before a deleted one, and "~" before one that is
// terminating. The newest comes first.
std::vector<std::string> bursts_of(const std::vector<std::pair<int, std::string>>& changes) {
  const kube::Kinds kinds;
  UntimedBursts bursts({});
  for (const auto& [revision, text] : changes) {
    const bool deletes = text.starts_with('-');
    const bool is_terminating = text.starts_with('~');
    const std::string key = text.substr(deletes || is_terminating ? 1 : 0);
    kv::PastChange change{.key = SharedBytes(key), .revision = Revision(revision), .version = 1};
    if (!deletes) change.value = SharedBytes("{}");
    if (is_terminating) {
      change.version = 2;
      change.value = SharedBytes(R"({"apiVersion":"v1","kind":"Namespace","metadata":)"
                                 R"({"name":"shop","deletionTimestamp":"2026-01-01T00:00:00Z"}})");
    }
    if (const auto name = kinds.name_of(key)) {
      bursts.add_object(change, kinds, *name);
    } else {
      bursts.add_key(change);
    }
  }
  std::vector<std::string> texts;
  for (const UntimedBursts::Found& burst : bursts.finish()) {
    const kv::Tally& tally = burst.changes;
    texts.push_back((burst.has_objects ? burst.namespace_name : tally.prefix) + " " +
                    std::to_string(tally.since.value()) + ".." +
                    std::to_string(tally.until.value()) + " +" + std::to_string(tally.created) +
                    " -" + std::to_string(tally.deleted));
  }
  return texts;
}

TEST(UntimedBursts, DeletesOfPlainKeysAreABurstOfTheirOwn) {
  EXPECT_THAT(bursts_of({{6, "a/1"}, {5, "-a/1"}, {4, "b/1"}, {3, "-a/2"}, {2, "a/1"}}),
              ElementsAre("a/ 5..6 +1 -0", "b/ 3..4 +1 -0", "a/ 2..5 +0 -2", "a/ 1..2 +1 -0"));
}

TEST(UntimedBursts, ARevisionIsNeverDividedButADistanceEndsABurst) {
  EXPECT_THAT(bursts_of({{500, "a/1"}, {500, "-a/2"}, {300, "-a/3"}}),
              ElementsAre("a/ 499..500 +1 -1", "a/ 299..300 +0 -1"));
}

TEST(UntimedBursts, TheDeletionOfANamespaceIsOneBurstDespiteOtherWrites) {
  EXPECT_THAT(bursts_of({{9, "-/registry/namespaces/shop"},
                         {8, "/registry/configmaps/shop/late"},
                         {7, "-/registry/secrets/blog/b"},
                         {6, "-/registry/secrets/shop/a"}}),
              ElementsAre("shop 7..8 +1 -0", "blog 6..7 +0 -1", "shop 5..9 +0 -2"));
}

TEST(UntimedBursts, TheDeletionOfANamespaceBeginsWhereItBeganToTerminate) {
  EXPECT_THAT(bursts_of({{9, "-/registry/namespaces/shop"},
                         {8, "~/registry/namespaces/shop"},
                         {7, "-/registry/secrets/shop/b"},
                         {6, "~/registry/namespaces/shop"},
                         {5, "-/registry/secrets/shop/on-purpose"}}),
              ElementsAre("shop 5..9 +0 -2", "shop 4..5 +0 -1"));
}

TEST(UntimedBursts, TwoDeletionsOfOneNamespaceAreTwoBursts) {
  EXPECT_THAT(bursts_of({{9, "-/registry/namespaces/shop"},
                         {8, "~/registry/namespaces/shop"},
                         {7, "/registry/namespaces/shop"},
                         {6, "-/registry/namespaces/shop"},
                         {5, "~/registry/namespaces/shop"}}),
              ElementsAre("shop 7..9 +0 -1", "shop 6..7 +1 -0", "shop 4..6 +0 -1"));
}

}  // namespace
}  // namespace paxledger::undo
