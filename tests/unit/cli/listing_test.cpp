#include "tools/cli/terminal.hpp"

#include <gtest/gtest.h>

#include <string>

namespace paxledger::cli {
namespace {

// Returns what is printed if an error follows `items` items of 1,000 bytes.
Json listed_before_an_error(int items) {
  const CommonOptions options{.output = "json"};
  testing::internal::CaptureStdout();
  Listing listing(options);
  listing.open({{"head", 7}}, "nodes");
  listing.open(Json::object(), "blocks");
  for (int i = 0; i < items; ++i) {
    listing.add_item(std::string(1000, 'x'));
    EXPECT_TRUE(listing.flush_if_large().ok());
  }
  EXPECT_EQ(listing.fail({ErrorCode::pruned, "gone"}), ExitCode::refused);
  return parse(testing::internal::GetCapturedStdout());
}

TEST(Listing, AnEarlyErrorIsAllThatIsPrinted) {
  EXPECT_EQ(listed_before_an_error(10), error_json({ErrorCode::pruned, "gone"}, false));
}

TEST(Listing, ALateErrorEndsTheObjectThatIsUnderWay) {
  const Json json = listed_before_an_error(2000);
  ASSERT_TRUE(json.is_object());
  EXPECT_EQ(json["error"], "pruned");
  EXPECT_EQ(json["nodes"][0]["blocks"].size(), 2000U);
}

}  // namespace
}  // namespace paxledger::cli
