#include "base/protobuf.hpp"

#include <gtest/gtest.h>

namespace paxledger::protobuf {
namespace {

using namespace std::string_literals;

TEST(Protobuf, ReadsEachTypeAndWritesItBackExactly) {
  const std::string message = "\x08\x96\x01\x11\x02\0\0\0\0\0\0\0\x1a\x02hi\x25\x03\0\0\0"s;
  EXPECT_EQ(field_of(message, 1).integer(), 150);
  EXPECT_EQ(field_of(message, 1).bytes(), "");
  EXPECT_EQ(field_of(message, 2).integer(), 2);
  EXPECT_EQ(field_of(message, 3).bytes(), "hi");
  EXPECT_EQ(field_of(message, 4).integer(), 3);
  EXPECT_EQ(field_of(message, 5).integer(), 0);
  std::string copy;
  for (ByteReader in(message); !in.empty();) append_field(copy, read_field(in));
  EXPECT_EQ(copy, message);
}

TEST(Protobuf, RefusesCutFieldsUnknownTypesAndTheNumberZero) {
  for (const std::string& bytes : {"\x08"s, "\x08\x96"s, "\x1a\x03hi"s, "\x0b"s, "\x02\0"s}) {
    EXPECT_FALSE(is_message(bytes)) << printable(bytes);
  }
}

TEST(Protobuf, CutsAPartOfAMessageOnlyBetweenFields) {
  const std::string message = "\x08\x96\x01\x11\x02\0\0\0\0\0\0\0\x1a\x02hi\x25\x03\0\0\0"s;
  std::size_t expected = 0;
  for (std::size_t size = 0; size <= message.size(); ++size) {
    if (size == 3 || size == 12 || size == 16 || size == 21) expected = size;
    EXPECT_EQ(whole_fields(std::string_view(message).substr(0, size)).size(), expected) << size;
  }
}

}  // namespace
}  // namespace paxledger::protobuf
