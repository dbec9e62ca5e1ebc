#include "core/engine/writes/batch.hpp"

#include <gtest/gtest.h>

#include <string>

namespace paxledger::engine {
namespace {

SharedBytes sample(std::uint8_t work_bits = 0) {
  return encode_batch({Timestamp(77)}, work_bits, {SharedBytes("one"), SharedBytes("three")});
}

TEST(Batch, ComesBackAsItWasEncoded) {
  const auto batch = decode_batch(sample());
  ASSERT_TRUE(batch.ok());
  EXPECT_EQ(batch->proposal.timestamp, Timestamp(77));
  EXPECT_EQ(batch->commands, (std::vector<std::string_view>{"one", "three"}));
  EXPECT_EQ(batch->nonce, 0u);
}

TEST(Batch, WithoutCommandsIsANoOp) {
  const auto bytes = encode_batch({Timestamp(1)}, 0, {});
  EXPECT_EQ(bytes.size(), kBatchHeaderBytes);
  const auto batch = decode_batch(bytes);
  ASSERT_TRUE(batch.ok());
  EXPECT_TRUE(batch->commands.empty());
}

TEST(Batch, CarriesTheProofOfWorkThatItStates) {
  const auto batch = decode_batch(sample(6));
  ASSERT_TRUE(batch.ok());
  EXPECT_EQ(batch->work_bits, 6);
}

TEST(Batch, IsRefusedWithoutTheProofOfWorkThatItStates) {
  std::string bytes(sample(12).view());
  bytes[8] = static_cast<char>(bytes[8] + 1);  // the nonce
  EXPECT_FALSE(decode_batch(SharedBytes(bytes)).ok());
}

TEST(Batch, IsRefusedAtAnotherLength) {
  const std::string whole(sample().view());
  for (std::size_t length = 0; length < whole.size(); ++length) {
    EXPECT_FALSE(decode_batch(SharedBytes(whole.substr(0, length))).ok()) << length;
  }
  EXPECT_FALSE(decode_batch(SharedBytes(whole + "x")).ok());
}

TEST(Batch, IsRefusedWithACountOfCommandsThatIsNotTrue) {
  for (const char count : {'\x01', '\x03', '\x7f'}) {
    std::string bytes(sample().view());
    bytes[4] = count;
    EXPECT_FALSE(decode_batch(SharedBytes(bytes)).ok());
  }
  std::string huge(sample().view());
  huge.replace(4, 4, "\xff\xff\xff\xff");
  EXPECT_FALSE(decode_batch(SharedBytes(huge)).ok());
}

TEST(Batch, IsRefusedInAnUnknownVersion) {
  std::string bytes(sample().view());
  bytes[0] = 3;
  EXPECT_FALSE(decode_batch(SharedBytes(bytes)).ok());
}

}  // namespace
}  // namespace paxledger::engine
