#include "core/kv/commands/origin.hpp"

#include <algorithm>

#include "base/byte_reader.hpp"

namespace paxledger::kv {
namespace {

// The old cluster went on after the backup. This is three years at 10,000 writes a second.
constexpr std::uint64_t kSkippedRevisions = 1'000'000'000'000;

}  // namespace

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

std::string Origin::encode() const {
  std::string value;
  append_le(value, revision.value());
  append_le(value, time.microseconds());
  if (has_older_keys) value += '\1';
  return value;
}

void Origin::save(Tree& tree) const {
  tree.put({kOriginKey, encode()});
}

bool Origin::has_copied_keys() const {
  return !has_older_keys && revision.value() >= kSkippedRevisions;
}

Result<void> Origin::check(Revision seen) const {
  if (seen == Revision(0) || seen >= revision) return {};
  return Error{ErrorCode::pruned,
               "revision " + std::to_string(seen.value()) +
                   " is from before the restore of this cluster, which began at " +
                   std::to_string(revision.value()) + "; read the keys again"};
}

Result<void> Origin::check(const PastQuery& query) const {
  // An etcd front raises an empty cluster to revision 1, which is not a restore.
  const bool is_restored = has_older_keys || revision > Revision(1);
  if (is_restored && query.time && *query.time < time) {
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
  // Up to this number of writes, it makes no difference which backup is restored.
  constexpr std::uint64_t kUsualWritesMax = kSkippedRevisions / 10;
  constexpr std::uint64_t kTickMicroseconds = 10;
  constexpr Timestamp kStartOf2026(1'767'225'600'000'000);
  const Timestamp since = std::min(std::max(time, kStartOf2026), now);
  const std::uint64_t ticks = (now.microseconds() - since.microseconds()) / kTickMicroseconds;
  return std::max(newest, revision.plus(kUsualWritesMax)).plus(kSkippedRevisions + ticks);
}

}  // namespace paxledger::kv
