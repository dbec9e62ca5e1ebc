// Carries out a plan (plan.hpp).
//
// Controllers and people keep writing while the user reads the plan. So the keys of a few steps
// (steps.hpp) are read again, and the transaction of each step holds only if its keys are unchanged
// since. An object that somebody else has touched is given up, and the others continue.
//
// After the last write and a pause, every object is read again. What the garbage collector may have
// taken is written again, for a few rounds.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>

#include "base/try.hpp"
#include "undo/kube/objects/rules.hpp"
#include "undo/kube/plans/advice.hpp"
#include "undo/kube/plans/candidates.hpp"
#include "undo/kube/plans/controller_fields.hpp"
#include "undo/kube/plans/invariants.hpp"
#include "undo/kube/plans/services.hpp"
#include "undo/kube/plans/steps.hpp"
#include "undo/kube/plans/volumes.hpp"

namespace paxledger::kube {
namespace {

// One read serves this many steps, so that dependents follow their owner without delay.
constexpr std::size_t kStepsPerRead = 100;
constexpr int kAttemptsMax = 5;
constexpr int kRoundsMax = 3;
// The garbage collector looks for new kinds every 30 s, which is ten times the default of `settle`.
constexpr int kDiscoveryPauses = 12;

using Rows = std::span<Row* const>;

std::vector<Row*> rows_of(std::span<const Step> steps) {
  std::vector<Row*> rows;
  for (const Step& step : steps) rows.insert(rows.end(), step.begin(), step.end());
  return rows;
}

std::vector<SharedBytes> services_in(Rows rows) {
  std::vector<SharedBytes> values;
  for (const Row* row : rows) {
    if (row->writes() && row->name.is(kServices)) values.push_back(row->old->value);
  }
  return values;
}

// A row keeps its action for as long as all is well with it.
class Applier {
 public:
  Applier(Store& store, const Plan& plan, const Pace& pace)
      : store_(store), plan_(plan), pace_(pace), kinds_(plan.request.selection.prefix) {
    for (const Row& row : plan.rows) {
      if (row.action == Row::Action::blocked) applied_.missing.push_back(row);
      if (row.writes()) order_.push_back(&rows_.emplace(row.key, row).first->second);
    }
  }

  Applied run() {
    if (const auto ended = write_and_watch(); !ended) applied_.error = ended.error();
    for (const Row* row : order_) {
      if (row->action == Row::Action::blocked) applied_.missing.push_back(*row);
      if (row->action == Row::Action::remade) ++applied_.remade;
      if (!row->writes() || applied_.error) continue;
      ++(row->action == Row::Action::remove ? applied_.removed : applied_.back);
    }
    return applied_;
  }

 private:
  enum class Ending : std::uint8_t { done, changed, too_large };  // of the transaction of a step

  struct State {
    PresentObjects versions;
    std::set<std::string> alive;
    std::vector<SharedBytes> unreserved;  // the Services whose ports are still to be reserved
  };

  // Returns nothing if a key has changed since it was read.
  Result<std::optional<Revision>> revision_of(Commit ended) const {
    if (!ended.error) return ended.revision;
    if (ended.is_refused && applied_.revisions.empty())
      ended.error->message += "; nothing was written";
    return *ended.error;
  }

  Result<void> wait(int pauses, const char* reason) {
    pace_.on_wait(reason);
    return store_.pause(pauses * pace_.settle);
  }

  Result<void> write_and_watch() {
    std::vector<Row*> pending = order_;
    for (int round = 0; round < kRoundsMax && !pending.empty(); ++round) {
      RETURN_IF_ERROR(write_layers(pending));
      RETURN_IF_ERROR(wait(2, "watching whether the objects stay"));
      ASSIGN_OR_RETURN(collected, look_again());
      pending = std::move(collected);
    }
    for (Row* row : pending) RETURN_IF_ERROR(give_up(*row));
    return add_late_deletions();
  }

  // An encrypted value hides its deletionTimestamp, which a deletion in the foreground sets.
  Result<void> give_up(Row& row) {
    row.decide(Row::Action::blocked, "it was deleted again each time");
    const Request& request = plan_.request;
    const bool is_last_version = request.verb == Request::Verb::undelete && !request.backup;
    if (!is_last_version || !is_encrypted(row.old->value.view())) return {};
    const Revision before(row.old->revision.value() - 1);
    const auto earlier = store_.get_at(row.key, before);
    if (!earlier && earlier.error().code != ErrorCode::pruned) return earlier.error();
    if (!earlier || !*earlier) return {};
    Request undo = request_for(request, Request::Verb::undo, row.name);
    undo.since = kv::Moment{std::max(plan_.since, (*earlier)->revision), {}};
    row.warn("its last version may be marked as deleted; this brings back the one before");
    row.commands = command_of(undo);
    return {};
  }

