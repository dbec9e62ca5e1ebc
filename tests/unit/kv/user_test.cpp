#include "core/kv/user.hpp"

#include <gtest/gtest.h>

namespace paxledger::kv {
namespace {

TEST(User, ReadsWhatItWrote) {
  for (const Role role : {Role::read, Role::write, Role::admin}) {
    const User user{"alice", role, "a\nb\n"};
    EXPECT_EQ(parse_user(encode_user(user)), user);
  }
  EXPECT_EQ(encode_user({"alice", Role::write, "app/"}), "write\nalice\n0\napp/");
}

TEST(User, RefusesOtherValues) {
  for (const char* value : {"", "read", "read\nalice", "owner\nalice\n0\n", "\nalice\n0\n",
                            "read\nalice\n", "read\nalice\n1x\n"}) {
    EXPECT_EQ(parse_user(value), std::nullopt) << value;
  }
}

}  // namespace
}  // namespace paxledger::kv
