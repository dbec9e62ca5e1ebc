#include "network/config/mirror_settings.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "network/config/mirror_yaml.hpp"

namespace paxledger::config {
namespace {

using testing::HasSubstr;

Result<Configuration> with_section(const std::string& section) {
  return parse_configuration("nodes: 1\nhistory: 7d\n" + section, "c.yaml");
}

Result<Configuration> with_mirror_key(const std::string& entry) {
  return with_section("mirror: {from: 'http://127.0.0.1:1', " + entry + "}\n");
}

TEST(MirrorSettings, AnOldFileHasAReserveButNeitherPrunesNorGoesBack) {
  const MirrorSettings mirror = *with_mirror_key("verify: 1h")->mirror;
  EXPECT_FALSE(mirror.prunes_early);
  EXPECT_EQ(mirror.since.text(), "now");
  EXPECT_EQ(mirror.reserve.on_disk_of(1000), 200U);
  EXPECT_EQ(mirror.reserve.on_disk_of(std::uint64_t{1} << 40), std::uint64_t{4} << 30);
  EXPECT_EQ(with_mirror_key("reserve: 30GB")->mirror->reserve.on_disk_of(1000), 30'000'000'000U);
}

TEST(MirrorSettings, ANewFileKeepsItsStartAndPrunesEarly) {
  for (const char* since : {"recent", "now", "918300"}) {
    const auto read = with_section(
        mirror_section_text({.endpoints = {"http://127.0.0.1:1"}}, *MirrorStart::parse(since)));
    ASSERT_TRUE(read.ok()) << read.error().message;
    EXPECT_EQ(read->mirror->since.text(), since);
    EXPECT_TRUE(read->mirror->prunes_early);
  }
}

TEST(MirrorSettings, AWrongValueIsRefusedWithWhatFits) {
  for (const char* entry : {"since: 10m", "since: 0", "since: -3", "since: 99999999999999999999"}) {
    EXPECT_THAT(with_mirror_key(entry).error().message, HasSubstr("expected recent, now, or a"));
  }
  for (const char* entry : {"reserve: 10", "reserve: 10%"}) {
    EXPECT_THAT(with_mirror_key(entry).error().message, HasSubstr("expected a size from 1MiB"));
  }
}

}  // namespace
}  // namespace paxledger::config
