#include "tools/cli/terminal.hpp"

#include <gtest/gtest.h>

namespace paxledger::cli {
namespace {

using namespace std::string_view_literals;

TEST(Json, HasBytesThatAreNotUtf8AsBase64) {
  Json json;
  set_bytes(json, "key", "häuser");
  set_bytes(json, "value", "\xff\x00\x01\x02"sv);
  EXPECT_EQ(dump(json), R"({"key":"häuser","value_base64":"/wABAg=="})");
}

TEST(Json, IsReadWithDefaults) {
  const Json json = parse(R"({"height": 7, "role": 3})");
  EXPECT_EQ(get_or(json, "height", std::uint64_t{0}), 7u);
  EXPECT_EQ(get_or(json, "role", std::string("?")), "?");
  EXPECT_EQ(get_or(parse("not JSON"), "height", 5u), 5u);
}

TEST(Json, HasNoNumberThatIsOutOfRange) {
  for (const char* text : {R"({"n": 1e30})", R"({"n": -1})", R"({"n": 4294967297})"}) {
    EXPECT_EQ(get_or(parse(text), "n", std::uint32_t{5}), 5u) << text;
  }
}

}  // namespace
}  // namespace paxledger::cli
