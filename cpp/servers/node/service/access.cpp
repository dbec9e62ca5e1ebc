#include "servers/node/service/access.hpp"

#include <algorithm>
#include <string>

#include "core/kv/commands/command.hpp"
#include "core/kv/commands/compaction.hpp"
#include "core/kv/commands/front_lock.hpp"
#include "core/kv/commands/origin.hpp"
#include "core/kv/mirror/mirror_state.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/tree/proof.hpp"

namespace paxledger::node {
namespace {

// Whether every key of the range begins with `prefix`.
bool is_within(const wire::ProveRequest& range, std::string_view prefix) {
  return kv::Keys{range.from.view(), range.to.view()}.range().is_within(prefix);
}

// Checks the rights of one user. It has one call operator for each kind of request.
class Access {
 public:
  Access(const kv::User& user, std::string_view key, const kv::StateMachine& state)
      : user_(user), key_(key), state_(state) {}

  Result<void> operator()(const wire::ExecuteRequest& request) const {
    const auto command = kv::parse_command(request.command.view());
    if (!command) return {};  // it is refused as malformed
    if (user_.role < kv::Role::write) return refused("write keys");
    if (kv::sender_of(command->operation) == kv::Sender::administrator &&
        user_.role != kv::Role::admin) {
      return refused("use " + std::string(kv::name_of(command->operation)) +
                     ", which is for administrators");
    }
    if (const auto* const opening = command->as<kv::OpenSession>()) {
      if (opening->owner == key_) return {};
      return refused("open a session for another key than its own");
    }
    const std::string* const owner = state_.owner_of(command->session);
    if (owner == nullptr && command->session > state_.last_session()) {
      return unknown(command->session);
    }
    if (owner != nullptr && *owner != key_) return refused("use the session of another user");
    // The state machine checks that too, for this node may not know the lease yet.
    for (const LeaseId id : kv::leases_of(command->operation)) {
      const auto lease =
          user_.role == kv::Role::admin ? std::nullopt : kv::Leases::find(state_.tree(), id);
      if (lease && !owns_lease(user_, key_, lease->owner))
        return refused(
            "use lease " + std::to_string(id.value()) + ", which belongs to another user",
            Reason::lease_of_another_user);
    }
    const auto* const fronts = command->as<kv::ConfigureFronts>();
    if (fronts != nullptr && fronts->owner != fronts_owner() && user_.role != kv::Role::admin) {
      return refused("configure the etcd fronts of others");
    }
    return to_all_keys(kv::Role::write, command->operation);
  }
  Result<void> operator()(const wire::ViewRequest& request) const {
    return to_all_keys(kv::Role::read, kv::Transaction{request.transaction.view()});
  }
  Result<void> operator()(const wire::HistoryRequest& request) const {
    return to_range(kv::Role::read, request.query.range);
  }
  Result<void> operator()(const wire::DiffRequest& request) const {
    if (request.query.limit == 0) return {};  // it only finds the revisions of moments
    return to_range(kv::Role::read, request.query.range);
  }
  Result<void> operator()(const wire::WatchRequest& request) const {
    return to_range(kv::Role::read, request.query.range);
  }

  Result<void> operator()(const wire::MessagesRequest& request) const {
    return to_keys(kv::Role::read, request.query.key_prefix());
  }
  Result<void> operator()(const wire::TopicsRequest& request) const {
    return to_keys(kv::Role::read, request.query.prefix);
  }

  // ClientService removes the leases of other users from the answer.
  Result<void> operator()(const wire::LeasesRequest& /*request*/) const { return {}; }

  Result<void> operator()(const wire::GetRequest& request) const {
    if (request.key.view() == kv::kIdBaseKey) return {};  // tells clients that the cluster is new
    return to_keys(kv::Role::read, request.key.view());
  }
  Result<void> operator()(const wire::ScanRequest& request) const {
    if (request.prefix.view().starts_with(kv::kSignerPrefix)) return {};
    return to_keys(kv::Role::read, request.prefix.view());
  }
  Result<void> operator()(const wire::ProveRequest& request) const {
    if (user_.role == kv::Role::admin || is_within(request, kv::kSignerPrefix)) return {};
    const std::string from(request.from.view());
    const bool is_receipt = from.starts_with(kv::kReceiptPrefix) &&
                            from.size() == kv::kReceiptPrefix.size() + sizeof(std::uint64_t);
    if (is_receipt && request.to.view() == from + '\0') return to_receipt(from);
    const auto system = kv::KeyRange::of_prefix(kv::kSystemPrefix);
    if (from < system.to && (request.to.empty() || request.to.view() > system.from)) {
      return to_keys(kv::Role::read, kv::kSystemPrefix);
    }
    return to_keys(kv::Role::read, is_within(request, user_.prefix) ? from : "");
  }
  Result<void> operator()(const wire::ChainRequest& /*request*/) const {
    if (user_.role == kv::Role::admin || user_.prefix.empty()) return {};
    return refused("read the log, which has all keys");
  }
  Result<void> operator()(const wire::AdminRequest& request) const {
    const std::string& action = request.action;
    const bool is_for_all = action == "status" || action == "leader" || action == "pulse";
    if (user_.role == kv::Role::admin || is_for_all) return {};
    return refused("use \"" + printable(request.action) + "\", which is for administrators");
  }

