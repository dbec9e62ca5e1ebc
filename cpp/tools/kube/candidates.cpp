#include "tools/kube/candidates.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/try.hpp"
#include "tools/kube/object.hpp"
#include "tools/kube/rules.hpp"

namespace paxledger::kube {
namespace {

// A copy does not keep the rest of its page in memory.
Version own_version(const SharedBytes& value, Revision revision) {
  return {SharedBytes::copy_of(value.view()), revision};
}

// It also holds for an object that has returned, so that a second run finds its dependents.
bool was_lost(const Row& row) {
  return row.old && (row.deleted != Revision(0) || !is_alive(row.present));
}

class Finder {
 public:
  Finder(Store& store, const Request& request, const Selector& selector, Revision since,
         Revision until)
      : store_(store), request_(request), selector_(selector), since_(since), until_(until) {}

  Result<RowsByKey> run() {
    RowsByKey rows;
    if (!request_.since && !request_.backup) {
      for (const std::string& key : selector_.named_keys())
        RETURN_IF_ERROR(add_last_change(key, rows));
      return rows;
    }
    RETURN_IF_ERROR(find(selector_, selector_.ranges(), rows));
    RETURN_IF_ERROR(mark_named(rows));
    RETURN_IF_ERROR(add_terminating_namespace(rows));
    if (request_.takes_deleted) RETURN_IF_ERROR(add_dependents(rows));
    std::erase_if(rows, [this](const auto& entry) {
      const Row& row = entry.second;
      return is_alive(row.present) ? !request_.takes_changed : !request_.takes_deleted;
    });
    RETURN_IF_ERROR(add_prerequisites(rows));
    return rows;
  }

 private:
  // --- the sources ---

  Result<void> find(const Selector& selector, const std::vector<kv::KeyRange>& ranges,
                    RowsByKey& rows) {
    for (const kv::KeyRange& range : ranges) {
      RowsByKey found;
      if (request_.backup) {
        add_from_backup(selector, range, found);
      } else if (request_.verb == Request::Verb::undo) {
        RETURN_IF_ERROR(add_differences(selector, range, found));
      } else {
        RETURN_IF_ERROR(add_deletions(selector, range, found));
        RETURN_IF_ERROR(add_older_versions(range, found));
      }
      RETURN_IF_ERROR(read_present(found));
      rows.merge(found);
    }
    return {};
  }

  void add_from_backup(const Selector& selector, const kv::KeyRange& range, RowsByKey& rows) const {
    const auto end = request_.backup->lower_bound(range.to);
    for (auto each = request_.backup->lower_bound(range.from); each != end; ++each) {
      const auto& [key, value] = *each;
      if (const auto name = selector.select(key))
        rows[key] = {.key = key, .name = *name, .old = Version{value}};
    }
  }

  // Until read_present() runs, `present` is the version at the second moment.
  Result<void> add_differences(const Selector& selector, const kv::KeyRange& range,
                               RowsByKey& rows) {
    return store_.diff(range, since_, until_, [&](const kv::Difference& difference) {
      const auto& [before, last] = difference;
      const std::string key(last.key.view());
      const auto name = selector.select(key);
      if (!name) return;
      Row row{key, *name};
      if (before) row.old = own_version(before->value, before->revision);
      if (last.value) {
        row.present = own_version(*last.value, last.revision);
      } else {
        row.deleted = last.revision;
        row.deleted_at = last.time;
      }
      if (before && is_alive(row.present) &&
          has_same_content(before->value.view(), last.value->view()))
        return;
      rows[key] = std::move(row);
    });
  }

