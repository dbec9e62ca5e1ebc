#include "servers/etcd/auth/admission.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "servers/etcd/service/calls.hpp"
#include "servers/etcd/service/keys.hpp"
#include "servers/etcd/service/parts.hpp"

namespace paxledger::etcd {
namespace {

using Use = Permission::Type;

// Collects the rights that a request needs. A request that is not named here needs root.
class Demands {
 public:
  explicit Demands(const Context& context) : context_(context), is_root_(context.is_root()) {}

  bool needs_user = false;
  bool needs_root = false;
  bool has_foreign_keys = false;
  bool writes = false;
  bool grows = false;
  std::set<LeaseId> leases;

  template <class Kind>
  void operator()(const Kind& /*request*/) {
    needs_user = kIsAnyOf<Kind, LeaseKeepAliveRequest, LeaseTimeToLiveRequest, LeaseLeasesRequest,
                          StatusRequest, MemberListRequest>;
    needs_root = !needs_user && !kIsAnyOf<Kind, AuthStatusRequest, AuthenticateRequest>;
  }
  void operator()(const RangeRequest& range) { use(Use::read, range.key, range.range_end); }
  void operator()(const PutRequest& put) {
    writes = true;
    grows = true;
    use(Use::write, put.key, {});
    if (put.prev_kv) use(Use::read, put.key, {});
    use_lease(put.lease);
  }
  void operator()(const DeleteRangeRequest& remove) {
    writes = true;
    use(Use::write, remove.key, remove.range_end);
    if (remove.prev_kv) use(Use::read, remove.key, remove.range_end);
  }
  // All branches count, whichever will run.
  void operator()(const TxnRequest& transaction) {
    for (const Compare& each : transaction.compare) use(Use::read, each.key, each.range_end);
    for (const auto* const list : {&transaction.success, &transaction.failure}) {
      for (const RequestOp& each : *list) {
        writes |= std::holds_alternative<TxnRequest>(each.request);  // as etcd counts it
        std::visit(*this, each.request);
      }
    }
  }
  void operator()(const CompactionRequest& /*request*/) {
    needs_root = true;
    writes = true;
  }
  void operator()(const LeaseGrantRequest& /*request*/) {
    needs_user = true;
    writes = true;
    grows = true;
  }
  void operator()(const LeaseRevokeRequest& revoke) {
    needs_user = true;
    writes = true;
    use_lease(revoke.id);
  }
  void operator()(const AlarmRequest& alarm) {
    needs_user = true;
    needs_root = alarm.action != AlarmRequest::AlarmAction::get;
  }
  void operator()(const AuthUserGetRequest& get) { needs_root = get.name != context_.user; }
  void operator()(const AuthRoleGetRequest& get) {
    needs_root = !context_.settings().has_role(context_.user, get.role);
  }

 private:
  void use(Use how, std::string_view key, std::string_view range_end) {
    if (is_root_ || has_foreign_keys) return;
    has_foreign_keys = !context_.rules->allow(context_.user, how, keys_of(key, range_end));
  }
  void use_lease(std::int64_t id) {
    if (id != 0 && !is_root_) leases.insert(lease_of(id));
  }

