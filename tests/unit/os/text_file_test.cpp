#include "base/os/text_file.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/utf8.hpp"

namespace paxledger::os {
namespace {

std::string utf16(const std::u16string& text, bool little_endian) {
  std::string bytes;
  for (const char16_t unit : u"\ufeff" + text) {
    bytes += static_cast<char>(little_endian ? unit & 0xFF : unit >> 8);
    bytes += static_cast<char>(little_endian ? unit >> 8 : unit & 0xFF);
  }
  return bytes;
}

TEST(TextFile, EveryFormDecodesToTheSameInPiecesOfAnySize) {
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

TEST(TextFile, InvalidUtf16StaysInvalid) {
  for (const std::string& bytes : {utf16(u"a", true) + "b", utf16({0xD800}, true),
                                   utf16({0xD800, u'a'}, false), utf16({0xDC00}, true)}) {
    const std::string text = decode_text(bytes);
    EXPECT_LT(utf8_length(text), text.size());
  }
}

TEST(TextFile, TheLinesAfterInvalidUtf16AreKept) {
  EXPECT_EQ(decode_text(utf16({u'a', 0xD800, u'\n', u'b'}, true)), "a\xff\nb");
}

TEST(TextFile, ACharacterOfANamedEncodingMaySpanTwoPieces) {
  auto encoding = Encoding::named("cp932");
  ASSERT_TRUE(encoding);
  EXPECT_EQ(encoding->convert("a\x82", false), "a");
  EXPECT_EQ(encoding->convert("\xa0\x82", true), "あ\xff");
}

TEST(TextFile, LinesLoseTheirSpaces) {
  EXPECT_EQ(decode_text("  a \t\r\n\u00a0\r\nb"), "  a\n\nb");
  EXPECT_EQ(text_lines("\ufeff a b\u00a0\r\n \r\n\tc"), (std::vector<std::string>{"a b", "c"}));
  EXPECT_EQ(first_word("\n one two\n"), "one");
  EXPECT_EQ(first_word(""), "");
}

}  // namespace
}  // namespace paxledger::os
