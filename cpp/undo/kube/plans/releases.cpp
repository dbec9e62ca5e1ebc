#include "undo/kube/plans/releases.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/try.hpp"
#include "undo/kube/objects/rules.hpp"
#include "undo/kube/plans/advice.hpp"

namespace paxledger::kube {
namespace {

// The rows of one release.
struct ReleaseRows {
  std::map<std::uint64_t, Row*> records;  // by their numbers
  std::vector<const Row*> objects;
};

std::map<Release, ReleaseRows> group_by_release(RowsByKey& rows) {
  std::map<Release, ReleaseRows> releases;
  for (auto& [key, row] : rows) {
    if (const auto record = record_name_of(row.name)) {
      releases[record->release].records[record->number] = &row;
    } else if (const auto release =
                   row.old ? release_of(row.name, row.old->value.view()) : std::nullopt) {
      releases[*release].objects.push_back(&row);
    }
  }
  return releases;
}

bool is_in_place(const Row& row) {
  return row.old && row.present && is_same_object(row.old->value.view(), row.present->value.view());
}

class ReleaseJudge {
 public:
  ReleaseJudge(Store& store, const Request& request, const Selector& selector, Period period,
               const Release& release, ReleaseRows& own, Records present)
      : store_(store),
        request_(request),
        selector_(selector),
        kinds_(selector.kinds()),
        period_(period),
        release_(release),
        own_(own),
        present_(std::move(present)) {}

  Result<void> judge_undelete(std::vector<Note>& notes) {
    RETURN_IF_ERROR(leave_outdated_records());
    for (auto& [number, row] : own_.records) {
      if (row->action == Row::Action::blocked && row->old && is_alive(row->present))
        advise_on_new_install(*row);
    }
    if (!present_.empty() && own_.records.contains(present_.rbegin()->first))
      take_back_marks(*own_.records.at(present_.rbegin()->first));
    return note_encrypted_status(notes);
  }

  Result<void> judge_undo(RowsByKey& rows) {
    if (own_.records.empty()) return {};
    if (!selector_.has_all_kinds() || !request_.takes_changed) {
      stop_changes(Row::Action::left, "Helm's records go back only with the whole release");
      return {};
    }
    ASSIGN_OR_RETURN(then, request_.backup ? records_in(*request_.backup, kinds_, release_)
                                           : read_records(store_, kinds_, release_, period_.since));
    if (then.empty()) return {};  // A release that was installed later stays.
    const Record& newest = then.rbegin()->second;
    if (const std::string obstacle = obstacle_to_undo(then); !obstacle.empty()) {
      stop_changes(Row::Action::blocked, obstacle);
      return {};
    }
    const auto row = rows.find(newest.key);
    Row* const needed =
        row == rows.end() || row->second.action == Row::Action::back ? nullptr : &row->second;
    if (needed != nullptr && needed->writes() && is_encrypted(newest.version.value.view()))
      needed->warn("check afterwards that `helm status` shows it as deployed");
    for (const auto& [number, record] : present_) {
      if (!then.contains(number)) remove(record, needed, rows);
    }
    return {};
  }

 private:
  // --- undelete ---

  // Returns when a record was written last. A return by an earlier run does not count.
  Result<Revision> last_write_of(std::uint64_t number) {
    const auto row = own_.records.find(number);
    const bool has_returned = row != own_.records.end() && is_in_place(*row->second);
    if (present_.contains(number) && !has_returned) return present_.at(number).version.revision;
    const Revision deleted = row->second->deleted;
    if (deleted == Revision(0)) return Revision(0);
    const auto last = store_.get_at(row->second->key, Revision(deleted.value() - 1));
    if (!last && last.error().code != ErrorCode::pruned) return last.error();
    return last && *last ? (*last)->revision : Revision(0);
  }

  // Tells whether this write has made a record the deployed one again. Encryption gives each write
  // other bytes, so only an undo repeats an earlier value.
  Result<bool> was_reinstated(const std::string& key, Revision write) {
    ASSIGN_OR_RETURN(written, store_.get_at(key, write));
    if (!written) return false;
    if (!is_encrypted(written->value.view()))
      return record_status_of(key, written->value.view()) == "deployed";
    for (Revision later = write;;) {
      const auto earlier = store_.get_at(key, Revision(later.value() - 1));
      if (!earlier && earlier.error().code != ErrorCode::pruned) return earlier.error();
      if (!earlier || !*earlier) return false;
      if ((*earlier)->value == written->value) return true;
      later = (*earlier)->revision;
    }
  }

