// Leases: keys that are deleted unless somebody keeps asking for more time (docs/decisions/0042).
//
// In the tree:  kLeasePrefix id  →  ttl_ms:u64 deadline:u64 is_of_one_key:u8 owner
//               kLastLeaseKey    →  id:u64                                  absent before the first
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "core/kv/tree/tree.hpp"

namespace paxledger::kv {

inline constexpr std::uint64_t kLeaseMillisecondsMin = 100;
inline constexpr std::uint64_t kLeaseMillisecondsMax = 365ULL * 24 * 60 * 60 * 1000;
inline constexpr std::size_t kLeasesMax = 1'000'000;
inline constexpr std::size_t kLeaseKeysMax = 16'384;
inline constexpr std::size_t kLeasesPerCommandMax = 4096;
// The owner of an adopted lease, which every user without a prefix may use. No public key
// is so short.
inline constexpr std::string_view kSharedOwner = "(etcd)";

// Errors: bad_request, which names the limits.
[[nodiscard]] Result<void> check_ttl(std::uint64_t milliseconds);

// not_found.
[[nodiscard]] Error unknown_lease(LeaseId id);

// { id:u64 }*
[[nodiscard]] std::string encode_lease_ids(std::span<const LeaseId> ids);
[[nodiscard]] std::vector<LeaseId> decode_lease_ids(std::string_view bytes);

struct Lease {
  std::uint64_t ttl_ms = 0;
  ClusterTime deadline;        // the last moment at which it cannot expire
  bool is_of_one_key = false;  // of a put with a time to live: it takes no other key
  std::string owner;           // as that of a session
};

// Parses the value of an entry below kLeasePrefix. Returns nothing if it is malformed.
[[nodiscard]] std::optional<Lease> parse_lease(std::string_view bytes);

// Indexes over the leases in a tree. Each function takes that tree.
//
// Invariants:
//  1. The lease of every entry exists, except in a mirror. next_ids() gives no id twice.
//  2. No result depends on whether the indexes were loaded or have grown.
//  3. The index of keys has each key with a lease. It may still have keys that a large range delete
//     removed, for listing those would stall the node. sweep() drops them.
//  4. A lease of one key that such a delete removed is an orphan. sweep() and load() find it.
class Leases {
 public:
  // Deleting a range of up to this many keys costs as much as deleting each one.
  static constexpr std::uint64_t kListedRangeKeysMax = 1024;
  // About what one lease of one key takes, with its record and beside the bytes of the key.
  static constexpr std::uint64_t kBytesEach = 512;

  [[nodiscard]] static std::optional<Lease> find(const Tree& tree, LeaseId id);
  [[nodiscard]] bool empty() const { return expiry_.empty(); }
  [[nodiscard]] std::size_t size() const { return expiry_.size(); }
  [[nodiscard]] std::uint64_t index_bytes() const;
  // May miss leases for a while after a large range delete, so no command may depend on it.
  [[nodiscard]] std::size_t count_without_keys() const {
    return size() - std::min(size(), attached_.size());
  }

  [[nodiscard]] LeaseId last() const { return last_; }
  // The first of `count` unused ids in a row. They are above last(), and above the revision, so
  // that a restored cluster gives out none of the old ids.
  [[nodiscard]] LeaseId next_ids(const Tree& tree, Revision revision, std::size_t count) const;
  // After an id of next_ids() was given out.
  void count_to(LeaseId id) { last_ = id; }

  // Precondition: no lease has the id.
  void grant(Tree& tree, LeaseId id, const Lease& lease);
  // Changes only the owner. Precondition: the lease exists.
  static void give(Tree& tree, LeaseId id, std::string_view owner);
  // Precondition of both: `lease` is what find() gives.
  void renew(Tree& tree, LeaseId id, Lease lease, ClusterTime now);
  // The caller deletes its keys.
  void end(Tree& tree, LeaseId id, const Lease& lease);

  // Sorted; views into the index, valid until it changes.
  [[nodiscard]] std::vector<std::string_view> keys_of(const Tree& tree, LeaseId id) const;
  // Never below their number, and known at once.
  [[nodiscard]] std::size_t key_bound(LeaseId id) const;
  [[nodiscard]] bool has_room(const Tree& tree, LeaseId id, std::size_t further_keys);
  // Returns the leases that keys of a mirror have, but that do not exist.
  [[nodiscard]] std::vector<LeaseId> missing(const Tree& tree) const;

  // After each change of keys. `before`: a leaf or the keys of a range. Both may be null.
  void follow(Tree& tree, const NodePointer& before, const NodePointer& after);
  // Examines about `keys` keys. Call it for each block, and at any other time.
  void sweep(const Tree& tree, std::uint64_t keys = 256);

  // Precondition: !empty().
  [[nodiscard]] ClusterTime first_deadline() const { return expiry_.begin()->first; }
  // Returns leases that are past their deadline, as many as one block ends in a few milliseconds.
  [[nodiscard]] std::vector<LeaseId> due(ClusterTime now) const;
  // Returns the orphans that were found, with the same limit.
  [[nodiscard]] std::vector<LeaseId> orphans() const;

  void save(Tree& tree) const;
  // Returns whether the leases of the tree are well-formed. Precondition: this is new.
  [[nodiscard]] bool load(const Tree& tree);

 private:
  struct Attached {
    std::set<std::string, std::less<>> keys;
    std::uint64_t checked_at = 0;  // of unlisted_deletes_
  };

  void attach(const Entry& entry);
  void detach(Tree& tree, const Entry& entry);
  void drop_deleted(const Tree& tree, LeaseId id, Attached& attached);

  LeaseId last_;
  std::set<std::pair<ClusterTime, LeaseId>> expiry_;
  std::map<LeaseId, Attached> attached_;
  std::set<LeaseId> orphans_;
  std::uint64_t attached_bytes_ = 0;
  std::uint64_t unlisted_deletes_ = 0;
  // The round of sweep() over attached_.
  std::uint64_t swept_deletes_ = 0;  // when it began
  std::optional<LeaseId> sweeps_next_;
  std::uint64_t sweep_credit_ = 0;  // in keys
};

}  // namespace paxledger::kv
