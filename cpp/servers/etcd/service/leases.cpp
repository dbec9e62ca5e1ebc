#include "servers/etcd/service/leases.hpp"

#include <algorithm>
#include <set>

#include "base/try.hpp"
#include "servers/etcd/auth/admission.hpp"
#include "servers/etcd/service/errors.hpp"
#include "servers/etcd/service/keys.hpp"
#include "servers/etcd/service/parts.hpp"

namespace paxledger::etcd {
namespace {

constexpr std::int64_t kTtlMin = 2;
constexpr std::int64_t kTtlAskedMax = 9'000'000'000;

Async<Result<Renewals::Ttls>> renew(Context& context, const std::set<LeaseId>& ids) {
  const Request kind = LeaseKeepAliveRequest{};
  CO_RETURN_IF_ERROR(admit(context, kind));
  CO_RETURN_IF_ERROR(co_await check_leases(context, ids));
  context.is_confirmed = true;
  co_return co_await context.front.renewals.renew(ids, context.via);
}

// Adds the keys that did not fit into the node's first answer.
Async<Result<void>> list_all_keys(Context& context, kv::LeaseInfo& lease) {
  while (!lease.keys.empty() && lease.keys.size() < lease.key_count) {
    const std::string from = lease.keys.back() + '\0';
    CO_ASSIGN_OR_RETURN(keys, co_await more_keys_of(context, lease.id, from));
    if (keys.empty()) break;
    for (std::string& key : keys) {
      if (!context.share.grow(2 * key.size())) co_return refuse(Refusal::no_memory);
      lease.keys.push_back(std::move(key));
    }
  }
  co_return {};
}

}  // namespace

Async<Result<LeaseGrantResponse>> serve(Context& context, const LeaseGrantRequest& request) {
  if (request.ttl > kTtlAskedMax) co_return refuse(Refusal::lease_ttl);
  const std::int64_t ttl =
      std::clamp<std::int64_t>(request.ttl, kTtlMin, kv::kLeaseMillisecondsMax / 1000);
  const LeaseId id = lease_of(request.id);
  const std::string chosen = id == kNoLease ? std::string() : kv::encode_lease_ids({&id, 1});
  const kv::Operation grant = kv::GrantLease(static_cast<std::uint64_t>(ttl) * 1000, chosen);
  const client::Outcome outcome = co_await context.execute(grant);
  if (outcome.reason == Reason::fronts_changed) co_return outcome.error();
  if (outcome.code == ErrorCode::compare_failed) co_return refuse(Refusal::lease_exists);
  if (!outcome.ok()) co_return outcome.error();
  co_return LeaseGrantResponse{context.backend.header(outcome.revision),
                               signed_of(ByteReader(outcome.value.view()).id<LeaseId>()), ttl};
}

Async<Result<LeaseRevokeResponse>> serve(Context& context, const LeaseRevokeRequest& request) {
  const kv::Operation revoke = kv::RevokeLease(lease_of(request.id));
  const client::Outcome outcome = co_await context.execute(revoke);
  if (!outcome.ok()) co_return outcome.error();
  co_return LeaseRevokeResponse{context.backend.header(outcome.revision)};
}

Async<Result<LeaseTimeToLiveResponse>> serve(Context& context,
                                             const LeaseTimeToLiveRequest& request) {
  const kv::LeaseQuery query{lease_of(request.id), 1,
                             request.keys ? std::uint32_t{kv::kLeaseKeysMax} : 0};
  CO_ASSIGN_OR_RETURN(page, co_await context.backend.leases(query, &context.call));
  LeaseTimeToLiveResponse response{context.backend.header(page.revision), request.id, -1};
  if (page.leases.empty() || page.leases[0].id != query.first ||
      !is_usable(context.backend, page.leases[0]))
    co_return response;
  kv::LeaseInfo& lease = page.leases[0];
  if (request.keys) {
    CO_RETURN_IF_ERROR(co_await list_all_keys(context, lease));
    CO_RETURN_IF_ERROR(co_await check_keys_of(context, lease, Permission::Type::read));
  }
  response.ttl = static_cast<std::int64_t>(lease.left_ms / 1000);
  response.granted_ttl = ttl_of(lease);
  response.keys = std::move(lease.keys);
  co_return response;
}

Async<Result<LeaseLeasesResponse>> serve(Context& context, const LeaseLeasesRequest& /*request*/) {
  LeaseLeasesResponse response;
  kv::LeaseQuery query{kNoLease, kv::kLeasesPerCommandMax,
                       context.is_root() ? 0 : std::uint32_t{kv::kLeaseKeysMax}};
  do {
    CO_ASSIGN_OR_RETURN(page, co_await context.backend.leases(query, &context.call));
    if (!context.share.grow(2 * sizeof(LeaseStatus) * page.leases.size()))
      co_return refuse(Refusal::no_memory);
    for (const kv::LeaseInfo& lease : page.leases) {
      CO_RETURN_IF_ERROR(co_await check_keys_of(context, lease, Permission::Type::read));
      response.leases.push_back({signed_of(lease.id)});
    }
    response.header = context.backend.header(page.revision);
    query.first = page.next;
  } while (query.first != kNoLease && context.call.is_open());
  co_return response;
}

Async<Result<void>> serve_keep_alives(Context& context, Stream& stream) {
  const Backend& backend = context.backend;
  for (;;) {
    const bool is_asked = co_await stream.await_request();
    if (!is_asked) co_return {};
    std::vector<LeaseId> ids;
    while (stream.has_request() && ids.size() < kv::kLeasesPerCommandMax) {
      ids.push_back(lease_of(stream.take<LeaseKeepAliveRequest>().id));
    }
    const std::set<LeaseId> distinct(ids.begin(), ids.end());
    const auto attempt = [&context, &distinct] { return renew(context, distinct); };
    CO_ASSIGN_OR_RETURN(ttls, co_await under_rules(context, false, attempt));
    for (const LeaseId id : ids) {
      stream.call().send(
          LeaseKeepAliveResponse{backend.header(backend.newest()), signed_of(id), ttls[id]});
    }
  }
}

}  // namespace paxledger::etcd
