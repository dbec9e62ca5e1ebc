#include "network/net/addresses/address.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <utility>

namespace paxledger::net {
namespace {

std::string parsed_address(std::string_view text, std::optional<std::uint16_t> port = {}) {
  const auto address = parse_address(text, port);
  return address ? address->text() : address.error().message;
}

TEST(AddressTest, GivesEachHostOneSpelling) {
  for (const auto& [text, expected] : {
           std::pair("10.0.0.1:7101", "10.0.0.1:7101"),
           {"10.000.0.007:1", "10.0.0.7:1"},
           {"DB-1.Example.org.:65535", "db-1.example.org.:65535"},
           {"compose_db_1:1", "compose_db_1:1"},
           {"3f2a9c:1", "3f2a9c:1"},
           {"[FD00:0:0::01]:7101", "[fd00::1]:7101"},
           {"[fe80::1%eth0.5]:1", "[fe80::1%eth0.5]:1"},
           {"[::ffff:10.0.0.1]:1", "10.0.0.1:1"},
       }) {
    EXPECT_EQ(parsed_address(text), expected);
  }
}

TEST(AddressTest, SaysWhatIsWrong) {
  for (const auto& [text, reason] : {
           std::pair("127.0.0.010:1", "leading zero of 010"),
           {"127.0.0.08:1", "leading zero of 08"},
           {"10.0.1:1", "four numbers"},
           {"10.0.0.256:1", "four numbers"},
           {"10.0.0.1.:1", "four numbers"},
           {"2130706433:1", "four numbers"},
           {"0x7f.0.0.1:1", "four numbers"},
           {"0x7f000001:1", "four numbers"},
           {"fd00::1:7101", "brackets"},
           {"[fd00::1]", "no port"},
           {"[fd00::1:1", "not an IPv6 address"},
           {"[db1]:1", "not an IPv6 address"},
           {"[::1%]:1", "not an IPv6 address"},
           {"[::1%\"]:1", "not an IPv6 address"},
           {"db1", "no port"},
           {":1", "no host"},
           {"db1:0", "1 to 65535"},
           {"db1:65536", "1 to 65535"},
           {"db1:", "1 to 65535"},
           {"*:1", "neither"},
           {"a;b:1", "neither"},
           {"a..b:1", "neither"},
           {"-a:1", "neither"},
       }) {
    EXPECT_NE(parsed_address(text).find(reason), std::string::npos) << text;
  }
  EXPECT_FALSE(parse_host(std::string(64, 'a')));
  EXPECT_FALSE(parse_host(std::string("::1\0x", 5)));
}

TEST(AddressTest, TakesADefaultPort) {
  EXPECT_EQ(parsed_address("db1", 7), "db1:7");
  EXPECT_EQ(parsed_address("db1:8", 7), "db1:8");
  EXPECT_EQ(parsed_address("fd00::1", 7), "[fd00::1]:7");
  EXPECT_EQ(parsed_address("[fd00::1]", 7), "[fd00::1]:7");
  EXPECT_EQ(parsed_address("[fd00::1]:8", 7), "[fd00::1]:8");
}

TEST(AddressTest, NoNameIsLoopback) {
  EXPECT_TRUE((Address{"127.1.2.3", 1}).is_loopback());
  EXPECT_TRUE((Address{"::1", 1}).is_loopback());
  EXPECT_FALSE((Address{"127.example.org", 1}).is_loopback());
}

TEST(AddressTest, AsksTheSystem) {
  const Address loopback{"127.0.0.1", 7101};
  const auto found = resolve({"localhost", 7101});
  ASSERT_TRUE(found);
  EXPECT_EQ(std::count(found->begin(), found->end(), loopback), 1);
  EXPECT_TRUE(is_local(loopback));
  EXPECT_FALSE(is_local({"localhost", 1}));
  EXPECT_EQ(source_towards(loopback), "127.0.0.1");
}

}  // namespace
}  // namespace paxledger::net
