#include "base/text.hpp"

#include <gtest/gtest.h>

#include <string>

#include "base/utf8.hpp"

namespace paxledger {
namespace {

// Table 3-7 of Unicode. Replicated results depend on it, so no version of utf8proc may differ.
std::size_t length_in_standard(unsigned first, unsigned second) {
  if (first < 0x80) return 1;
  const unsigned low = first == 0xE0 ? 0xA0 : first == 0xF0 ? 0x90 : 0x80;
  const unsigned high = first == 0xED ? 0x9F : first == 0xF4 ? 0x8F : 0xBF;
  if (first < 0xC2 || first > 0xF4 || second < low || second > high) return 0;
  return first < 0xE0 ? 2 : first < 0xF0 ? 3 : 4;
}

TEST(Utf8, IsExactlyWhatTheStandardAllows) {
  for (unsigned start = 0; start <= 0xFFFF; ++start) {
    const std::size_t length = length_in_standard(start >> 8U, start & 0xFFU);
    // The ends of the range of a following byte. 0xBF makes noncharacters, which are valid.
    for (const char rest : {'\x80', '\xbf'}) {
      const std::string bytes{static_cast<char>(start >> 8U), static_cast<char>(start), rest, rest};
      const Utf8Character first = first_character(bytes);
      ASSERT_EQ(first.code_point ? first.bytes.size() : 0, length) << std::hex << start;
      for (std::size_t cut = 1; cut < length; ++cut) {
        ASSERT_EQ(utf8_length(std::string_view(bytes).substr(0, cut)), 0U) << std::hex << start;
        ASSERT_EQ(utf8_length(bytes.substr(0, cut) + "aaa"), 0U) << std::hex << start;
      }
    }
  }
  EXPECT_EQ(first_character("😀a").code_point, U'😀');
  EXPECT_EQ(utf8_length("aé€😀\xff"), 10U);
}

TEST(Text, AShellWordIsQuotedIfNeeded) {
  EXPECT_EQ(shell_word("data/node-1.key"), "data/node-1.key");
  EXPECT_EQ(shell_word("~/it's $x"), "'~/it'\\''s $x'");
  EXPECT_EQ(shell_word(""), "''");
}

}  // namespace
}  // namespace paxledger
