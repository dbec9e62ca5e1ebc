#include "core/recipes/frames.hpp"

#include <gtest/gtest.h>

namespace paxledger::recipes {
namespace {

using namespace std::string_view_literals;
using Frames = std::vector<std::string_view>;

std::string encoded(const Frames& frames) {
  std::string value;
  append_frames(value, frames);
  EXPECT_EQ(value.size(), encoded_size(frames));
  return value;
}

Frames decoded(std::string_view value) {
  Frames frames{"from an earlier call"};
  decode_frames(value, frames);
  return frames;
}

TEST(Frames, StoreOneFrameAsItIsAndOthersAsMsgpack) {
  EXPECT_EQ(encoded({"plain"}), "plain");
  EXPECT_EQ(encoded({""}), "");
  EXPECT_EQ(encoded({"x", ""}), "\xc1\x92\xc4\x01x\xc4\x00"sv);
  EXPECT_EQ(encoded({"\xc1"}), "\xc1\x91\xc4\x01\xc1");
}

TEST(Frames, ComeBackUnchangedAtEachLimitOfALength) {
  const std::string bytes(65'536, '\xc1');
  for (const std::size_t count : {1U, 2U, 15U, 16U, 1000U}) {
    for (const std::size_t size : {0U, 1U, 255U, 256U, 65'535U, 65'536U}) {
      Frames frames(count, "x");
      frames.front() = std::string_view(bytes).substr(0, size);
      EXPECT_EQ(decoded(encoded(frames)), frames) << count << " frames, " << size << " bytes";
    }
  }
}

TEST(Frames, AreOneFrameIfTheValueDoesNotParse) {
  const std::string whole = encoded({"topic", std::string(300, 'x')});
  for (std::size_t size = 0; size < whole.size(); ++size) {
    const std::string_view cut = std::string_view(whole).substr(0, size);
    EXPECT_EQ(decoded(cut), Frames{cut});
  }
  std::string too_many("\xc1\xdc\x03\xe9");
  for (int i = 0; i < 1001; ++i) too_many += "\xc4\x00"sv;
  for (const std::string& value :
       {whole + "x", too_many, std::string("\xc1\x90"), std::string("\xc1\x91\xa1x"),
        std::string("\xc1\xdd\xff\xff\xff\xff"), std::string("\xc1\x91\xc6\xff\xff\xff\xff")}) {
    EXPECT_EQ(decoded(value), Frames{value});
  }
}

}  // namespace
}  // namespace paxledger::recipes
