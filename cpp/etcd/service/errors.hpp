// etcd's errors. Its clients tell them apart by their exact texts.
#pragma once

#include <cstdint>

#include "base/result.hpp"
#include "etcd/api/status.hpp"

namespace paxledger::etcd {

enum class Refusal : std::uint8_t {
  empty_key,
  key_not_found,
  value_provided,
  lease_provided,
  duplicate_key,
  too_many_operations,
  request_too_large,
  invalid_sort,
  compacted,
  future_revision,
  lease_ttl,
  lease_not_found,
  lease_exists,
  auth_disabled,
  no_leader,
  timed_out,
  too_many_requests,
  no_space,
  permission_denied,
  // Of the front alone.
  stream_sorted,
  stream_filtered,
  alarm_raised,
  no_memory,
};

[[nodiscard]] Error refuse(Refusal refusal);
// Of an error of refuse(), or of the client.
[[nodiscard]] Status status_of(const Error& error);

}  // namespace paxledger::etcd
