// SnapshotReader of etcd/store/snapshot.hpp.
#include <algorithm>
#include <future>

#include "base/try.hpp"
#include "core/kv/commands/operation.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/user.hpp"
#include "etcd/store/records.hpp"
#include "etcd/store/snapshot.hpp"

namespace paxledger::etcd {
namespace {

using Row = BoltReader::Row;

constexpr std::size_t kRevisionKeyBytes = 17;

Result<void> unless_damaged(bool is_whole, const std::string& what) {
  return is_whole ? Result<void>() : invalid_snapshot(what + " is damaged");
}

Error does_not_fit(const std::string& what) {
  return {ErrorCode::too_large, "the snapshot does not fit: " + what};
}

Revision revision_in(std::string_view row_key) {
  return Revision(kv::number_of(row_key.substr(0, sizeof(std::uint64_t))));
}

std::optional<kv::Entry> parse_key_value(std::string_view record) {
  kv::Entry entry;
  const auto take = [&entry](std::uint64_t field, std::uint64_t number, std::string_view bytes) {
    if (field == 1) entry.key = bytes;
    if (field == 2) entry.created = Revision(number);
    if (field == 3) entry.revision = Revision(number);
    if (field == 4) entry.version = number;
    if (field == 5) entry.value = bytes;
    if (field == 6) entry.lease = LeaseId(number);
  };
  if (!read_record(record, take)) return std::nullopt;
  return entry;
}

}  // namespace

Result<SnapshotReader> SnapshotReader::open(BoltReader::File file, Purpose purpose) {
  ASSIGN_OR_RETURN(bolt, BoltReader::open(std::move(file)));
  if (!bolt.has_bucket("key") || !bolt.has_bucket("meta")) {
    return invalid_snapshot("it is a bbolt database of another program");
  }
  SnapshotReader reader(std::move(bolt));
  reader.purpose_ = purpose;
  auto digest = std::async(reader.has_digest() ? std::launch::async : std::launch::deferred,
                           [&reader] { return reader.bolt_.check_digest(); });
  const Result<void> read = reader.read_buckets();
  // A damaged or changed file would be the cause of any other error, so report that first.
  RETURN_IF_ERROR(digest.get());
  RETURN_IF_ERROR(reader.bolt_.check_unchanged());
  if (!read) return read.error();
  return reader;
}

Result<Settings> SnapshotReader::settings_in(BoltReader::File file) {
  ASSIGN_OR_RETURN(bolt, BoltReader::open(std::move(file)));
  RETURN_IF_ERROR(bolt.check_digest());
  SnapshotReader reader(std::move(bolt));
  RETURN_IF_ERROR(reader.read_meta());
  RETURN_IF_ERROR(reader.read_settings());
  return reader.head_.settings;
}

Result<void> SnapshotReader::read_buckets() {
  RETURN_IF_ERROR(read_meta());
  RETURN_IF_ERROR(read_leases());
  if (purpose_ == Purpose::restore) RETURN_IF_ERROR(read_settings());
  return read_keys();
}

Result<void> SnapshotReader::read_meta() {
  if (const std::string_view remark = bolt_.remark(); remark.starts_with(kSnapshotMark)) {
    head_.origin = kv::Origin::parse(remark.substr(kSnapshotMark.size(), 2 * sizeof(Revision)));
  }
  return bolt_.visit("meta", [this](const Row& row) -> Result<void> {
    if (row.key == "finishedCompactRev" || row.key == "scheduledCompactRev") {
      head_.revision = std::max(head_.revision, revision_in(row.value));
    }
    const std::string_view minor = row.value.substr(0, 4);
    if (row.key != "storageVersion" || minor == "3.5." || minor == "3.6." || minor == "3.7.")
      return {};
    return invalid_snapshot("it is of etcd " + printable(row.value) +
                            ", and this program reads 3.5 to 3.7");
  });
}

Result<void> SnapshotReader::read_leases() {
  return bolt_.visit("lease", [this](const Row& row) -> Result<void> {
    const LeaseId id(kv::number_of(row.key));
    kv::Lease& lease = head_.leases[id];
    std::uint64_t seconds = 1;
    const auto take = [&](std::uint64_t field, std::uint64_t number, std::string_view) {
      if (field == 2) seconds = std::max(seconds, number);
      if (field == kOfOneKeyField) lease.is_of_one_key = true;
    };
    if (!read_record(row.value, take) || id == kNoLease) return unless_damaged(false, "a lease");
    if (purpose_ == Purpose::read_keys) return {};
    if (seconds > kv::kLeaseMillisecondsMax / 1000) {
      return does_not_fit("lease " + to_hex(row.key.substr(0, sizeof id)) +
                          " has a time to live of more than 365 days");
    }
    lease.ttl_ms = seconds * 1000;
    if (head_.leases.size() <= kv::kLeasesMax) return {};
    return does_not_fit("it has more than 1000000 leases");
  });
}

Result<void> SnapshotReader::read_settings() {
  Settings& settings = head_.settings;
  std::size_t bytes = 64;
  const auto add_all = [&](const std::string& bucket, bool (Settings::*add)(std::string_view)) {
    return bolt_.visit(bucket, [&](const Row& row) -> Result<void> {
      bytes += row.value.size() + sizeof(std::uint32_t);
      if (bytes > kv::kValueBytesMax) return does_not_fit("users and roles have more than 2 MiB");
      return unless_damaged((settings.*add)(row.value), "the record of " + printable(row.key));
    });
  };
  const auto read_auth = [&](const Row& row) {
    if (row.key == "authEnabled" && row.value == "\1") settings.enabled_at = 1;
    if (row.key == "authRevision")
      settings.revision = std::clamp<std::uint64_t>(kv::number_of(row.value), 1, INT64_MAX);
    return Result<void>();
  };
  RETURN_IF_ERROR(bolt_.visit("auth", read_auth));
  RETURN_IF_ERROR(add_all("authUsers", &Settings::add_user));
  return add_all("authRoles", &Settings::add_role);
}

Result<void> SnapshotReader::read_keys() {
  Living living;
  // The rows are etcd's history, in the order of the revisions. A final 't' marks a delete.
  const auto replay = [&](const Row& row) -> Result<void> {
    const Revision revision = revision_in(row.key);
    head_.revision = std::max(head_.revision, revision);
    // `etcdutl snapshot restore --bump-revision` leaves such a row.
    if (row.value.empty()) return {};
    const auto entry = parse_key_value(row.value);
    if (entry && row.key.size() == kRevisionKeyBytes + 1 && row.key.ends_with('t')) {
      living.erase(std::string(entry->key));
      return {};
    }
    if (!entry || entry->key.empty() || row.key.size() != kRevisionKeyBytes ||
        entry->revision != revision || !entry->is_plausible()) {
      return unless_damaged(false, "a key of revision " + std::to_string(revision.value()));
    }
    // etcd keeps a key for ever if its lease is missing.
    const LeaseId lease = head_.leases.contains(entry->lease) ? entry->lease : kNoLease;
    living[std::string(entry->key)] = {revision, lease, row.value_at, row.value.size(),
                                       entry->value.size()};
    return {};
  };
  RETURN_IF_ERROR(bolt_.visit("key", replay));
  if (purpose_ == Purpose::restore) RETURN_IF_ERROR(check_limits(living));
  keys_.reserve(living.size());
  for (const auto& [key, place] : living) keys_.push_back(place);
  std::ranges::stable_sort(keys_, {}, &Place::revision);
  return {};
}

Result<void> SnapshotReader::check_limits(const Living& living) {
  // The keys of a front's snapshot get new revisions.
  const bool is_adopted = !head_.origin;
  if (is_adopted && head_.revision > kv::kRaisedRevisionMax)
    return does_not_fit("its revision is above 2^56");
  std::map<LeaseId, std::size_t> attached;
  std::map<Revision, std::size_t> written;
  for (const auto& [key, place] : living) {
    const kv::Entry entry{.key = key, .lease = place.lease};
    const auto refuse = [&entry](const std::string& why) {
      return does_not_fit("the key \"" + printable(entry.key) + "\" " + why);
    };
    if (key.size() > kv::kKeyBytesMax) return refuse("has more than 4096 bytes");
    if (kv::is_system_key(key)) return refuse("has a reserved prefix");
    if (place.value_bytes > kv::kValueBytesMax) return refuse("has a value of more than 2 MiB");
    const std::size_t bytes = written[place.revision] += entry.encoded_size() + place.value_bytes;
    if (is_adopted && bytes + sizeof(Revision) > kv::kValueBytesMax) {
      return refuse("is one of more than 2 MiB that have the same revision; write it again");
    }
    if (place.lease != kNoLease && ++attached[place.lease] > kv::kLeaseKeysMax) {
      return refuse("has a lease with more than 16384 keys");
    }
    memory_bytes_ += kv::Tree::memory_of(entry) + place.value_bytes;
  }
  memory_bytes_ += head_.leases.size() * kv::Leases::kBytesEach;
  return {};
}

Result<void> SnapshotReader::visit(
    Revision after, const std::function<Result<void>(const kv::Entry&)>& each) const {
  const auto first = std::ranges::upper_bound(keys_, after, {}, &Place::revision);
  for (const Place& place : std::span(first, keys_.end())) {
    ASSIGN_OR_RETURN(record, bolt_.file().read(place.at, place.record_bytes));
    auto entry = parse_key_value(record);
    if (!entry || entry->revision != place.revision) {
      return invalid_snapshot("the file has changed meanwhile");
    }
    entry->lease = place.lease;
    RETURN_IF_ERROR(each(*entry));
  }
  return bolt_.check_unchanged();
}

}  // namespace paxledger::etcd
