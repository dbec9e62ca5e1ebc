#include "cli/recovery/backup_replay.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <map>
#include <utility>

#include "cli/history/file_kind.hpp"
#include "cli/terminal.hpp"
#include "config/configuration.hpp"
#include "engine/state/applied_state.hpp"
#include "history/reader.hpp"
#include "kv/state_keys.hpp"
#include "kv/user.hpp"
#include "terminal/cluster_options.hpp"

namespace paxledger::cli {
namespace {

// A moment of a backup.
struct BackupMoment {
  kv::Moment asked;
  Height height{UINT64_MAX};         // of a time: the last block that is not younger
  std::optional<Revision> revision;  // once the replay has reached it
};

void apply_change(kv::Tree& tree, const kv::PastChange& change) {
  change.value ? tree.put(history::entry_of(change)) : void(tree.remove(change.key.view()));
}

// Reads the file twice: to verify it and to find the blocks of times, and then to apply it.
class BackupReplay {
 public:
  BackupReplay(net::InputFile& file, const kv::Moment& first, const kv::Moment& second)
      : since{first}, until{second}, file_(file) {}

  Result<void> verify(const std::optional<ledger::ClusterKeys>& keys) {
    const auto start = file_.peek(kFileStartBytes);
    if (!start) return start.error();
    if (const FileKind kind = kind_of_file(*start); kind != FileKind::history_backup) {
      return invalid_backup(fmt::format("{} is {}, not a file of `paxledger backup --history`",
                                        file_.name(), describe(kind)));
    }
    for (BackupMoment* const moment : {&since, &until}) {
      if (moment->asked.time) moment->height = Height(0);
    }
    const auto note_time = [this](const ledger::Block& block) -> Result<void> {
      last_time_ = block.header.proposal.timestamp;
      for (BackupMoment* const moment : {&since, &until}) {
        if (moment->asked.time >= last_time_) moment->height = block.header.height;
      }
      return {};
    };
    auto read = read_history_backup(file_, keys, {.block = note_time});
    if (!read) return read.error();
    backup = std::move(*read);
    if (std::max(since.asked.time, until.asked.time) > last_time_ && last_time_ > Timestamp(0)) {
      say("warning: the backup ends earlier, at " + format_time(last_time_.microseconds()));
    }
    return {};
  }

  // Passes the changes of `range` between the two moments to `visit`, which may be empty.
  using Visitor = std::function<void(kv::PastChange)>;
  Result<void> run(const kv::KeyRange& range, const Visitor& visit) {
    for (const BackupMoment& moment : {since, until}) {
      if (auto kept = check(moment); !kept) return kept;
    }
    if (auto rewound = file_.rewind(); !rewound) return rewound;
    const auto add_entry = [this](const kv::Entry& entry) {
      return tree.put(entry), Result<void>();
    };
    const auto add_block = [&](const ledger::Block& block) {
      const auto begun = begin();
      return begun && !until.revision ? apply(block, range, visit) : begun;
    };
    const auto again = read_history_backup(file_, std::nullopt, {add_entry, add_block});
    if (!again) return again.error();
    if (again->end.checkpoint != backup.end.checkpoint || again->start != backup.start) {
      return Error{ErrorCode::unverified, file_.name() + " was changed while it was read"};
    }
    auto begun = begin();
    if (!begun || (since.revision && since.revision <= until.revision)) return begun;
    return Error{ErrorCode::bad_request, "the first moment is after the second"};
  }

  // After the block of `until`.
  [[nodiscard]] const kv::Tree& last_tree() const { return state_->store().tree(); }

  HistoryBackup backup;
  BackupMoment since;
  BackupMoment until;
  kv::Tree tree;  // its keys are those at `since`

 private:
  [[nodiscard]] Result<void> check(const BackupMoment& moment) const {
    const auto& [revision, time] = moment.asked;
    if (revision > backup.end.revision) {
      return Error{ErrorCode::bad_request,
                   fmt::format("revision {} is after the end of the backup, which is revision {}",
                               revision->value(), backup.end.revision.value())};
    }
    const bool is_early = (revision && *revision < backup.start_revision) ||
                          (time && moment.height == Height(0) && backup.start);
    return is_early ? before_backup(backup) : Result<void>();
  }

  Result<void> begin() {
    if (state_) return {};
    auto first = backup.start ? engine::AppliedState::restore({{*backup.start, {}}, tree})
                              : engine::AppliedState(backup.end.checkpoint.cluster);
    if (!first) return invalid_backup(first.error().message);
    state_ = std::move(*first);
    state_->keep_recent_changes(0);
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
    }
  }

  Result<void> apply(const ledger::Block& block, const kv::KeyRange& range, const Visitor& visit) {
    const bool had_begun = since.revision.has_value();
    // A revision may lie within the block. The copy makes applying it slower.
    if (!had_begun) tree = since.asked.revision ? state_->store().tree() : kv::Tree();
    auto applied = state_->apply_block(block);
    if (!applied) return invalid_backup(applied.error().message);
    state_->drop_trees_below(Height(UINT64_MAX));
    note_moments();
    if (!since.revision) return {};
    if (!had_begun && since.revision == state_->store().revision()) {
      return tree = state_->store().tree(), Result<void>();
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
        auto opened = history::OpenBlock::open(table.pages().front().blocks().front(),
                                               SharedBytes(ledger::encode_block(block)));
        if (!opened) return opened.error();
        open = std::move(*opened);
      }
      auto described = open->describe(change);
      if (!described) return described.error();
      is_earlier ? apply_change(tree, described->change) : visit(std::move(described->change));
    }
    return {};
  }

