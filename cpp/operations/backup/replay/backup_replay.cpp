#include "operations/backup/replay/backup_replay.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "base/byte_reader.hpp"
#include "base/os/input_file.hpp"
#include "base/try.hpp"
#include "cmdline/terminal/format.hpp"
#include "core/engine/state/applied_state.hpp"
#include "core/kv/commands/compaction.hpp"
#include "core/kv/mirror/gaps.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/user.hpp"
#include "disk/history/reader.hpp"
#include "network/config/configuration.hpp"
#include "operations/backup/concat.hpp"
#include "operations/backup/files/backup_rows.hpp"
#include "operations/backup/files/cluster_versions.hpp"
#include "operations/backup/files/file_kind.hpp"
#include "operations/backup/replay/accounts_at.hpp"
#include "operations/backup/replay/runs_within_block.hpp"

namespace paxledger::backup {
namespace {

// A moment of a backup.
struct BackupMoment {
  kv::Moment asked;
  Height height{UINT64_MAX};         // For a time, this is the last block that is not younger.
  std::optional<Revision> revision;  // set once the replay has reached the moment
  KeptTime kept;                     // resolves a time before the first block
  ClusterTime cluster_time;          // set together with `revision`
};

void apply_change(kv::Tree& tree, const kv::PastChange& change) {
  if (change.value) {
    tree.put(history::entry_of(change));
  } else {
    tree.remove(change.key.view());
  }
}

// Reads the file twice: to verify it and to find the blocks of times, and then to apply it.
class BackupReplay {
 public:
  BackupReplay(os::InputFile& file, const kv::Moment& first, const kv::Moment& second,
               const Observer& observer)
      : since{first}, until{second}, file_(file), observer_(observer) {}

  Result<void> verify(const std::optional<ledger::ClusterKeys>& keys) {
    ASSIGN_OR_RETURN(start, file_.peek(kFileStartBytes));
    if (const FileKind kind = kind_of_file(start); kind != FileKind::history_backup) {
      return invalid_backup(concat(file_.name(), " is ", describe(kind),
                                   ", not a file of `paxledger backup --history`"));
    }
    for (BackupMoment* const moment : {&since, &until}) {
      if (moment->asked.time) moment->height = Height(0);
    }
    const auto note_time = [this](const ledger::Block& block) -> Result<void> {
      const Timestamp time = block.header.proposal.timestamp;
      for (BackupMoment* const moment : {&since, &until}) {
        if (moment->asked.time >= time) moment->height = block.header.height;
      }
      return {};
    };
    const auto note_range = [this](const HistoryRange& range) {
      for (BackupMoment* const moment : {&since, &until}) {
        if (moment->asked.time) moment->kept.pass(range, *moment->asked.time);
      }
    };
    keys_ = keys;
    const HistoryVisitor visitor{.block = note_time, .range = note_range};
    ASSIGN_OR_RETURN(read, read_intact_part(file_, keys, observer_, visitor));
    backup = std::move(read);
    if (backup.damage) {
      if (!is_sealed(since) || !is_sealed(until)) return backup.check_intact();
      observer_.note(concat("warning: ", backup.damage->message, "; using its intact part, up to ",
                            backup.end_text()));
    }
    return {};
  }

  void warn_if_it_ends_earlier() const {
    const Timestamp end = backup.end_time;
    if (std::max(since.asked.time, until.asked.time) > end && end > Timestamp(0)) {
      observer_.note("warning: the backup ends earlier, at " +
                     terminal::format_time(end.microseconds()));
    }
  }

  // If the moment is before the first state, moves it there. Returns the revision that it had then,
  // and otherwise that of the first state.
  Result<Revision> move_to_first_state(BackupMoment& moment) const {
    std::optional<Revision> revision = moment.asked.revision;
    if (moment.asked.time && moment.height == Height(0) && backup.start) {
      revision = moment.kept.revision(backup.start_revision);
      if (!revision) return before_backup(backup.history_revision());
    }
    if (!revision || *revision > backup.start_revision) return backup.start_revision;
    moment = {.asked = {.revision = backup.start_revision}};
    return *revision;
  }

