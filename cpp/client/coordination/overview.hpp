// The leases and locks of a cluster, as the command line and the console show them.
// Calls without a callback block.
#pragma once

#include <string>
#include <vector>

#include "client/transport/client.hpp"

namespace paxledger::client {

// Lists the leases of this user. An administrator gets the leases of all users.
void list_leases(Client& client, const CallOptions& call, const Done<kv::LeasePage>& done);

// The first keys of a range, and the number of all keys in it.
struct FirstKeys {
  std::vector<kv::ScanItem> items;
  std::uint64_t count = 0;
};
[[nodiscard]] Result<FirstKeys> first_keys(Client& client, const kv::KeyRange& range,
                                           std::uint32_t limit, bool keys_only = false,
                                           const CallOptions& call = {});

struct LockStatus {
  std::optional<kv::ScanItem> holder;
  std::uint64_t waiting = 0;
  std::vector<kv::ScanItem> next;  // the first of the waiting clients
};
[[nodiscard]] Result<LockStatus> lock_status(Client& client, std::string_view name,
                                             std::uint32_t next_max = 0);

// Returns the name under which people see this process: "host:pid" as a JSON string.
[[nodiscard]] std::string own_name(const Host& host);

}  // namespace paxledger::client
