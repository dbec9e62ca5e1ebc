#include "core/recipes/compat/topic.hpp"

#include <algorithm>

#include "base/try.hpp"

namespace paxledger::recipes {
namespace {

kv::Step count_of(const kv::KeyRange& range) {
  return {.keys = kv::Keys::of(range), .count = true, .limit = 0};
}

}  // namespace

std::string Publisher::first() {
  kv::TransactionWriter writer;
  const std::string retention = topic_.retention_key();
  if (known_ == nullptr) {
    writer.then({kv::Step::Kind::put, {retention}, value_});
  } else {
    keep_ = known_->retention.keep;
    writer.when({.keys = {retention}, .number = known_->revision.value()})
        .then({.kind = kv::Step::Kind::put,
               .keys = {topic_.message_prefix()},
               .value = value_,
               .ttl_ms = known_->retention.keep_for_ms,
               .numbered = true})
        .otherwise({.keys = {retention}});
  }
  if (keep_ != 0) writer.then(count_of(topic_.messages()));
  return writer.encode();
}

Move Publisher::look_at_oldest(std::uint64_t count) const {
  constexpr std::uint64_t kAtOnce = 1000;
  if (count <= keep_) return {};
  const kv::KeyRange messages = topic_.messages();
  const auto limit = static_cast<std::uint32_t>(std::min(count - keep_, kAtOnce));
  return {.transaction = kv::TransactionWriter()
                             .then({.keys = kv::Keys::of(messages),
                                    .keys_only = true,
                                    .count = true,
                                    .limit = limit})
                             .encode()};
}

Result<Move> Publisher::next(const kv::StepResult& result, Revision revision) {
  const kv::StepResult& last = result.results.back();
  const std::vector<kv::Entry> found = last.decode_entries();
  if (!result.succeeded) {
    ASSIGN_OR_RETURN(retention,
                     found.empty() ? Retention() : Retention::parse(found.front().value));
    *known_ = {found.empty() ? Revision(0) : found.front().revision, retention};
    return Move{.transaction = first()};
  }
  if (claim_.message == Revision(0)) {
    claim_.message = revision;
    const bool waits = known_ != nullptr && last.count - std::min(last.count, keep_) <= keep_ / 16;
    return keep_ == 0 || waits ? Move() : look_at_oldest(last.count);
  }
  if (found.empty() || last.count <= keep_) return look_at_oldest(last.count);
  // Others may have deleted some since they were counted.
  const std::size_t excess = std::min<std::size_t>(found.size(), last.count - keep_);
  const kv::KeyRange oldest{topic_.messages().from, std::string(found[excess - 1].key) + '\0'};
  return Move{.transaction = kv::TransactionWriter()
                                 .then({kv::Step::Kind::remove, kv::Keys::of(oldest)})
                                 .then(count_of(topic_.messages()))
                                 .encode()};
}

}  // namespace paxledger::recipes
