#include "undo/live_etcd.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "undo/quota.hpp"

namespace paxledger::undo {
namespace {

constexpr int kLooksAfterTimeoutMax = 4;
// etcd holds the whole answer in its memory, and the sizes of the values are unknown before it.
constexpr std::size_t kKeysOfReadMax = 32;

kv::ScanItem item_of(const kv::Entry& entry) {
  return {.key = SharedBytes::copy_of(entry.key),
          .value = SharedBytes::copy_of(entry.value),
          .revision = entry.revision,
          .created = entry.created,
          .version = entry.version,
          .lease = entry.lease};
}

Revision revision_of(const etcd::TxnResponse& answer) {
  return Revision(static_cast<std::uint64_t>(answer.header.revision));
}

etcd::TxnRequest transaction_of(const std::vector<kube::Write>& writes) {
  etcd::TxnRequest request;
  for (const kube::Write& write : writes) {
    request.compare.push_back({.target = etcd::Compare::CompareTarget::mod,
                               .key = write.key,
                               .mod_revision = static_cast<std::int64_t>(write.expected.value())});
    if (write.value) {
      request.success.push_back({etcd::PutRequest{write.key, std::string(write.value->view())}});
    }
    if (write.removes) request.success.push_back({etcd::DeleteRangeRequest{write.key}});
  }
  return request;
}

Error with_advice(Error error) {
  if (error.code == ErrorCode::too_large) {
    error.message += "; if etcd has lower limits than by default, lower --etcd-max-txn-ops";
  }
  if (error.code == ErrorCode::unauthorized) {
    error.message += "; name a user who may write these keys, with --etcd-user or --etcd-cert";
  }
  return error;
}

kube::Commit refusal_of(const Error& error) {
  return {.error = error, .is_refused = true, .is_too_large = error.code == ErrorCode::too_large};
}

// An existing key never gets a revision again, so one that still has its own was not written.
bool has_unwritten_key(const std::vector<kube::Write>& writes, const LiveEtcd::State& present) {
  for (std::size_t i = 0; i < writes.size(); ++i) {
    const bool is_written = writes[i].value || writes[i].removes;
    if (is_written && present.items[i] && is_expected(writes[i], present.items[i])) return true;
  }
  return false;
}

}  // namespace

std::vector<std::string> keys_of(const std::vector<kube::Write>& writes) {
  std::vector<std::string> keys;
  keys.reserve(writes.size());
  for (const kube::Write& write : writes) keys.push_back(write.key);
  return keys;
}

bool is_expected(const kube::Write& write, const std::optional<kv::ScanItem>& item) {
  return write.expected == (item ? item->revision : Revision(0));
}

std::string LiveEtcd::text() const {
  return "etcd at " + client_.access().endpoints_text() + " (cluster " +
         etcd::cluster_id_text(client_.cluster_id()) + ")";
}

Result<Revision> LiveEtcd::revision() {
  ASSIGN_OR_RETURN(newest, client_.revision(own_key_));
  if (newest < seen_) {
    return Error{ErrorCode::unverified,
                 "etcd has gone back from revision " + std::to_string(seen_.value()) + " to " +
                     std::to_string(newest.value()) + ", as it does after a restore"};
  }
  seen_ = newest;
  return newest;
}

Result<LiveEtcd::State> LiveEtcd::read(const std::vector<std::string>& keys,
                                       std::optional<Revision> at) {
  State state{at.value_or(Revision(0)), {}};
  const std::size_t keys_max = std::min(operations_max_, kKeysOfReadMax);
  for (auto next = keys.begin(); next != keys.end();) {
    const auto wanted = static_cast<std::int64_t>(state.revision.value());
    etcd::TxnRequest request;
    for (; next != keys.end() && request.success.size() < keys_max; ++next) {
      request.success.push_back({etcd::RangeRequest{.key = *next, .revision = wanted}});
    }
    const auto answer = client_.txn(request);
    if (!answer) return with_advice(answer.error());
    if (state.revision == Revision(0)) state.revision = revision_of(*answer);
    for (const etcd::ResponseOp& each : answer->responses) {
      const auto* const found = std::get_if<etcd::RangeResponse>(&each.response);
      if (found == nullptr) continue;
      auto& item = state.items.emplace_back();
      if (!found->kvs.empty()) item = item_of(etcd::as_entry(found->kvs.front()));
    }
  }
  if (state.items.size() != keys.size()) {
    return Error{ErrorCode::io, "etcd has not answered each read of a transaction"};
  }
  seen_ = std::max(seen_, state.revision);
  return state;
}

Result<Revision> LiveEtcd::scan(const kv::KeyRange& range, std::optional<Revision> at,
                                const kube::Store::ItemVisitor& visit) {
  const auto take = [&visit](const kv::Entry& entry) { return visit(item_of(entry)); };
  ASSIGN_OR_RETURN(state, client_.scan(range, at, take));
  seen_ = std::max(seen_, state);
  return state;
}

// Returns nothing if a condition has failed.
Result<std::optional<Revision>> LiveEtcd::send(const std::vector<kube::Write>& writes) {
  ASSIGN_OR_RETURN(answer, client_.txn(transaction_of(writes)));
  seen_ = std::max(seen_, revision_of(answer));
  return answer.succeeded ? std::optional(revision_of(answer)) : std::nullopt;
}

// Returns the revision at which all writes took effect, if the keys show one. A controller may have
// changed a returned key at once, but that key still tells when it was created. Deletes leave no
// revision, so without a put it is that of the read.
Result<std::optional<Revision>> LiveEtcd::find_effect(const std::vector<kube::Write>& writes,
                                                      const State& present) {
  const std::optional<Revision> none;
  if (has_unwritten_key(writes, present)) return none;
  Revision candidate = present.revision;
  for (std::size_t i = 0; i < writes.size(); ++i) {
    const auto& item = present.items[i];
    if (!writes[i].value || !item) continue;
    const bool was_absent = writes[i].expected == Revision(0);
    candidate = std::min(candidate, was_absent ? item->created : item->revision);
  }
  ASSIGN_OR_RETURN(then, read(keys_of(writes), candidate));
  for (std::size_t i = 0; i < writes.size(); ++i) {
    const auto& item = then.items[i];
    if (writes[i].removes && item) return none;
    if (!writes[i].value) continue;
    if (!item || item->revision != candidate || item->value != *writes[i].value) return none;
  }
  return std::optional(candidate);
}

kube::Commit LiveEtcd::settle(const std::vector<kube::Write>& writes, Error timeout) {
  for (int look = 1; look <= kLooksAfterTimeoutMax; ++look) {
    const auto present = read(keys_of(writes));
    if (!present) continue;
    if (!std::ranges::equal(writes, present->items, is_expected)) {
      if (has_unwritten_key(writes, *present)) return {};
      const auto effect = find_effect(writes, *present);
      if (effect && *effect) return {.revision = *effect};
    } else if (look < kLooksAfterTimeoutMax) {
      const auto sent = send(writes);
      if (sent && *sent) return {.revision = *sent};
    }
  }
  timeout.message += "; it is unknown whether etcd has applied the write";
  return {.error = std::move(timeout)};
}

kube::Commit LiveEtcd::settle_full(const std::vector<kube::Write>& writes) {
  Error full{ErrorCode::disk_full, kNoSpaceAdvice};
  if (const auto present = read(keys_of(writes))) {
    const bool is_unchanged = std::ranges::equal(writes, present->items, is_expected);
    if (is_unchanged || has_unwritten_key(writes, *present)) return refusal_of(full);
    const auto effect = find_effect(writes, *present);
    has_raised_alarm_ = effect && *effect;
    if (has_raised_alarm_) return {.revision = *effect};
  }
  return {.error = Error{ErrorCode::timeout,
                         full.message + "; it is unknown whether etcd has applied the write"}};
}

kube::Commit LiveEtcd::commit(const std::vector<kube::Write>& writes) {
  if (writes.size() > operations_max_) {
    return refusal_of({ErrorCode::too_large, "a write needs more than --etcd-max-txn-ops"});
  }
  // Reading the revision also replaces a connection that has ended while the user read the plan.
  if (const auto reached = revision(); !reached) return refusal_of(reached.error());
  const auto sent = send(writes);
  if (sent) return {.revision = *sent};
  if (sent.error().code == ErrorCode::timeout) return settle(writes, sent.error());
  if (sent.error().code == ErrorCode::disk_full) return settle_full(writes);
  return refusal_of(with_advice(sent.error()));
}

}  // namespace paxledger::undo