  // Helm counts upwards. So if a record was written after one with a higher number had gone, the
  // release was installed again. An undo of an upgrade reinstates the earlier record, and then
  // removes the later ones.
  Result<void> leave_outdated_records() {
    std::set<std::uint64_t> numbers;
    for (const auto& entry : own_.records) numbers.insert(entry.first);
    for (const auto& entry : present_) numbers.insert(entry.first);
    Revision written;  // the last write of any record with a lower number
    std::string written_key;
    bool is_installed_again = false;
    for (const std::uint64_t number : numbers) {
      const auto found = own_.records.find(number);
      Row* const row = found == own_.records.end() ? nullptr : found->second;
      const bool returns = row != nullptr && row->action == Row::Action::restore;
      ASSIGN_OR_RETURN(last, last_write_of(number));
      ASSIGN_OR_RETURN(is_undone, returns && !request_.backup && written > last
                                      ? was_reinstated(written_key, written)
                                      : false);
      if (returns &&
          (request_.backup ? is_installed_again : is_undone || written >= row->deleted)) {
        if (!row->is_named) row->action = Row::Action::left;
        row->note = "Helm's history has gone on without it";
        if (row->is_named) row->warn("the next upgrade may start from its values");
      }
      if (row != nullptr && row->present && row->action == Row::Action::blocked)
        is_installed_again = true;
      if (last <= written) continue;
      written = last;
      written_key = row != nullptr ? row->key : present_.at(number).key;
    }
    return {};
  }

  void advise_on_new_install(Row& row) const {
    const Row& newest = *own_.records.rbegin()->second;
    if (!newest.old) return;
    Request undo = request_for(request_, Request::Verb::undo, row.name);
    undo.selection.objects.clear();
    undo.selection.release = release_.name;
    if (!undo.backup) {
      // The last version of an encrypted record is taken to be that of the uninstall.
      const std::uint64_t step = is_encrypted(newest.old->value.view()) ? 1 : 0;
      undo.since->revision = std::max(period_.since, Revision(newest.old->revision.value() - step));
    }
    row.decide(Row::Action::blocked, "the release was installed again; this takes that back too");
    row.commands = command_of(undo);
  }

  // The record stays after `helm uninstall --keep-history`, and after one that was interrupted.
  static void take_back_marks(Row& row) {
    if (!is_in_place(row) || !is_alive(row.present)) return;
    const std::string status = record_status_of(row.key, row.present->value.view());
    if (!shows_uninstall(row.key, row.present->value.view())) return;
    if (shows_uninstall(row.key, row.old->value.view())) return;
    row.decide(Row::Action::revert,
               status == kUninstalling ? "if `helm uninstall` still runs, stop it first" : "");
  }

  // An uninstall deletes from a living namespace. The deletion of a namespace marks no record.
  Result<bool> may_be_uninstall() {
    std::vector<const Row*> rows = own_.objects;
    for (const auto& entry : own_.records) rows.push_back(entry.second);
    std::erase_if(rows, [](const Row* row) { return row->action != Row::Action::restore; });
    if (rows.empty() || request_.backup) return false;
    const Revision first = std::ranges::min(rows, {}, &Row::deleted)->deleted;
    ASSIGN_OR_RETURN(namespace_object,
                     store_.get_at(kinds_.key_of(kNamespaces, "", release_.namespace_name), first));
    return is_alive(namespace_object);
  }

  Result<void> note_encrypted_status(std::vector<Note>& notes) {
    Records after = present_;
    for (const auto& [number, row] : own_.records) {
      if (row->action == Row::Action::restore) after[number] = {row->key, *row->old};
    }
    if (after.empty()) return {};
    const auto& [number, newest] = *after.rbegin();
    if (!is_encrypted(newest.version.value.view()) || newest.version.revision <= period_.since)
      return {};
    ASSIGN_OR_RETURN(is_possible, may_be_uninstall());
    if (!is_possible) return {};
    notes.push_back(
        {.text = fmt::format("Helm's record of the release '{}' is encrypted, so its status cannot "
                             "be taken back. If `helm status` afterwards says uninstalling or "
                             "uninstalled, this makes it deployed again.",
                             release_.name),
         .commands = shell_line("helm rollback", {release_.name, std::to_string(number), "-n",
                                                  release_.namespace_name})});
    return {};
  }