  // Tells whether a row has an owner that is itself owned, and whose kind has only just returned.
  [[nodiscard]] bool needs_discovery(Rows rows) const {
    for (const Row* row : rows) {
      for (const std::string& key : row->owners) {
        const auto owner = rows_.find(key);
        if (owner == rows_.end() || owner->second.layer == row->layer) continue;
        if (rows_.contains(kinds_.definition_of(owner->second.name.kind))) return true;
      }
    }
    return false;
  }

  Result<void> write_layers(Rows rows) {
    check_rows(plan_);
    check_order(rows);
    bool awaits_discovery = needs_discovery(rows);
    while (!rows.empty()) {
      const auto is_later = [&rows](const Row* row) { return row->layer != rows[0]->layer; };
      const Rows layer(rows.begin(), std::ranges::find_if(rows, is_later));
      RETURN_IF_ERROR(write_layer(layer));
      rows = rows.subspan(layer.size());
      if (rows.empty()) break;
      if (std::exchange(awaits_discovery, false)) {
        RETURN_IF_ERROR(
            wait(kDiscoveryPauses, "waiting for the garbage collector to see the definitions"));
      } else {
        RETURN_IF_ERROR(wait(1, "waiting for the controllers to see what has returned"));
      }
    }
    return {};
  }

  Result<void> write_layer(Rows layer) {
    const std::vector<Step> all = steps_of(layer);
    check_order(rows_of(all));
    for (std::span<const Step> steps = all; !steps.empty();) {
      const std::size_t count = std::min(steps.size(), kStepsPerRead);
      RETURN_IF_ERROR(write_steps(steps.first(count)));
      steps = steps.subspan(count);
      if (!steps.empty()) RETURN_IF_ERROR(store_.pause({}));  // fails after an interruption
    }
    return {};
  }

  Result<void> write_steps(std::span<const Step> steps) {
    for (int failures = 0; !steps.empty();) {
      ASSIGN_OR_RETURN(state, read_state(rows_of(steps)));
      Ending ending = Ending::done;
      for (; !steps.empty(); steps = steps.subspan(1), failures = 0) {
        ASSIGN_OR_RETURN(ended, write_step(steps.front(), state));
        ending = ended;
        if (ending != Ending::done) break;
      }
      if (ending == Ending::done) break;
      if (ending == Ending::changed && ++failures < kAttemptsMax) continue;
      RETURN_IF_ERROR(write_in_parts(steps.front()));
      steps = steps.subspan(1);
      failures = 0;
    }
    return {};
  }

  // Fewer keys fit into a transaction of etcd, and are less likely to change after the read.
  Result<void> write_in_parts(const Step& step) {
    if (step.size() == 1) {
      step.front()->decide(Row::Action::blocked, "others keep changing it");
      return {};
    }
    const auto middle = step.begin() + std::ssize(step) / 2;
    return write_steps(std::array{Step(step.begin(), middle), Step(middle, step.end())});
  }

  Result<Ending> write_step(const Step& step, State& state) {
    ASSIGN_OR_RETURN(writes, writes_for(step, state));
    if (writes.empty()) return Ending::done;
    check_transaction(writes, plan_.request, rows_, state.versions);
    const Commit ended = store_.commit(writes);
    if (ended.is_too_large && step.size() > 1) return Ending::too_large;
    ASSIGN_OR_RETURN(revision, revision_of(ended));
    if (!revision) return Ending::changed;
    applied_.revisions.push_back(*revision);
    for (const Write& write : writes) written_[write.key] = *revision;
    return Ending::done;
  }

  // Reads the rows and what they need, and gives up the Services whose ports others have.
  Result<State> read_state(Rows rows) {
    std::set<std::string> keys;
    for (const Row* row : rows) {
      keys.insert(row->key);
      for (const std::string& key : prerequisites_of(*row, kinds_)) keys.insert(key);
    }
    // The records of ports are read before the Services, so a new Service shows in one of the two.
    for (const std::string& key : reservation_keys(kinds_, services_in(rows))) keys.insert(key);
    ASSIGN_OR_RETURN(versions, store_.get_many({keys.begin(), keys.end()}));
    RETURN_IF_ERROR(check_claims(rows));
    State state;
    auto next = versions.begin();
    for (const std::string& key : keys) {
      if (is_alive(*next)) state.alive.insert(key);
      state.versions[key] = *next++;
    }
    state.unreserved = services_in(rows);
    return state;
  }