  // Changes come newest first: the deletion, the versions with a deletionTimestamp, and then the
  // version that returns. A diff would miss what was created or changed after `since`.
  Result<void> add_deletions(const Selector& selector, const kv::KeyRange& range, RowsByKey& rows) {
    return store_.each_change(range, since_, until_, [&](const kv::PastChange& change) {
      const std::string key(change.key.view());
      const bool is_whole = change.value && !Object(change.value->view()).is_terminating();
      const auto known = rows.find(key);
      if (known == rows.end()) {
        const auto name = is_whole ? std::nullopt : selector.select(key);
        if (name)
          rows[key] = {
              .key = key, .name = *name, .deleted = change.revision, .deleted_at = change.time};
        return;
      }
      Row& row = known->second;
      if (is_whole && !row.old) row.old = own_version(*change.value, change.revision);
      if (!change.value && row.old && row.note.empty()) {
        row.warn(fmt::format("deleted more than once; --until {} selects the version before",
                             change.revision.value()));
      }
    });
  }

  // Most deleted objects were last written before `since`. One diff has all these versions.
  Result<void> add_older_versions(const kv::KeyRange& range, RowsByKey& rows) {
    if (rows.empty()) return {};
    const auto compared = store_.diff(range, since_, until_, [&](const kv::Difference& each) {
      const auto row = rows.find(std::string(each.last.key.view()));
      if (row == rows.end() || row->second.old || !each.before) return;
      row->second.old = own_version(each.before->value, each.before->revision);
    });
    if (!compared && compared.error().code != ErrorCode::pruned) return compared.error();
    for (auto& [key, row] : rows) {
      const auto found = go_before_termination(row);
      if (found) continue;
      if (found.error().code != ErrorCode::pruned) return found.error();
      row.decide(Row::Action::blocked, "its last version before the deletion is pruned");
    }
    return {};
  }

  Result<void> go_before_termination(Row& row) {
    for (;;) {
      if (row.old) {
        ASSIGN_OR_RETURN(is_late, was_terminating(row));
        if (!is_late) return {};
        row.was_marked_earlier = row.old->revision <= since_;
      }
      ASSIGN_OR_RETURN(
          earlier,
          store_.get_at(row.key, row.old ? Revision(row.old->revision.value() - 1) : since_));
      if (!earlier) {
        if (!row.old)
          row.decide(Row::Action::blocked, "the history has no version before its deletion");
        return {};
      }
      row.old = std::move(earlier);
    }
  }

  // An encrypted value hides its deletionTimestamp, but that of its namespace may be visible.
  Result<bool> was_terminating(const Row& row) {
    if (!is_encrypted(row.old->value.view())) return !is_alive(row.old);
    if (row.name.space.empty() || row.old->revision <= since_) return false;
    const std::string key = selector_.kinds().key_of(kNamespaces, "", row.name.space);
    ASSIGN_OR_RETURN(space, store_.get_at(key, row.old->revision));
    return space && !is_alive(space);
  }

  Result<void> add_last_change(const std::string& key, RowsByKey& rows) {
    ASSIGN_OR_RETURN(present, store_.get(key));
    Row row{.key = key,
            .name = *selector_.select(key),
            .old = present,
            .present = present,
            .is_named = true};
    if (!present) {
      RETURN_IF_ERROR(selector_.check_place(store_));
      return Error{ErrorCode::not_found,
                   fmt::format("{} does not exist{}; if it was deleted, use `kube undelete`",
                               row.name.text(), row.name.place_text())};
    }
    while (row.old && has_same_content(row.old->value.view(), present->value.view())) {
      const Revision before(row.old->revision.value() - 1);
      ASSIGN_OR_RETURN(earlier, store_.get_at(key, before));
      if (!earlier) RETURN_IF_ERROR(store_.check_known(kv::KeyRange::of_key(key), before));
      row.old = std::move(earlier);
    }
    if (!row.old)
      row.decide(Row::Action::blocked, "its content has not changed since it was created");
    rows[key] = std::move(row);
    return {};
  }

  Result<void> read_present(RowsByKey& rows) {
    std::vector<std::string> keys;
    keys.reserve(rows.size());
    for (const auto& entry : rows) keys.push_back(entry.first);
    ASSIGN_OR_RETURN(versions, store_.get_many(std::move(keys)));
    const bool has_end = request_.verb == Request::Verb::undo && !request_.until.is_present();
    auto next = versions.begin();
    for (auto& [key, row] : rows) {
      const std::optional<Version> present = *next++;
      const auto is_like = [&present](const std::optional<Version>& other) {
        if (!present || !other) return !present && !other;
        return has_same_content(present->value.view(), other->value.view());
      };
      if (has_end && row.old && !is_like(row.present) && !is_like(row.old)) {
        row.decide(Row::Action::blocked, "it has changed again after --until");
      }
      row.present = present;
    }
    return {};
  }

