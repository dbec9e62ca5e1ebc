// The records of the write-ahead log as bytes.
//
//   record     := kind:u8 body
//   promise    := kind=1 ballot
//   accept     := kind=2 ballot slot:u64 value:bytes                  (to the end of the record)
//   ballot     := epoch:u32 round:u64 node:u32
//
// All integers are little-endian. The caller stores the length and a checksum.
#pragma once

#include <string>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "core/paxos/records.hpp"

namespace paxledger::wire {

void append_log_record(std::string& out, const paxos::DurableRecord& record);

// The value of an accept is a slice of `data`. Errors: damaged.
[[nodiscard]] Result<paxos::DurableRecord> decode_log_record(const SharedBytes& data);

// About the size of the encoded record.
[[nodiscard]] std::size_t log_record_bytes(const paxos::DurableRecord& record);

}  // namespace paxledger::wire
