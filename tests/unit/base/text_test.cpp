#include "base/text.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/utf8.hpp"

namespace paxledger {
namespace {

std::string utf16(const std::u16string& text, bool little_endian) {
  std::string bytes;
  for (const char16_t unit : u"\ufeff" + text) {
    bytes += static_cast<char>(little_endian ? unit & 0xFF : unit >> 8);
    bytes += static_cast<char>(little_endian ? unit >> 8 : unit & 0xFF);
  }
  return bytes;
}

TEST(Text, EveryFormDecodesToTheSameInPiecesOfAnySize) {
  for (const std::string& bytes :
       {std::string("aé\n\n€😀\n"), std::string("\ufeffaé\r\n\r\n€😀\r\n"), std::string("aé\r\r€😀\r"),
        utf16(u"aé\r\n\r\n€😀\r\n", true), utf16(u"aé\n\n€😀\n", false)}) {
    for (std::size_t step = 1; step <= bytes.size(); ++step) {
      TextDecoder decoder;
      std::string text;
      for (std::size_t at = 0; at < bytes.size(); at += step) {
        text += decoder.add(bytes.substr(at, step), false);
      }
      EXPECT_EQ(text + decoder.add("", true), "aé\n\n€😀\n") << step;
    }
  }
}

TEST(Text, InvalidUtf16StaysInvalid) {
  for (const std::string& bytes : {utf16(u"a", true) + "b", utf16({0xD800}, true),
                                   utf16({0xD800, u'a'}, false), utf16({0xDC00}, true)}) {
    const std::string text = decode_text(bytes);
    EXPECT_LT(utf8_length(text), text.size());
  }
}

TEST(Text, LinesLoseTheirSpaces) {
  EXPECT_EQ(decode_text("  a \t\r\n\u00a0\r\nb"), "  a\n\nb");
  EXPECT_EQ(text_lines("\ufeff a b\u00a0\r\n \r\n\tc"), (std::vector<std::string>{"a b", "c"}));
  EXPECT_EQ(first_word("\n one two\n"), "one");
  EXPECT_EQ(first_word(""), "");
}

TEST(Text, AShellWordIsQuotedIfNeeded) {
  EXPECT_EQ(shell_word("data/node-1.key"), "data/node-1.key");
  EXPECT_EQ(shell_word("~/it's $x"), "'~/it'\\''s $x'");
  EXPECT_EQ(shell_word(""), "''");
}

}  // namespace
}  // namespace paxledger
