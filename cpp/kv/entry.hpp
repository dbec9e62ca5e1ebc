// A key with its value, as the tree, proofs and snapshots hold it.
//
//   entry := head value_length:u32 value
//   head  := key_length:u32 key created:u64 revision:u64 version:u64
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

  bool operator==(const Entry&) const = default;

  [[nodiscard]] std::size_t encoded_size() const { return 32 + key.size() + value.size(); }
};

// An entry as scans return it.
struct ScanItem {
  SharedBytes key;
  SharedBytes value;
  Revision revision;
  // Both 0 if the node has a program that does not tell them.
  Revision created;
  std::uint64_t version = 0;
};

inline void append_entry_head(std::string& out, const Entry& entry) {
  append_sized(out, entry.key);
  append_le(out, entry.created.value());
  append_le(out, entry.revision.value());
  append_le(out, entry.version);
}

inline void append_entry(std::string& out, const Entry& entry) {
  append_entry_head(out, entry);
  append_sized(out, entry.value);
}

inline Entry read_entry_head(ByteReader& in) {
  return {in.sized(), {}, in.id<Revision>(), in.id<Revision>(), in.number<std::uint64_t>()};
}

inline Entry read_entry(ByteReader& in) {
  Entry entry = read_entry_head(in);
  entry.value = in.sized();
  return entry;
}

}  // namespace paxledger::kv
