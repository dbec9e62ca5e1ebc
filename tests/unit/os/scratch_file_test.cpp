#include "base/os/scratch_file.hpp"

#include <gtest/gtest.h>

#include <cerrno>

namespace paxledger::os {
namespace {

TEST(ScratchFile, ReadsWhatWasAppendedAndNoMore) {
  ScratchFile file;
  EXPECT_FALSE(file.is_open());
  ASSERT_TRUE(file.append("one "));
  ASSERT_TRUE(file.append("two"));
  EXPECT_EQ(file.size(), 7U);
  std::string bytes(3, '\0');
  ASSERT_TRUE(file.read_at(2, bytes));
  EXPECT_EQ(bytes, "e t");
  EXPECT_FALSE(file.read_at(5, bytes));
  EXPECT_EQ(errno, ENODATA);
}

}  // namespace
}  // namespace paxledger::os
