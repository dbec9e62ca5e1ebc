#include "network/net/peers/peer_transport.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <list>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "unit/net/sockets.hpp"

namespace paxledger::net {
namespace {

using namespace std::chrono_literals;
using paxos::Message;
using paxos::ReadProbe;
using testing::HasSubstr;

const ClusterId kCluster{77};
const Instant kNow{1s};

// Nodes 1 and 2, connected, without link faults.
class TwoNodes : public testing::Test {
 protected:
  TwoNodes() : context_(*Context::create()), a_(open(NodeId(1))), b_(open(NodeId(2))) {
    EXPECT_TRUE(a_.set_peers({{NodeId(2), b_.endpoint(), {}}}).ok());
    EXPECT_TRUE(b_.set_peers({{NodeId(1), a_.endpoint(), {}}}).ok());
    EXPECT_TRUE(test::eventually([this] { return passes(a_, NodeId(2), b_); }));
    EXPECT_TRUE(test::eventually([this] { return passes(b_, NodeId(1), a_); }));
    drain(a_);
    drain(b_);
  }

  PeerTransport open(NodeId self) {
    auto transport = PeerTransport::open(
        context_, {kCluster, self, Incarnation(5), "tcp://127.0.0.1:0", {}, Seed{1}});
    EXPECT_TRUE(transport.ok());
    return std::move(*transport);
  }
  static bool passes(PeerTransport& from, NodeId to, PeerTransport& receiver) {
    from.maintain_connections();
    const std::uint64_t before = from.traffic().packets_sent;
    const std::vector<Message> one_of_each_lane{ReadProbe{}, paxos::Forward{}};
    from.send(to, one_of_each_lane, kNow);
    return from.traffic().packets_sent == before + 2 &&
           test::wait_readable(receiver.pollable(), 1ms);
  }
  static void drain(PeerTransport& transport) {
    while (test::wait_readable(transport.pollable(), 50ms)) {
      while (transport.receive(kNow)->has_value()) {
      }
    }
  }
  // The next thing that `b` makes of what came in.
  Result<std::optional<wire::PeerPacket>> next() {
    EXPECT_TRUE(test::wait_readable(b_.pollable()));
    return b_.receive(kNow);
  }
  std::string valid(PeerTransport& /*to*/, wire::PeerHeader header) {
    const Message probe = ReadProbe{};
    return wire::encode_packet(header, {&probe, 1});
  }