  // --- widening ---

  Result<void> mark_named(RowsByKey& rows) {
    for (const std::string& key : selector_.named_keys()) {
      if (!rows.contains(key)) {
        const ObjectName name = *selector_.select(key);
        ASSIGN_OR_RETURN(present, store_.get(key));
        if (request_.backup)
          return Error{ErrorCode::not_found, name.text() + " is not in the backup"};
        if (!present) {
          RETURN_IF_ERROR(selector_.check_place(store_));
          const bool is_undo = request_.verb == Request::Verb::undo;
          return Error{
              ErrorCode::not_found,
              fmt::format("{} does not exist{}, and {}; see `kube history`", name.text(),
                          name.place_text(),
                          is_undo ? "did not exist then" : "was not deleted in that time")};
        }
        rows[key] = {.key = key, .name = name, .old = present, .present = present};
      }
      rows[key].is_named = true;
    }
    return {};
  }

  // A namespace that hangs in its deletion may have no change after `since`.
  Result<void> add_terminating_namespace(RowsByKey& rows) {
    if (request_.selection.space.empty()) return {};
    const std::string key = selector_.kinds().key_of(kNamespaces, "", request_.selection.space);
    const auto name = selector_.select(key);
    if (!name || rows.contains(key)) return {};
    ASSIGN_OR_RETURN(present, store_.get(key));
    if (present && !is_alive(present))
      rows[key] = {.key = key, .name = *name, .old = present, .present = present};
    return {};
  }

  // Returns the other deleted objects in the namespaces where the rows can have dependents.
  Result<RowsByKey> find_neighbours(const RowsByKey& rows) {
    std::set<std::string> spaces;
    for (const auto& [key, row] : rows) {
      if (leads_to_dependents(row)) spaces.insert(space_of_dependents(row));
    }
    RowsByKey others;
    if (spaces.empty()) return others;
    const Selector wider = selector_.widened(spaces.size() == 1 ? *spaces.begin() : "");
    RETURN_IF_ERROR(find(wider, wider.ranges(), others));
    std::erase_if(others, [&](const auto& each) {
      return rows.contains(each.first) || !leads_to_dependents(each.second);
    });
    return others;
  }

  // An interrupted run may have brought back only the owner. A backup or a diff does not show that
  // it was ever deleted.
  [[nodiscard]] bool leads_to_dependents(const Row& row) const {
    return was_lost(row) ||
           (row.old && (request_.backup || (row.is_named && request_.verb == Request::Verb::undo)));
  }

  // The garbage collector deletes dependents after their owner, and so perhaps after `until`.
  Result<RowsByKey> find_late_neighbours(const RowsByKey& rows) {
    if (request_.until.is_present()) return RowsByKey();
    ASSIGN_OR_RETURN(now, store_.revision_at({}));
    Request up_to_now = request_;
    up_to_now.until = {};
    ASSIGN_OR_RETURN(late, Finder(store_, up_to_now, selector_, since_, now).find_neighbours(rows));
    std::erase_if(late, [this](const auto& each) { return each.second.deleted <= until_; });
    return late;
  }

  // A deletion after `until` has another cause if the child is newer, or the parent was back.
  Result<bool> was_deleted_with(const Row& parent, const Row& child) {
    if (child.deleted <= until_) return true;
    if (child.old->revision > until_) {
      ASSIGN_OR_RETURN(at_end, store_.get_at(child.key, until_));
      if (!at_end) return false;
    }
    ASSIGN_OR_RETURN(then, store_.get_at(parent.key, child.deleted));
    return !is_alive(then) || !is_same_object(then->value.view(), parent.old->value.view());
  }