  net::InputFile& file_;
  Timestamp last_time_;
  std::optional<engine::AppliedState> state_;
};

// Collects the rows of an answer, as history::Differ does from the index of a node.
class BackupRows {
 public:
  explicit BackupRows(const kv::DiffQuery& query) : query_(query) {}

  void add(kv::Difference row) {
    if (query_.every_change) return add_change(std::move(row));
    const bool is_wanted = !query_.user || kv::Author::parse(row.last.user).matches(*query_.user);
    auto known = changed_.find(row.last.key.view());
    if (known == changed_.end()) {
      if (!is_wanted) return;
      known = changed_.emplace(row.last.key.view(), Changed{row}).first;
    }
    Changed& changed = known->second;
    if (is_wanted && changed.is_overtaken) changed.row.before = std::move(row.before);
    changed.row.last = std::move(row.last);
    changed.is_overtaken = !is_wanted;
  }

  std::vector<kv::Difference> finish() {
    std::vector<kv::Difference> rows(std::make_move_iterator(changes_.begin()),
                                     std::make_move_iterator(changes_.end()));
    std::ranges::sort(rows, [](const kv::Difference& a, const kv::Difference& b) {
      return std::pair(b.last.revision, a.last.key.view()) <
             std::pair(a.last.revision, b.last.key.view());
    });
    for (auto& [key, changed] : changed_) {
      const auto& [before, last] = changed.row;
      const bool differs = before ? before->value != last.value || before->lease != last.lease
                                  : last.value.has_value();
      if (differs) rows.push_back(std::move(changed.row));
    }
    if (rows.size() > query_.limit) rows.resize(query_.limit);
    return rows;
  }

 private:
  struct Changed {
    kv::Difference row;
    bool is_overtaken = false;  // the last change is another user's
  };

  // The changes of one revision stay together, since they come in another order than the answer's.
  void add_change(kv::Difference row) {
    changes_.push_back(std::move(row));
    while (changes_.size() > query_.limit &&
           changes_.front().last.revision <
               changes_[changes_.size() - query_.limit].last.revision) {
      changes_.pop_front();
    }
  }

  const kv::DiffQuery& query_;
  std::deque<kv::Difference> changes_;
  std::map<std::string, Changed, std::less<>> changed_;
};

// The history knows a node by its key. The state lists the nodes only once they have changed.
std::string name_of_user(const CommonOptions& options, const kv::Tree& tree,
                         const std::string& user) {
  const auto nodes = tree.find(kv::kNodesKey);
  if (user.empty() || (!nodes && terminal::is_piped(options))) return user;
  const auto configuration = nodes ? config::parse_configuration(nodes->value, "nodes.yaml")
                                   : terminal::read_configuration(options);
  return configuration ? configuration->user_name(user) : user;
}

}  // namespace

Error before_backup(const HistoryBackup& backup) {
  return {ErrorCode::pruned, fmt::format("the backup has no changes up to revision {}",
                                         backup.start_revision.value())};
}

Result<BackupState> state_in_backup(net::InputFile& file,
                                    const std::optional<ledger::ClusterKeys>& keys,
                                    const kv::Moment& moment) {
  BackupReplay replay(file, moment, moment);
  auto done = replay.verify(keys);
  if (done) done = replay.run({}, {});
  if (!done) return done.error();
  BackupState state{replay.backup, *replay.since.revision, replay.tree,
                    kv::Origin::of(replay.last_tree())};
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

Result<BackupAnswer> ask_backup(const CommonOptions& options, const std::string& path,
                                const std::string& keys_file, const kv::DiffQuery& query) {
  const auto keys = keys_of(keys_file);
  auto file = keys ? net::InputFile::open(path) : keys.error();
  if (auto kept = file ? file->keep() : file.error(); !kept) return kept.error();
  BackupReplay replay(*file, query.since, query.until);
  if (auto verified = replay.verify(*keys); !verified) return verified.error();
  const bool is_cut = query.every_change && query.since.revision < replay.backup.start_revision;
  if (is_cut) replay.since.asked.revision = replay.backup.start_revision;

  BackupRows rows(query);
  std::map<std::string, std::string> names;
  const auto add = [&](kv::PastChange change) {
    kv::Difference row;
    if (const auto old = replay.tree.find(change.key.view())) {
      row.before = {SharedBytes::copy_of(old->value), old->created, old->revision, old->version,
                    old->lease};
    }
    apply_change(replay.tree, change);
    const auto [name, is_new] = names.try_emplace(change.user);
    if (is_new) name->second = name_of_user(options, replay.last_tree(), change.user);
    change.user = name->second;
    row.last = std::move(change);
    rows.add(std::move(row));
  };
  if (auto done = replay.run(query.range, add); !done) return done.error();
  BackupAnswer answer{replay.backup, *replay.since.revision, *replay.until.revision, rows.finish()};
  answer.is_complete = !is_cut || answer.rows.size() == query.limit;
  return answer;
}

}  // namespace paxledger::cli