  Context context_;
  PeerTransport a_;
  PeerTransport b_;
};

TEST_F(TwoNodes, HearEachOtherInOrder) {
  std::vector<Message> messages;
  for (std::uint64_t i = 0; i < 3'000; ++i) messages.push_back(ReadProbe{{}, i});
  a_.send(NodeId(2), messages, kNow);
  std::uint64_t expected = 0;
  while (expected < messages.size()) {
    auto packet = next();
    ASSERT_TRUE(packet.ok()) << packet.error().message;
    if (!packet->has_value()) continue;
    EXPECT_EQ((*packet)->header,
              (wire::PeerHeader{kCluster, NodeId(1), NodeId(2), Incarnation(5)}));
    for (const Message& message : (*packet)->messages) {
      EXPECT_EQ(std::get<ReadProbe>(message).probe, expected++);
    }
  }
  EXPECT_EQ(b_.drops_in().total(), 0U);
}

TEST_F(TwoNodes, CarryAValueOfAMegabyte) {
  const Message accept =
      paxos::Accept{{}, Slot(1), SharedBytes(std::string((1 << 20) + 5'000, 'v')), {}};
  a_.send(NodeId(2), {&accept, 1}, kNow);
  auto packet = next();
  ASSERT_TRUE(packet.ok() && packet->has_value());
  EXPECT_EQ(std::get<paxos::Accept>((*packet)->messages.at(0)).value,
            std::get<paxos::Accept>(accept).value);
}

TEST_F(TwoNodes, CountWhatIsNotForThem) {
  test::Stranger stranger(b_.endpoint());
  const std::vector<std::pair<std::vector<std::string>, DropReason>> cases{
      {{"garbage"}, DropReason::malformed},
      {{""}, DropReason::malformed},
      {{"\x92\x63\xc0"}, DropReason::other_version},
      {{valid(b_, {ClusterId(78), NodeId(1), NodeId(2), {}})}, DropReason::other_cluster},
      {{valid(b_, {kCluster, NodeId(1), NodeId(3), {}})}, DropReason::other_recipient},
      {{valid(b_, {kCluster, NodeId(9), NodeId(2), {}})}, DropReason::unknown_sender},
      {{valid(b_, {kCluster, NodeId(2), NodeId(2), {}})}, DropReason::unknown_sender},
      {{valid(b_, {kCluster, NodeId(1), NodeId(2), {}}) + "x"}, DropReason::malformed},
      {{"two", "frames"}, DropReason::too_many_frames},
      {std::vector<std::string>(5'000, "frame"), DropReason::too_many_frames},
  };
  for (const auto& [frames, reason] : cases) {
    const std::uint64_t before = b_.drops_in().of(reason);
    stranger.say(frames);
    const auto dropped = next();
    ASSERT_FALSE(dropped.ok()) << to_string(reason);
    EXPECT_THAT(dropped.error().message, HasSubstr(to_string(reason)));
    EXPECT_EQ(b_.drops_in().of(reason), before + 1) << to_string(reason);
  }
  EXPECT_EQ(b_.drops_in().total(), cases.size());
  const Message probe = ReadProbe{};
  a_.send(NodeId(2), {&probe, 1}, kNow);
  EXPECT_TRUE(test::eventually([this] {
    const auto packet = b_.receive(kNow);
    return packet.ok() && packet->has_value();
  })) << "a good peer is heard as before";
  EXPECT_EQ(b_.drops_in().total(), cases.size());
}

TEST_F(TwoNodes, OutliveAFrameThatIsTooLarge) {
  test::Stranger stranger(b_.endpoint());
  stranger.say({std::string(wire::kFrameBytesMax + 1, 'x')});
  EXPECT_FALSE(test::wait_readable(b_.pollable(), 300ms)) << "libzmq must not take it in";
  EXPECT_TRUE(test::eventually([this] { return passes(a_, NodeId(2), b_); }));
}

TEST_F(TwoNodes, CanBeCutOffFromEitherSide) {
  const Message probe = ReadProbe{};
  a_.faults().set(NodeId(2), {.blocked = true});
  a_.send(NodeId(2), {&probe, 1}, kNow);
  EXPECT_EQ(a_.faults().drops().of(DropReason::fault_injected), 1U);
  a_.faults().clear();

  b_.faults().set(NodeId(1), {.blocked_incoming = true});
  a_.send(NodeId(2), {&probe, 1}, kNow);
  const auto received = next();
  ASSERT_TRUE(received.ok());
  EXPECT_FALSE(received->has_value());
  EXPECT_EQ(b_.drops_in().of(DropReason::fault_injected), 1U);
}

TEST_F(TwoNodes, SendDelayedPacketsWhenTheyAreDue) {
  const Message probe = ReadProbe{{}, 42};
  a_.faults().set(NodeId(2), {.delay = 20ms});
  a_.send(NodeId(2), {&probe, 1}, kNow);
  EXPECT_EQ(a_.next_deadline(), kNow + 20ms);
  const std::uint64_t before = a_.traffic().packets_sent;
  a_.send_due(kNow + 19ms);
  EXPECT_EQ(a_.traffic().packets_sent, before);
  a_.send_due(kNow + 20ms);
  EXPECT_EQ(a_.traffic().packets_sent, before + 1);
  EXPECT_EQ(std::get<ReadProbe>((*next())->messages.at(0)).probe, 42U);
}

TEST_F(TwoNodes, ForgetAPeerThatWasRemoved) {
  const Message probe = ReadProbe{};
  a_.faults().set(NodeId(2), {.delay = std::chrono::seconds(1)});
  a_.send(NodeId(2), {&probe, 1}, kNow);
  ASSERT_TRUE(a_.set_peers({}).ok());
  const std::uint64_t before = a_.drops_out().of(DropReason::not_connected);
  a_.send_due(kNow + std::chrono::seconds(2));
  a_.send(NodeId(2), {&probe, 1}, kNow);
  EXPECT_EQ(a_.drops_out().of(DropReason::not_connected), before + 1);
}

TEST_F(TwoNodes, CountWhatCannotBeSent) {
  const Message probe = ReadProbe{};
  const std::uint64_t before = a_.drops_out().of(DropReason::not_connected);
  a_.send(NodeId(9), {&probe, 1}, kNow);
  EXPECT_EQ(a_.drops_out().of(DropReason::not_connected), before + 1);

  const Message impossible =
      paxos::Accept{{}, Slot(1), SharedBytes(std::string(wire::kFrameBytesMax, 'v')), {}};
  a_.send(NodeId(2), {&impossible, 1}, kNow);
  EXPECT_EQ(a_.drops_out().of(DropReason::too_large), 1U);

  ASSERT_TRUE(a_.set_peers({{NodeId(4), "tcp://127.0.0.1:1", {}}}).ok());
  a_.send(NodeId(4), {&probe, 1}, kNow);
  EXPECT_EQ(a_.drops_out().of(DropReason::not_connected), before + 2)
      << "nothing is queued for a peer that is not connected";
}

TEST_F(TwoNodes, DropRatherThanWaitForAPeerThatDoesNotRead) {
  const Message accept = paxos::Accept{{}, Slot(1), SharedBytes(std::string(100'000, 'v')), {}};
  for (int i = 0; i < 20'000 && a_.drops_out().of(DropReason::queue_full) == 0; ++i) {
    a_.send(NodeId(2), {&accept, 1}, kNow);
  }
  EXPECT_GT(a_.drops_out().of(DropReason::queue_full), 0U) << "the queues are bounded";

  ASSERT_TRUE(test::eventually([this, now = kNow]() mutable {
    now = now + 1s;
    const auto busy = a_.find_busy_links(now);
    return busy.size() == 1 && busy.front().outflow.sending;
  }));
  const std::uint64_t before = a_.traffic().packets_sent;
  const Message heartbeat = paxos::Heartbeat{};
  a_.send(NodeId(2), {&heartbeat, 1}, kNow);
  EXPECT_EQ(a_.traffic().packets_sent, before + 1) << "heartbeats do not wait behind data";
}

TEST_F(TwoNodes, NoticeWhenTheOtherOneCloses) {
  { const PeerTransport ends = std::move(b_); }
  EXPECT_TRUE(test::eventually([this] {
    const auto events = a_.maintain_connections();
    return !events.empty() && events.front().peer == NodeId(2) &&
           events.front().event.kind == DialEvent::Kind::closed;
  }));
}

// Node 3 with keys; others connect to it.
class PeerWithKeys : public testing::Test {
 protected:
  PeerWithKeys() {
    known_ = {first_.public_key, second_.public_key};
    node_ = &open(NodeId(3), server_,
                  {{NodeId(1), "tcp://127.0.0.1:1", first_.public_key},
                   {NodeId(2), "tcp://127.0.0.1:1", second_.public_key}});
  }
  PeerTransport& open(NodeId self, const KeyPair& own, const std::vector<PeerAddress>& peers) {
    return transports_.emplace_back(*PeerTransport::open(
        context_, {kCluster, self, Incarnation(1), "tcp://127.0.0.1:0", peers, Seed{1}, own}));
  }
  PeerTransport& connect(NodeId self, const KeyPair& own) {
    return open(self, own, {{NodeId(3), node_->endpoint(), server_.public_key}});
  }
  // Sends until something arrives.
  bool hears(PeerTransport& from, std::chrono::milliseconds longest = 10s) {
    const Message probe = ReadProbe{};
    const auto end = std::chrono::steady_clock::now() + longest;
    while (std::chrono::steady_clock::now() < end) {
      authenticator_.answer(
          [&](std::string_view domain, std::string_view key, std::string_view /*from*/) {
            return domain == kPeerDomain && known_.contains(std::string(key));
          });
      from.maintain_connections();
      from.send(NodeId(3), {&probe, 1}, kNow);
      if (test::wait_readable(node_->pollable(), 1ms)) return true;
    }
    return false;
  }

  const KeyPair server_ = draw_key_pair();
  const KeyPair first_ = draw_key_pair();
  const KeyPair second_ = draw_key_pair();
  std::set<std::string> known_;
  Context context_ = *Context::create();
  std::list<PeerTransport> transports_;
  Authenticator authenticator_ = *Authenticator::open(context_);  // closed before the transports
  PeerTransport* node_ = nullptr;
};

TEST_F(PeerWithKeys, HearsAPeerOnlyWithItsOwnKey) {
  ASSERT_TRUE(hears(connect(NodeId(1), second_)));
  const auto stolen = node_->receive(kNow);
  ASSERT_FALSE(stolen.ok());
  EXPECT_THAT(stolen.error().message, HasSubstr("says that it is from node 1"));
  PeerTransport& honest = connect(NodeId(1), first_);
  ASSERT_TRUE(test::eventually([&] {
    hears(honest);
    const auto packet = node_->receive(kNow);
    return packet.ok() && packet->has_value();
  }));
}

TEST_F(PeerWithKeys, ConnectsAgainToANodeThatRefusedIt) {
  known_.erase(first_.public_key);
  PeerTransport& refused = connect(NodeId(1), first_);
  EXPECT_FALSE(hears(refused, 300ms));
  known_.insert(first_.public_key);
  EXPECT_TRUE(hears(refused));
}

TEST(PeerTransport, RefusesToLeaveTheMachine) {
  auto context = Context::create();
  PeerTransportSettings settings{kCluster, NodeId(1), Incarnation(1), "tcp://0.0.0.0:7201",
                                 {},       Seed{}};
  auto open = PeerTransport::open(*context, settings);
  ASSERT_FALSE(open.ok());
  EXPECT_THAT(open.error().message, HasSubstr("tcp://0.0.0.0:7201"));
  settings.listen_endpoint = "tcp://127.0.0.1:0";
  settings.peers = {{NodeId(2), "tcp://10.0.0.2:7202"}};
  EXPECT_FALSE(PeerTransport::open(*context, settings).ok());
}

}  // namespace
}  // namespace paxledger::net
