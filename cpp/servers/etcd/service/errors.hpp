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
  corrupt,
  user_empty,
  role_empty,
  login_failed,
  invalid_token,
  invalid_management,
  permission_not_given,
  no_root_user,
  no_root_role,
  user_exists,
  user_not_found,
  role_exists,
  role_not_found,
  role_not_granted,
  permission_not_granted,
  no_password,
  long_password,
  lock_lost,
  nobody_elected,
  not_elected,
  leader_not_given,
  unknown_service,
  bad_transferee,
  // Only the front has the following errors.
  stream_sorted,
  stream_filtered,
  alarm_raised,
  no_memory,
};

[[nodiscard]] Error refuse(Refusal refusal);
// Returns whether the error comes from the cluster's condition, so that a retry may succeed.
[[nodiscard]] bool is_outage(const Error& error);
// Converts an error of refuse() or of the client into the status that etcd would send.
[[nodiscard]] Status status_of(const Error& error);

}  // namespace paxledger::etcd
