#include "etcd/api/methods.hpp"

#include <array>
#include <map>

#include "etcd/api/tables.hpp"

namespace paxledger::etcd {
namespace {

// The lines of each message, by its name.
using Descriptions = std::map<std::string, std::string, std::less<>>;

template <class Message>
std::string_view describe_message(Descriptions& all);

template <class T>
std::string describe_type(Descriptions& all, const Field& field) {
  if constexpr (Is<T, bool>) {
    return "bool";
  } else if constexpr (std::is_enum_v<T>) {
    return "enum";
  } else if constexpr (IsNumber<T>) {
    return (std::is_signed_v<T> ? "int" : "uint") + std::to_string(8 * sizeof(T));
  } else if constexpr (Is<T, std::string>) {
    return field.form == Field::text ? "string" : "bytes";
  } else if constexpr (Is<T, EncodedEvent>) {
    return describe_type<Event>(all, field);
  } else if constexpr (IsRepeated<T>) {
    return describe_type<typename T::value_type>(all, field) + " repeated";
  } else if constexpr (IsOptional<T>) {
    return describe_type<typename T::value_type>(all, field);
  } else if constexpr (IsChoice<T>) {
    return describe_type<typename T::Alternative>(all, field);
  } else {
    return std::string(describe_message<T>(all));
  }
}

void describe_field(std::string& out, std::string_view message, const Field& field,
                    const std::string& type) {
  out.append(message).append(" ").append(std::to_string(field.number));
  out.append(" ").append(field.name).append(" ").append(type).append("\n");
}

template <class Message>
std::string_view describe_message(Descriptions& all) {
  const Message message{};
  const std::string_view name = fields(message, [](const Field&, const auto&) {});
  if (all.contains(name)) return name;
  std::string& lines = all[std::string(name)];
  fields(message, [&]<class T>(const Field& field, const T&) {
    describe_field(lines, name, field, describe_type<T>(all, field));
  });
  return name;
}

struct Rpc {
  Method method;
  std::string_view path;
  Request (*empty_request)();
  std::string_view (*describe_request)(Descriptions&);
  std::string_view (*describe_response)(Descriptions&);
};

template <class In, class Out>
constexpr Rpc rpc(Method method, std::string_view path) {
  return {method, path, [] { return Request(std::in_place_type<In>); }, describe_message<In>,
          describe_message<Out>};
}

constexpr std::array<Rpc, kMethodCount> kRpcs = {
    rpc<RangeRequest, RangeResponse>(Method::range, "/etcdserverpb.KV/Range"),
    rpc<RangeRequest, RangeStreamResponse>(Method::range_stream, "/etcdserverpb.KV/RangeStream"),
    rpc<PutRequest, PutResponse>(Method::put, "/etcdserverpb.KV/Put"),
    rpc<DeleteRangeRequest, DeleteRangeResponse>(Method::delete_range,
                                                 "/etcdserverpb.KV/DeleteRange"),
    rpc<TxnRequest, TxnResponse>(Method::txn, "/etcdserverpb.KV/Txn"),
    rpc<CompactionRequest, CompactionResponse>(Method::compact, "/etcdserverpb.KV/Compact"),
    rpc<WatchRequest, WatchResponse>(Method::watch, "/etcdserverpb.Watch/Watch"),
    rpc<LeaseGrantRequest, LeaseGrantResponse>(Method::lease_grant,
                                               "/etcdserverpb.Lease/LeaseGrant"),
    rpc<LeaseRevokeRequest, LeaseRevokeResponse>(Method::lease_revoke,
                                                 "/etcdserverpb.Lease/LeaseRevoke"),
    rpc<LeaseKeepAliveRequest, LeaseKeepAliveResponse>(Method::lease_keep_alive,
                                                       "/etcdserverpb.Lease/LeaseKeepAlive"),
    rpc<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse>(Method::lease_time_to_live,
                                                         "/etcdserverpb.Lease/LeaseTimeToLive"),
    rpc<LeaseLeasesRequest, LeaseLeasesResponse>(Method::lease_leases,
                                                 "/etcdserverpb.Lease/LeaseLeases"),
    rpc<StatusRequest, StatusResponse>(Method::status, "/etcdserverpb.Maintenance/Status"),
    rpc<AlarmRequest, AlarmResponse>(Method::alarm, "/etcdserverpb.Maintenance/Alarm"),
    rpc<DefragmentRequest, DefragmentResponse>(Method::defragment,
                                               "/etcdserverpb.Maintenance/Defragment"),
    rpc<MemberListRequest, MemberListResponse>(Method::member_list,
                                               "/etcdserverpb.Cluster/MemberList"),
    rpc<AuthStatusRequest, AuthStatusResponse>(Method::auth_status,
                                               "/etcdserverpb.Auth/AuthStatus"),
    rpc<AuthenticateRequest, AuthenticateResponse>(Method::authenticate,
                                                   "/etcdserverpb.Auth/Authenticate"),
    rpc<HashRequest, HashResponse>(Method::hash, "/etcdserverpb.Maintenance/Hash"),
    rpc<HashKVRequest, HashKVResponse>(Method::hash_kv, "/etcdserverpb.Maintenance/HashKV"),
    rpc<SnapshotRequest, SnapshotResponse>(Method::snapshot, "/etcdserverpb.Maintenance/Snapshot"),
    rpc<AuthEnableRequest, HeaderResponse>(Method::auth_enable, "/etcdserverpb.Auth/AuthEnable"),
    rpc<AuthDisableRequest, HeaderResponse>(Method::auth_disable, "/etcdserverpb.Auth/AuthDisable"),
    rpc<AuthUserAddRequest, HeaderResponse>(Method::user_add, "/etcdserverpb.Auth/UserAdd"),
    rpc<AuthUserGetRequest, AuthUserGetResponse>(Method::user_get, "/etcdserverpb.Auth/UserGet"),
    rpc<AuthUserListRequest, AuthUserListResponse>(Method::user_list,
                                                   "/etcdserverpb.Auth/UserList"),
    rpc<AuthUserDeleteRequest, HeaderResponse>(Method::user_delete,
                                               "/etcdserverpb.Auth/UserDelete"),
    rpc<AuthUserChangePasswordRequest, HeaderResponse>(Method::user_change_password,
                                                       "/etcdserverpb.Auth/UserChangePassword"),
    rpc<AuthUserGrantRoleRequest, HeaderResponse>(Method::user_grant_role,
                                                  "/etcdserverpb.Auth/UserGrantRole"),
    rpc<AuthUserRevokeRoleRequest, HeaderResponse>(Method::user_revoke_role,
                                                   "/etcdserverpb.Auth/UserRevokeRole"),
    rpc<AuthRoleAddRequest, HeaderResponse>(Method::role_add, "/etcdserverpb.Auth/RoleAdd"),
    rpc<AuthRoleGetRequest, AuthRoleGetResponse>(Method::role_get, "/etcdserverpb.Auth/RoleGet"),
    rpc<AuthRoleListRequest, AuthRoleListResponse>(Method::role_list,
                                                   "/etcdserverpb.Auth/RoleList"),
    rpc<AuthRoleDeleteRequest, HeaderResponse>(Method::role_delete,
                                               "/etcdserverpb.Auth/RoleDelete"),
    rpc<AuthRoleGrantPermissionRequest, HeaderResponse>(Method::role_grant_permission,
                                                        "/etcdserverpb.Auth/RoleGrantPermission"),
    rpc<AuthRoleRevokePermissionRequest, HeaderResponse>(Method::role_revoke_permission,
                                                         "/etcdserverpb.Auth/RoleRevokePermission"),
    rpc<LockRequest, LockResponse>(Method::lock, "/v3lockpb.Lock/Lock"),
    rpc<UnlockRequest, HeaderResponse>(Method::unlock, "/v3lockpb.Lock/Unlock"),
    rpc<CampaignRequest, CampaignResponse>(Method::campaign, "/v3electionpb.Election/Campaign"),
    rpc<ProclaimRequest, HeaderResponse>(Method::proclaim, "/v3electionpb.Election/Proclaim"),
    rpc<ResignRequest, HeaderResponse>(Method::resign, "/v3electionpb.Election/Resign"),
    rpc<LeaderRequest, LeaderResponse>(Method::leader, "/v3electionpb.Election/Leader"),
    rpc<LeaderRequest, LeaderResponse>(Method::observe, "/v3electionpb.Election/Observe"),
    rpc<MoveLeaderRequest, HeaderResponse>(Method::move_leader,
                                           "/etcdserverpb.Maintenance/MoveLeader"),
    rpc<HealthCheckRequest, HealthCheckResponse>(Method::health_check,
                                                 "/grpc.health.v1.Health/Check"),
    rpc<HealthCheckRequest, HealthCheckResponse>(Method::health_watch,
                                                 "/grpc.health.v1.Health/Watch"),
};

constexpr bool rpcs_are_in_order() {
  for (std::size_t i = 0; i < kRpcs.size(); ++i) {
    if (static_cast<std::size_t>(kRpcs[i].method) != i) return false;
  }
  return true;
}
static_assert(rpcs_are_in_order());

}  // namespace

std::string_view grpc_path(Method method) {
  return kRpcs[static_cast<std::size_t>(method)].path;
}

Request empty_request(Method method) {
  return kRpcs[static_cast<std::size_t>(method)].empty_request();
}

std::string describe_api() {
  std::string text;
  Descriptions messages;
  for (const Rpc& each : kRpcs) {
    const std::string_view request = each.describe_request(messages);
    std::string response(each.describe_response(messages));
    if (response.empty()) {
      response.append(request.substr(0, request.rfind("Request"))).append("Response");
      messages[response] = response + messages.extract("").mapped();
    }
    text.append("rpc ").append(each.path).append(" ").append(request);
    text.append(" ").append(response).append("\n");
  }
  for (const auto& [name, lines] : messages) text += lines;
  return text;
}

}  // namespace paxledger::etcd