  Result<void> check_claims(Rows rows) {
    if (services_in(rows).empty()) return {};
    ASSIGN_OR_RETURN(claims, ServiceClaims::read(store_, kinds_));
    for (Row* row : rows) {
      if (!row->writes() || !row->name.is(kServices)) continue;
      const std::string conflict = claims.conflict_of(row->name, row->old->value.view());
      if (!conflict.empty()) row->decide(Row::Action::blocked, conflict);
    }
    return {};
  }

  void check_needs(Row& row, const State& state) const {
    if (row.action != Row::Action::restore && row.action != Row::Action::remove) return;
    std::string lost;
    for (const std::string& key : prerequisites_of(row, kinds_)) {
      if (!state.alive.contains(key)) lost = key;
    }
    for (const std::string& key : row.needs) {
      const bool counts =
          row.action == Row::Action::remove || std::ranges::count(row.owners, key) > 0;
      if (counts && !rows_.at(key).writes()) lost = key;
    }
    if (lost.empty()) return;
    row.decide(Row::Action::blocked,
               fmt::format("it needs {}, which is gone or going", kinds_.name_of(lost)->text()));
  }

  // Afterwards, `state` is only right if the writes take effect.
  Result<std::vector<Write>> writes_for(Rows rows, State& state) {
    std::vector<Write> writes;
    for (Row* row : rows) {
      check_needs(*row, state);
      if (!row->writes()) continue;
      const std::optional<StoredObject>& present = state.versions.at(row->key);
      if (row->action == Row::Action::revert) {
        ASSIGN_OR_RETURN(value, reverted(*row, present));
        if (value) writes.push_back({row->key, present->revision, std::move(value)});
      } else if (row->action == Row::Action::remove) {
        if (is_still_to_remove(*row, present))
          writes.push_back({.key = row->key, .expected = present->revision, .removes = true});
      } else if (present) {
        check_identity(*row, *present);
      } else {
        writes.push_back({row->key, Revision(0), row->old->value});
        state.alive.insert(row->key);  // Later rows may need it.
      }
    }
    if (!writes.empty()) add_reservations(rows, state, writes);
    return writes;
  }

  // A bitmap can have 128 KiB. So the first Service of a read reserves the ports of all.
  void add_reservations(Rows rows, State& state, std::vector<Write>& writes) const {
    for (const SharedBytes& service : services_in(rows)) {
      const std::vector<SharedBytes> all = std::exchange(state.unreserved, {});
      for (Write& write : reservations_for(kinds_, state.versions, service, all))
        writes.push_back(std::move(write));
    }
  }

  // Returns nothing if the object has its old content already, or must not get it.
  Result<std::optional<SharedBytes>> reverted(Row& row,
                                              const std::optional<StoredObject>& present) {
    const std::optional<SharedBytes> nothing;
    const std::string_view now = present ? present->value.view() : "";
    const std::string_view planned = row.present->value.view();
    if (has_same_own_content(row, row.old->value.view(), now)) return nothing;
    if (!is_alive(present) || !is_same_object(now, planned) ||
        !has_same_own_content(row, planned, now)) {
      row.decide(Row::Action::blocked, "it has changed after the plan was made");
      return nothing;
    }
    const Object old(content_for(row, now).view());
    const Object object(now);
    Lookup lookup(store_, kinds_);
    ASSIGN_OR_RETURN(is_unsafe, would_erase(lookup, kinds_, row, old, object));
    if (is_unsafe) {
      row.decide(Row::Action::blocked, "its old reclaim policy could erase its data by now");
      return nothing;
    }
    return std::optional(object.has_format_of(old) ? SharedBytes(object.with_content_of(old))
                                                   : row.old->value);
  }

  static bool is_still_to_remove(Row& row, const std::optional<StoredObject>& present) {
    if (!present) return false;
    if (present->revision == row.present->revision) return true;
    row.decide(Row::Action::blocked, "it has changed after the plan was made");
    return false;
  }

  static void check_identity(Row& row, const StoredObject& present) {
    const std::string_view old = row.old->value.view();
    if (is_same_object(old, present.value.view())) return;
    if (is_full_replacement(row.name, old, present.value.view()))
      return row.decide(Row::Action::remade);
    row.decide(Row::Action::blocked, "a new object has taken its name");
  }

