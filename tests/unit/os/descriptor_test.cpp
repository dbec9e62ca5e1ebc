#include "base/os/descriptor.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>

#include <cerrno>

namespace paxledger::os {
namespace {

constexpr int kUnusedNumber = 1'000'000;

Descriptor open_null() {
  return Descriptor(::open("/dev/null", O_RDONLY | O_CLOEXEC));
}

bool is_in_use(int number) {
  return ::fcntl(number, F_GETFD) >= 0;
}

TEST(Descriptor, IsClosedOnlyByItsLastOwner) {
  Descriptor last = open_null();
  const int replaced = last.get();
  {
    Descriptor first = open_null();
    Descriptor second(std::move(first));
    last = std::move(second);
    EXPECT_FALSE(is_in_use(replaced));
  }
  const int number = last.release();
  last.reset();
  EXPECT_TRUE(is_in_use(number));
  { const Descriptor owner(number); }
  EXPECT_FALSE(is_in_use(number));
}

TEST(Descriptor, LeavesErrnoAloneUnlessItsCloseIsChecked) {
  errno = ENOSPC;
  { const Descriptor invalid(kUnusedNumber); }
  EXPECT_EQ(errno, ENOSPC);

  Descriptor invalid(kUnusedNumber);
  EXPECT_FALSE(invalid.close());
  EXPECT_EQ(errno, EBADF);
  EXPECT_FALSE(invalid.is_open());
  EXPECT_TRUE(open_null().close());
}

}  // namespace
}  // namespace paxledger::os