  Result<void> add_dependents(RowsByKey& rows) {
    ASSIGN_OR_RETURN(others, selector_.has_all_kinds() ? RowsByKey() : find_neighbours(rows));
    ASSIGN_OR_RETURN(late, find_late_neighbours(rows));
    others.merge(late);
    if (others.empty()) return {};
    // An owner is known by its UID; a namespace and a definition are known by their keys.
    std::map<std::string, std::vector<std::string>> children;
    for (const auto& [key, row] : others) {
      for (const std::string& parent : parents_of(row, selector_.kinds()))
        children[parent].push_back(key);
    }
    std::vector<Row> waiting;
    for (const auto& [key, row] : rows) {
      if (leads_to_dependents(row)) waiting.push_back(row);
    }
    std::set<std::string> spaces;
    while (!waiting.empty()) {
      const Row row = std::move(waiting.back());
      waiting.pop_back();
      if (was_lost(row)) rows.emplace(row.key, row);
      if (row.name.is(kVolumes)) continue;  // Its claim was not deleted with it.
      if (was_lost(row)) spaces.insert(space_of_dependents(row));
      for (const std::string& parent : {row.key, Object(row.old->value.view()).uid()}) {
        for (const std::string& key : children[parent]) {
          if (!others.contains(key)) continue;
          ASSIGN_OR_RETURN(follows, was_deleted_with(row, others.at(key)));
          if (follows) waiting.push_back(std::move(others.extract(key).mapped()));
        }
      }
    }
    for (auto& [key, row] : others) {
      if (row.present || !is_encrypted(row.old->value.view())) continue;
      if (!spaces.contains(row.name.space) && !spaces.contains("")) continue;
      row.decide(Row::Action::left,
                 fmt::format("deleted {}, but its owners are encrypted; select it to bring it back",
                             row.deleted > until_ ? "after --until" : "too"));
      rows[key] = row;
    }
    return {};
  }

  Result<void> add_prerequisites(RowsByKey& rows) {
    std::set<std::string> seen;
    std::vector<kv::KeyRange> ranges;
    for (const auto& [key, row] : rows) {
      if (!row.old || row.present || !row.writes()) continue;
      for (const std::string& needed : prerequisites_of(row, selector_.kinds())) {
        if (!rows.contains(needed) && seen.insert(needed).second)
          ranges.push_back(kv::KeyRange::of_key(needed));
      }
    }
    RowsByKey found;
    RETURN_IF_ERROR(find(selector_.widened(""), ranges, found));
    std::erase_if(found, [](const auto& each) { return each.second.present.has_value(); });
    rows.merge(found);
    return {};
  }

  Store& store_;
  const Request& request_;
  const Selector& selector_;
  Revision since_;
  Revision until_;
};

}  // namespace

Result<RowsByKey> find_candidates(Store& store, const Request& request, const Selector& selector,
                                  Revision since, Revision until) {
  return Finder(store, request, selector, since, until).run();
}

std::vector<std::string> prerequisites_of(const Row& row, const Kinds& kinds) {
  const Kind& kind = row.name.kind;
  std::vector<std::string> keys;
  if (!row.name.space.empty()) keys.push_back(kinds.key_of(kNamespaces, "", row.name.space));
  if (kind.is_custom)
    keys.push_back(kinds.key_of(kDefinitions, "", kind.plural + "." + kind.group));
  if (row.name.is(kClaims)) {
    const std::string volume =
        kinds.key_of(kVolumes, "", Object(row.old->value.view()).spec().text("volumeName"));
    if (kinds.name_of(volume)) keys.push_back(volume);
  }
  return keys;
}

std::vector<std::string> parents_of(const Row& row, const Kinds& kinds) {
  std::vector<std::string> parents = prerequisites_of(row, kinds);
  for (const Owner& owner : Object(row.old->value.view()).owners()) parents.push_back(owner.uid);
  return parents;
}

const std::string& space_of_dependents(const Row& row) {
  return row.name.is(kNamespaces) ? row.name.name : row.name.space;
}

bool is_alive(const std::optional<Version>& version) {
  return version && !Object(version->value.view()).is_terminating();
}

}  // namespace paxledger::kube