 private:
  // Refuses a session whose owner this node does not know. Either the node lags, or the id belongs
  // to another cluster.
  [[nodiscard]] Error unknown(SessionId session) const {
    constexpr std::uint64_t kLagMax = std::uint64_t{1} << 30;
    if (state_.find(kv::kIdBaseKey) && session > state_.last_session().plus(kLagMax)) {
      return {ErrorCode::session_expired, "no such session: it belongs to another cluster"};
    }
    return {ErrorCode::no_quorum, "this node does not know the session yet"};
  }
  // Checks the access to one key, or to all that begin with `key`.
  [[nodiscard]] Result<void> to_keys(kv::Role least, std::string_view key) const {
    if (user_.role == kv::Role::admin) return {};
    if (user_.role < least) return refused("write keys");
    if (kv::is_system_key(key)) return refused("use system keys, which are for administrators");
    if (key.starts_with(user_.prefix)) return {};
    return refused("use keys that do not begin with \"" + printable(user_.prefix) + "\"");
  }
  // A range has system keys only if it begins with one.
  [[nodiscard]] Result<void> to_range(kv::Role least, const kv::KeyRange& range) const {
    if (least == kv::Role::read && range.is_within(kv::kSignerPrefix)) return {};
    const bool is_inside = range.is_within(user_.prefix) || kv::is_system_key(range.from);
    return to_keys(least, is_inside ? range.from : "");
  }
  // Checks the keys of every branch, whichever will run.
  [[nodiscard]] Result<void> to_all_keys(kv::Role least, const kv::Operation& operation) const {
    Result<void> allowed;
    kv::for_each_access(operation, [&](const kv::KeyAccess& access) {
      if (!allowed || is_for_fronts(access)) return;
      allowed = access.to ? to_range(least, access.keys().range()) : to_keys(least, access.key);
    });
    return allowed;
  }
  [[nodiscard]] std::string_view fronts_owner() const { return user_.is_confined() ? key_ : ""; }
  [[nodiscard]] bool is_for_fronts(const kv::KeyAccess& access) const {
    if (!access.key.starts_with(kv::kStatePrefix) || access.kind != kv::KeyAccess::Kind::read)
      return false;
    // A front reads all leases for a snapshot. A user without a prefix could find them in the log.
    if (access.to) return !user_.is_confined() && access.keys().range().is_within(kv::kLeasePrefix);
    if (std::ranges::count(kv::MirrorState::kKeys, access.key) > 0) return true;
    return access.key == kv::kCompactionPrefix || access.key == kv::kVersionKey ||
           access.key == kv::kOriginKey || access.key == kv::fronts_key(fronts_owner()) ||
           access.key == kv::compaction_key(key_) || access.key == kv::owner_key(key_);
  }
  // A receipt names a key, and is for the users who may read that key.
  [[nodiscard]] Result<void> to_receipt(std::string_view key) const {
    if (Revision(kv::number_of(key)) > state_.revision()) {
      return Error{ErrorCode::no_quorum, "this node does not know the revision yet"};
    }
    const auto entry = state_.find(key);
    const auto receipt = entry ? kv::parse_receipt(entry->value) : std::nullopt;
    if (!receipt) return refused("read a receipt that the cluster does not keep");
    const bool is_transaction = receipt->key.starts_with(kv::kTransactionReceiptKey);
    return to_keys(kv::Role::read,
                   receipt->key.substr(is_transaction ? kv::kTransactionReceiptKey.size() : 0));
  }
  [[nodiscard]] Error refused(const std::string& what, Reason reason = Reason::none) const {
    return {ErrorCode::unauthorized, "the user " + printable(user_.name) + " may not " + what,
            reason};
  }

  const kv::User& user_;
  std::string_view key_;
  const kv::StateMachine& state_;
};

// Every front since 0.3.0 sends one of these before it answers a client.
bool is_of_front(const wire::ClientRequest& request) {
  if (const auto* const execute = std::get_if<wire::ExecuteRequest>(&request)) {
    return kv::has_via(execute->command.view());
  }
  const auto* const view = std::get_if<wire::ViewRequest>(&request);
  if (view == nullptr) return false;
  bool reads_settings = false;
  kv::for_each_access(kv::Transaction{view->transaction.view()}, [&](const kv::KeyAccess& access) {
    if (!access.to && access.key.starts_with(kv::kFrontsPrefix)) reads_settings = true;
  });
  return reads_settings;
}

}  // namespace

std::optional<kv::User> find_user(std::string_view key, const config::Configuration& configuration,
                                  const kv::StateMachine& state, ClusterTime now) {
  if (const config::NodeEntry* const node = configuration.find_key(key)) {
    return kv::User{"node " + std::to_string(node->id.value()), kv::Role::admin, {}, {}};
  }
  const auto entry = state.find(std::string(kv::kUserPrefix) + std::string(key));
  auto user = entry ? kv::parse_user(entry->value) : std::nullopt;
  if (user && user->expires != ClusterTime(0) && user->expires < now) return std::nullopt;
  return user;
}

Result<void> check_access(std::string_view key, const config::Configuration& configuration,
                          const kv::StateMachine& state, ClusterTime now,
                          const wire::ClientRequest& request) {
  const auto user = find_user(key, configuration, state, now);
  if (!user) return Error{ErrorCode::unauthorized, "this node knows no user with this key"};
  return std::visit(Access(*user, key, state), request);
}

Result<void> check_front(std::string_view key, const kv::StateMachine& state,
                         const wire::ClientRequest& request) {
  if (!is_of_front(request)) return {};
  if (state.mirroring() != kv::Mirroring::off) {
    const auto mark = kv::MirrorMark::parse(state.find(kv::kMirrorKey).value_or(kv::Entry()).value);
    return Error{ErrorCode::unauthorized,
                 "this etcd front serves nobody until `paxledger mirror promote`: its cluster is a "
                 "mirror. Use the etcd at " +
                     printable(mark.endpoints, mark.endpoints.size()),
                 Reason::front_locked};
  }
  if (!kv::is_front_locked(state.tree(), key)) return {};
  return kv::Refusal{Reason::front_locked}.error();
}

}  // namespace paxledger::node
