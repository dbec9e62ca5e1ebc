#include "etcd/api/methods.hpp"

#include <array>
#include <map>

#include "etcd/api/tables.hpp"

namespace paxledger::etcd {
namespace {

// The lines of each message, by its name.
using Descriptions = std::map<std::string_view, std::string>;

template <class Message>
std::string_view describe_message(Descriptions& all);

template <class T>
std::string describe_type(Descriptions& all, const Field& field) {
  if constexpr (Is<T, bool>) {
    return "bool";
  } else if constexpr (std::is_enum_v<T>) {
    return "enum";
  } else if constexpr (IsNumber<T>) {
    return std::is_signed_v<T> ? "int64" : "uint64";
  } else if constexpr (Is<T, std::string>) {
    return field.form == Field::text ? "string" : "bytes";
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
  std::string& lines = all[name];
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
    text.append("rpc ").append(each.path).append(" ").append(each.describe_request(messages));
    text.append(" ").append(each.describe_response(messages)).append("\n");
  }
  for (const auto& [name, lines] : messages) text += lines;
  return text;
}

}  // namespace paxledger::etcd
