#include "etcd/service/range_reader.hpp"

#include <algorithm>

#include "etcd/service/errors.hpp"
#include "etcd/service/keys.hpp"
#include "kv/transactions/transaction_results.hpp"

namespace paxledger::etcd {

RangeReader::RangeReader(Backend& backend, Call& call, const kv::Step& get,
                         const ViewOptions& options)
    : backend_(&backend),
      get_(get),
      rest_(get.keys.range()),
      is_one_key_(!get.keys.to),
      scanned_{options.is_local, options.revision, true},
      revision_(options.revision),
      share_(backend.memory(), call) {
  get_.keys = {};
  if (is_one_key_) get_.limit = kv::kNoLimit;
}

SharedBytes RangeReader::next_request() const {
  kv::Step get = get_;
  get.keys = is_one_key_ ? kv::Keys{rest_.from} : kv::Keys::of(rest_);
  get.count = !count_;
  if (get.limit != kv::kNoLimit && get.limit != 0) {
    get.limit = static_cast<std::uint32_t>(
        std::min<std::uint64_t>(get.limit - taken_ + undone_.size(), kv::kNoLimit));
  }
  return SharedBytes(kv::TransactionWriter().then(get).encode());
}

Async<Result<std::vector<KeyValue>>> RangeReader::next() {
  constexpr int kAttemptsMax = 4;
  for (int attempts = 1;; ++attempts) {
    const SharedBytes request = next_request();
    const client::Outcome outcome = co_await backend_->view(request, scanned_);
    if (outcome.code == ErrorCode::pruned && scanned_.revision && attempts < kAttemptsMax) {
      const auto undone = co_await undo_changes();
      if (!undone) co_return undone.error();
      continue;
    }
    if (!outcome.ok()) co_return outcome.error();
    const auto results = kv::decode_results(request.view(), outcome.value.view());
    if (!results) co_return results.error();
    const kv::StepResult& found = results->results.front();
    scanned_.revision = outcome.revision;
    revision_ = revision_.value_or(outcome.revision);
    if (!count_) {
      count_ = found.count;
      for (const auto& [key, each] : undone_) {
        *count_ = *count_ + (each.then ? 1 : 0) - (each.exists ? 1 : 0);
      }
    }
    std::vector<KeyValue> page;
    if (get_.limit != 0) page = take(found.decode_entries(), found.more);
    if (is_one_key_) count_ = page.size();
    taken_ += page.size();
    has_ended_ = !found.more || taken_ >= get_.limit;
    co_return page;
  }
}

Async<Result<void>> RangeReader::undo_changes() {
  const auto present = co_await backend_->present();
  if (!present) co_return present.error();
  kv::ChangeQuery query{rest_, kv::PastPlace{scanned_.revision->next(), {}}, true};
  while (query.from->revision <= present->revision || !query.from->key.empty()) {
    auto page = co_await backend_->changes(query, Duration::zero());
    if (!page) co_return page.error();
    const auto changes = kv::decode_changes(page->changes.view());
    if (!changes) co_return changes.error();
    for (const kv::WatchedChange& change : *changes) {
      const auto [place, is_first] = undone_.try_emplace(std::string(change.entry.key));
      place->second.exists = !change.deleted;
      if (!is_first) continue;
      kv::Entry then = change.previous.value_or(kv::Entry());
      if (get_.keys_only || get_.limit == 0) then.value = {};
      if (change.previous) place->second.then = key_value_of(then);
      if (!share_.grow(2 * (sizeof(Undone) + change.entry.key.size()) + then.value.size())) {
        co_return refuse(Refusal::no_memory);
      }
    }
    query.from = std::move(page->next);
    // Its first change says what the key was.
    if (is_one_key_ && !undone_.empty()) query.from = {present->revision.next(), {}};
  }
  scanned_.revision = Revision(query.from->revision.value() - 1);
  co_return {};
}

std::vector<KeyValue> RangeReader::take(const std::vector<kv::Entry>& entries, bool more) {
  std::vector<KeyValue> page;
  page.reserve(entries.size());
  for (const kv::Entry& entry : entries) {
    if (!undone_.contains(entry.key)) page.push_back(key_value_of(entry));
  }
  auto first = undone_.begin();
  auto last = undone_.end();
  if (more && !entries.empty() && get_.reverse) {
    rest_.to = entries.back().key;
    first = undone_.lower_bound(rest_.to);
  } else if (more && !entries.empty()) {
    rest_.from = std::string(entries.back().key) + '\0';
    last = undone_.lower_bound(rest_.from);
  }
  if (first == last) return page;
  for (auto each = first; each != last; ++each) {
    if (each->second.then) page.push_back(std::move(*each->second.then));
  }
  undone_.erase(first, last);
  std::ranges::sort(page, {}, &KeyValue::key);
  if (get_.reverse) std::ranges::reverse(page);
  return page;
}

}  // namespace paxledger::etcd
