#include "tools/cli/terminal.hpp"

#include <gtest/gtest.h>

#include <string>

namespace paxledger::cli {
namespace {

using namespace std::string_view_literals;

TEST(Escape, KeepsPrintableUtf8) {
  for (const std::string_view text :
       {"alice"sv, "häuser → 日本語"sv, "e\u0301 😀"sv, "👩\u200d💻 ❤\ufe0f"sv, ""sv}) {
    EXPECT_EQ(escape(text), text);
  }
}

TEST(Escape, LetsNoControlSequenceThrough) {
  EXPECT_EQ(escape("\x1b[31m"), "\\x1b[31m");
  EXPECT_EQ(escape("a\nb\tc\rd\x7f\x00\\"sv), "a\\nb\\tc\\rd\\x7f\\x00\\\\");
  EXPECT_EQ(escape("\xc2\x9b"), "\\u{9b}");  // the one-character form of ESC [
  EXPECT_EQ(escape("a\u202eb\u200b"), "a\\u{202e}b\\u{200b}");
  EXPECT_EQ(escape("\u00ad\u2028\u3164\uffff\U000e0041"),
            R"(\u{ad}\u{2028}\u{3164}\u{ffff}\u{e0041})");
  EXPECT_EQ(escape("\xff\xe6\x97"), "\\xff\\xe6\\x97");
  EXPECT_EQ(escape_message("line\n\x1b\\"), "line\n\\x1b\\");
}

TEST(Escape, ShortensToAWidthAndSaysTheSize) {
  EXPECT_EQ(shorten("alice", 5), "alice");
  EXPECT_EQ(shorten("日本語", 5), "日本… (9 B)");
  EXPECT_EQ(terminal::width("भारत e\u0301 日😀"), 11u);
  EXPECT_EQ(shorten("ab\x1b", 5), "ab… (3 B)") << "an escape is not cut";
  std::string marks = "e";
  for (int i = 0; i < 100'000; ++i) marks += "\u0301";  // they have no width
  EXPECT_LT(shorten(marks, 40).size(), 1000u);
}

}  // namespace
}  // namespace paxledger::cli
