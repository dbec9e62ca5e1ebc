#include "servers/etcd/service/calls.hpp"

#include "base/try.hpp"
#include "servers/etcd/auth/accounts.hpp"
#include "servers/etcd/auth/admission.hpp"
#include "servers/etcd/operation/maintenance.hpp"
#include "servers/etcd/operation/probes.hpp"
#include "servers/etcd/service/leases.hpp"
#include "servers/etcd/service/locks.hpp"
#include "servers/etcd/service/parts.hpp"
#include "servers/etcd/service/txn_checks.hpp"
#include "servers/etcd/service/watches.hpp"
#include "servers/etcd/service/writes.hpp"

namespace paxledger::etcd {
namespace {

template <class Kind>
Async<Result<Response>> serve_as(Context& context, Kind& request) {
  CO_ASSIGN_OR_RETURN(response, co_await serve(context, request));
  co_return Response(std::move(response));
}

Async<Result<Response>> serve_any(Context& context, Request& request) {
  const auto choose = [&]([[maybe_unused]] auto& each) {
    if constexpr (requires { serve(context, each); }) {
      return serve_as(context, each);
    } else {
      return serve_accounts(context, request);
    }
  };
  return std::visit(choose, request);
}

Async<Result<Response>> fail_with(Error error) {
  co_return error;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the coroutine owns it
Async<Result<Response>> serve_with_leases(Context& context, Request& request,
                                          std::set<LeaseId> ids) {
  CO_RETURN_IF_ERROR(co_await check_leases(context, ids));
  co_return co_await serve_any(context, request);
}

Async<Result<Response>> admit_and_serve(Context& context, Request& request) {
  auto leases = admit(context, request);
  if (!leases) return fail_with(leases.error());
  return leases->empty() ? serve_any(context, request)
                         : serve_with_leases(context, request, std::move(*leases));
}

Result<void> check_request(const Request& request, std::size_t operations_max) {
  const auto ask = [operations_max]([[maybe_unused]] const auto& each) -> Result<void> {
    if constexpr (requires { check(each, operations_max); }) return check(each, operations_max);
    if constexpr (requires { check(each); }) return check(each);
    return {};
  };
  return std::visit(ask, request);
}

}  // namespace

bool is_local(const Request& request) {
  if (const auto* const range = std::get_if<RangeRequest>(&request)) return range->serializable;
  if (const auto* const txn = std::get_if<TxnRequest>(&request)) return is_serializable(*txn);
  if (const auto* const list = std::get_if<MemberListRequest>(&request)) return !list->linearizable;
  const auto is_of_member = []<class Kind>(const Kind&) {
    return kIsAnyOf<Kind, StatusRequest, DefragmentRequest, HashRequest, HashKVRequest,
                    SnapshotRequest>;
  };
  return std::visit(is_of_member, request);
}

Async<Result<Response>> run_request(Context& context, Request& request) {
  if (auto checked = check_request(request, context.front.options.operations_max); !checked)
    return fail_with(checked.error());
  // A health check is open to all. The others make further requests, whose rights are checked.
  const auto needs_no_rights = []<class Kind>(const Kind&) {
    return kIsAnyOf<Kind, UnlockRequest, ProclaimRequest, ResignRequest, LeaderRequest,
                    HealthCheckRequest>;
  };
  if (std::visit(needs_no_rights, request)) return serve_any(context, request);
  return under_rules(context, is_local(request),
                     [&context, &request] { return admit_and_serve(context, request); });
}

Async<Result<void>> run_stream(Context& context, const std::shared_ptr<Stream>& stream) {
  switch (context.call.method()) {
    case Method::watch:
      return serve_watches(context, stream);
    case Method::lease_keep_alive:
      return serve_keep_alives(context, *stream);
    case Method::lock:
    case Method::campaign:
      return serve_candidate(context, *stream);
    case Method::observe:
      return serve_observer(context, *stream);
    case Method::snapshot:
      return serve_snapshot(context, *stream);
    case Method::health_watch:
      return serve_health_watch(context, *stream);
    default:
      return serve_range_stream(context, *stream);
  }
}

}  // namespace paxledger::etcd
