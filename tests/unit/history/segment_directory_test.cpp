#include <gtest/gtest.h>

#include "base/byte_reader.hpp"
#include "disk/history/checked_bytes.hpp"
#include "disk/history/segment.hpp"
#include "sim/disk/simulated_disk.hpp"

namespace paxledger::history {
namespace {

TEST(SegmentDirectory, AMalformedOneWithAValidChecksumIsRefusedEveryTime) {
  std::string directory;
  append_varint(directory, 1);                       // The directory has one page of keys,
  append_varint(directory, 0);                       // which begins with the file,
  append_varint(directory, std::uint64_t{1} << 60);  // and is far larger.
  std::string bytes;
  append_checked(bytes, directory);
  sim::SimulatedDisk disk;
  ASSERT_TRUE(disk.make_directories("history").ok());
  const auto file = disk.open(segment_path("history", Height(1)), storage::Disk::Access::create);
  ASSERT_TRUE((*file)->write_at(0, bytes).ok());

  auto segment = Segment::open(
      disk, "history", {.span = {Height(1), Height(1)}, .directory_bytes = directory.size()});
  ASSERT_TRUE(segment.ok());
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto visited = segment->visit({}, [](const KeyChange&) {});
    ASSERT_FALSE(visited.ok());
    EXPECT_EQ(visited.error().code, ErrorCode::damaged);
  }
}

}  // namespace
}  // namespace paxledger::history
