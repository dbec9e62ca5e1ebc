#include "servers/etcd/service/range_reader.hpp"

#include "base/try.hpp"
#include "core/kv/transactions/transaction_results.hpp"
#include "servers/etcd/service/keys.hpp"

namespace paxledger::etcd {

RangeReader::RangeReader(Backend& backend, const kv::Step& get, const ViewOptions& options)
    : backend_(&backend),
      get_(get),
      rest_(get.keys.range()),
      is_one_key_(!get.keys.to),
      scanned_{options.is_local, options.revision, true, options.rules, options.caller} {
  get_.keys = {};
  if (options.revision) count_ = backend.page_counts.find(*options.revision, rest_);
}

SharedBytes RangeReader::next_request() const {
  kv::Step get = get_;
  get.keys = is_one_key_ ? kv::Keys{rest_.from} : kv::Keys::of(rest_);
  get.count = !count_;
  if (get.limit != kv::kNoLimit) get.limit -= static_cast<std::uint32_t>(taken_);
  kv::TransactionWriter reads;
  if (scanned_.rules != nullptr && !scanned_.revision) {
    reads.when({kv::Condition::Target::version,
                kv::Condition::Relation::at_most,
                {scanned_.rules->key()},
                scanned_.rules->generation()});
  }
  return SharedBytes(reads.then(get).encode());
}

Async<Result<std::vector<KeyValue>>> RangeReader::next() {
  invariant(!has_ended_, "a range is not read beyond its end");
  const SharedBytes request = next_request();
  const client::Outcome outcome = co_await backend_->view(request, scanned_);
  if (!outcome.ok()) co_return outcome.error();
  CO_ASSIGN_OR_RETURN(results, kv::decode_results(request.view(), outcome.value.view()));
  if (!results.succeeded) co_return kv::Refusal{Reason::fronts_changed}.error();
  const kv::StepResult& found = results.results.front();
  scanned_.revision = outcome.revision;
  if (!count_) count_ = found.count;
  const std::vector<kv::Entry> entries = found.decode_entries();
  std::vector<KeyValue> page;
  page.reserve(entries.size());
  for (const kv::Entry& entry : entries) page.push_back(key_value_of(entry));
  if (!entries.empty() && get_.reverse) rest_.to = entries.back().key;
  if (!entries.empty() && !get_.reverse) rest_.from = std::string(entries.back().key) + '\0';
  taken_ += page.size();
  has_ended_ = !found.more || taken_ >= get_.limit;
  if (has_ended_ && found.more && taken_ > 0)
    backend_->page_counts.add(outcome.revision, rest_, *count_ - taken_);
  co_return page;
}

}  // namespace paxledger::etcd
