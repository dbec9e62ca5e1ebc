// The revision below which clients of etcd may not read or watch (docs/guide/etcd.md). It is a mark
// that their fronts respect: no node drops anything for it.
//
// In the tree:  kCompactionPrefix        →  revision:u64    for everybody
//               kCompactionPrefix owner  →  revision:u64    for a user with a prefix, as well
#pragma once

#include <string>
#include <string_view>

#include "base/byte_reader.hpp"
#include "base/ids.hpp"

namespace paxledger::kv {

inline constexpr std::string_view kCompactionPrefix = "\xffpaxledger/state/compacted/";

// `owner`: a public key, or empty.
[[nodiscard]] inline std::string compaction_key(std::string_view owner) {
  return std::string(kCompactionPrefix).append(owner);
}

// 0 of an absent entry.
[[nodiscard]] inline Revision parse_compaction(std::string_view value) {
  return ByteReader(value).id<Revision>();
}

}  // namespace paxledger::kv
