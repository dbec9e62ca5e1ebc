#include "core/engine/writes/requests.hpp"

#include <gtest/gtest.h>

#include <vector>

#include "unit/engine/engine_fixture.hpp"

namespace paxledger::engine {
namespace {

Requests::Verdict propose_all(const Requests::Request& /*request*/) {
  return Requests::Verdict::propose;
}

constexpr std::uint64_t kFirstId = 1000;

SharedBytes put(CommandKey key) {
  return SharedBytes(kv::encode_command({kv::Put{"k", "v"}, key.session, key.sequence}));
}

class RequestsTest : public testing::Test {
 protected:
  std::uint64_t add(Origin origin, CommandKey key, std::uint64_t expires = 1000) {
    const SharedBytes bytes = put(key);
    return requests.add(origin, bytes, *kv::parse_command(bytes.view()), at(expires));
  }
  std::vector<Origin> take_copies(CommandKey key) {
    std::vector<Origin> origins;
    while (const auto request = requests.take_copy(key)) origins.push_back(request->origin);
    return origins;
  }

  Requests requests{Limits(), kFirstId};
  const CommandKey one{SessionId(1), Sequence(1)};
  const CommandKey two{SessionId(1), Sequence(2)};
};

TEST_F(RequestsTest, AnswerAllCopiesOfACommandInTheOrderInWhichTheyCame) {
  add(RequestKey(1), one);
  add(RequestKey(2), two);
  add(RemoteOrigin{NodeId(3), 7}, one);
  add(RequestKey(4), one);
  EXPECT_EQ(take_copies(one),
            (std::vector<Origin>{RequestKey(1), RemoteOrigin{NodeId(3), 7}, RequestKey(4)}));
  EXPECT_TRUE(take_copies(one).empty());
  EXPECT_EQ(requests.size(), 1u);
}

TEST_F(RequestsTest, ProposeOneOfTheCopiesWhicheverOfThemEnds) {
  const auto first = add(RequestKey(1), one);
  const auto second = add(RequestKey(2), one);
  requests.enqueue(first);
  requests.enqueue(second);
  EXPECT_TRUE(requests.take(first).has_value());
  EXPECT_EQ(requests.cut_batch(1 << 20, 10, Slot(7), propose_all).commands.size(), 1u);
  EXPECT_EQ(requests.find(second)->stage, Requests::Stage::proposed);
  const auto third = add(RequestKey(3), one);
  requests.enqueue(third);
  EXPECT_EQ(requests.queued(), 0u) << "a copy of it stands in a slot already";
  EXPECT_EQ(requests.find(third)->stage, Requests::Stage::proposed);
}

TEST_F(RequestsTest, ReportTheSlotOfProposedCommands) {
  requests.enqueue(add(RequestKey(1), one));
  EXPECT_EQ(requests.cut_batch(1 << 20, 10, Slot(7), propose_all).commands.size(), 1u);
  requests.enqueue(add(RequestKey(2), one));
  requests.enqueue(add(RequestKey(3), two));
  std::vector<QueuedItem> items;
  requests.describe(items, 10);
  ASSERT_EQ(items.size(), 3u);
  EXPECT_EQ(items[0].slot, Slot(7));
  EXPECT_EQ(items[1].slot, Slot(7)) << "a copy of the proposed command";
  EXPECT_EQ(items[2].slot, Slot(0)) << "queued";
}

TEST_F(RequestsTest, EndThoseOfPeersWithTheLeadership) {
  const auto own = add(RequestKey(1), one);
  const auto remote = add(RemoteOrigin{NodeId(3), 7}, one);
  requests.enqueue(own);
  requests.enqueue(remote);
  requests.on_leadership_lost();
  EXPECT_EQ(requests.find(remote), nullptr);
  EXPECT_EQ(requests.waiting(1 << 20), std::vector<std::uint64_t>{own});
}

TEST_F(RequestsTest, GiveTheOldestToANewLeaderInPortions) {
  const auto first = add(RequestKey(1), one);
  const auto second = add(RequestKey(2), two);
  const auto third = add(RequestKey(3), {SessionId(1), Sequence(3)});
  const std::size_t size = requests.find(first)->command.size();
  requests.mark_forwarded(first, at(0));
  EXPECT_EQ(requests.waiting(2 * size), (std::vector<std::uint64_t>{second, third}));
  requests.on_new_leader();
  EXPECT_EQ(requests.waiting(2 * size), (std::vector<std::uint64_t>{first, second}));
  EXPECT_EQ(requests.waiting(1), std::vector<std::uint64_t>{first}) << "at least one";
}

TEST_F(RequestsTest, ExpireInTheOrderOfTheirDeadlines) {
  EXPECT_EQ(requests.next_expiry(), Instant::never());
  add(RequestKey(1), one, 30);
  add(RequestKey(2), two, 10);
  add(RequestKey(3), one, 20);
  EXPECT_EQ(requests.next_expiry(), at(10));
  const auto expired = requests.take_expired(at(20));
  ASSERT_EQ(expired.size(), 2u);
  EXPECT_EQ(expired[0].origin, Origin(RequestKey(2)));
  EXPECT_EQ(expired[1].origin, Origin(RequestKey(3)));
  EXPECT_EQ(requests.next_expiry(), at(30));
}

}  // namespace
}  // namespace paxledger::engine
