#include "core/ledger/block.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/prng.hpp"
#include "core/ledger/chain.hpp"
#include "core/ledger/sha256.hpp"

namespace paxledger::ledger {
namespace {

using namespace std::string_literals;

std::string ops_of(const std::vector<std::string_view>& commands) {
  std::string ops;
  for (const auto command : commands) {
    append_le(ops, static_cast<std::uint32_t>(command.size()));
    ops += command;
  }
  return ops;
}

Block a_block(const std::vector<std::string_view>& commands, std::uint8_t work_bits = 0) {
  Chain chain(cluster_id("test"));
  return chain.extend(SharedBytes(ops_of(commands)), commands, {Timestamp(1'700'000'000'000'000)},
                      work_bits, 0);
}

// A block whose header and ops belong together, changed by `change` before it is sealed again.
template <class Change>
std::string sealed(Change change) {
  Block block = a_block({"first", "second"});
  change(block);
  return encode_block(block);
}

Result<Block> decode(std::string bytes) {
  return decode_block(SharedBytes(std::move(bytes)));
}

TEST(BlockHeader, HasTheLayoutOfItsGrammar) {
  BlockHeader header;
  header.work_bits = 0x02;
  header.op_count = 0x04030201;
  header.height = Height(0x0807060504030201);
  header.nonce = 0x1817161514131211;
  header.proposal = {Timestamp(0x2827262524232221), Round(0x3837363534333231), NodeId(0x44434241),
                     0x5857565554535251};
  header.previous.bytes.fill(0xaa);
  header.ops_root.bytes.fill(0xbb);
  EXPECT_EQ(encode_header(header),
            "\x02\x00\x02\x00\x01\x02\x03\x04"
            "\x01\x02\x03\x04\x05\x06\x07\x08"
            "\x11\x12\x13\x14\x15\x16\x17\x18"
            "\x21\x22\x23\x24\x25\x26\x27\x28"
            "\x31\x32\x33\x34\x35\x36\x37\x38"
            "\x41\x42\x43\x44"
            "\x51\x52\x53\x54\x55\x56\x57\x58"s +
                std::string(32, '\xaa') + std::string(32, '\xbb'));
  EXPECT_EQ(encode_header(header).size(), kHeaderBytes);
  EXPECT_EQ(hash_header(header), sha256({"paxledger/block/2\0"s, encode_header(header)}));
}

TEST(Block, IsReadAsItWasWritten) {
  for (const std::vector<std::string_view>& commands :
       {std::vector<std::string_view>{}, {""}, {"one"}, {"one", "", "three", "four", "five"}}) {
    const Block block = a_block(commands);
    const auto read = decode(encode_block(block));
    ASSERT_TRUE(read.ok()) << read.error().message;
    EXPECT_EQ(read->header, block.header);
    EXPECT_EQ(read->hash, block.hash);
    EXPECT_EQ(read->ops, block.ops);
    const auto split = split_ops(read->ops.view(), read->header.op_count);
    ASSERT_TRUE(split.ok());
    EXPECT_EQ(*split, commands);
  }
}

TEST(Block, AnyChangedBitIsRefusedOrChangesTheHash) {
  const Block block = a_block({"first", "", "third"}, 4);
  const std::string bytes = encode_block(block);
  for (std::size_t bit = 0; bit < bytes.size() * 8; ++bit) {
    std::string changed = bytes;
    changed[bit / 8] = static_cast<char>(changed[bit / 8] ^ (1 << (bit % 8)));
    const auto read = decode(changed);
    if (read.ok()) {
      EXPECT_NE(read->hash, block.hash) << "bit " << bit;
    } else {
      EXPECT_EQ(read.error().code, ErrorCode::damaged);
    }
    if (bit / 8 >= kHeaderBytes) {
      EXPECT_FALSE(read.ok()) << "bit " << bit << " of the ops";
    }
  }
}

TEST(Block, AnyTruncationOrAdditionIsRefused) {
  const std::string bytes = encode_block(a_block({"first", "second"}));
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(decode(bytes.substr(0, size)).ok()) << size << " bytes";
  }
  EXPECT_FALSE(decode(bytes + "x").ok());
}

TEST(Block, IsRefusedWithAHeaderThatCannotBeTrue) {
  EXPECT_TRUE(decode(sealed([](Block&) {})).ok());
  EXPECT_FALSE(decode(sealed([](Block& b) { b.header.height = Height(0); })).ok());
  EXPECT_FALSE(decode(sealed([](Block& b) { b.header.work_bits = kWorkBitsMax + 1; })).ok());
  EXPECT_FALSE(decode(sealed([](Block& b) { b.header.op_count = UINT32_MAX; })).ok());
}

TEST(Block, RandomBytesAreRefusedWithoutACrash) {
  Prng prng(Seed{2024});
  for (int round = 0; round < 20'000; ++round) {
    std::string bytes(prng.below(300), '\0');
    for (char& byte : bytes) byte = static_cast<char>(prng.next());
    if (bytes.size() >= 4 && prng.chance(3, 4)) bytes.replace(0, 4, "\x01\x00\x00\x00"s);
    if (bytes.size() >= 8 && prng.chance(1, 2)) bytes.replace(4, 4, "\x02\x00\x00\x00"s);
    EXPECT_FALSE(decode(bytes).ok());
    (void)split_ops(bytes, static_cast<std::uint32_t>(prng.next()));
  }
}

TEST(Work, IsTheSmallestNonceWithEnoughZeroBits) {
  const Digest root = ops_root({"first", "second"});
  for (std::uint8_t bits = 0; bits <= 12; ++bits) {
    const std::uint64_t nonce = find_work(root, bits);
    EXPECT_TRUE(has_work(root, nonce, bits));
    for (std::uint64_t smaller = 0; smaller < nonce; ++smaller) {
      ASSERT_FALSE(has_work(root, smaller, bits)) << smaller << " does " << int{bits} << " bits";
    }
  }
}

TEST(Work, IsCheckedWhenABlockIsRead) {
  Block block = a_block({"first"}, 8);
  EXPECT_TRUE(decode(encode_block(block)).ok());
  while (has_work(block.header.ops_root, block.header.nonce, 8)) ++block.header.nonce;
  const auto read = decode(encode_block(block));
  ASSERT_FALSE(read.ok());
  EXPECT_NE(read.error().message.find("does not do the work of 8 bits"), std::string::npos);
}

}  // namespace
}  // namespace paxledger::ledger