  // Passes the changes of `range` between the two moments to `visit`, which may be empty.
  using Visitor = std::function<void(kv::PastChange)>;
  Result<void> run(const kv::KeyRange& range, const Visitor& visit,
                   const std::function<void(const HistoryRange&)>& visit_range = {}) {
    RETURN_IF_ERROR(check(since));
    RETURN_IF_ERROR(check(until));
    RETURN_IF_ERROR(file_.rewind());
    const auto add_entry = [this](const kv::Entry& entry) -> Result<void> {
      tree.put(entry);
      return {};
    };
    const auto add_block = [&](const ledger::Block& block) -> Result<void> {
      // In a damaged file, no seal vouches for the last blocks.
      if (block.header.height > backup.end.checkpoint.height) return {};
      RETURN_IF_ERROR(begin());
      // After `until`, only a restore, the end of an earlier one and gaps need further blocks.
      const bool was_restoring = is_restoring();
      const bool is_mirror = state_->store().mirroring() != kv::Mirroring::off;
      if (until.revision && !is_for_restore_ && !was_restoring && !is_mirror) return {};
      RETURN_IF_ERROR(apply(block, range, visit));
      if (was_restoring) restored = state_->store().revision();
      return {};
    };
    const HistoryVisitor visitor{add_entry, add_block, visit_range};
    ASSIGN_OR_RETURN(again, read_intact_part(file_, keys_, observer_, visitor));
    if (again.end.checkpoint != backup.end.checkpoint || again.start != backup.start ||
        again.kept != backup.kept) {
      return Error{ErrorCode::unverified, file_.name() + " was changed while it was read"};
    }
    // Without blocks, the first state is the only one.
    if (!state_) {
      since.revision = until.revision = backup.start_revision;
      const kv::Entry counters = tree.find(kv::kCountersKey).value_or(kv::Entry());
      since.cluster_time = until.cluster_time = kv::StateMachine::time_in(counters.value);
    }
    if (since.revision && since.revision <= until.revision) return {};
    return Error{ErrorCode::bad_request, "the first moment is after the second"};
  }

  // Returns the state after the block of `until`.
  [[nodiscard]] const kv::Tree& last_tree() const {
    if (until_tree_) return *until_tree_;
    return state_ ? state_->store().tree() : tree;
  }

  // Errors: pruned, if a mirror has not seen that state. Precondition: run() has ended.
  [[nodiscard]] Result<void> check_gaps(const kv::Moment& moment) const {
    return kv::Gaps::of(state_ ? state_->store().tree() : tree).check(moment);
  }

  // Runs up to the end of the backup, to give `tree` its users and accounts.
  Result<void> run_for_restore() {
    is_for_restore_ = true;
    RETURN_IF_ERROR(run({}, {}));
    if (accounts_) accounts_->write_into(tree);
    if (state_) keep_later_protection(tree, end_tree(), observer_);
    return {};
  }

  // Precondition: run_for_restore() has ended.
  [[nodiscard]] const kv::Tree& end_tree() const { return state_ ? state_->store().tree() : tree; }

  HistoryBackup backup;
  BackupMoment since;
  BackupMoment until;
  kv::Tree tree;      // the keys at `since`
  Revision restored;  // If the blocks begin with a restore, this is its last revision.

 private:
  // Tells whether the user has named the moment, and a seal before any damage covers it.
  [[nodiscard]] bool is_sealed(const BackupMoment& moment) const {
    const auto& [revision, time] = moment.asked;
    if (revision) return *revision <= backup.end.revision;
    return time && *time <= backup.end_time && moment.height <= backup.end.checkpoint.height;
  }

  // A restore ends by setting the compaction mark.
  [[nodiscard]] bool is_restoring() const {
    const kv::Tree& newest = state_->store().tree();
    const kv::Origin origin = kv::Origin::of(newest);
    return (origin.has_copied_keys() || origin.has_older_keys) &&
           !newest.find(kv::kCompactionPrefix);
  }

