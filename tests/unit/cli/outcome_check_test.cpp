#include "operations/verify/outcome_check.hpp"

#include <gtest/gtest.h>

namespace paxledger::verify {
namespace {

TEST(OutcomeCheck, LetsANodeLeaveOutThePutsAndNothingElse) {
  kv::OutcomeWriter writer(Revision(4));
  writer.add(ErrorCode::ok, Revision(5), 3, writer.add_user("alice"), false,
             kv::Outcome::note_of_puts("\1", "the puts"));
  const std::string bytes = writer.finish();
  const std::vector<kv::Outcome> derived = *kv::decode_outcomes(bytes);
  std::vector<kv::Outcome> told = *kv::decode_outcomes(*kv::without_puts(bytes));
  EXPECT_TRUE(agree(derived, derived));
  EXPECT_TRUE(agree(told, derived));
  EXPECT_FALSE(agree({}, derived));

  told[0].puts = "other puts";
  EXPECT_FALSE(agree(told, derived));
  told[0].puts.clear();
  told[0].changes = 2;
  EXPECT_FALSE(agree(told, derived));
}

}  // namespace
}  // namespace paxledger::verify
