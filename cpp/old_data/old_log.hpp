// Reads a write-ahead log of format 1. Sectors, frames, trims and seals are those of
// disk/storage/log/log_format.hpp, and so are the rules that tell a torn tail from damage.
//
//   segment header payload := 1:u16 origin:u8 0:u8 node:u32 cluster:u64 segment_bytes:u64
//                             begin:u64 complete_above:u64 blocks_through:u64 records
//   record := 1:u8 round:u64 node:u32                      promise
//           | 2:u8 round:u64 node:u32 slot:u64 batch       accept
//           | 3:u8 node:u32 generation:u32                 earlier votes of that node are void
//           | 4:u8 through:u64 open:u8                     abstain
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "disk/storage/disk/disk.hpp"

namespace paxledger::old_data {

struct OldAcceptance {
  std::pair<Round, NodeId> ballot;
  SharedBytes batch;
};

struct OldLog {
  std::map<Slot, OldAcceptance> accepted;
  std::map<NodeId, std::uint32_t> generations;  // how often each node had lost its log
  // After it lost its log, a node may have forgotten votes up to this slot; or up to any.
  Slot abstains_through;
  bool abstains_without_bound = false;
  Slot complete_above;    // acceptances up to here may be trimmed
  Height blocks_through;  // were synced
};

// Keeps only the acceptances above a slot. Changes nothing. Errors: damaged, io.
[[nodiscard]] Result<OldLog> read_old_log(storage::Disk& disk, const std::string& directory,
                                          ClusterId cluster, NodeId node, Slot above);

}  // namespace paxledger::old_data