  [[nodiscard]] Result<void> check(const BackupMoment& moment) const {
    const auto& [revision, time] = moment.asked;
    if (revision > backup.end.revision) {
      return Error{ErrorCode::bad_request,
                   concat("revision ", revision->value(),
                          " is after the end of the backup, which is revision ",
                          backup.end.revision.value())};
    }
    const bool is_early = (revision && *revision < backup.start_revision) ||
                          (time && moment.height == Height(0) && backup.start);
    if (!is_early) return {};
    if (backup.kept.empty()) return before_backup(backup.start_revision);
    return Error{ErrorCode::pruned, concat("the first checkpoint of the backup is at revision ",
                                           backup.start_revision.value(),
                                           "; only `history` and `diff` read its earlier changes")};
  }

  Result<void> begin() {
    if (state_) return {};
    const kv::Entry version = tree.find(kv::kVersionKey).value_or(kv::Entry());
    RETURN_IF_ERROR(check_cluster_version(ByteReader(version.value).id<Version>()));
    auto first = backup.start ? engine::AppliedState::restore({{*backup.start, {}}, tree})
                              : engine::AppliedState(backup.end.checkpoint.cluster);
    if (!first) return invalid_backup(first.error().message);
    state_ = std::move(*first);
    state_->keep_recent_changes(0);
    if (is_for_restore_ && since.asked.revision) {
      accounts_.emplace(*since.asked.revision, state_->store().tree());
      runs_.emplace(*since.asked.revision);
    }
    note_moments();
    return {};
  }

  void note_moments() {
    const Revision newest = state_->store().revision();
    for (BackupMoment* const moment : {&since, &until}) {
      const Revision wanted = moment->asked.revision.value_or(Revision(UINT64_MAX));
      const Height last = std::min(moment->height, backup.end.checkpoint.height);
      if (moment->revision || (newest < wanted && state_->height() < last)) continue;
      moment->revision = std::min(wanted, newest);
      moment->cluster_time = state_->store().time();
    }
  }

  Result<void> apply(const ledger::Block& block, const kv::KeyRange& range, const Visitor& visit) {
    if (until.revision && !until_tree_) until_tree_ = state_->store().tree();
    const bool had_begun = since.revision.has_value();
    // A revision may lie within the block. The copy makes applying it slower.
    if (!had_begun) tree = since.asked.revision ? state_->store().tree() : kv::Tree();
    if (!had_begun && runs_) runs_->prepare(state_->store(), block);
    auto applied = state_->apply_block(block);
    if (!applied) return invalid_backup(applied.error().message);
    RETURN_IF_ERROR(check_cluster_version(state_->store().version()));
    state_->drop_trees_below(Height(UINT64_MAX));
    if (accounts_) RETURN_IF_ERROR(accounts_->follow(block, applied->record.outcomes));
    if (until_tree_) return {};
    note_moments();
    if (!since.revision) return {};
    if (!had_begun && since.revision == state_->store().revision()) {
      tree = state_->store().tree();
      return {};
    }
    if (!had_begun && runs_) {
      RETURN_IF_ERROR(runs_->write_into(tree, block, applied->record.outcomes, since.cluster_time));
    }
    const Revision before = kv::revision_before(applied->record.outcomes);
    const Height height = block.header.height;
    history::Table table({height, Height(height.value() - 1), before, before});
    table.add(std::move(applied->record));
    return visit_changes(block, table, range, visit);
  }

  Result<void> visit_changes(const ledger::Block& block, const history::Table& table,
                             const kv::KeyRange& range, const Visitor& visit) {
    const std::vector<kv::KeyRange> parts = range.visible_parts();
    std::optional<history::OpenBlock> open;
    for (std::size_t i = 0; i < table.changes().size(); ++i) {
      const kv::KeyChange change = table.changes()[i];
      if (until.revision && change.revision > *until.revision) break;
      const auto has_it = [&](const kv::KeyRange& part) { return part.contains(change.key); };
      const bool is_earlier = change.revision <= *since.revision;
      if (!is_earlier && std::ranges::none_of(parts, has_it)) continue;
      if (!open) {
        const SharedBytes encoded(ledger::encode_block(block));
        ASSIGN_OR_RETURN(opened,
                         history::OpenBlock::open(table.pages().front().blocks().front(), encoded));
        open = std::move(opened);
      }
      ASSIGN_OR_RETURN(described, open->describe(change));
      if (is_earlier) {
        apply_change(tree, described.change);
      } else {
        visit(std::move(described.change));
      }
    }
    return {};
  }

