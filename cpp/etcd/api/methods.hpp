// The methods of etcd's API that the front serves.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "etcd/api/messages.hpp"

namespace paxledger::etcd {

enum class Method : std::uint8_t {
  range,
  range_stream,
  put,
  delete_range,
  txn,
  compact,
  watch,
  lease_grant,
  lease_revoke,
  lease_keep_alive,
  lease_time_to_live,
  lease_leases,
  status,
  alarm,
  defragment,
  member_list,
  auth_status,
  authenticate,
  hash,
  hash_kv,
  snapshot,
  auth_enable,
  auth_disable,
  user_add,
  user_get,
  user_list,
  user_delete,
  user_change_password,
  user_grant_role,
  user_revoke_role,
  role_add,
  role_get,
  role_list,
  role_delete,
  role_grant_permission,
  role_revoke_permission,
  lock,
  unlock,
  campaign,
  proclaim,
  resign,
  leader,
  observe,
  move_leader,
  health_check,
  health_watch,
};
inline constexpr std::size_t kMethodCount = static_cast<std::size_t>(Method::health_watch) + 1;

[[nodiscard]] constexpr bool streams_requests(Method method) {
  return method == Method::watch || method == Method::lease_keep_alive;
}
[[nodiscard]] constexpr bool streams_responses(Method method) {
  return streams_requests(method) || method == Method::range_stream || method == Method::snapshot ||
         method == Method::observe || method == Method::health_watch;
}
// Returns whether a call may stay open for as long as its client likes.
[[nodiscard]] constexpr bool lasts(Method method) {
  return streams_requests(method) || method == Method::lock || method == Method::campaign ||
         method == Method::observe || method == Method::health_watch;
}

// Returns whether the call waits until other clients have given up a lock or a leadership.
[[nodiscard]] constexpr bool waits_for_turn(Method method) {
  return method == Method::lock || method == Method::campaign;
}

// Returns a path such as "/etcdserverpb.KV/Range".
[[nodiscard]] std::string_view grpc_path(Method method);

// Returns the method's request, with all fields at their defaults.
[[nodiscard]] Request empty_request(Method method);

// The tables of the codecs as text, to compare them with etcd's descriptors:
//
//   rpc /etcdserverpb.KV/Range etcdserverpb.RangeRequest etcdserverpb.RangeResponse
//   etcdserverpb.RangeRequest 5 sort_order enum
//   etcdserverpb.RangeResponse 2 kvs mvccpb.KeyValue repeated
[[nodiscard]] std::string describe_api();

}  // namespace paxledger::etcd
