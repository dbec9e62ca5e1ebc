// The leases as a node lists them for clients.
//
//   page  := next:u64 lease*                                      str := length:u32 bytes
//   lease := id:u64 ttl_ms:u64 deadline:u64 left_ms:u64 owner:str key_count:u32 keys:str
//   keys  := { key:str }*
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/kv/leases/leases.hpp"

namespace paxledger::kv {

struct LeaseQuery {
  LeaseId first;  // leases with this id or a higher one
  std::uint32_t count_max = 1000;
  std::uint32_t keys_max = 16;  // that are named of each
  std::string keys_from;        // Lower keys are counted, but not named. Nodes know it from 0.4 on.
};

struct LeaseInfo {
  LeaseId id;
  std::uint64_t ttl_ms = 0;
  ClusterTime deadline;
  std::uint64_t left_ms = 0;  // the node's estimate
  std::string owner;          // a public key; for clients, the name of its user
  std::uint32_t key_count = 0;
  std::vector<std::string> keys;  // the first ones
};

struct LeasePage {
  std::vector<LeaseInfo> leases;
  LeaseId next;       // kNoLease: there are no further ones
  Revision revision;  // of the state; it is in the reply, not in the encoded page
};

// Adds to `work` how many leases and keys it passed. Leaves out `left_ms`.
[[nodiscard]] LeasePage list_leases(const Tree& tree, const Leases& leases, const LeaseQuery& query,
                                    std::uint64_t& work);

[[nodiscard]] std::string encode_lease_page(const LeasePage& page);
// Errors: bad_request.
[[nodiscard]] Result<LeasePage> decode_lease_page(std::string_view bytes);

}  // namespace paxledger::kv
