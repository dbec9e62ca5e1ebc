#include "network/net/sockets/intake.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "unit/net/greeting.hpp"

namespace paxledger::net {
namespace {

using namespace std::chrono_literals;
using test::greeting;
using Verdict = Intake::Verdict;

constexpr std::size_t kLargest = std::size_t{4} << 20;

std::string header(std::uint64_t size) {
  if (size < 256) return {'\x01', static_cast<char>(size)};
  std::string bytes = "\x03";
  for (int shift = 56; shift >= 0; shift -= 8) bytes += static_cast<char>(size >> shift);
  return bytes;
}

std::string frame(std::size_t size) {
  return header(size) + std::string(size, '\xff');
}

TEST(FrameMeter, CountsFramesHoweverTheyAreSplitUntilALaterOneIsDelivered) {
  const std::string ping = frame(40);
  FrameMeter meter(kLargest);
  for (const char byte : greeting("CURVE") + frame(200) + frame(300) + ping + frame(1033)) {
    ASSERT_TRUE(meter.feed({&byte, 1}));
  }
  ASSERT_TRUE(meter.feed(frame(0) + header(5000)));
  EXPECT_EQ(meter.held(), 6573 + 6 * FrameMeter::kFrameOverhead);
  meter.delivered(77);  // no such frame
  meter.delivered(1000);
  EXPECT_EQ(meter.held(), 5000 + 2 * FrameMeter::kFrameOverhead);
}

TEST(FrameMeter, RefusesWhatItCannotFollowAndLargeFramesOfAStranger) {
  const std::string signature = greeting("").substr(0, 10);
  for (const std::string& stream :
       {std::string("GET /"), signature + '\0', "\xff" + std::string(9, '\0') + "\x03",
        greeting("NULL") + header(8193), greeting("CURVE") + frame(200) + header(8193),
        greeting("NULL") + frame(20) + header(kLargest + 1),
        greeting("NULL") + frame(20) + header(UINT64_MAX)}) {
    EXPECT_FALSE(FrameMeter(kLargest).feed(stream)) << testing::PrintToString(stream);
  }
  EXPECT_TRUE(FrameMeter(kLargest).feed(signature + "\x01\x05" + frame(0) + frame(9000)));
}

class IntakeTest : public testing::Test {
 protected:
  // The verdict on the read after these bytes.
  Verdict send(int connection, const std::string& bytes) {
    if (!intake_.has(connection)) {
      intake_.add(connection, false);
      EXPECT_TRUE(intake_.after_read(connection, greeting("NULL") + frame(20), now_));
    }
    EXPECT_TRUE(intake_.after_read(connection, bytes, now_));
    return intake_.before_read(connection, now_);
  }
  void fill() {
    for (int i = 0; i < 8; ++i) ASSERT_EQ(send(i, header(kLargest)), Verdict::read);
  }

  Intake intake_{kLargest, 4};
  Instant now_{1h};
};

TEST_F(IntakeTest, AllowsAFullQueueOfTheLargestPacketsAndNoMore) {
  for (int i = 0; i < 6; ++i) ASSERT_EQ(send(1, frame(kLargest)), Verdict::read);
  EXPECT_EQ(send(1, header(kLargest)), Verdict::close);
  EXPECT_EQ(intake_.reserved(), 0U);
}

TEST_F(IntakeTest, LetsLargePacketsWaitForRoomButNotSmallOnes) {
  fill();
  EXPECT_EQ(send(8, header(kLargest)), Verdict::wait);
  EXPECT_EQ(send(9, frame(60'000)), Verdict::read);
  EXPECT_THAT(intake_.evict_stalled(now_), testing::IsEmpty());
  intake_.delivered(0, kLargest);
  EXPECT_EQ(intake_.before_read(8, now_), Verdict::read);
  EXPECT_EQ(send(10, header(kLargest)), Verdict::wait);
  EXPECT_EQ(intake_.before_read(10, now_ + 11s), Verdict::close);
}

TEST_F(IntakeTest, TakesRoomFromConnectionsThatDoNotUseIt) {
  fill();
  now_ = now_ + 3s;
  for (int i = 1; i < 8; ++i) send(i, std::string(Intake::kProgressBytes, 'x'));
  EXPECT_EQ(send(8, header(kLargest)), Verdict::wait);
  EXPECT_THAT(intake_.evict_stalled(now_), testing::ElementsAre(0));
  EXPECT_EQ(intake_.before_read(0, now_), Verdict::close);
  EXPECT_EQ(intake_.before_read(8, now_), Verdict::read);
}

}  // namespace
}  // namespace paxledger::net
