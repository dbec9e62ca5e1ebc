#include "servers/etcd/service/backend.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "client/transport/node_status.hpp"
#include "core/kv/commands/compaction.hpp"
#include "core/kv/commands/origin.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/transactions/transaction_results.hpp"
#include "servers/etcd/service/errors.hpp"
#include "servers/etcd/service/keys.hpp"

namespace paxledger::etcd {
namespace {

// Decodes the results of the two reads in load_rules(): settings and origin.
Result<Rules> rules_in(std::string_view reads, std::string_view results) {
  ASSIGN_OR_RETURN(found, kv::decode_results(reads, results));
  const auto entry = [&found](std::size_t step) {
    const std::vector<kv::Entry> entries = found.results.at(step).decode_entries();
    return entries.empty() ? kv::Entry() : entries.front();
  };
  auto settings = Settings::parse(entry(0).value);
  if (!settings) return Error{ErrorCode::damaged, "the users and roles of etcd are malformed"};
  const kv::Origin origin = kv::Origin::parse(entry(1).value);
  const bool is_restored = origin.revision > Revision(1) && !origin.has_older_keys;
  return Rules(std::string(found.results[0].step.keys.from), entry(0).version, std::move(*settings),
               std::string(is_restored ? entry(1).value : ""));
}

}  // namespace

Result<std::string> cluster_name_in(const client::Outcome& status) {
  if (!status.ok()) return status.error();
  std::string name = client::NodeStatus::parse(status.value.view()).cluster;
  if (name.empty()) return Error{ErrorCode::io, "the node names no cluster"};
  return name;
}

Result<void> Present::check(Revision wanted) const {
  if (wanted > revision) return refuse(Refusal::future_revision);
  if (wanted < compacted) return refuse(Refusal::compacted);
  return {};
}

Backend::Backend(Loop& loop, client::Client& client, std::string_view own_key, bool requires_auth,
                 AuthRecord auth_record)
    : loop_(&loop),
      client_(&client),
      own_key_(own_key),
      own_mark_(kv::compaction_key(own_key)),
      requires_auth_(requires_auth),
      auth_record_(std::move(auth_record)) {}

ResponseHeader Backend::header(Revision revision) const {
  ResponseHeader header = identity;
  header.revision = signed_of(revision);
  return header;
}

client::Client& Backend::gathering() {
  if (std::exchange(is_gathering_, true)) return *client_;
  client_->set_gathering(true);
  loop_->at_flush([this] {
    is_gathering_ = false;
    client_->set_gathering(false);
  });
  return *client_;
}

ErrorCode Backend::abandon_if_pruned(ErrorCode code) {
  if (code != ErrorCode::pruned) return code;
  abandon();
  return ErrorCode::shutting_down;
}

void Backend::abandon() {
  if (client_->is_closing()) return;
  client_->begin_close(true);  // the id of its session means nothing in the new cluster
  newest_ = Revision(0);
  for (const auto& each : on_abandon) each();
}

Async<bool> Backend::off_loop(const std::function<bool()>& work) {
  Callback<bool> answer(*loop_);
  client_->on_file_thread([&work, done = answer.function()] { done(work()); });
  co_return co_await answer.result();
}

Async<Result<void>> Backend::begin(bool is_local) {
  CO_RETURN_IF_ERROR(co_await present(is_local));
  if (newest_ == Revision(0)) {
    const kv::Operation raise = kv::RaiseRevision{Revision(1)};
    const client::Outcome raised = co_await execute(raise);
    if (!raised.ok()) co_return raised.error();
  }
  if (!rules_) CO_RETURN_IF_ERROR(co_await load_rules(is_local));
  // Another request may be saving the record. The thread for files runs its work in order.
  const std::function<bool()> nothing = [] { return true; };
  if (savings_ > 0) co_await off_loop(nothing);
  co_return check_protection(rules_->settings());
}

Result<void> Backend::check_protection(const Settings& settings) const {
  if (settings.is_enabled()) return requires_auth_ ? Result<void>() : auth_record_.check_saved();
  if (!requires_auth_) {
    if (!auth_record_.demands_authentication()) return {};
    return Error{ErrorCode::unauthorized, auth_record_.refusal(), Reason::front_locked};
  }
  return Error{ErrorCode::unauthorized,
               "this etcd front is locked: it has --require-auth, and authentication is off. Run "
               "`etcdctl auth enable` at a front with the same credentials and without that option",
               Reason::front_locked};
}

// Nodes show a user only the settings that are meant for it, so this tries both places.
Async<Result<void>> Backend::load_rules(bool is_local) {
  const ViewOptions options{is_local};
  const std::array keys{kv::fronts_key({}), kv::fronts_key(own_key_)};
  client::Outcome outcome;
  for (const std::string& key : keys) {
    const SharedBytes reads(
        kv::TransactionWriter().then({.keys = {key}}).then({.keys = {kv::kOriginKey}}).encode());
    outcome = co_await view(reads, options);
    if (outcome.reason == Reason::front_locked) co_return outcome.error();
    if (outcome.code == ErrorCode::unauthorized) continue;
    if (!outcome.ok()) co_return outcome.error();
    CO_ASSIGN_OR_RETURN(rules, rules_in(reads.view(), outcome.value.view()));
    // A node that has applied nothing lacks the rules, so a majority must tell.
    if (is_local && outcome.revision == Revision(0)) co_return co_await load_rules(false);
    if (!rules_ || rules.are_newer_than(*rules_))
      rules_ = std::make_shared<Rules>(std::move(rules));
    const auto saving =
        auth_record_.note(client_->options().cluster.value_or(ClusterId()), *rules_);
    if (saving) {
      ++savings_;
      const bool is_safe = co_await off_loop(saving);
      --savings_;
      auth_record_.end_saving(is_safe);
    }
    co_return {};
  }
  co_return outcome.error();
}

void Backend::end_write(const client::Outcome& outcome) {
  --pending_writes;
  if (!outcome.ok() && is_outage(outcome.error())) ++failed_writes;
  newest_ = std::max(newest_, outcome.revision);
}

Async<client::Outcome> Backend::execute(const kv::Operation& operation, std::string_view via) {
  Callback<client::Outcome> answer(*loop_);
  ++pending_writes;
  gathering().execute(operation, tied_, answer.function(), via);
  client::Outcome outcome = co_await answer.result();
  outcome.code = abandon_if_pruned(outcome.code);
  end_write(outcome);
  co_return outcome;
}

Async<client::Outcome> Backend::commit(std::string_view transaction, std::string_view via) {
  for (int attempts = 1;; ++attempts) {
    Callback<client::Outcome> answer(*loop_);
    ++pending_writes;
    gathering().commit(transaction, tied_, answer.function(), via);
    client::Outcome outcome = co_await answer.result();
    end_write(outcome);
    // The transaction ran, but its reads are lost. To the client, its outcome is unknown.
    if (outcome.code == ErrorCode::pruned) outcome.code = ErrorCode::timeout;
    const bool had_no_room = outcome.reason == Reason::block_read_too_much;
    if (had_no_room && attempts < 8) continue;
    if (had_no_room) outcome.code = ErrorCode::overloaded;
    co_return outcome;
  }
}

client::CallOptions Backend::read_options(Call* caller) const {
  client::CallOptions options = tied_;
  // A candidate reads once more after its call has closed, to leave the line.
  if (caller != nullptr && !waits_for_turn(caller->method())) options.stop = caller->stop_token();
  return options;
}

// Nodes can send faster than the loop works. A large answer that would only pile up is read again.
Async<client::Outcome> Backend::read(const wire::ViewRequest& request, Call* caller) {
  constexpr std::size_t kArrivedBytesMax = std::size_t{64} << 20;
  constexpr std::size_t kSmallBytes = std::size_t{16} << 10;
  const client::CallOptions call = read_options(caller);
  for (;;) {
    Callback<std::optional<client::Outcome>> answer(*loop_);
    gathering().view(request, call, [this, done = answer.function()](client::Outcome arrived) {
      if (arrived.value.size() > kSmallBytes && arrived_bytes_ > kArrivedBytesMax)
        return done(std::nullopt);
      arrived_bytes_ += arrived.value.size();
      done(std::move(arrived));
    });
    auto outcome = co_await answer.result();
    if (!outcome) continue;
    arrived_bytes_ -= outcome->value.size();
    co_return std::move(*outcome);
  }
}

Async<client::Outcome> Backend::view(const SharedBytes& transaction, const ViewOptions& options) {
  const Revision known = newest_;
  // A node that lags may not have the revision yet.
  for (bool is_local = options.is_local;; is_local = false) {
    const wire::ViewRequest request{
        .consistency = is_local ? kv::Consistency::local : kv::Consistency::linearizable,
        .transaction = transaction,
        .revision = options.revision,
        .is_page = options.is_page};
    client::Outcome outcome = co_await read(request, options.caller);
    const bool lags = options.revision ? outcome.code == ErrorCode::bad_request
                                       : outcome.ok() && outcome.revision < known;
    if (is_local && lags) continue;
    // Below cluster version 3, only its revision tells a wiped cluster from the old one.
    if (outcome.ok() && lags) outcome.code = ErrorCode::pruned;
    if (!options.revision) outcome.code = abandon_if_pruned(outcome.code);
    if (outcome.ok()) newest_ = std::max(newest_, outcome.revision);
    co_return outcome;
  }
}

Async<Result<Present>> Backend::present(bool is_local, const kv::KeyRange* keys, Call* caller) {
  kv::TransactionWriter reads;
  reads.then({.keys = {kv::kCompactionPrefix}}).then({.keys = {own_mark_}});
  if (rules_) reads.then({.keys = {rules_->key()}, .keys_only = true});
  if (keys != nullptr) reads.then({.keys = kv::Keys::of(*keys), .limit = 0});
  const SharedBytes transaction(reads.encode());
  const ViewOptions options{.is_local = is_local, .caller = caller};
  const client::Outcome outcome = co_await view(transaction, options);
  if (!outcome.ok()) co_return outcome.error();
  CO_ASSIGN_OR_RETURN(marks, kv::decode_results(transaction.view(), outcome.value.view()));
  Present found{outcome.revision};
  bool has_new_rules = false;
  for (const kv::StepResult& mark : marks.results) {
    for (const kv::Entry& entry : mark.decode_entries()) {
      found.compacted = std::max(found.compacted, kv::parse_compaction(entry.value));
      has_new_rules |=
          entry.key.starts_with(kv::kFrontsPrefix) && entry.version > rules_->generation();
    }
  }
  if (!has_new_rules) co_return found;
  CO_RETURN_IF_ERROR(co_await load_rules(is_local));
  co_return found;
}

Async<bool> Backend::refresh() {
  const Result<Present> found = co_await present();
  co_return found.ok();
}

Async<Result<kv::ChangePage>> Backend::changes(const kv::ChangeQuery& query, Duration wait) {
  Callback<Result<wire::ChangesReply>> answer(*loop_);
  gathering().changes(query, wait, tied_, answer.function());
  CO_ASSIGN_OR_RETURN(reply, co_await answer.result());
  const kv::PastPlace& next = reply.page.next;
  newest_ = std::max(newest_, Revision(next.revision.value() - (next.key.empty() ? 1 : 0)));
  co_return std::move(reply.page);
}

Async<Result<kv::LeasePage>> Backend::leases(const kv::LeaseQuery& query, Call* caller) {
  Callback<Result<kv::LeasePage>> answer(*loop_);
  gathering().leases(query, read_options(caller), answer.function());
  auto page = co_await answer.result();
  if (!page) co_return Error{abandon_if_pruned(page.error().code), page.error().message};
  newest_ = std::max(newest_, page->revision);
  co_return page;
}

Async<client::Outcome> Backend::status(std::optional<std::size_t> endpoint) {
  Callback<client::Outcome> answer(*loop_);
  client_->admin("status", {}, {std::chrono::seconds(1), endpoint}, answer.function());
  co_return co_await answer.result();
}

Async<client::Outcome> Backend::lead(std::size_t endpoint, std::uint32_t node) {
  Callback<client::Outcome> answer(*loop_);
  client_->admin("lead", "{\"node\": " + std::to_string(node) + "}", {.endpoint = endpoint},
                 answer.function());
  co_return co_await answer.result();
}

}  // namespace paxledger::etcd
