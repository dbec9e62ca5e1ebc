// When a read of the past ends with `pruned`, which tells a program that the data is gone for good.
#include <gmock/gmock.h>

#include <array>

#include "dispatcher_fixture.hpp"

namespace paxledger::client {
namespace {

class ReadOfThePast : public DispatcherTest {
 protected:
  // What each node says to every request. A node without a code is silent.
  using Codes = std::array<std::optional<ErrorCode>, 3>;
  static constexpr ErrorCode kPruned = ErrorCode::pruned;
  static constexpr ErrorCode kRepairing = ErrorCode::repairing;

  void begin(Body body = wire::LeasesRequest{}, milliseconds deadline = milliseconds(5000)) {
    SetUp();
    for (std::size_t node = 0; node < 3; ++node) dispatcher_->connected(node, now_);
    call_ = submit(std::move(body), deadline, std::nullopt);
  }

  // Returns the code with which the call has ended within `time`, if it has.
  std::optional<ErrorCode> play(const Codes& codes, milliseconds time = milliseconds(5000)) {
    for (const auto end = now_ + time; now_ < end && !call_->end; pass(milliseconds(10))) {
      for (std::size_t node = 0; node < 3; ++node) {
        for (const std::uint64_t id : ids(node)) {
          id_ = id;
          if (const auto code = codes.at(node)) reply(node, id, *code, "its words");
        }
      }
    }
    if (!call_->end) return std::nullopt;
    return call_->end->code;
  }

  std::shared_ptr<Call> call_;
  std::uint64_t id_ = 0;
};

TEST_F(ReadOfThePast, EndsAtOnceIfAllNodesHavePrunedIt) {
  begin();
  ASSERT_EQ(play({kPruned, kPruned, kPruned}, milliseconds(10)), kPruned);
  EXPECT_EQ(call_->end->message, "its words; nothing was read");
}

TEST_F(ReadOfThePast, WaitsForASlowNode) {
  for (const Codes& codes : {Codes{kPruned}, Codes{kPruned, kPruned}}) {
    begin();
    ASSERT_FALSE(play(codes, milliseconds(4900)));
    reply(2, id_, ErrorCode::ok);
    EXPECT_EQ(play({}), ErrorCode::ok);
  }
}

TEST_F(ReadOfThePast, WaitsForASlowHandshake) {
  dispatcher_->connected(0, now_);
  call_ = submit(wire::LeasesRequest{}, milliseconds(5000), std::nullopt);
  reply(0, ids(0).at(0), kPruned);
  pass(milliseconds(3000));
  dispatcher_->connected(2, now_);
  EXPECT_EQ(play({kPruned, kPruned, ErrorCode::ok}), ErrorCode::ok);
}

TEST_F(ReadOfThePast, WaitsForASlowNodeIfAnotherIsTooOld) {
  begin();
  reply(0, ids(0).at(0), ErrorCode::bad_request, "expected a known kind of request");
  EXPECT_FALSE(play({}, milliseconds(4900)));
}

TEST_F(ReadOfThePast, AsksANodeAgainThatHasRefused) {
  for (const ErrorCode code : {ErrorCode::no_quorum, ErrorCode::overloaded, kRepairing}) {
    begin();
    ASSERT_FALSE(play({kPruned, kPruned, code}, milliseconds(3000)));
    EXPECT_EQ(play({kPruned, kPruned, ErrorCode::ok}), ErrorCode::ok);
  }
}

TEST_F(ReadOfThePast, AsksANodeAgainWhoseConnectionBroke) {
  begin();
  ASSERT_FALSE(play({kPruned, kPruned}, milliseconds(10)));
  dispatcher_->dialled(2, {net::DialEvent::Kind::closed}, now_);
  dispatcher_->connected(2, now_);
  EXPECT_EQ(play({kPruned, kPruned, ErrorCode::ok}), ErrorCode::ok);
}

TEST_F(ReadOfThePast, TimesOutUnlessAMinorityWasSilentForLong) {
  begin();
  EXPECT_EQ(play({kPruned}), ErrorCode::timeout);
  begin(wire::LeasesRequest{}, milliseconds(1000));
  EXPECT_EQ(play({kPruned, kPruned}), ErrorCode::timeout);
  begin();
  EXPECT_EQ(play({kPruned, kPruned, ErrorCode::timeout}), ErrorCode::timeout);
  begin();
  ASSERT_EQ(play({kPruned, kPruned}), kPruned);
  EXPECT_EQ(call_->end->message, "its words; no answer from tcp://c:1; nothing was read");
}

TEST_F(ReadOfThePast, IsNotPrunedWhileANodeHasAHole) {
  for (const Body& body : {Body(wire::LeasesRequest{}), Body(wire::ChainRequest{})}) {
    for (std::size_t node = 0; node < 3; ++node) {
      Codes codes{kPruned, kPruned, kPruned};
      codes.at(node) = kRepairing;
      begin(body);
      EXPECT_EQ(play(codes), kRepairing);
    }
  }
}

TEST_F(ReadOfThePast, IsNotPrunedIfTheNodeWithTheHoleFallsSilentOrStops) {
  for (const bool stops : {false, true}) {
    begin();
    ASSERT_FALSE(play({kPruned, kRepairing, kPruned}, milliseconds(100)));
    for (int round = 0; round < 10; ++round) {
      if (stops) dispatcher_->dialled(1, {net::DialEvent::Kind::refused}, now_);
      pass(milliseconds(500));
    }
    EXPECT_EQ(play({}), kRepairing);
  }
}

TEST_F(ReadOfThePast, IsPrunedIfTheRepairedNodeSaysSoToo) {
  begin();
  ASSERT_FALSE(play({kPruned, kRepairing, kPruned}, milliseconds(100)));
  EXPECT_EQ(play({kPruned, kPruned, kPruned}, milliseconds(1000)), kPruned);
}

TEST_F(ReadOfThePast, ShowsWhyTheNodesAreRepairing) {
  for (const ErrorCode last : {kRepairing, ErrorCode::timeout, ErrorCode::no_quorum}) {
    begin();
    ASSERT_FALSE(play({kRepairing, kRepairing, kRepairing}, milliseconds(4510)));
    const std::uint64_t sent_before = dispatcher_->counters().requests_sent;
    ASSERT_EQ(play({last, last, last}), kRepairing);
    EXPECT_GT(dispatcher_->counters().requests_sent, sent_before);
    EXPECT_THAT(call_->end->message, testing::StartsWith("repairing: its words (tcp://"));
  }
}

}  // namespace
}  // namespace paxledger::client
