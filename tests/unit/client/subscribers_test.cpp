#include "client/bus/subscribers.hpp"

#include <gtest/gtest.h>

#include "core/recipes/lock.hpp"

namespace paxledger::client {
namespace {

TEST(StoredPlace, KeepsItsSizeAndAcceptsOnlyItsOwnText) {
  const std::string text =
      StoredPlace{Revision(1'000'000'000'007), Revision(5), Revision(9), Revision(11)}.encode();
  EXPECT_EQ(text.size(), StoredPlace().encode().size());
  const StoredPlace read = StoredPlace::parse(text).value_or(StoredPlace());
  EXPECT_EQ(std::tuple(read.after.value(), read.kept_through.value(), read.token.value()),
            std::tuple(1'000'000'000'007U, 5U, 9U));
  EXPECT_EQ(read.received, Revision(11));
  for (const std::string& other : {std::string(), std::string("7"), text.substr(1), text + " "}) {
    EXPECT_FALSE(StoredPlace::parse(other)) << other;
  }
}

TEST(SubscriberKeys, PutTheLockWhereTheDataLimitAdmitsIt) {
  const std::string key =
      kv::with_number(SubscriberKeys("scans", "archive").lock + "#lock/", Revision(7));
  EXPECT_TRUE(recipes::is_bookkeeping(key));
  EXPECT_FALSE(recipes::lock_queue("scans").contains(key));
}

}  // namespace
}  // namespace paxledger::client
