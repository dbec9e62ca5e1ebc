#include "servers/etcd/server/routes.hpp"

#include <algorithm>
#include <optional>
#include <string_view>

#include "base/bytes.hpp"
#include "base/text.hpp"
#include "network/net/addresses/foreign_host.hpp"

namespace paxledger::etcd {
namespace {

// JSON paths follow /v3/ or /v3beta/.
struct JsonRoute {
  std::string_view path;
  Method method;
};
constexpr JsonRoute kJsonRoutes[] = {
    {"kv/range", Method::range},
    {"kv/put", Method::put},
    {"kv/deleterange", Method::delete_range},
    {"kv/txn", Method::txn},
    {"kv/compaction", Method::compact},
    {"watch", Method::watch},
    {"lease/grant", Method::lease_grant},
    {"lease/revoke", Method::lease_revoke},
    {"kv/lease/revoke", Method::lease_revoke},
    {"lease/keepalive", Method::lease_keep_alive},
    {"lease/timetolive", Method::lease_time_to_live},
    {"kv/lease/timetolive", Method::lease_time_to_live},
    {"lease/leases", Method::lease_leases},
    {"kv/lease/leases", Method::lease_leases},
    {"maintenance/status", Method::status},
    {"maintenance/alarm", Method::alarm},
    {"maintenance/defragment", Method::defragment},
    {"maintenance/transfer-leadership", Method::move_leader},
    {"cluster/member/list", Method::member_list},
    {"auth/status", Method::auth_status},
    {"auth/authenticate", Method::authenticate},
    {"maintenance/hash", Method::hash},
    {"maintenance/hashkv", Method::hash_kv},
    {"maintenance/snapshot", Method::snapshot},
    {"auth/enable", Method::auth_enable},
    {"auth/disable", Method::auth_disable},
    {"auth/user/add", Method::user_add},
    {"auth/user/get", Method::user_get},
    {"auth/user/list", Method::user_list},
    {"auth/user/delete", Method::user_delete},
    {"auth/user/changepw", Method::user_change_password},
    {"auth/user/grant", Method::user_grant_role},
    {"auth/user/revoke", Method::user_revoke_role},
    {"auth/role/add", Method::role_add},
    {"auth/role/get", Method::role_get},
    {"auth/role/list", Method::role_list},
    {"auth/role/delete", Method::role_delete},
    {"auth/role/grant", Method::role_grant_permission},
    {"auth/role/revoke", Method::role_revoke_permission},
    {"lock/lock", Method::lock},
    {"lock/unlock", Method::unlock},
    {"election/campaign", Method::campaign},
    {"election/proclaim", Method::proclaim},
    {"election/resign", Method::resign},
    {"election/leader", Method::leader},
    {"election/observe", Method::observe},
};

struct Unserved {
  std::string_view grpc_path;
  std::string_view json_path;
  std::string_view advice;
};
constexpr Unserved kUnserved[] = {
    {"/etcdserverpb.Cluster/MemberAdd", "cluster/member/add", "use `paxledger member add`"},
    {"/etcdserverpb.Cluster/MemberPromote", "cluster/member/promote", "use `paxledger member add`"},
    {"/etcdserverpb.Cluster/MemberRemove", "cluster/member/remove",
     "use `paxledger member remove`"},
    {"/etcdserverpb.Cluster/MemberUpdate", "cluster/member/update", "use `paxledger member move`"},
    {"/etcdserverpb.Maintenance/Downgrade", "maintenance/downgrade",
     "`paxledger status` shows the versions of the nodes"},
};

Route refusal(Code code, std::string message) {
  return {.status = {code, std::move(message)}};
}

Route unserved(const Unserved& rpc) {
  const std::string name(rpc.grpc_path.substr(rpc.grpc_path.rfind('/') + 1));
  return refusal(Code::unimplemented,
                 "paxledger: " + name + " is not supported: " + std::string(rpc.advice));
}

Route grpc_route(std::string_view path) {
  for (std::size_t i = 0; i < kMethodCount; ++i) {
    const auto method = static_cast<Method>(i);
    if (path == grpc_path(method)) return {Route::Kind::call, method};
  }
  for (const Unserved& rpc : kUnserved) {
    if (path == rpc.grpc_path) return unserved(rpc);
  }

  const std::size_t slash = path.rfind('/');
  if (slash == 0 || slash == std::string_view::npos) {
    return refusal(Code::unimplemented, "malformed method name: \"" + printable(path) + '"');
  }
  const std::string service = printable(path.substr(1, slash - 1));
  for (std::size_t i = 0; i < kMethodCount; ++i) {
    if (grpc_path(static_cast<Method>(i)).starts_with(path.substr(0, slash + 1))) {
      return refusal(Code::unimplemented, "unknown method " + printable(path.substr(slash + 1)) +
                                              " for service " + service);
    }
  }
  return refusal(Code::unimplemented, "unknown service " + service);
}

Route json_route(std::string_view path, bool is_post) {
  for (const JsonRoute& each : kJsonRoutes) {
    if (path != each.path) continue;
    if (!is_post) return refusal(Code::unimplemented, "Method Not Allowed");
    return {Route::Kind::call, each.method};
  }
  for (const Unserved& rpc : kUnserved) {
    if (path == rpc.json_path) return unserved(rpc);
  }
  return refusal(Code::not_found, "Not Found");
}

Route http_route(std::string_view path, bool is_post, bool serves_json) {
  for (const std::string_view prefix : {"/v3/", "/v3beta/"}) {
    if (!path.starts_with(prefix)) continue;
    if (!serves_json) return refusal(Code::not_found, "paxledger: --enable-grpc-gateway is false");
    return json_route(path.substr(prefix.size()), is_post);
  }
  if (path == "/version") return {Route::Kind::version};
  return {Route::Kind::page};
}

// Returns what to do instead if a request in plain HTTP may not name this host, or else nothing.
std::string_view advice_for_host(std::string_view authority, const ServerOptions& options,
                                 const Listener& listener) {
  const std::vector<std::string>& hosts = options.allowed_hosts;
  if (hosts.empty() || std::ranges::count(hosts, std::string_view("*")) != 0) {
    const bool is_allowed =
        options.is_insecure || !net::is_foreign_host(authority, listener.address.host);
    return is_allowed ? "" : "use localhost or an IP address";
  }
  const auto address = net::parse_address(authority, 80);
  const auto is_named = [&address](const std::string& host) {
    return lower_ascii(host) == address->host;
  };
  return address && std::ranges::any_of(hosts, is_named) ? "" : "use one of --host-whitelist";
}

// `paxledger status` reads it.
Route refused_users_page(const net::LocalGuard& guard) {
  Route page{.kind = Route::Kind::refused_users};
  for (const std::string& user : guard.refused_users()) page.text.append(user).append("\n");
  return page;
}

std::optional<Route> refusal_of_host(const RequestHead& head, const ServerOptions& options,
                                     const Listener& listener) {
  const std::string_view advice =
      listener.has_tls ? "" : advice_for_host(head.authority, options, listener);
  if (advice.empty()) return std::nullopt;
  return refusal(Code::permission_denied, "paxledger: the host name " + printable(head.authority) +
                                              " is refused without TLS; " + std::string(advice));
}

}  // namespace

bool is_health_probe(const RequestHead& head) {
  const std::string_view target = head.path;
  if (head.is_grpc) return target.starts_with("/grpc.health.v1.Health/");
  const std::string_view first_part = target.substr(0, target.find_first_of("/?", 1));
  return first_part == "/health" || first_part == "/livez" || first_part == "/readyz";
}

Route route(const RequestHead& head, const ServerOptions& options, const Listener& listener) {
  if (head.bytes > options.limits.header_bytes) {
    return refusal(Code::resource_exhausted, "paxledger: the headers have more than " +
                                                 std::to_string(options.limits.header_bytes) +
                                                 " bytes");
  }
  // The front serves no pages, so every origin is another one.
  if (head.has_origin) {
    return refusal(Code::permission_denied, "paxledger: requests of web pages are refused");
  }
  if (head.has_bad_timeout) return refusal(Code::invalid_argument, "malformed grpc-timeout");
  if (listener.is_for_metrics) {
    if (head.is_grpc)
      return refusal(Code::unimplemented, "paxledger: this port serves only metrics");
    // Off loopback, this port is open to all, and Prometheus may use any name for it.
    if (!listener.guard || is_health_probe(head)) return {Route::Kind::page};
    return refusal_of_host(head, options, listener).value_or(Route{Route::Kind::page});
  }
  if (head.is_grpc && !listener.serves_grpc)
    return refusal(Code::unimplemented, "paxledger: this port serves no gRPC");
  if (!head.is_grpc && !listener.serves_http)
    return refusal(Code::not_found, "paxledger: this port serves only gRPC");
  // Browsers speak HTTP/2 only over TLS, where the certificate must match the name.
  if (head.is_grpc) return grpc_route(head.path);
  if (auto refused = refusal_of_host(head, options, listener)) return std::move(*refused);
  const std::string_view target = head.path;
  if (target == "/refused-users" && listener.guard) return refused_users_page(*listener.guard);
  return http_route(target.substr(0, target.find('?')), head.method == "POST", options.serves_json);
}

}  // namespace paxledger::etcd
