#include "operations/backup/replay/backup_keys.hpp"

#include <algorithm>
#include <set>

#include "base/os/input_file.hpp"
#include "base/try.hpp"
#include "client/history/undo_start.hpp"
#include "core/kv/user.hpp"
#include "operations/backup/concat.hpp"
#include "operations/backup/files/file_kind.hpp"
#include "operations/backup/replay/backup_replay.hpp"
#include "operations/backup/restore/etcd_snapshot.hpp"

namespace paxledger::backup {
namespace {

bool is_selected(const KeysQuery& query, std::string_view key) {
  return query.range.contains(key) && !kv::is_system_key(key) &&
         (!query.selects || query.selects(key));
}

// Each of the next three visits the entries of one kind of file, and returns their revision.

Result<Revision> visit_plain_backup(os::InputFile& file, const KeysQuery& query,
                                    const Observer& observer, const EntryVisitor& visit) {
  ASSIGN_OR_RETURN(keys, read_optional_keys(query.keys_file));
  ASSIGN_OR_RETURN(summary, read_backup(file, keys, observer, visit));
  return summary.revision;
}

Result<Revision> visit_history_backup(os::InputFile& file, const KeysQuery& query,
                                      const Observer& observer, const EntryVisitor& visit) {
  ASSIGN_OR_RETURN(keys, read_optional_keys(query.keys_file));
  const kv::Moment before = client::before_named_second(query.moment).value_or(query.moment);
  ASSIGN_OR_RETURN(state,
                   range_in_backup(file, keys, {query.range, before, query.moment}, observer));
  std::erase_if(state.changed,
                [&query](const std::string& key) { return !is_selected(query, key); });
  if (!state.changed.empty()) {
    return client::ambiguous_second(*state.changed.begin(), state.changed.size(), state.since,
                                    state.until);
  }
  for (auto cursor = state.tree.walk(query.range); const auto entry = cursor.next();) {
    RETURN_IF_ERROR(visit(*entry));
  }
  return state.until;
}

Result<Revision> visit_etcd_snapshot(os::InputFile& file, const KeysQuery& query,
                                     const EntryVisitor& visit) {
  if (!query.keys_file.empty()) {
    return Error{ErrorCode::configuration, "a snapshot of etcd has no signatures to check"};
  }
  ASSIGN_OR_RETURN(snapshot, open_snapshot(file, etcd::SnapshotReader::Purpose::read_keys));
  RETURN_IF_ERROR(snapshot.visit({}, visit));
  return snapshot.head().revision;
}

Result<Revision> visit_any_backup(const KeysQuery& query, const Observer& observer,
                                  const EntryVisitor& visit) {
  ASSIGN_OR_RETURN(file, os::InputFile::open(query.file));
  RETURN_IF_ERROR(file.keep());
  ASSIGN_OR_RETURN(start, file.peek(kFileStartBytes));
  const FileKind kind = kind_of_file(start);
  if (kind == FileKind::history_backup) return visit_history_backup(file, query, observer, visit);
  if (kind != FileKind::backup && !may_be_etcd_snapshot(kind)) {
    return invalid_backup(
        concat(file.name(), " is ", describe(kind), ", not a file of `paxledger backup`"));
  }
  if (!query.moment.is_present()) {
    return Error{ErrorCode::configuration,
                 file.name() + " has one moment only; another needs a file of `backup --history`"};
  }
  if (kind == FileKind::backup) return visit_plain_backup(file, query, observer, visit);
  return visit_etcd_snapshot(file, query, visit);
}

}  // namespace

Result<BackupKeys> read_backup_keys(const KeysQuery& query, const Observer& observer) {
  if (const auto future = client::describe_future("since", query.moment)) {
    return Error{ErrorCode::bad_request, *future};
  }
  std::vector<kv::ScanItem> items;
  const auto keep = [&](const kv::Entry& entry) -> Result<void> {
    if (!is_selected(query, entry.key)) return {};
    items.push_back({SharedBytes::copy_of(entry.key), SharedBytes::copy_of(entry.value),
                     entry.revision, entry.created, entry.version, entry.lease});
    return {};
  };
  ASSIGN_OR_RETURN(revision, visit_any_backup(query, observer, keep));
  std::ranges::sort(items, {}, [](const kv::ScanItem& item) { return item.key.view(); });
  return BackupKeys{revision, std::move(items)};
}

}  // namespace paxledger::backup