  os::InputFile& file_;
  const Observer& observer_;
  std::optional<ledger::ClusterKeys> keys_;
  std::optional<engine::AppliedState> state_;
  bool is_for_restore_ = false;
  std::optional<AccountsAt> accounts_;
  std::optional<RunsWithinBlock> runs_;
  std::optional<kv::Tree> until_tree_;  // Set once the replay has gone past `until`.
};

// The history knows a node by its key. The state lists the nodes only once they have changed.
std::string name_of_user(const kv::Tree& tree, const std::string& user,
                         const NodeNamer& name_node) {
  if (user.empty()) return user;
  const auto nodes = tree.find(kv::kNodesKey);
  if (!nodes) return name_node ? name_node(user) : user;
  const auto configuration = config::parse_configuration(nodes->value, "nodes.yaml");
  return configuration ? configuration->user_name(user) : user;
}

// A time includes its whole second, so the second in which the backup ends is still in it.
Result<void> check_reaches_time(const HistoryBackup& backup, const kv::Moment& moment) {
  constexpr std::uint64_t kMicrosecondsPerSecond = 1'000'000;
  const auto second_of = [](Timestamp time) {
    return time.microseconds() / kMicrosecondsPerSecond;
  };
  if (!moment.time || backup.end_time == Timestamp(0)) return {};
  if (second_of(*moment.time) <= second_of(backup.end_time)) return {};
  return Error{ErrorCode::bad_request,
               concat(terminal::format_time(moment.time->microseconds()),
                      " is after the end of the backup, which is ", backup.end_text(),
                      "; use a newer backup, or name that revision")};
}

bool is_of_secured_cluster(const kv::Tree& tree) {
  const kv::KeyRange range = kv::KeyRange::of_prefix(kv::kSystemPrefix);
  for (auto cursor = tree.walk(range); const auto entry = cursor.next();) {
    if (shows_secured_cluster(entry->key)) return true;
  }
  return false;
}

// The part of a question that is before the first state.
struct EarlyPart {
  Revision since;
  Revision until;
  bool is_cut = false;  // The question asks for older changes than the backup has.
};

Result<EarlyPart> split_off_early_part(BackupReplay& replay, const kv::DiffQuery& query) {
  ASSIGN_OR_RETURN(since, replay.move_to_first_state(replay.since));
  ASSIGN_OR_RETURN(until, replay.move_to_first_state(replay.until));
  if (since > until) return Error{ErrorCode::bad_request, "the first moment is after the second"};
  // Ranges have no system keys.
  const Revision floor = kv::is_system_key(query.range.from) ? replay.backup.start_revision
                                                             : replay.backup.floor_below(until);
  if (since >= floor) return EarlyPart{since, until};
  if (!query.every_change || until < floor) return before_backup(floor);
  return EarlyPart{floor, until, true};
}

}  // namespace

Error before_backup(Revision floor) {
  return {ErrorCode::pruned, concat("the backup has no changes up to revision ", floor.value())};
}

Result<BackupState> state_in_backup(os::InputFile& file,
                                    const std::optional<ledger::ClusterKeys>& keys,
                                    const kv::Moment& moment, const Observer& observer) {
  BackupReplay replay(file, moment, moment, observer);
  RETURN_IF_ERROR(replay.verify(keys));
  RETURN_IF_ERROR(check_reaches_time(replay.backup, moment));
  RETURN_IF_ERROR(replay.run_for_restore());
  RETURN_IF_ERROR(replay.check_gaps(moment));
  BackupState state{replay.backup, *replay.since.revision, replay.tree,
                    kv::Origin::of(replay.last_tree())};
  state.time = replay.since.cluster_time;
  state.is_secured = is_of_secured_cluster(replay.end_tree());
  const Revision first = state.origin.revision.plus(state.origin.has_older_keys ? 0 : 1);
  if (!moment.is_present() && state.revision < first) {
    return Error{ErrorCode::pruned, "that moment is before the first write of the cluster"};
  }
  for (const kv::Tree& tree : {replay.last_tree(), replay.tree}) {
    for (auto cursor = tree.walk(kv::KeyRange::of_prefix(kv::kLeasePrefix));
         const auto entry = cursor.next();) {
      state.leases[LeaseId(kv::number_of(entry->key))] =
          kv::parse_lease(entry->value).value_or(kv::Lease());
    }
  }
  return state;
}

Result<BackupRange> range_in_backup(os::InputFile& file,
                                    const std::optional<ledger::ClusterKeys>& keys,
                                    const kv::DiffQuery& query, const Observer& observer) {
  BackupReplay replay(file, query.since, query.until, observer);
  RETURN_IF_ERROR(replay.verify(keys));
  RETURN_IF_ERROR(check_reaches_time(replay.backup, query.until));
  if (query.since.time && replay.since.height == Height(0)) {
    replay.since = {.asked = {.revision = replay.backup.start_revision}};
  }
  std::set<std::string> changed;
  const auto add = [&](const kv::PastChange& change) {
    apply_change(replay.tree, change);
    changed.emplace(change.key.view());
  };
  RETURN_IF_ERROR(replay.run(query.range, add));
  RETURN_IF_ERROR(replay.check_gaps(query.until));
  const Revision until = *replay.until.revision;
  const Revision first = std::max(replay.restored, Revision(1));
  if (!query.until.is_present() && until < first) {
    return Error{ErrorCode::pruned,
                 "that moment is before the cluster of the backup had its first keys"};
  }
  return BackupRange{*replay.since.revision, until, replay.tree, std::move(changed)};
}

Result<BackupAnswer> query_backup(os::InputFile& file,
                                  const std::optional<ledger::ClusterKeys>& keys,
                                  const kv::DiffQuery& query, const Observer& observer,
                                  const NodeNamer& name_node) {
  BackupReplay replay(file, query.since, query.until, observer);
  RETURN_IF_ERROR(replay.verify(keys));
  replay.warn_if_it_ends_earlier();
  ASSIGN_OR_RETURN(early, split_off_early_part(replay, query));

  BackupAnswer answer{replay.backup};
  BackupRows rows(query);
  const auto add_range = [&](const HistoryRange& range) {
    range.visit([&](const kv::Difference& row, bool is_before_lost) {
      const Revision revision = row.last.revision;
      if (revision <= early.since || revision > early.until) return;
      if (!query.range.contains(row.last.key.view())) return;
      if (is_before_lost) answer.lost.emplace(revision, row.last.key.view());
      rows.add(row);
    });
  };
  std::map<std::string, std::string> names;
  const auto add = [&](kv::PastChange change) {
    kv::Difference row;
    if (const auto old = replay.tree.find(change.key.view())) {
      row.before = {SharedBytes::copy_of(old->value), old->created, old->revision, old->version,
                    old->lease};
    }
    apply_change(replay.tree, change);
    const auto [name, is_new] = names.try_emplace(change.user);
    if (is_new) name->second = name_of_user(replay.last_tree(), change.user, name_node);
    change.user = name->second;
    row.last = std::move(change);
    rows.add(std::move(row));
  };
  RETURN_IF_ERROR(replay.run(query.range, add, add_range));
  if (!query.every_change) {
    RETURN_IF_ERROR(replay.check_gaps(query.since));
    RETURN_IF_ERROR(replay.check_gaps(query.until));
  }
  if (!query.every_change && !answer.lost.empty()) {
    const auto& [revision, key] = *answer.lost.begin();
    return Error{ErrorCode::pruned, concat("the backup lacks the value that \"", printable(key),
                                           "\" had before revision ", revision.value())};
  }
  const Revision start = replay.backup.start_revision;
  answer.since = early.since < start ? early.since : *replay.since.revision;
  answer.until = early.until < start ? early.until : *replay.until.revision;
  answer.rows = rows.finish();
  answer.is_complete = !early.is_cut || answer.rows.size() == query.limit;
  return answer;
}

}  // namespace paxledger::backup
