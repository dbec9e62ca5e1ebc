// A key with its value, as the tree, proofs and snapshots hold it.
//
//   entry := head [ lease:u64 ] value_length:u32 value
//   head  := key_length:u32 key created:u64 revision:u64 version:u64
//
// 2^63 is added to the version of an entry with a lease.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/byte_reader.hpp"
#include "base/ids.hpp"

namespace paxledger::kv {

// Does not own its bytes.
struct Entry {
  std::string_view key;
  std::string_view value;
  Revision created;           // of the first write since the key was absent
  Revision revision;          // of the last write
  std::uint64_t version = 0;  // the number of these writes
  LeaseId lease;

  bool operator==(const Entry&) const = default;

  // Whether writes can have led to these numbers.
  [[nodiscard]] bool is_plausible() const {
    return created > Revision(0) && created <= revision && version > 0 &&
           version < std::uint64_t{1} << 62 && (version > 1 || created == revision);
  }

  [[nodiscard]] std::size_t encoded_size() const {
    return (lease == kNoLease ? 32 : 40) + key.size() + value.size();
  }
};

// An entry as scans return it.
struct ScanItem {
  SharedBytes key;
  SharedBytes value;
  Revision revision;
  // Both 0 if the node has a program that does not tell them.
  Revision created;
  std::uint64_t version = 0;
  LeaseId lease;
};

inline constexpr std::uint64_t kHasLease = std::uint64_t{1} << 63;

inline void append_entry_head(std::string& out, const Entry& entry) {
  append_sized(out, entry.key);
  append_le(out, entry.created.value());
  append_le(out, entry.revision.value());
  append_le(out, entry.version | (entry.lease == kNoLease ? 0 : kHasLease));
}

inline void append_entry(std::string& out, const Entry& entry) {
  append_entry_head(out, entry);
  if (entry.lease != kNoLease) append_le(out, entry.lease.value());
  append_sized(out, entry.value);
}

// The head says only whether there is a lease. If so, its id is 1 here.
inline Entry read_entry_head(ByteReader& in) {
  Entry entry{in.sized(), {}, in.id<Revision>(), in.id<Revision>(), in.number<std::uint64_t>()};
  entry.lease = LeaseId(entry.version / kHasLease);
  entry.version %= kHasLease;
  return entry;
}

inline void read_entry_tail(ByteReader& in, Entry& entry) {
  if (entry.lease != kNoLease) {
    entry.lease = in.id<LeaseId>();
    if (entry.lease == kNoLease) in.fail();
  }
  entry.value = in.sized();
}

inline Entry read_entry(ByteReader& in) {
  Entry entry = read_entry_head(in);
  read_entry_tail(in, entry);
  return entry;
}

}  // namespace paxledger::kv
