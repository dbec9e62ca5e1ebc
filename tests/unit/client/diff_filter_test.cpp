#include "client/history/diff_filter.hpp"

#include <gtest/gtest.h>

namespace paxledger::client {
namespace {

bool pattern_matches(std::string_view pattern, std::string_view key) {
  return KeyPattern::parse(pattern).value().matches(key);
}

TEST(KeyPattern, MatchesWholeKeys) {
  for (const char* pattern : {"a/b/c-1", "*", "a/*", "*/c*", "a/?/c-1**", "*[x-][0-9]", "[!b]*"}) {
    EXPECT_TRUE(pattern_matches(pattern, "a/b/c-1")) << pattern;
  }
  for (const char* pattern : {"a/", "b/*", "*/b", "a/b/c-1?", "*[!0-9]", "a/\\*"}) {
    EXPECT_FALSE(pattern_matches(pattern, "a/b/c-1")) << pattern;
  }
  EXPECT_FALSE(pattern_matches("*a*a*a*a*a*a*a*a*a*a*b", std::string(4096, 'a')));
}

TEST(KeyPattern, QuotesEveryByte) {
  for (int byte = 0; byte < 256; ++byte) {
    const std::string key(1, static_cast<char>(byte));
    EXPECT_TRUE(pattern_matches(KeyPattern::quote(key), key)) << byte;
    EXPECT_EQ(pattern_matches(KeyPattern::quote(key), "a"), key == "a") << byte;
  }
}

TEST(KeyPattern, RefusesWhatIsIncomplete) {
  for (const char* pattern : {"", "a\\", "[", "[]", "[a-", "[z-a]", "\\x1", "\\x1g"}) {
    EXPECT_FALSE(KeyPattern::parse(pattern).ok()) << pattern;
  }
}

}  // namespace
}  // namespace paxledger::client
