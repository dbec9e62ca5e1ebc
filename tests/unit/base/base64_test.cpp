#include "base/json/base64.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace paxledger::json {
namespace {

TEST(Base64, HasOneSpellingForAnyBytes) {
  EXPECT_EQ(from_base64(""), "");
  EXPECT_EQ(from_base64("+/8="), "\xfb\xff");
  for (const char* text : {"YQ", "YQ=", "YQ===", "YR==", "Y Q==", "YQ==YQ==", "-_8=", "YWé"})
    EXPECT_EQ(from_base64(text), std::nullopt) << text;
}

TEST(Base64, OfProtobufMayHaveEitherAlphabetAndNoPadding) {
  for (const char* text : {"+/8=", "+/8", "-_8=", "-_8", "+/\r\n8=\n"})
    EXPECT_EQ(from_any_base64(text), "\xfb\xff") << text;
  for (const std::string& text : std::vector<std::string>{"Y", "YQ=", "YWé", {"Y\0Q==", 5}})
    EXPECT_EQ(from_any_base64(text), std::nullopt) << text;
}

}  // namespace
}  // namespace paxledger::json
