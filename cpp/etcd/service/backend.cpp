#include "etcd/service/backend.hpp"

#include <algorithm>

#include "etcd/service/errors.hpp"
#include "etcd/service/keys.hpp"
#include "kv/compaction.hpp"
#include "kv/transaction_results.hpp"

namespace paxledger::etcd {

Result<void> Present::check(Revision wanted) const {
  if (wanted > revision) return refuse(Refusal::future_revision);
  if (wanted < compacted) return refuse(Refusal::compacted);
  return {};
}

Backend::Backend(Loop& loop, client::Client& client, std::string_view own_key)
    : loop_(&loop), client_(&client), own_mark_(kv::compaction_key(own_key)) {}

ResponseHeader Backend::header(Revision revision) const {
  ResponseHeader header = identity;
  header.revision = signed_of(revision);
  return header;
}

Async<Result<void>> Backend::begin() {
  const auto found = co_await present();
  if (!found) co_return found.error();
  if (has_begun()) co_return {};
  const kv::Operation raise = kv::RaiseRevision{Revision(1)};
  const client::Outcome raised = co_await execute(raise);
  if (!raised.ok()) co_return raised.error();
  co_return {};
}

Async<client::Outcome> Backend::execute(const kv::Operation& operation) {
  Callback<client::Outcome> answer(*loop_);
  client_->execute(operation, {}, answer.function());
  client::Outcome outcome = co_await answer.result();
  newest_ = std::max(newest_, outcome.revision);
  co_return outcome;
}

Async<client::Outcome> Backend::commit(std::string_view transaction) {
  for (int attempts = 1;; ++attempts) {
    Callback<client::Outcome> answer(*loop_);
    client_->commit(transaction, {}, answer.function());
    client::Outcome outcome = co_await answer.result();
    newest_ = std::max(newest_, outcome.revision);
    // It ran, but its reads are lost. To the client, its outcome is unknown.
    if (outcome.code == ErrorCode::pruned) outcome.code = ErrorCode::timeout;
    const bool had_no_room = outcome.code == ErrorCode::too_large &&
                             outcome.message.find("of its block") != std::string::npos;
    if (had_no_room && attempts < 8) continue;
    if (had_no_room) outcome.code = ErrorCode::overloaded;
    co_return outcome;
  }
}

Async<client::Outcome> Backend::view(const SharedBytes& transaction, const ViewOptions& options) {
  const Revision known = newest_;
  // A node that lags may not have the revision yet.
  for (bool is_local = options.is_local;; is_local = false) {
    Callback<client::Outcome> answer(*loop_);
    client_->view({.consistency = is_local ? kv::Consistency::local : kv::Consistency::linearizable,
                   .transaction = transaction,
                   .revision = options.revision,
                   .is_page = options.is_page},
                  {}, answer.function());
    client::Outcome outcome = co_await answer.result();
    const bool lags = options.revision ? outcome.code == ErrorCode::bad_request
                                       : outcome.ok() && outcome.revision < known;
    if (is_local && lags) continue;
    // Only a cluster that was founded anew goes back.
    if (outcome.ok()) newest_ = lags ? outcome.revision : std::max(newest_, outcome.revision);
    co_return outcome;
  }
}

Async<Result<Present>> Backend::present(bool is_local, const kv::KeyRange* keys) {
  kv::TransactionWriter reads;
  reads.then({.keys = {kv::kCompactionPrefix}}).then({.keys = {own_mark_}});
  if (keys != nullptr) reads.then({.keys = kv::Keys::of(*keys), .limit = 0});
  const SharedBytes transaction(reads.encode());
  const ViewOptions options{is_local};
  const client::Outcome outcome = co_await view(transaction, options);
  if (!outcome.ok()) co_return outcome.error();
  const auto marks = kv::decode_results(transaction.view(), outcome.value.view());
  if (!marks) co_return marks.error();
  Present found{outcome.revision};
  for (const kv::StepResult& mark : marks->results) {
    for (const kv::Entry& entry : mark.decode_entries()) {
      found.compacted = std::max(found.compacted, kv::parse_compaction(entry.value));
    }
  }
  co_return found;
}

Async<Result<kv::ChangePage>> Backend::changes(const kv::ChangeQuery& query, Duration wait) {
  Callback<Result<wire::ChangesReply>> answer(*loop_);
  client_->changes(query, wait, {}, answer.function());
  auto reply = co_await answer.result();
  if (!reply) co_return reply.error();
  const kv::PastPlace& next = reply->page.next;
  newest_ = std::max(newest_, Revision(next.revision.value() - (next.key.empty() ? 1 : 0)));
  co_return std::move(reply->page);
}

Async<Result<kv::LeasePage>> Backend::leases(const kv::LeaseQuery& query) {
  Callback<Result<kv::LeasePage>> answer(*loop_);
  client_->leases(query, {}, answer.function());
  auto page = co_await answer.result();
  if (page) newest_ = std::max(newest_, page->revision);
  co_return page;
}

Async<client::Outcome> Backend::status(std::optional<std::size_t> endpoint) {
  Callback<client::Outcome> answer(*loop_);
  client_->admin("status", {}, {std::chrono::seconds(1), endpoint}, answer.function());
  co_return co_await answer.result();
}

}  // namespace paxledger::etcd