  // An encrypted value hides its UID. It is still our object if its key was not deleted since.
  Result<bool> is_own_update(const Row& row, const StoredObject& present) {
    const auto written = written_.find(row.key);
    if (!is_encrypted(present.value.view()) || written == written_.end()) return false;
    if (!plan_.request.has_history) {
      ASSIGN_OR_RETURN(item, store_.get_item(row.key, {}));
      return item && item->created == written->second;
    }
    bool was_deleted = false;
    RETURN_IF_ERROR(store_.each_change(
        kv::KeyRange::of_key(row.key), written->second, present.revision,
        [&](const kv::PastChange& change) { was_deleted = was_deleted || !change.value; }));
    return !was_deleted;
  }

  // Gives up the rows that have not stayed, except those that it returns for another round.
  Result<std::vector<Row*>> look_again() {
    ASSIGN_OR_RETURN(state, read_state(order_));
    std::vector<Row*> collected;
    for (Row* row : order_) {
      check_needs(*row, state);
      if (!row->writes()) continue;
      const std::optional<StoredObject>& present = state.versions.at(row->key);
      const std::string_view old = row->old->value.view();
      const bool is_restored = row->action == Row::Action::restore;
      if (row->action == Row::Action::remove) {
        if (present) row->decide(Row::Action::blocked, "Helm has written it again");
      } else if (!present && is_restored && (is_encrypted(old) || !Object(old).owners().empty())) {
        collected.push_back(row);
      } else if (!state.alive.contains(row->key)) {
        row->decide(Row::Action::blocked, "it was deleted after it went back");
      } else if (is_restored) {
        ASSIGN_OR_RETURN(is_own, is_own_update(*row, *present));
        if (!is_own) check_identity(*row, *present);
      } else if (!has_same_own_content(*row, old, present->value.view())) {
        row->decide(Row::Action::blocked, "it was changed after it went back");
      }
    }
    return collected;
  }

  // A slow garbage collector may have deleted further dependents after the plan was made. The user
  // has not confirmed those, so they are only reported.
  Result<void> add_late_deletions() {
    std::set<std::string> uids;
    std::set<std::string> namespaces;
    for (const Row* row : order_) {
      if (row->action != Row::Action::restore) continue;
      uids.insert(Object(row->old->value.view()).uid());
      if (!row->name.is(kNamespaces)) namespaces.insert(row->name.namespace_name);
    }
    if (namespaces.empty()) return {};
    Request request{.selection = plan_.request.selection, .since = kv::Moment{plan_.revision, {}}};
    if (!plan_.request.has_history) request.backup = plan_.request.backup;
    request.selection.objects.clear();
    request.selection.release.clear();
    request.selection.namespace_name = *namespaces.begin();
    request.selection.all_namespaces = namespaces.size() > 1 || namespaces.contains("");
    // An excluded kind may be unknown by now, so the exclusions are resolved as in the plan.
    ASSIGN_OR_RETURN(kinds, read_kinds(store_, kinds_.prefix(),
                                       plan_.request.backup ? plan_.revision : plan_.since));
    if (plan_.request.backup) add_kinds_of(*plan_.request.backup, kinds);
    ASSIGN_OR_RETURN(selector, Selector::of(request.selection, kinds));
    ASSIGN_OR_RETURN(now, store_.revision_at({}));
    ASSIGN_OR_RETURN(late, find_candidates(store_, request, selector, plan_.revision, now));
    for (const Row& row : plan_.rows) {
      if (row.action != Row::Action::back) late.erase(row.key);
    }
    for (auto& [key, row] : late) {
      if (!row.old || is_alive(row.present)) continue;
      const Object object(row.old->value.view());
      if (is_transient(row.name, object) || is_kept_as_history(row.name, object)) continue;
      const bool is_owned = std::ranges::any_of(
          object.owners(), [&uids](const Owner& owner) { return uids.contains(owner.uid); });
      const bool may_be_owned = plan_.request.has_history && is_encrypted(row.old->value.view()) &&
                                namespaces.contains(row.name.namespace_name);
      if (!is_owned && !may_be_owned) continue;
      row.decide(Row::Action::blocked,
                 "it was deleted after the plan was made; run the command again");
      applied_.missing.push_back(row);
    }
    return {};
  }

  Store& store_;
  const Plan& plan_;
  const Pace& pace_;
  Kinds kinds_;
  RowsByKey rows_;  // the rows of the plan that write
  std::vector<Row*> order_;
  std::map<std::string, Revision> written_;
  Applied applied_;
};

}  // namespace

Applied apply_plan(Store& store, const Plan& plan, const Pace& pace) {
  return Applier(store, plan, pace).run();
}

}  // namespace paxledger::kube
