#include "core/kv/leases/leases.hpp"

#include <algorithm>

#include "base/byte_reader.hpp"
#include "base/invariant.hpp"
#include "core/kv/commands/refusal.hpp"
#include "core/kv/leases/lease_key.hpp"
#include "core/kv/mirror/mirror_state.hpp"
#include "core/kv/state_keys.hpp"

namespace paxledger::kv {
namespace {

// In malloc, of one item of each index.
constexpr std::uint64_t kExpiryItemBytes = 64;
constexpr std::uint64_t kAttachedItemBytes = 112;
constexpr std::uint64_t kAttachedKeyBytes = 96;
constexpr std::size_t kEndedPerBlockMax = 2048;  // leases and keys

void put_lease(Tree& tree, LeaseId id, const Lease& lease) {
  thread_local std::string bytes;  // saves an allocation
  bytes.clear();
  append_le(bytes, lease.ttl_ms);
  append_le(bytes, lease.deadline.value());
  bytes += static_cast<char>(lease.is_of_one_key);
  bytes += lease.owner;
  tree.put({LeaseKey(id).view(), bytes});
}

bool is_attached(const Tree& tree, std::string_view key, LeaseId id) {
  return tree.find(key).value_or(Entry()).lease == id;
}

}  // namespace

std::optional<Lease> parse_lease(std::string_view bytes) {
  ByteReader in(bytes);
  Lease lease{in.number<std::uint64_t>(), in.id<ClusterTime>(), in.number<std::uint8_t>() != 0,
              std::string(in.rest())};
  if (in.failed()) return std::nullopt;
  return lease;
}

Result<void> check_ttl(std::uint64_t milliseconds) {
  if (milliseconds >= kLeaseMillisecondsMin && milliseconds <= kLeaseMillisecondsMax) return {};
  return Error{ErrorCode::bad_request, "invalid time to live: " + std::to_string(milliseconds) +
                                           " ms; it must be 100 ms to 365 days"};
}

Error unknown_lease(LeaseId id) {
  return Refusal{Reason::unknown_lease, id}.error();
}

std::string encode_lease_ids(std::span<const LeaseId> ids) {
  std::string bytes;
  for (const LeaseId id : ids) append_le(bytes, id.value());
  return bytes;
}

std::vector<LeaseId> decode_lease_ids(std::string_view bytes) {
  std::vector<LeaseId> ids(bytes.size() / sizeof(LeaseId));
  ByteReader in(bytes);
  for (LeaseId& id : ids) id = in.id<LeaseId>();
  return ids;
}

std::optional<Lease> Leases::find(const Tree& tree, LeaseId id) {
  const auto entry = tree.find(LeaseKey(id).view());
  return entry ? parse_lease(entry->value) : std::nullopt;
}

std::uint64_t Leases::index_bytes() const {
  return expiry_.size() * kExpiryItemBytes + attached_.size() * kAttachedItemBytes +
         attached_bytes_;
}

LeaseId Leases::next_ids(const Tree& tree, Revision revision, std::size_t count) const {
  LeaseId first(std::max(last_.value(), revision.value()) + 1);
  const KeyRange chosen{numbered_key(kLeasePrefix, first.value()),
                        KeyRange::of_prefix(kLeasePrefix).to};
  for (auto cursor = tree.walk(chosen); const auto entry = cursor.next();) {
    const LeaseId taken(number_of(entry->key));
    if (taken >= first.plus(count)) break;
    first = taken.next();
  }
  return first;
}

void Leases::grant(Tree& tree, LeaseId id, const Lease& lease) {
  put_lease(tree, id, lease);
  expiry_.emplace(lease.deadline, id);
}

void Leases::give(Tree& tree, LeaseId id, std::string_view owner) {
  auto lease = find(tree, id);
  invariant(lease.has_value(), "only a lease that exists gets a new owner");
  lease->owner = owner;
  put_lease(tree, id, *lease);
}

void Leases::renew(Tree& tree, LeaseId id, Lease lease, ClusterTime now) {
  auto item = expiry_.extract({lease.deadline, id});
  item.value().first = lease.deadline = now.plus(lease.ttl_ms * 1000);
  expiry_.insert(expiry_.end(), std::move(item));
  put_lease(tree, id, lease);
}

void Leases::end(Tree& tree, LeaseId id, const Lease& lease) {
  expiry_.erase({lease.deadline, id});
  orphans_.erase(id);
  tree.remove(LeaseKey(id).view());
  const auto ended = attached_.extract(id);
  if (ended.empty()) return;
  for (const std::string& key : ended.mapped().keys) {
    attached_bytes_ -= kAttachedKeyBytes + key.size();
  }
}

// --- keys ---------------------------------------------------------------------------------------

std::vector<std::string_view> Leases::keys_of(const Tree& tree, LeaseId id) const {
  std::vector<std::string_view> keys;
  const auto found = attached_.find(id);
  if (found == attached_.end()) return keys;
  const bool is_exact = found->second.checked_at == unlisted_deletes_;
  for (const std::string& key : found->second.keys) {
    if (is_exact || is_attached(tree, key, id)) keys.emplace_back(key);
  }
  return keys;
}

std::size_t Leases::key_bound(LeaseId id) const {
  const auto found = attached_.find(id);
  return found == attached_.end() ? 0 : found->second.keys.size();
}

bool Leases::has_room(const Tree& tree, LeaseId id, std::size_t further_keys) {
  if (key_bound(id) + further_keys <= kLeaseKeysMax) return true;
  if (const auto found = attached_.find(id); found != attached_.end()) {
    drop_deleted(tree, id, found->second);
  }
  return key_bound(id) + further_keys <= kLeaseKeysMax;
}

std::vector<LeaseId> Leases::missing(const Tree& tree) const {
  std::vector<LeaseId> ids;
  for (const auto& [id, attached] : attached_) {
    if (!find(tree, id) && !keys_of(tree, id).empty()) ids.push_back(id);
  }
  return ids;
}

void Leases::attach(const Entry& entry) {
  Attached& attached =
      attached_.try_emplace(entry.lease, Attached{{}, unlisted_deletes_}).first->second;
  // A group takes and settles its messages by rising keys, so both ends of the set are tried first.
  const std::size_t count = attached.keys.size();
  attached.keys.emplace_hint(attached.keys.end(), entry.key);
  if (attached.keys.size() == count) return;
  attached_bytes_ += kAttachedKeyBytes + entry.key.size();
  if (sweeps_next_) sweep_credit_ += 2;
}

void Leases::detach(Tree& tree, const Entry& entry) {
  const auto found = attached_.find(entry.lease);
  if (found == attached_.end()) return;
  auto& keys = found->second.keys;
  const bool is_first = !keys.empty() && *keys.begin() == entry.key;
  if (const auto key = is_first ? keys.begin() : keys.find(entry.key); key != keys.end()) {
    attached_bytes_ -= kAttachedKeyBytes + key->size();
    keys.erase(key);
  }
  if (!keys.empty()) return;
  attached_.erase(found);
  const auto lease = find(tree, entry.lease);
  if (lease && lease->is_of_one_key) end(tree, entry.lease, *lease);
}

void Leases::follow(Tree& tree, const NodePointer& before, const NodePointer& after) {
  if (before.get() != nullptr && before->is_leaf()) {
    const Entry old = before->entry();
    // Detaching would end a time to live that the key keeps.
    if (after.get() != nullptr && after->entry().lease == old.lease) return;
    if (old.lease != kNoLease) detach(tree, old);
  } else if (before.get() != nullptr && before->totals().keys > kListedRangeKeysMax) {
    ++unlisted_deletes_;
  } else if (before.get() != nullptr) {
    const Tree deleted(before);
    for (auto cursor = deleted.seek({}); const auto old = cursor.next();) {
      if (old->lease != kNoLease) detach(tree, *old);
    }
  }
  if (after.get() != nullptr && after->entry().lease != kNoLease) attach(after->entry());
}

void Leases::drop_deleted(const Tree& tree, LeaseId id, Attached& attached) {
  if (std::exchange(attached.checked_at, unlisted_deletes_) == unlisted_deletes_) return;
  std::erase_if(attached.keys, [&](const std::string& key) {
    if (is_attached(tree, key, id)) return false;
    attached_bytes_ -= kAttachedKeyBytes + key.size();
    return true;
  });
}

void Leases::sweep(const Tree& tree, std::uint64_t keys) {
  if (!sweeps_next_ && std::exchange(swept_deletes_, unlisted_deletes_) == unlisted_deletes_)
    return;
  sweep_credit_ += keys;
  auto next = attached_.lower_bound(sweeps_next_.value_or(kNoLease));
  while (next != attached_.end() && next->second.keys.size() < sweep_credit_) {
    sweep_credit_ -= next->second.keys.size() + 1;
    drop_deleted(tree, next->first, next->second);
    const bool is_empty = next->second.keys.empty();
    if (is_empty && find(tree, next->first).value_or(Lease()).is_of_one_key)
      orphans_.insert(next->first);
    next = is_empty ? attached_.erase(next) : std::next(next);
  }
  sweeps_next_ = next == attached_.end() ? std::nullopt : std::optional(next->first);
  if (!sweeps_next_) sweep_credit_ = 0;
}

// --- time, snapshots ----------------------------------------------------------------------------

std::vector<LeaseId> Leases::due(ClusterTime now) const {
  std::vector<LeaseId> ids;
  std::size_t work = 0;
  for (const auto& [deadline, id] : expiry_) {
    if (deadline >= now || work >= kEndedPerBlockMax) break;
    ids.push_back(id);
    work += 1 + key_bound(id);
  }
  return ids;
}

std::vector<LeaseId> Leases::orphans() const {
  std::vector<LeaseId> ids(std::min(orphans_.size(), kEndedPerBlockMax));
  std::copy_n(orphans_.begin(), ids.size(), ids.begin());
  return ids;
}

void Leases::save(Tree& tree) const {
  if (last_ != kNoLease) tree.put({kLastLeaseKey, encode_lease_ids({&last_, 1})});
}

bool Leases::load(const Tree& tree) {
  last_ = ByteReader(tree.find(kLastLeaseKey).value_or(Entry()).value).id<LeaseId>();
  for (auto cursor = tree.walk(KeyRange::of_prefix(kLeasePrefix));
       const auto entry = cursor.next();) {
    const LeaseId id(number_of(entry->key));
    const auto lease = parse_lease(entry->value);
    if (!lease || id == kNoLease || entry->key != LeaseKey(id).view()) return false;
    expiry_.emplace(lease->deadline, id);
  }
  if (empty() && !tree.find(kMirrorKey)) return true;
  for (auto cursor = tree.seek({}); const auto entry = cursor.next();) {
    if (entry->lease != kNoLease) attach(*entry);
  }
  for (const auto& [deadline, id] : expiry_) {
    if (!attached_.contains(id) && find(tree, id)->is_of_one_key) orphans_.insert(id);
  }
  return true;
}

}  // namespace paxledger::kv
