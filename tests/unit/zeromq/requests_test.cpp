#include <gtest/gtest.h>

#include "servers/zeromq/logic/envelope.hpp"
#include "servers/zeromq/logic/recent_map.hpp"
#include "servers/zeromq/requests/suspects.hpp"

namespace paxledger::zeromq {
namespace {

TEST(RecentMap, ForgetsWhatWasUsedLeastRecently) {
  using Map = RecentMap<int, int>;
  Map map(3 * Map::kBytesEach);
  for (int key = 1; key <= 3; ++key) map.put(key, 10 * key);
  EXPECT_NE(map.find(1), nullptr);
  map.put(4, 40, Map::kBytesEach);
  map.put(5, 50, 3 * Map::kBytesEach);  // It can never fit, so it displaces nothing.

  std::vector<int> kept;
  for (int key = 1; key <= 5; ++key) kept.push_back(map.take(key).value_or(0));
  EXPECT_EQ(kept, (std::vector{10, 0, 0, 40, 0}));
}

TEST(StoredFrames, TellsTheVerbatimFormFromAllOthers) {
  const std::string long_frame(70'000, 'x');
  const std::vector<std::vector<std::string_view>> messages = {
      {""},
      {"one"},
      {"id", "", long_frame},
      {kVerbatimMark},
      std::vector<std::string_view>(recipes::kFramesMax, "many")};
  for (const std::vector<std::string_view>& frames : messages) {
    std::string verbatim;
    append_verbatim(verbatim, frames);
    EXPECT_EQ(StoredFrames(verbatim).frames, frames);
    EXPECT_TRUE(StoredFrames(verbatim).is_verbatim);
    std::string usual;
    recipes::append_frames(usual, frames);
    EXPECT_FALSE(StoredFrames(usual).is_verbatim);
  }
  EXPECT_FALSE(StoredFrames(kVerbatimMark).is_verbatim);
}

TEST(Suspects, ATrialBeginsWithTwoStrikesOrAttemptsAndDoubles) {
  Suspects suspects;
  const Revision request(7);
  suspects.add_strike(request);
  EXPECT_EQ(suspects.trial_time(request, 1), std::nullopt);
  EXPECT_EQ(suspects.trial_time(request, 2), std::chrono::seconds(1));
  suspects.add_strike(request);
  EXPECT_EQ(suspects.trial_time(request, 3), std::chrono::seconds(4));
  suspects.forget(request);
  EXPECT_EQ(suspects.trial_time(request, 2), std::nullopt);
}

}  // namespace
}  // namespace paxledger::zeromq