  const Context& context_;
  bool is_root_;
};

Result<void> identify(Context& context) {
  Call& call = context.call;
  const std::string& certified = call.peer().common_name;
  context.user.clear();
  if (context.settings().is_enabled() && !call.token().empty()) {
    auto user = context.front.tokens.user_of(*context.rules, call.token(),
                                             context.backend.loop().now(), context.has_shown_token);
    if (!user) return refuse(Refusal::invalid_token);
    context.has_shown_token = true;
    context.user = std::move(*user);
  } else if (call.is_grpc() && context.front.options.certificates_name_users) {
    context.user = certified;
  }
  const kv::Via via{context.rules->generation(), context.user.empty() ? certified : context.user};
  context.via = via.encode();
  return {};
}

// Returns where the user's right to the last key ends, so that no key up to there needs a check.
// That is empty if it does not end.
Result<std::string> check_sorted_keys(const Context& context, const std::vector<std::string>& keys,
                                      Use use) {
  const kv::KeyRange* range = nullptr;
  for (const std::string& key : keys) {
    range = context.rules->allowed_range(context.user, use, key);
    if (range == nullptr) break;
  }
  if (range == nullptr) return refuse(Refusal::permission_denied);
  // Nodes take no longer bound, and no key lies between the two.
  return range->to.substr(0, kv::kKeyBytesMax + 1);
}

}  // namespace

// The order decides which error a request with several faults gets, and is etcd's.
Result<std::set<LeaseId>> admit(Context& context, const Request& request) {
  RETURN_IF_ERROR(context.backend.check_protection(context.settings()));
  const auto known = identify(context);
  if (!known && !std::holds_alternative<AuthenticateRequest>(request)) return known.error();
  const Settings& settings = context.settings();
  if (!settings.is_enabled() && settings.alarms.empty()) return std::set<LeaseId>();
  Demands demands(context);
  std::visit(demands, request);
  const bool is_nobody = settings.is_enabled() && context.user.empty();
  if (is_nobody && (demands.needs_user || demands.needs_root)) return refuse(Refusal::user_empty);
  if (demands.needs_root && !context.is_root()) {
    return refuse(settings.users.contains(context.user) ? Refusal::permission_denied
                                                        : Refusal::user_not_found);
  }
  if (demands.writes && settings.has_alarm(AlarmType::corrupt)) return refuse(Refusal::corrupt);
  if (demands.grows && settings.has_alarm(AlarmType::nospace)) return refuse(Refusal::no_space);
  if (!demands.has_foreign_keys) return std::move(demands.leases);
  return refuse(is_nobody ? Refusal::user_empty : Refusal::permission_denied);
}

Async<Result<void>> admit_now(Context& context, const Request& request) {
  CO_RETURN_IF_ERROR(co_await context.backend.present(is_local(request), nullptr, &context.call));
  context.begin_attempt();
  CO_RETURN_IF_ERROR(admit(context, request));
  co_return {};
}

Async<Result<std::vector<std::string>>> more_keys_of(Context& context, LeaseId lease,
                                                     const std::string& from) {
  const kv::LeaseQuery query{lease, 1, kv::kLeaseKeysMax, from};
  CO_ASSIGN_OR_RETURN(page, co_await context.backend.leases(query, &context.call));
  if (page.leases.empty() || page.leases[0].id != lease) co_return std::vector<std::string>();
  co_return std::move(page.leases[0].keys);
}

Async<Result<void>> check_keys_of(Context& context, const kv::LeaseInfo& lease, Use use) {
  if (context.is_root() || lease.key_count == 0) co_return {};
  CO_ASSIGN_OR_RETURN(checked_to, check_sorted_keys(context, lease.keys, use));
  const bool is_cut = lease.keys.size() < lease.key_count;
  while (is_cut && !checked_to.empty()) {
    CO_ASSIGN_OR_RETURN(keys, co_await more_keys_of(context, lease.id, checked_to));
    if (keys.empty()) break;
    CO_ASSIGN_OR_RETURN(further, check_sorted_keys(context, keys, use));
    checked_to = std::move(further);
  }
  co_return {};
}

Async<Result<void>> check_leases(Context& context, const std::set<LeaseId>& leases) {
  for (auto next = leases.begin(); next != leases.end() && !context.is_root();) {
    const kv::LeaseQuery query{
        *next, static_cast<std::uint32_t>(std::min(leases.size(), kv::kLeasesPerCommandMax)),
        kv::kLeaseKeysMax};
    CO_ASSIGN_OR_RETURN(page, co_await context.backend.leases(query));
    for (const kv::LeaseInfo& lease : page.leases) {
      if (!leases.contains(lease.id)) continue;
      CO_RETURN_IF_ERROR(co_await check_keys_of(context, lease, Use::write));
    }
    next = page.next == kNoLease ? leases.end() : leases.lower_bound(page.next);
  }
  co_return {};
}

}  // namespace paxledger::etcd
