// SnapshotWriter of etcd/store/snapshot.hpp.
#include "core/kv/state_keys.hpp"
#include "etcd/store/records.hpp"
#include "etcd/store/snapshot.hpp"

namespace paxledger::etcd {
namespace {

std::string big_endian(std::uint64_t number) {
  return kv::numbered_key({}, number);
}

std::string revision_key(Revision revision, std::uint64_t place) {
  return big_endian(revision.value()) + '_' + big_endian(place);
}

}  // namespace

void SnapshotWriter::add(const kv::Entry& entry) {
  RecordWriter record;
  record.text(1, entry.key).number(2, entry.created.value()).number(3, entry.revision.value());
  record.number(4, entry.version).text(5, entry.value).number(6, entry.lease.value());
  file.add("key", revision_key(entry.revision, keys_++), record.bytes, entry.revision.value());
  newest_ = std::max(newest_, entry.revision);
}

void SnapshotWriter::finish(const SnapshotHead& head) {
  for (const char* const name : {"alarm", "authRoles", "authUsers", "cluster", "key", "lease",
                                 "members", "members_removed"}) {
    file.add_bucket(name);
  }
  // etcdutl takes the revision from the last row, also for --bump-revision.
  if (newest_ < head.revision) {
    file.add("key", revision_key(head.revision, 0) + 't',
             RecordWriter().text(1, kv::kOriginKey).bytes, head.revision.value());
  }
  for (const auto& [id, lease] : head.leases) {
    file.add("lease", big_endian(id.value()),
             RecordWriter()
                 .number(1, id.value())
                 .number(2, (lease.ttl_ms + 999) / 1000)
                 .number(kOfOneKeyField, lease.is_of_one_key ? 1 : 0)
                 .bytes);
  }
  const Settings& settings = head.settings;
  if (settings.is_enabled()) file.add("auth", "authEnabled", "\1");
  file.add("auth", "authRevision", big_endian(settings.revision));
  for (const auto& [name, user] : settings.users)
    file.add("authUsers", name, Settings::record_of(name, user));
  for (const auto& [name, role] : settings.roles)
    file.add("authRoles", name, Settings::record_of(name, role));

  file.add("meta", "consistent_index", big_endian(1));
  file.add("meta", "finishedCompactRev", revision_key(head.revision, 0));
  file.add("meta", "scheduledCompactRev", revision_key(head.revision, 0));
  file.add("meta", "term", big_endian(1));
  std::string remark(kSnapshotMark);
  append_le(remark, head.origin->revision.value());
  append_le(remark, head.origin->time.microseconds());
  file.finish(remark);
}

}  // namespace paxledger::etcd
