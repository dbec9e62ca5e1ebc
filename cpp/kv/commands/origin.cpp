#include "kv/commands/origin.hpp"

#include <algorithm>

#include "base/byte_reader.hpp"

namespace paxledger::kv {

IdBase IdBase::of(const Tree& tree) {
  ByteReader in(tree.find(kIdBaseKey).value_or(Entry()).value);
  return {in.number<std::uint64_t>(), in.id<LeaseId>()};
}

void IdBase::save(Tree& tree) const {
  std::string value;
  append_le(value, base);
  append_le(value, last_lease.value());
  tree.put({kIdBaseKey, value});
}

Origin Origin::parse(std::string_view value) {
  ByteReader in(value);
  return {in.id<Revision>(), Timestamp(in.number<std::uint64_t>()), !in.empty()};
}

Origin Origin::of(const Tree& tree) {
  return parse(tree.find(kOriginKey).value_or(Entry()).value);
}

void Origin::save(Tree& tree) const {
  std::string value;
  append_le(value, revision.value());
  append_le(value, time.microseconds());
  if (has_older_keys) value += '\1';
  tree.put({kOriginKey, value});
}

Result<void> Origin::check(Revision seen) const {
  if (seen == Revision(0) || seen >= revision) return {};
  return Error{ErrorCode::pruned,
               "revision " + std::to_string(seen.value()) +
                   " is from before the restore of this cluster, which began at " +
                   std::to_string(revision.value()) + "; read the keys again"};
}

Result<void> Origin::check(const PastQuery& query) const {
  if (query.time && *query.time < time) {
    return Error{ErrorCode::pruned, "that time is before the restore of this cluster"};
  }
  if (auto checked = check(query.after); !checked || !query.from) return checked;
  // Only the next page of an answer begins at a key.
  if (has_older_keys && !query.from->key.empty()) return {};
  return check(query.from->revision);
}

Result<void> Origin::check_watch(const PastPlace& next) const {
  return check(Revision(next.revision.value() - (next.key.empty() ? 1 : 0)));
}

// The ticks keep two restores of one cluster apart. They count from the last restore, so that a
// chain of restores counts no time twice.
Revision Origin::of_successor(Revision newest, Timestamp now) const {
  // The old cluster went on after the backup. This is three years at 10,000 writes a second.
  constexpr std::uint64_t kSkipped = 1'000'000'000'000;
  // Up to so many writes, it makes no difference which backup is restored.
  constexpr std::uint64_t kUsualWritesMax = kSkipped / 10;
  constexpr std::uint64_t kTickMicroseconds = 10;
  constexpr Timestamp kStartOf2026(1'767'225'600'000'000);
  const Timestamp since = std::min(std::max(time, kStartOf2026), now);
  const std::uint64_t ticks = (now.microseconds() - since.microseconds()) / kTickMicroseconds;
  return std::max(newest, revision.plus(kUsualWritesMax)).plus(kSkipped + ticks);
}

}  // namespace paxledger::kv
