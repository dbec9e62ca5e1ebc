#include "undo/value_diff/value_diff.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "base/prng.hpp"
#include "unit/value_diff/shown.hpp"

namespace paxledger::value_diff {
namespace {

using testing::EndsWith;

TEST(ReadableText, IndentsJsonAndKeepsItsOrderDigitsAndRepeatedNames) {
  EXPECT_EQ(text_of("k", R"({"z":1.10,"a":[123456789012345678901234567890,{},null],"z":"\"\n"})"),
            R"({
  "z": 1.10,
  "a": [
    123456789012345678901234567890,
    {},
    null
  ],
  "z": "\"\n"
}
)");
}

TEST(ReadableText, KeepsTextAndDescribesOtherBytes) {
  EXPECT_EQ(text_of("k", "a:\n\t- größe\\\n"), "a:\n\t- größe\\\n");
  EXPECT_EQ(text_of("k", "{cut"), "{cut\n");
  EXPECT_EQ(text_of("k", ""), "(empty)\n");
  EXPECT_EQ(text_of("k", "\x1f\x8b..."), "(gzip data, 5 B)\n");
  EXPECT_EQ(text_of("k", std::string_view("{}\0a", 4)), "(binary data, 4 B: {}\\x00a)\n");
  EXPECT_EQ(text_of("k", repeated("\xfe", 33)), "(binary data, 33 B)\n");
}

TEST(ReadableText, EscapesControlCharactersEverywhere) {
  for (const std::string& value :
       {std::string("\x1b[2J"), std::string(R"({"\u001b":"\u001b"})"),
        std::string("k8s:enc:\x1b:\x1b:\x1b:"), std::string("\xff\x1b"),
        stored("\x1b", "\x1b", field(1, "\x1b\n\x1b")),
        stored("v1", "ConfigMap", field(2, field(1, "\x1b") + field(2, "\x1b")))}) {
    const std::string all =
        text_of("k", value) + summary_of("k", value, 80) + shown_diff({}, value);
    EXPECT_THAT(all, testing::HasSubstr("\\x1b"));
    EXPECT_EQ(all.find('\x1b'), std::string::npos) << all;
  }
}

TEST(ReadableSummary, IsOneShortLine) {
  EXPECT_EQ(summary_of("k", "a\nb", 10), "a\\nb");
  EXPECT_EQ(summary_of("k", R"({"a":"long text"})", 8), "{\"a\":\"lo… (17 B)");
  EXPECT_EQ(summary_of("k", R"({"apiVersion":"v1","kind":"Node","metadata":{"name":"n"}})", 20),
            "Node n");
}

TEST(ReadableDiff, ShowsThreeLinesAroundAChangeAndWhereItIs) {
  EXPECT_EQ(shown_diff(R"({"a":{"b":[1,2,3,4,5,6,7,8,9]}})", R"({"a":{"b":[1,2,3,4,0,6,7,8,9]}})"),
            "@4 equal lines, then in a.b\n"
            "       2,\n       3,\n       4,\n-      5,\n+      0,\n"
            "       6,\n       7,\n       8,\n@4 equal lines\n");
}

TEST(ReadableDiff, ShowsAllOfACreatedOrDeletedValue) {
  EXPECT_EQ(shown_diff({}, "a\nb"), "+a\n+b\n");
  EXPECT_EQ(shown_diff("", {}), "-(empty)\n");
}

TEST(ReadableDiff, ReportsChangesThatTheLinesDoNotShow) {
  const std::string invisible = "@only white space or the encoding differs\n";
  EXPECT_EQ(shown_diff("[1, 2]", "[1,2]"), invisible);
  EXPECT_EQ(shown_diff("a", "a\n"), invisible);
  EXPECT_EQ(shown_diff("a", "a"), "@the value is the same\n");
  EXPECT_EQ(shown_diff("\x1b", "\\x1b"), "-\\x1b\n+\\x1b\n");
  EXPECT_EQ(shown_diff("\x1f\x8b.", "\x1f\x8b!"), "-(gzip data, 3 B)\n+(gzip data, 3 B)\n");
}

TEST(ReadableDiff, ChangesAsFewLinesAsANaiveSearchFinds) {
  Prng random(Seed(1));
  const auto draw = [&random] {
    std::string letters(1 + random.below(12), 'a');
    for (char& letter : letters) letter = static_cast<char>('a' + random.below(3));
    return letters;
  };
  const auto as_lines = [](const std::string& letters) {
    std::string text;
    for (const char letter : letters) text += {letter, '\n'};
    return text;
  };
  for (int round = 0; round < 2000; ++round) {
    const std::string a = draw();
    const std::string b = draw();
    std::vector common(a.size() + 1, std::vector<std::size_t>(b.size() + 1));
    for (std::size_t x = 0; x < a.size(); ++x) {
      for (std::size_t y = 0; y < b.size(); ++y) {
        common[x + 1][y + 1] =
            a[x] == b[y] ? common[x][y] + 1 : std::max(common[x][y + 1], common[x + 1][y]);
      }
    }
    if (a == b) continue;
    std::string patched;
    std::size_t at = 0;
    std::size_t edits = 0;
    for (const Line& line : diff_lines("k", as_lines(a), as_lines(b))) {
      const bool is_gap = line.mark == Line::Mark::gap;
      const std::string text = is_gap ? a.substr(at, std::stoul(line.text)) : line.text;
      if (line.mark != Line::Mark::removed) patched += text;
      if (line.mark != Line::Mark::added) at += text.size();
      if (!is_gap && line.mark != Line::Mark::same) ++edits;
    }
    ASSERT_EQ(patched, b) << a;
    ASSERT_EQ(edits, a.size() + b.size() - 2 * common.back().back()) << a << " " << b;
  }
}

TEST(ReadableLimits, DeepOrLargeJsonIsShownAsText) {
  for (const std::string& json :
       {repeated("[", 100'000) + repeated("]", 100'000), "[" + repeated("1,", 200'000) + "1]"}) {
    EXPECT_TRUE(text_of("k", json) == json + "\n");
  }
}

TEST(ReadableLimits, AChangeBeyondTheLastShownLineIsReported) {
  const std::string many = repeated("\n", 150'000);
  EXPECT_THAT(shown_diff(many + "a", many + "b"),
              EndsWith("-(further lines are not shown)\n+(further lines are not shown)\n"));
}

TEST(ReadableLimits, TooManyEditsReplaceAllBetweenTheEqualEnds) {
  const std::string a = repeated("a\n", 3000);
  const std::string b = repeated("b\n", 3000);
  const auto lines = diff_lines("k", "first\n" + a + b + "last", "first\n" + b + a + "last");
  EXPECT_EQ(lines.size(), 12'002U);
  EXPECT_EQ(lines.back(), (Line{Line::Mark::same, "last"}));
}

}  // namespace
}  // namespace paxledger::value_diff
