#include "base/result.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

namespace paxledger {
namespace {

TEST(Result, HoldsAValue) {
  const Result<int> result = 7;
  ASSERT_TRUE(result.ok());
  EXPECT_TRUE(static_cast<bool>(result));
  EXPECT_EQ(*result, 7);
}

TEST(Result, HoldsAnError) {
  const Result<int> result = Error{ErrorCode::too_large, "key of 5000 bytes"};
  ASSERT_FALSE(result.ok());
  EXPECT_EQ(result.error().code, ErrorCode::too_large);
  EXPECT_EQ(result.error().message, "key of 5000 bytes");
}

TEST(Result, GivesUpAValueThatCannotBeCopied) {
  Result<std::unique_ptr<int>> result = std::make_unique<int>(7);
  const std::unique_ptr<int> value = *std::move(result);
  EXPECT_EQ(*value, 7);
}

TEST(Result, OfNothingIsSuccessByDefault) {
  EXPECT_TRUE(Result<void>().ok());
  const Result<void> failed = Error{ErrorCode::io, "disk full"};
  EXPECT_FALSE(failed.ok());
  EXPECT_EQ(failed.error().message, "disk full");
}

TEST(Result, OwnsItsValueThroughCopiesAndAssignments) {
  const auto value = std::make_shared<int>(7);
  {
    Result<std::shared_ptr<int>> first = value;
    Result<std::shared_ptr<int>> second = first;
    EXPECT_EQ(value.use_count(), 3);
    first = Error{ErrorCode::io, "disk full"};
    EXPECT_EQ(value.use_count(), 2);
    std::swap(first, second);
    EXPECT_EQ(**first, 7);
    second = second.error();
    EXPECT_EQ(second.error().message, "disk full");
  }
  EXPECT_EQ(value.use_count(), 1);
}

TEST(ResultDeathTest, EndsTheProcessIfTheWrongSideIsAsked) {
  const Result<int> failure = Error{ErrorCode::io, "disk full"};
  const Result<int> success = 7;
  EXPECT_DEATH((void)failure.value(), "asked of an error");
  EXPECT_DEATH((void)success.error(), "asked of a success");
  EXPECT_DEATH((void)Result<void>().error(), "asked of a success");
}

TEST(ResultDeathTest, EndsTheProcessIfAnErrorSaysNothing) {
  EXPECT_DEATH((void)Result<int>(Error{ErrorCode::io, {}}), "an error says what happened");
  EXPECT_DEATH((void)Result<void>(Error{ErrorCode::io, {}}), "an error says what happened");
}

TEST(ErrorCode, HasTheWordsThatUsersSee) {
  EXPECT_EQ(to_string(ErrorCode::no_quorum), "no quorum");
  EXPECT_EQ(to_string(ErrorCode::timeout), "timeout, outcome unknown");
  EXPECT_EQ(to_string(static_cast<ErrorCode>(255)), "unknown error");
}

TEST(ErrorCode, KeepsTheNumbersThatStandOnTheWire) {
  EXPECT_EQ(static_cast<int>(ErrorCode::not_found), 1);
  EXPECT_EQ(static_cast<int>(ErrorCode::bad_request), 9);
  EXPECT_EQ(static_cast<int>(ErrorCode::repairing), 11);
}

}  // namespace
}  // namespace paxledger
