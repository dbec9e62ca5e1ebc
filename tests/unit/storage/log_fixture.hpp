// Records and a disk for the tests of the log.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "disk/storage/log/log.hpp"
#include "disk/storage/log/log_scan.hpp"
#include "sim/disk/simulated_disk.hpp"

namespace paxledger::storage {

inline const LogPlace kLogPlace{"d/log", "d/quarantine", ClusterId(77), NodeId(2)};
inline constexpr LogOptions kSmallSegments{8192};

inline paxos::DurableRecord accept_record(std::uint64_t slot, std::uint64_t round,
                                          std::size_t bytes = 40) {
  std::string value =
      "value of slot " + std::to_string(slot) + " in round " + std::to_string(round) + " ";
  while (value.size() < bytes) value += static_cast<char>('a' + value.size() % 26);
  return paxos::AcceptRecord{
      {Epoch(1), Round(round), NodeId(1)}, Slot(slot), SharedBytes(std::move(value))};
}
inline paxos::DurableRecord promise_record(std::uint64_t round) {
  return paxos::PromiseRecord{{Epoch(1), Round(round), NodeId(3)}};
}

// As text, to compare and print it.
inline std::string described(const paxos::DurableState& state, Slot above = Slot(0)) {
  std::string text = "promised " + paxos::to_string(state.promised);
  for (const auto& [slot, accepted] : state.accepted) {
    if (slot <= above) continue;
    text += "\n  " + std::to_string(slot.value()) + " " + paxos::to_string(accepted.ballot) + " " +
            std::string(accepted.value.view());
  }
  return text;
}

inline std::unique_ptr<sim::SimulatedDisk> new_log_disk() {
  auto disk = std::make_unique<sim::SimulatedDisk>();
  EXPECT_TRUE(disk->make_directories(kLogPlace.directory).ok());
  EXPECT_TRUE(disk->make_directories(kLogPlace.quarantine).ok());
  return disk;
}

inline std::unique_ptr<Log> new_log(sim::SimulatedDisk& disk,
                                    const LogOptions& options = kSmallSegments) {
  auto log = Log::start_over(disk, kLogPlace, options);
  EXPECT_TRUE(log.ok()) << log.error().message;
  return std::move(*log);
}

inline Log::Opened open_log(Disk& disk, const LogOptions& options = kSmallSegments) {
  auto opened = Log::open(disk, kLogPlace, options);
  EXPECT_TRUE(opened.ok()) << opened.error().message;
  return std::move(*opened);
}

inline std::string segment_path(std::uint64_t first) {
  return kLogPlace.directory + "/" + segment_name(first);
}

}  // namespace paxledger::storage
