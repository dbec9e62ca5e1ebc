#include "operations/local_cluster/fault_record.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cmath>
#include <filesystem>
#include <fstream>

namespace paxledger::local_cluster {
namespace {

class FaultRecordTest : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove(file_); }

  const std::filesystem::path file_ = std::filesystem::temp_directory_path() /
                                      ("paxledger-faults-" + std::to_string(getpid()) + ".json");
};

TEST_F(FaultRecordTest, IsReadAsItWasWritten) {
  FaultRecord record;
  record.set_link({.from = NodeId(1), .to = NodeId(2), .drop = 0.25, .delay_ms = 50});
  record.set_link({.from = NodeId(2), .to = NodeId(1), .drop_large = 1, .above_bytes = 1400});
  record.killed = {NodeId(3)};
  ASSERT_TRUE(write_fault_record(file_, record).ok());
  const auto read = read_fault_record(file_);
  ASSERT_TRUE(read.ok());
  EXPECT_EQ(read->links, record.links);
  EXPECT_EQ(read->killed, record.killed);
  ASSERT_TRUE(write_fault_record(file_, {}).ok());
  EXPECT_FALSE(std::filesystem::exists(file_));
  EXPECT_TRUE(read_fault_record(file_)->empty());
}

TEST_F(FaultRecordTest, RefusesAnInvalidFile) {
  for (const char* text :
       {"", "[]", "{}", R"({"links": [{}], "killed": []})", R"({"links": [], "killed": [1e30]})",
        R"({"links": [], "killed": [4294967297]})"}) {
    std::ofstream(file_) << text;
    EXPECT_EQ(read_fault_record(file_).error().code, ErrorCode::damaged) << text;
  }
}

TEST_F(FaultRecordTest, HasOneFaultForEachDirection) {
  FaultRecord record;
  LinkFaultSetting fault{.from = NodeId(1), .to = NodeId(2), .drop = 0.25};
  record.set_link(fault);
  fault.block = true;
  record.set_link(fault);
  ASSERT_EQ(record.links.size(), 1u);
  EXPECT_TRUE(record.links[0].block);
  std::swap(fault.from, fault.to);
  record.set_link(fault);
  EXPECT_EQ(record.links.size(), 2u);
  record.remove_link(fault);
  EXPECT_EQ(record.links.size(), 1u);
}

// An older node refuses the keys that it does not know.
TEST(LinkFault, NamesASizeOnlyIfItHasOneAndNeverAsAPlainDrop) {
  LinkFaultSetting fault{.from = NodeId(1), .to = NodeId(2)};
  EXPECT_EQ(fault.admin_argument().find("above_bytes"), std::string::npos);
  fault.drop_large = 1;
  fault.above_bytes = 1400;
  EXPECT_NE(fault.admin_argument().find(R"("above_bytes":1400)"), std::string::npos);
  EXPECT_NE(fault.admin_argument().find(R"("drop":0.0)"), std::string::npos);
}

TEST(LinkFault, IsCheckedBeforeItIsSent) {
  const LinkFaultSetting fault{.from = NodeId(1), .to = NodeId(2)};
  EXPECT_TRUE(check(fault).ok());
  EXPECT_FALSE(check({.from = NodeId(1), .to = NodeId(1)}).ok());
  for (const double value : {-1.0, 1.5, std::nan("")}) {
    LinkFaultSetting drop = fault;
    drop.drop = value;
    EXPECT_FALSE(check(drop).ok()) << value;
  }
  LinkFaultSetting delay = fault;
  delay.delay_ms = -1;
  EXPECT_FALSE(check(delay).ok());
}

}  // namespace
}  // namespace paxledger::local_cluster
