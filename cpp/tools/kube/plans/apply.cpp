// Carries out a plan (plan.hpp).
//
// Controllers and people keep writing while the user reads the plan. So each transaction is made
// from a fresh read of its keys, and holds only if they are unchanged. An object that somebody else
// has touched is given up, and the others continue.
//
// After the last write and a pause, every object is read again. What the garbage collector may have
// taken is written again, for a few rounds.
#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <span>

#include "base/try.hpp"
#include "tools/kube/objects/rules.hpp"
#include "tools/kube/plans/advice.hpp"
#include "tools/kube/plans/candidates.hpp"
#include "tools/kube/plans/controller_fields.hpp"
#include "tools/kube/plans/services.hpp"
#include "tools/kube/plans/volumes.hpp"

namespace paxledger::kube {
namespace {

constexpr std::size_t kStepBytesMax = std::size_t{3} << 19;  // It leaves room for the bitmaps.
constexpr std::size_t kStepRowsMax = 1000;
constexpr int kAttemptsMax = 5;
constexpr int kRoundsMax = 3;
// The garbage collector looks for new kinds every 30 s, which is ten times the default of `settle`.
constexpr int kDiscoveryPauses = 12;

using Step = std::span<Row* const>;

// Returns the first rows that are of one layer, and fit into one transaction.
Step first_step(Step rows) {
  std::size_t count = 0;
  std::size_t bytes = 0;
  for (const Row* row : rows) {
    bytes += 2 * row->key.size() + row->old->value.size() +
             (row->present ? row->present->value.size() : 0);
    if (count > 0 &&
        (bytes > kStepBytesMax || count == kStepRowsMax || row->layer != rows[0]->layer))
      break;
    ++count;
  }
  return rows.first(count);
}

// The garbage collector deletes a dependent that returns before its owner (order.hpp).
void check_order(Step rows) {
  std::set<std::string_view> later;
  std::size_t layer = SIZE_MAX;
  for (const Row* row : rows | std::views::reverse) {
    invariant(row->layer <= layer, "the layers are written in rising order");
    layer = row->layer;
    later.insert(row->key);
    for (const std::string& key : row->owners) {
      invariant(!later.contains(key), "owners precede their dependents");
    }
    for (const std::string& key : row->needs) {
      invariant(!later.contains(key), "a row comes after those that it needs");
    }
  }
}

std::vector<SharedBytes> services_in(Step rows) {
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
  struct State {
    std::map<std::string, std::optional<StoredObject>> versions;
    std::set<std::string> alive;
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
  [[nodiscard]] bool needs_discovery(Step rows) const {
    for (const Row* row : rows) {
      for (const std::string& key : row->owners) {
        const auto owner = rows_.find(key);
        if (owner == rows_.end() || owner->second.layer == row->layer) continue;
        if (rows_.contains(kinds_.definition_of(owner->second.name.kind))) return true;
      }
    }
    return false;
  }

  Result<void> write_layers(Step rows) {
    check_order(rows);
    bool awaits_discovery = needs_discovery(rows);
    while (!rows.empty()) {
      const Step step = first_step(rows);
      RETURN_IF_ERROR(write_step(step));
      rows = rows.subspan(step.size());
      if (rows.empty() || rows[0]->layer == step[0]->layer) continue;
      if (std::exchange(awaits_discovery, false)) {
        RETURN_IF_ERROR(
            wait(kDiscoveryPauses, "waiting for the garbage collector to see the definitions"));
      } else {
        RETURN_IF_ERROR(wait(1, "waiting for the controllers to see what has returned"));
      }
    }
    return {};
  }

  Result<void> write_step(Step rows) {
    for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
      ASSIGN_OR_RETURN(writes, writes_for(rows));
      if (writes.empty()) return {};
      const Commit ended = store_.commit(writes);
      if (ended.is_too_large && rows.size() > 1) break;
      ASSIGN_OR_RETURN(revision, revision_of(ended));
      if (!revision) continue;
      applied_.revisions.push_back(*revision);
      for (const Write& write : writes) written_[write.key] = *revision;
      return {};
    }
    if (rows.size() == 1) {
      rows[0]->decide(Row::Action::blocked, "others keep changing it");
      return {};
    }
    // Fewer keys fit into a transaction of etcd, and are less likely to change after the read.
    RETURN_IF_ERROR(write_step(rows.first(rows.size() / 2)));
    return write_step(rows.subspan(rows.size() / 2));
  }

  // Reads the rows, and what they need.
  Result<State> read_state(Step rows) {
    std::set<std::string> keys;
    for (const Row* row : rows) {
      keys.insert(row->key);
      for (const std::string& key : prerequisites_of(*row, kinds_)) keys.insert(key);
    }
    ASSIGN_OR_RETURN(versions, store_.get_many({keys.begin(), keys.end()}));
    State state;
    auto next = versions.begin();
    for (const std::string& key : keys) {
      if (is_alive(*next)) state.alive.insert(key);
      state.versions[key] = *next++;
    }
    return state;
  }

  Result<void> check_claims(Step rows) {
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

  Result<std::vector<Write>> writes_for(Step rows) {
    // The records of ports are read before the Services, so a new Service shows in one of the two.
    const std::vector<SharedBytes> services = services_in(rows);
    ASSIGN_OR_RETURN(writes, services.empty() ? std::vector<Write>()
                                              : reservations_for(store_, kinds_, services));
    const std::size_t reservations = writes.size();
    RETURN_IF_ERROR(check_claims(rows));
    ASSIGN_OR_RETURN(state, read_state(rows));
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
        state.alive.insert(row->key);  // Later rows of this step may need it.
      }
    }
    // Nothing must be reserved for a Service that has just been given up.
    if (services_in(rows).size() < services.size()) return writes_for(rows);
    if (writes.size() == reservations) writes.clear();
    return writes;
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
    RETURN_IF_ERROR(check_claims(order_));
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
