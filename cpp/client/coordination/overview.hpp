// The leases, locks and topics of a cluster, as the command line and the console show them.
// Calls without a callback block.
#pragma once

#include <string>
#include <vector>

#include "client/transport/client.hpp"
#include "recipes/topic.hpp"

namespace paxledger::client {

// Those of this user, after the ones in `found`; for an administrator, all.
void list_leases(Client& client, const CallOptions& call, const Done<kv::LeasePage>& done,
                 kv::LeasePage found = {});

struct LockStatus {
  std::optional<kv::ScanItem> holder;
  std::uint64_t waiting = 0;
  std::vector<kv::ScanItem> next;  // the first of those
};
[[nodiscard]] Result<LockStatus> lock_status(Client& client, std::string_view name,
                                             std::uint32_t next_max = 0);

struct GroupStatus {
  std::string name;
  std::uint64_t backlog = 0;  // messages that were not given out yet
  std::uint64_t open = 0;     // given out, and not acknowledged
};
struct TopicStatus {
  std::uint64_t messages = 0;
  recipes::Retention retention;
  std::vector<GroupStatus> groups;
};
[[nodiscard]] Result<TopicStatus> topic_status(Client& client, std::string_view name,
                                               std::size_t groups_max = SIZE_MAX);

// The names of topics, from the keys. It stops after `keys_max` other keys, or `count_max` topics.
struct TopicNames {
  std::vector<std::string> names;
  bool is_complete = true;
};
[[nodiscard]] Result<TopicNames> find_topics(Client& client, const std::string& prefix,
                                             std::size_t count_max, std::size_t keys_max);

// Who this process is, for people: "host:pid" as a JSON string.
[[nodiscard]] std::string own_name();

}  // namespace paxledger::client
