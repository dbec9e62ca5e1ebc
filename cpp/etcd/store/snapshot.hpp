// etcd's data in the buckets of a bbolt file (docs/reference/etcd.md#snapshots).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/kv/commands/origin.hpp"
#include "core/kv/leases/leases.hpp"
#include "etcd/store/bolt_reader.hpp"
#include "etcd/store/bolt_writer.hpp"
#include "etcd/store/settings.hpp"

namespace paxledger::etcd {

// The remark of a file that a front wrote begins so. A kv::Origin follows.
inline constexpr std::string_view kSnapshotMark = "paxledger/snapshot/1\n";
// The field of a lease's record that stores kv::Lease::is_of_one_key. etcd ignores it.
inline constexpr std::uint64_t kOfOneKeyField = 1000;

// Everything in a snapshot except its keys.
struct SnapshotHead {
  Revision revision{1};
  std::map<LeaseId, kv::Lease> leases;  // without deadlines and owners
  Settings settings;                    // its alarms stay with their cluster
  std::optional<kv::Origin> origin;     // if a front wrote it
};

class SnapshotReader {
 public:
  // A restore needs a snapshot that a cluster can hold. For reading keys, the users are not read.
  enum class Purpose : std::uint8_t { restore, read_keys };

  // Checks all of it. Errors: those of BoltReader; too_large, if a restore cannot hold a key, a
  // revision, a lease or the users.
  [[nodiscard]] static Result<SnapshotReader> open(BoltReader::File file,
                                                   Purpose purpose = Purpose::restore);
  // Reads only the users and roles, which takes no memory for the keys. It has the same errors.
  [[nodiscard]] static Result<Settings> settings_in(BoltReader::File file);

  [[nodiscard]] const SnapshotHead& head() const { return head_; }
  // Returns false for the database file of a member, which has no digest.
  [[nodiscard]] bool has_digest() const { return bolt_.has_digest(); }
  [[nodiscard]] std::size_t key_count() const { return keys_.size(); }
  // Returns the size of the keys and leases, as the data limit counts it.
  [[nodiscard]] std::uint64_t memory_bytes() const { return memory_bytes_; }

  // Reads the keys whose revisions are above `after`: by revisions, and then by keys.
  [[nodiscard]] Result<void> visit(Revision after,
                                   const std::function<Result<void>(const kv::Entry&)>& each) const;

 private:
  struct Place {
    Revision revision;
    LeaseId lease;
    std::uint64_t at = 0;
    std::size_t record_bytes = 0;
    std::size_t value_bytes = 0;
  };
  using Living = std::map<std::string, Place, std::less<>>;

  explicit SnapshotReader(BoltReader bolt) : bolt_(std::move(bolt)) {}
  Result<void> read_buckets();
  Result<void> read_meta();
  Result<void> read_leases();
  Result<void> read_settings();
  Result<void> read_keys();
  Result<void> check_limits(const Living& living);

  BoltReader bolt_;
  Purpose purpose_ = Purpose::restore;
  SnapshotHead head_;
  std::vector<Place> keys_;
  std::uint64_t memory_bytes_ = 0;
};

// Every etcd from 3.5 on takes the result. It has no history.
class SnapshotWriter {
 public:
  // The keys may come in any order.
  void add(const kv::Entry& entry);
  // Precondition: it has an origin, and the lease of each key.
  void finish(const SnapshotHead& head);

  BoltWriter file;

 private:
  std::uint64_t keys_ = 0;
  Revision newest_;  // the highest revision of the keys
};

}  // namespace paxledger::etcd
