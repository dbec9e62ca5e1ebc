#include "tools/cli/history/export_file.hpp"

#include <gtest/gtest.h>

#include <sstream>
#include <string>
#include <vector>

#include "core/engine/state/applied_state.hpp"
#include "core/ledger/chain.hpp"

namespace paxledger::cli {
namespace {

// The lines of an export of three blocks.
std::vector<std::string> lines() {
  std::stringstream file;
  write_export_header(file, "demo", Height(1), Height(3));
  ledger::Chain chain(ledger::cluster_id("demo"));
  for (int i = 0; i < 3; ++i) {
    write_export_block(file, chain.extend(SharedBytes(), {}, {Timestamp(1'000'000)}, 0, 0));
  }
  std::vector<std::string> lines;
  for (std::string line; std::getline(file, line);) lines.push_back(line + "\n");
  return lines;
}

ExportSummary verify(const std::string& text) {
  std::istringstream in(text);
  const auto summary = verify_export(in);
  EXPECT_TRUE(summary.ok());
  return *summary;
}

TEST(Export, IsVerifiedUpToItsHead) {
  const auto l = lines();
  const ExportSummary summary = verify(l[0] + l[1] + l[2] + l[3]);
  EXPECT_EQ(summary.problem, "");
  EXPECT_EQ(summary.height, Height(3));
}

TEST(Export, OfANewerClusterVersionIsRefusedAndNotCalledDamaged) {
  const std::vector<SharedBytes> commands{
      kv::leader_command(kv::RaiseVersion{kv::kVersionMax.next()})};
  const auto batch = engine::decode_batch(engine::encode_batch({}, 0, commands));
  engine::AppliedState state(ledger::cluster_id("demo"));
  std::stringstream file;
  write_export_header(file, "demo", Height(1), Height(1));
  write_export_block(file, state.apply_batch(*batch).block);
  const auto summary = verify_export(file);
  ASSERT_FALSE(summary.ok());
  EXPECT_EQ(summary.error().code, ErrorCode::configuration);
}

TEST(Export, WithAVersionBeyondAllIntegersHasNoHeader) {
  EXPECT_EQ(verify(R"({"paxledger_chain": 1e105, "cluster": "demo"})").problem,
            "line 1: not the header of an export");
}

TEST(Export, ThatWasInterruptedIsRefused) {
  const auto l = lines();
  EXPECT_EQ(verify(l[0] + l[1] + l[2]).problem,
            "the file ends with block 2, but its header says 3");
}

TEST(Export, AChangeOfAnyByteOfABlockIsFound) {
  const auto l = lines();
  const std::size_t begin = l[2].find("\"bytes\":\"") + 9;
  for (std::size_t i = begin; i < l[2].rfind('"'); ++i) {
    std::string bad = l[2];
    bad[i] = bad[i] == '5' ? '6' : '5';
    const ExportSummary summary = verify(l[0] + l[1] + bad);
    EXPECT_TRUE(summary.problem.starts_with("line 3: ")) << "at " << i << summary.problem;
    EXPECT_EQ(summary.height, Height(1));
  }
}

TEST(Export, WhatPeopleReadIsWhatTheBlockSays) {
  const auto l = lines();
  for (const char* field : {"\"height\":", "\"time\":\"", "\"previous\":\"", "\"kind\":\""}) {
    std::string bad = l[2];
    char& changed = bad[bad.find(field) + std::string(field).size()];
    changed = changed == '7' ? '8' : '7';
    EXPECT_TRUE(verify(l[0] + l[1] + bad).problem.ends_with("does not match `bytes`")) << field;
  }
}

TEST(Export, MissingAndSwappedBlocksAreFound) {
  const auto l = lines();
  for (const std::string& text : {std::string(), l[1], l[0] + l[2], l[0] + l[1] + l[3],
                                  l[0] + l[2] + l[1], l[0] + l[1] + l[2] + l[3].substr(0, 50)}) {
    EXPECT_NE(verify(text).problem, "") << text;
  }
}

}  // namespace
}  // namespace paxledger::cli
