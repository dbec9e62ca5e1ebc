#include "disk/history/past_view.hpp"

#include <algorithm>
#include <utility>

#include "base/try.hpp"
#include "core/kv/commands/refusal.hpp"
#include "core/kv/transactions/evaluation.hpp"

namespace paxledger::history {
namespace {

constexpr std::size_t kPageKeysMax = 4096;

Error too_much(Reason reason) {
  kv::CommandResult result = kv::CommandResult::of({reason});
  result.explain();
  return {result.code, std::string(result.value.view()), reason};
}

}  // namespace

std::optional<PastView> PastView::of(SharedBytes transaction, State present, Revision at,
                                     std::size_t page_bytes) {
  const kv::Branches branches = kv::Branches::of(transaction.view());
  std::vector<kv::Step> steps;
  std::vector<std::string_view> keys;
  for (ByteReader in(branches.then); !in.empty();) {
    const kv::Step& step = steps.emplace_back(kv::read_step(in));
    if (step.kind != kv::Step::Kind::get) return std::nullopt;
    if (!step.keys.to) keys.push_back(step.keys.from);
  }
  const bool is_range = keys.size() != steps.size();
  if (!branches.when.empty() || (is_range && steps.size() > 1)) return std::nullopt;
  const std::size_t most = page_bytes == 0 ? kv::kTransactionWorkMax.keys : kPageKeysMax;
  // Look for one key more than the page takes, which tells whether another page follows.
  PastKeys found = is_range
                       ? PastKeys(std::move(present), at, steps[0].keys.range(),
                                  std::min<std::size_t>(steps[0].limit, most) + 1, steps[0].reverse)
                       : PastKeys(std::move(present), at, keys);
  return PastView(std::move(transaction), std::move(steps), std::move(found), page_bytes);
}

// A page has at least one entry, so that the client always makes progress.
bool PastView::is_full(const Reader& reader) const {
  if (page_bytes_ == 0) return bytes_ > kv::kTransactionWorkMax.bytes || reader.has_read_enough(4);
  return bytes_ > 0 && (bytes_ >= page_bytes_ || reader.has_read_enough());
}

Result<void> PastView::get(Reader& reader, const kv::Step& step, StepEntries& got) {
  const PastKeys::Found& found = keys_.found();
  auto [first, end] =
      step.keys.to ? std::pair(found.begin(), found.end()) : found.equal_range(step.keys.from);
  const std::size_t most = page_bytes_ == 0 ? kv::kTransactionWorkMax.keys : kPageKeysMax;
  for (; first != end && got.count < step.limit; ++got.count) {
    if (got.count == most && page_bytes_ == 0) return too_much(Reason::too_many_keys_read);
    if (got.count == most || is_full(reader)) break;
    kv::PastChange read;
    const auto& key = step.reverse ? *--end : *first++;
    ASSIGN_OR_RETURN(entry, past_entry(reader, keys_.present(), key, read));
    if (step.keys_only) entry.value = {};
    kv::append_entry(got.entries, entry);
    bytes_ += entry.encoded_size();
  }
  if (page_bytes_ == 0 && is_full(reader)) return too_much(Reason::too_many_bytes_read);
  got.more = first != end;
  if (got.more && step.count) got.count = step.keys.to ? keys_.count() : 1;
  return {};
}

Result<std::optional<std::string>> PastView::advance(Reader& reader) {
  ASSIGN_OR_RETURN(has_keys, keys_.find(reader));
  if (!has_keys) return std::optional<std::string>();
  if (steps_.size() == 1 && steps_[0].keys.to && steps_[0].count) {
    ASSIGN_OR_RETURN(has_count, keys_.find_count(reader));
    if (!has_count) return std::optional<std::string>();
  }
  std::string results;
  if (!steps_.empty()) append_sized(results, {});  // No condition has failed.
  for (const kv::Step& step : steps_) {
    if (is_full(reader)) break;
    StepEntries got;
    RETURN_IF_ERROR(get(reader, step, got));
    append_le(results, got.count);
    results += static_cast<char>(got.more);
    append_sized(results, got.entries);
  }
  return std::optional(std::move(results));
}

}  // namespace paxledger::history
