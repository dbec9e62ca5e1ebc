#include "network/wire/peer/peer_messages.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "unit/wire/random_messages.hpp"

namespace paxledger::wire {
namespace {

using namespace paxos;  // NOLINT: the messages
using test::bytes;
using test::RandomMessages;
using test::readable;
using Added = PeerPacketWriter::Added;

const PeerHeader kHeader{ClusterId(77), NodeId(1), NodeId(2), Incarnation(9)};

std::string packet_of(const Message& message) {
  return encode_packet(kHeader, std::span(&message, 1));
}
std::string message_of(const Message& message) {
  const std::string text = readable(packet_of(message));
  const std::string_view head = "[9,77,1,2,9,0,[";
  EXPECT_EQ(text.substr(0, head.size()), head);
  return text.substr(head.size(), text.size() - head.size() - 2);
}
Result<PeerPacket> decode(std::string data) {
  return decode_packet(SharedBytes(std::move(data)));
}

Digest digest(char fill) {
  return Digest::from(std::string(32, fill));
}

// Each field has another value, so that no two can be taken for one another.
TEST(PeerMessages, HaveTheDocumentedForm) {
  const Ballot ballot{Epoch(2), Round(11), NodeId(3)};
  const Ballot other{Epoch(6), Round(12), NodeId(4)};
  const Head head{Height(20), digest('h')};
  const std::string hash(32, 'h');
  EXPECT_EQ(message_of(Heartbeat{ballot, true, false, NodeId(5), true, head, Height(19), true,
                                 false, true, Height(15)}),
            "[1,2,11,3,true,false,5,true,20,'" + hash + "',19,true,false,true,15]");
  EXPECT_EQ(message_of(PreVote{ballot}), "[2,2,11,3]");
  EXPECT_EQ(message_of(PreVoteReply{ballot, true, other}), "[3,2,11,3,true,6,12,4]");
  EXPECT_EQ(message_of(Prepare{ballot, Slot(8)}), "[4,2,11,3,8]");
  EXPECT_EQ(
      message_of(Promise{ballot, Slot(8), Slot(10), true, Slot(7), {{Slot(9), other, bytes("v")}}}),
      "[5,2,11,3,8,10,true,7,[[9,6,12,4,'v']]]");
  EXPECT_EQ(message_of(Accept{ballot, Slot(8), bytes("v"), Slot(7)}), "[6,2,11,3,8,'v',7]");
  EXPECT_EQ(message_of(Accepted{ballot, Slot(8)}), "[7,2,11,3,8]");
  EXPECT_EQ(message_of(Nack{ballot}), "[8,2,11,3]");
  EXPECT_EQ(message_of(Forward{30, 500, bytes("c")}), "[9,30,500,'c']");
  EXPECT_EQ(message_of(ForwardReply{30, ErrorCode::no_quorum, Revision(40), bytes("v")}),
            "[10,30,3,40,'v']");
  EXPECT_EQ(message_of(ReadIndexRequest{30}), "[11,30]");
  EXPECT_EQ(message_of(ReadIndexReply{30, true, Slot(8)}), "[12,30,true,8]");
  EXPECT_EQ(message_of(ReadProbe{ballot, 31}), "[13,2,11,3,31]");
  EXPECT_EQ(message_of(ReadProbeAck{ballot, 31}), "[14,2,11,3,31]");
  EXPECT_EQ(message_of(FetchBlocks{Height(20), 1024}), "[15,20,1024]");
  EXPECT_EQ(message_of(Blocks{Height(18), {bytes("a"), bytes("b")}, head, true}),
            "[16,18,['a','b'],20,'" + hash + "',true]");
  EXPECT_EQ(message_of(TakeOver{ballot}), "[17,2,11,3]");
  EXPECT_EQ(message_of(CheckpointWanted{Height(20)}), "[18,20]");
  EXPECT_EQ(message_of(CheckpointVote{bytes("v")}), "[19,'v']");
  EXPECT_EQ(message_of(FetchSnapshot{Height(20), 64}), "[20,20,64]");
  EXPECT_EQ(message_of(SnapshotPiece{Height(20), 64, bytes("v"), true}), "[21,20,64,'v',true]");
  EXPECT_EQ(message_of(UpkeepMessage{7, true, bytes("v")}), "[22,7,true,'v']");
  EXPECT_EQ(message_of(ForwardCheck{7, 2, 8, 9}), "[23,7,2,8,9]");
  EXPECT_EQ(message_of(ForwardMissing{7, 2}), "[24,7,2]");
  EXPECT_EQ(message_of(LinkProbe{7, bytes("v")}), "[25,7,'v']");
  EXPECT_EQ(message_of(LinkProbeAck{7}), "[26,7]");
}

Heartbeat heartbeat_with_tail() {
  Heartbeat heartbeat;
  heartbeat.versions = {Version(5), Version(4), Version(3), Version(2)};
  heartbeat.data_bytes_max = 6;
  heartbeat.seen = {Incarnation(7), Epoch(8), 9};
  return heartbeat;
}

TEST(PeerMessages, AreWrittenInProtocol9AndReadFromProtocol5On) {
  PeerHeader header = kHeader;
  header.log_position = 123;
  std::string data = encode_packet(header, {});
  EXPECT_EQ(readable(data), "[9,77,1,2,9,123,[]]");
  for (const char protocol : {'\6', '\7', '\10', '\11'}) {
    data[1] = protocol;
    const auto packet = decode(data);
    ASSERT_TRUE(packet.ok()) << packet.error().message;
    EXPECT_EQ(packet->header, header);
  }
  const auto without_position = decode("\x96\x05\x4d\x01\x02\x09\x90");
  ASSERT_TRUE(without_position.ok()) << without_position.error().message;
  EXPECT_EQ(without_position->header, kHeader);
}

TEST(PeerMessages, TheTailOfAHeartbeatLooksLikeAForwardReplyAndIsJoinedAgain) {
  const Heartbeat sent = heartbeat_with_tail();
  const std::string plain = message_of(Heartbeat());
  EXPECT_THAT(message_of(sent), testing::StartsWith(plain + ",[10,"));

  const auto packet = decode(packet_of(sent));
  ASSERT_TRUE(packet.ok()) << packet.error().message;
  ASSERT_EQ(packet->messages.size(), 1U);
  const auto& received = std::get<Heartbeat>(packet->messages.front());
  EXPECT_EQ(received.versions, sent.versions);
  EXPECT_EQ(received.data_bytes_max, sent.data_bytes_max);
  EXPECT_EQ(received.seen, sent.seen);
}

TEST(PeerMessages, AHeartbeatHasHealthOnlyIfItsSenderToldIt) {
  const auto received = [](const Heartbeat& sent) {
    return std::get<Heartbeat>(decode(packet_of(sent))->messages.front());
  };
  Heartbeat sent = heartbeat_with_tail();
  sent.is_watched = true;
  EXPECT_FALSE(received(sent).health.has_value());

  sent.is_watched = false;
  for (const Health& health : {Health{}, Health{.is_preferred = true, .stuck_bytes = 70'000},
                               Health{.can_lead = true, .disk_slow = true, .loses_data = true},
                               Health{.is_tested = true, .reaches_leader = true, .hears_you = true},
                               Health{.is_at_reserve = true}}) {
    sent.health = health;
    EXPECT_EQ(received(sent).health, health);
    EXPECT_FALSE(received(sent).is_watched);
  }
  EXPECT_EQ(received(sent).message_bytes_max, 0U);
  sent.message_bytes_max = 10;
  EXPECT_EQ(received(sent).message_bytes_max, 10U);
}

TEST(PeerMessages, ATailCountsTowardsTheMessagesOfAPacket) {
  PeerPacketWriter writer(kHeader);
  for (std::size_t i = 1; i < kPeerPacketMessagesMax; ++i)
    ASSERT_EQ(writer.add(Nack{}), Added::yes);
  EXPECT_EQ(writer.add(heartbeat_with_tail()), Added::full);
  EXPECT_EQ(writer.add(Heartbeat()), Added::yes);
  EXPECT_TRUE(decode(writer.finish()).ok());
}

TEST(PeerMessages, SurviveTheRoundTrip) {
  RandomMessages random(Seed{1});
  for (int round = 0; round < 3'000; ++round) {
    std::vector<Message> messages(random.prng().below(8));
    for (auto& message : messages) message = random.peer_message();
    const std::string data = encode_packet(kHeader, messages);
    const auto packet = decode(data);
    ASSERT_TRUE(packet.ok()) << packet.error().message;
    EXPECT_EQ(packet->header, kHeader);
    ASSERT_EQ(packet->messages.size(), messages.size());
    for (std::size_t i = 0; i < messages.size(); ++i) {
      EXPECT_EQ(packet->messages[i].index(), messages[i].index());
    }
    EXPECT_EQ(encode_packet(packet->header, packet->messages), data);
  }
}

TEST(PeerMessages, AreRefusedWhenCutOffAnywhere) {
  RandomMessages random(Seed{2});
  for (std::size_t kind = 0; kind < RandomMessages::kKinds; ++kind) {
    const std::string data = packet_of(random.peer_message(kind));
    for (std::size_t size = 0; size < data.size(); ++size) {
      EXPECT_FALSE(decode(data.substr(0, size)).ok()) << "kind " << kind << " at " << size;
    }
  }
}

TEST(PeerMessages, AreRefusedWithAFieldTooFewOrTooMany) {
  RandomMessages random(Seed{4});
  const std::size_t head = encode_packet(kHeader, {}).size();
  for (std::size_t kind = 0; kind < RandomMessages::kKinds; ++kind) {
    const std::string data = packet_of(random.peer_message(kind));
    std::string more = data;
    ++more[head];
    EXPECT_FALSE(decode(more + '\x01').ok()) << "kind " << kind;
    std::string fewer = data;
    --fewer[head];
    EXPECT_FALSE(decode(fewer).ok()) << "kind " << kind;
    std::string unknown = data;
    unknown[head + 1] = '\x7f';
    EXPECT_FALSE(decode(unknown).ok()) << "kind " << kind;
  }
}

TEST(PeerMessages, OfAnotherVersionAreKnownByTheirFirstItems) {
  // Whatever follows the version, it is not looked at.
  const auto preamble = decode_preamble(SharedBytes(std::string("\x93\x63\xc1\xc1")));
  ASSERT_TRUE(preamble.ok());
  EXPECT_EQ(preamble->version, 99U);
  std::string data = packet_of(Nack{});
  data[1] = '\x63';
  EXPECT_FALSE(decode(data).ok());
}

TEST(PeerMessages, MutatedPacketsAreReadOrRefusedButNeverHarm) {
  RandomMessages random(Seed{6});
  Prng& prng = random.prng();
  int refused = 0;
  for (int round = 0; round < 60'000; ++round) {
    std::string data = packet_of(random.peer_message());
    for (std::uint64_t i = prng.between(1, 4); i > 0; --i) {
      data[prng.below(data.size())] = static_cast<char>(prng.below(256));
    }
    const auto packet = decode(data);
    if (!packet) {
      ++refused;
    } else {
      EXPECT_TRUE(decode(encode_packet(packet->header, packet->messages)).ok());
    }
  }
  EXPECT_GT(refused, 1'000);
}

TEST(PeerMessages, DeclaredGiantsAndDeepNestsAreRefused) {
  const std::string head = encode_packet(kHeader, {});
  const std::string before = head.substr(0, head.size() - 3);
  for (const std::string& tail :
       {std::string("\xdd\xff\xff\xff\xff"), std::string("\xdf\xff\xff\xff\xff"),
        std::string(1'000'000, '\x91'), std::string("\x91\xdd\xff\xff\xff\xff"),
        std::string("\x91\x95\x10\x01\xdd\xff\xff\xff\xff")}) {
    EXPECT_FALSE(decode(before + tail).ok());
  }
}

TEST(PeerMessages, OutOfTheirPromisedOrderAreRefused) {
  Promise promise{{}, Slot(5), Slot(9), true, {}, {}};
  promise.accepted = {{Slot(6), {}, bytes("a")}, {Slot(5), {}, bytes("b")}};
  EXPECT_FALSE(decode(packet_of(promise)).ok()) << "slots must rise";
  promise.accepted = {{Slot(10), {}, bytes("a")}};
  EXPECT_FALSE(decode(packet_of(promise)).ok()) << "slots must be covered";
  promise.accepted = {{Slot(5), {}, bytes("a")}, {Slot(9), {}, bytes("b")}};
  EXPECT_TRUE(decode(packet_of(promise)).ok());
}

TEST(PeerMessages, LargeValuesShareTheFrame) {
  const SharedBytes frame(packet_of(Accept{{}, Slot(1), bytes(std::string(1 << 20, 'v')), {}}));
  const auto packet = decode_packet(frame);
  ASSERT_TRUE(packet.ok());
  const auto& value = std::get<Accept>(packet->messages.at(0)).value;
  EXPECT_EQ(value.size(), std::size_t{1} << 20);
  EXPECT_GT(value.view().data(), frame.view().data());
  EXPECT_LT(value.view().data(), frame.view().data() + frame.size());
}

TEST(PeerPacketWriter, ClosesAPacketByCountAndBySize) {
  PeerPacketWriter writer(kHeader);
  for (std::size_t i = 0; i < kPeerPacketMessagesMax; ++i) {
    ASSERT_EQ(writer.add(Nack{}), Added::yes);
  }
  EXPECT_EQ(writer.add(Nack{}), Added::full);
  EXPECT_EQ(decode(writer.finish())->messages.size(), kPeerPacketMessagesMax);
  EXPECT_TRUE(writer.empty());

  const Message half = Accept{{}, Slot(1), bytes(std::string(kPeerPacketBytesGoal / 2, 'v')), {}};
  EXPECT_EQ(writer.add(half), Added::yes);
  EXPECT_EQ(writer.add(half), Added::full);
  EXPECT_EQ(decode(writer.finish())->messages.size(), 1U);
}

TEST(PeerPacketWriter, TakesOneLargeMessageAloneAndRefusesTheImpossible) {
  PeerPacketWriter writer(kHeader);
  const Message large = Accept{{}, Slot(1), bytes(std::string(4 << 20, 'v')), {}};
  EXPECT_EQ(writer.add(large), Added::yes);
  EXPECT_TRUE(decode(writer.finish()).ok());
  const Message impossible = Accept{{}, Slot(1), bytes(std::string(kFrameBytesMax, 'v')), {}};
  EXPECT_EQ(writer.add(impossible), Added::too_large);
  EXPECT_TRUE(writer.empty());
  Promise promise;
  promise.accepted.resize(kArrayItemsMax + 1);
  EXPECT_EQ(writer.add(promise), Added::too_large);
}

TEST(PeerPacketWriter, SendsAsManyBlocksAsFit) {
  Blocks many{Height(1), std::vector<SharedBytes>(kArrayItemsMax + 10, bytes("b")), {}};
  auto packet = decode(packet_of(many));
  ASSERT_TRUE(packet.ok()) << packet.error().message;
  EXPECT_EQ(std::get<Blocks>(packet->messages.at(0)).blocks.size(), kArrayItemsMax);
  Blocks large{Height(1), std::vector<SharedBytes>(10, bytes(std::string(1 << 20, 'b'))), {}};
  packet = decode(packet_of(large));
  ASSERT_TRUE(packet.ok()) << packet.error().message;
  EXPECT_EQ(std::get<Blocks>(packet->messages.at(0)).blocks.size(), 7U);
}

}  // namespace
}  // namespace paxledger::wire
