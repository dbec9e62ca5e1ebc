#include "servers/node/service/block_reads.hpp"

#include <gtest/gtest.h>

namespace paxledger::node {
namespace {

void fill_with_clients(BlockReads& reads) {
  for (std::uint64_t i = 1; reads.has_room_for_client(); ++i) {
    reads.add_for_client({RequestKey(i), Height(i), 1});
  }
}

TEST(BlockReads, ClientsTakeNoPlaceOfPeers) {
  BlockReads reads;
  fill_with_clients(reads);
  while (reads.next_for_client()) continue;
  for (std::size_t i = 0; i < BlockReads::kPeersMax; ++i) {
    EXPECT_TRUE(reads.begin_for_peer()) << "read " << i << " of a peer finds the places taken";
  }
  EXPECT_FALSE(reads.begin_for_peer());
  reads.end_for_peer();
  EXPECT_TRUE(reads.begin_for_peer());
}

TEST(BlockReads, OfClientsOnlyAFewAreAheadOfAPeers) {
  BlockReads reads;
  fill_with_clients(reads);
  std::size_t under_way = 0;
  while (reads.next_for_client()) ++under_way;
  EXPECT_EQ(under_way, BlockReads::kClientsAtOnce);
  reads.end_for_client();
  EXPECT_TRUE(reads.next_for_client()) << "the next one begins when one has ended";
  EXPECT_FALSE(reads.next_for_client());
}

TEST(BlockReads, ThoseThatWaitCanBeTakenBackWhileOthersRun) {
  BlockReads reads;
  fill_with_clients(reads);
  while (reads.next_for_client()) continue;
  EXPECT_EQ(reads.take_waiting().size(), BlockReads::kClientsMax - BlockReads::kClientsAtOnce);
  EXPECT_FALSE(reads.is_idle_for_clients());
  for (std::size_t i = 0; i < BlockReads::kClientsAtOnce; ++i) reads.end_for_client();
  EXPECT_TRUE(reads.is_idle_for_clients());
  reads.add_for_client({RequestKey(5000), Height(1), 1});
  EXPECT_EQ(reads.next_for_client()->request, RequestKey(5000));
}

TEST(BlockReads, OfClientsAreBoundedAndInOrder) {
  BlockReads reads;
  fill_with_clients(reads);
  std::uint64_t served = 0;
  while (const auto read = reads.next_for_client()) {
    EXPECT_EQ(read->request, RequestKey(++served));
    reads.end_for_client();
  }
  EXPECT_EQ(served, BlockReads::kClientsMax);
  EXPECT_TRUE(reads.has_room_for_client());
}

template <class Query>
ClientBlockRead read_of(std::uint64_t request, std::uint64_t connection) {
  return {.request = RequestKey(request),
          .history = HistoryRead{Query()},
          .connection = net::ConnectionId(connection)};
}

std::vector<std::uint64_t> serve(BlockReads& reads, std::size_t count) {
  std::vector<std::uint64_t> served;
  for (; served.size() < count; reads.end_for_client())
    served.push_back(reads.next_for_client().value().request.value());
  return served;
}

TEST(BlockReads, KindsAndConnectionsTakeTurnsThoughOneFillsTheQueue) {
  BlockReads reads;
  for (std::uint64_t i = 1; reads.has_room_for_client(); ++i)
    EXPECT_FALSE(reads.add_for_client(read_of<kv::ChangeQuery>(i, 1)));
  EXPECT_EQ(reads.add_for_client(read_of<kv::ChangeQuery>(2000, 1)), RequestKey(2000));
  EXPECT_EQ(reads.add_for_client(read_of<kv::ChangeQuery>(2001, 2)), RequestKey(1024));
  EXPECT_EQ(reads.add_for_client(read_of<kv::PastQuery>(2002, 1)), RequestKey(1023));
  EXPECT_EQ(reads.add_for_client({RequestKey(2003)}), RequestKey(1022));
  EXPECT_EQ(serve(reads, 6), (std::vector<std::uint64_t>{2002, 1, 2003, 2001, 2, 3}));
}

TEST(BlockReads, WatchesOfManyConnectionsDoNotDelayTheHistory) {
  BlockReads reads;
  for (std::uint64_t i = 1; reads.has_room_for_client(); ++i)
    reads.add_for_client(read_of<kv::ChangeQuery>(i, i));
  reads.add_for_client(read_of<kv::PastQuery>(2000, 2000));
  reads.add_for_client(read_of<kv::PastQuery>(2001, 2000));
  EXPECT_EQ(serve(reads, 4), (std::vector<std::uint64_t>{2000, 1, 2001, 2}));
}

}  // namespace
}  // namespace paxledger::node