  // --- undo ---

  void stop_changes(Row::Action action, const std::string& reason) const {
    for (const auto& [number, row] : own_.records) {
      const bool is_new = !row->old && action == Row::Action::blocked;
      if ((row->action == Row::Action::revert && !row->is_named) || is_new)
        row->decide(action, reason);
    }
  }

  [[nodiscard]] std::string obstacle_to_undo(const Records& then) const {
    const Record& newest = then.rbegin()->second;
    const std::string status = record_status_of(newest.key, newest.version.value.view());
    if (status.starts_with("pending-")) {
      if (request_.backup) return "Helm was at work on the release then; use another backup";
      return fmt::format("Helm was at work on the release then; use --since {}",
                         newest.created.value() - 1);
    }
    for (const auto& [number, record] : present_) {
      if (!request_.until.is_present() && !then.contains(number) && record.created > period_.until)
        return "Helm has changed the release again after --until";
    }
    return {};
  }

  void remove(const Record& record, const Row* needed, RowsByKey& rows) const {
    const auto name = selector_.select(record.key);
    if (!name) return;
    Row& row = rows[record.key];
    row = {.key = record.key, .name = *name, .old = record.version, .present = record.version};
    // A deletion in the store would skip them.
    if (!Object(record.version.value.view()).metadata().texts("finalizers").empty())
      return row.decide(Row::Action::blocked, "it has finalizers, so only kubectl can delete it");
    row.decide(Row::Action::remove, "Helm's record of a later revision");
    if (record_status_of(record.key, record.version.value.view()).starts_with("pending-"))
      row.warn("if Helm still runs, stop it first");
    if (needed != nullptr) row.needs = {needed->key};
  }

  Store& store_;
  const Request& request_;
  const Selector& selector_;
  const Kinds& kinds_;
  Period period_;
  const Release& release_;
  ReleaseRows& own_;
  Records present_;
};

}  // namespace

Result<std::vector<Note>> judge_releases(Store& store, const Request& request,
                                         const Selector& selector, Period period, RowsByKey& rows) {
  std::vector<Note> notes;
  if (!request.since && !request.backup) return notes;
  for (auto& [release, own] : group_by_release(rows)) {
    ASSIGN_OR_RETURN(present, read_records(store, selector.kinds(), release));
    ReleaseJudge judge(store, request, selector, period, release, own, std::move(present));
    RETURN_IF_ERROR(request.verb == Request::Verb::undo ? judge.judge_undo(rows)
                                                        : judge.judge_undelete(notes));
  }
  return notes;
}

Result<Revision> find_last_upgrade(Store& store, const Selection& selection) {
  Selection plain = selection;
  plain.excluded.clear();  // Exclusions may name custom kinds, which are not read here.
  ASSIGN_OR_RETURN(selector, Selector::of(plain, Kinds(selection.prefix)));
  RETURN_IF_ERROR(selector.check_place(store));
  const Release& release = *selector.release();
  ASSIGN_OR_RETURN(records, read_records(store, selector.kinds(), release));
  const Record* newest = records.empty() ? nullptr : &records.rbegin()->second;
  if (newest == nullptr || shows_uninstall(newest->key, newest->version.value.view())) {
    return Error{ErrorCode::not_found,
                 fmt::format("the release '{}' is uninstalled; use `kube undelete` with --since",
                             release.name)};
  }
  const Revision before(newest->created.value() - 1);
  RETURN_IF_ERROR(store.check_known(kv::KeyRange::of_prefix(selector.kinds().prefix()), before));
  ASSIGN_OR_RETURN(earlier, read_records(store, selector.kinds(), release, before));
  if (earlier.empty()) {
    return Error{ErrorCode::configuration,
                 fmt::format("the release '{}' has had no upgrade since it was installed or "
                             "undeleted; add --since",
                             release.name)};
  }
  return before;
}

}  // namespace paxledger::kube
