#include "undo/kube/plans/candidates.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/try.hpp"
#include "undo/kube/objects/object.hpp"
#include "undo/kube/objects/rules.hpp"
#include "undo/kube/plans/advice.hpp"
#include "undo/kube/plans/encrypted_members.hpp"
#include "undo/kube/plans/snapshots.hpp"

namespace paxledger::kube {
namespace {

class Finder {
 public:
  Finder(Store& store, const Request& request, const Selector& selector, Revision since,
         Revision until)
      : store_(store), request_(request), selector_(selector), since_(since), until_(until) {}

  Result<RowsByKey> run() {
    if (!request_.since && !request_.backup) return last_changes();
    ASSIGN_OR_RETURN(rows, find(selector_, selector_.ranges()));
    if (selector_.release())
      RETURN_IF_ERROR(judge_encrypted_members(store_, request_, selector_, {since_, until_}, rows));
    RETURN_IF_ERROR(mark_named(rows));
    RETURN_IF_ERROR(add_terminating_namespace(rows));
    if (request_.takes_deleted) {
      RETURN_IF_ERROR(add_returned(selector_, rows));
      RETURN_IF_ERROR(add_dependents(rows));
    }
    std::erase_if(rows, [this](const auto& entry) {
      const Row& row = entry.second;
      return is_alive(row.present) ? !request_.takes_changed : !request_.takes_deleted;
    });
    RETURN_IF_ERROR(add_prerequisites(rows));
    return rows;
  }

 private:
  Result<RowsByKey> find(const Selector& selector, const std::vector<kv::KeyRange>& ranges) {
    return read_rows(store_, request_, selector, ranges, {since_, until_});
  }

  Result<RowsByKey> last_changes() {
    RowsByKey rows;
    for (const std::string& key : selector_.named_keys()) {
      ASSIGN_OR_RETURN(row, read_last_change(store_, selector_, key));
      rows[key] = std::move(row);
    }
    return rows;
  }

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
    if (request_.selection.namespace_name.empty() || selector_.release()) return {};
    const std::string key =
        selector_.kinds().key_of(kNamespaces, "", request_.selection.namespace_name);
    const auto name = selector_.select(key);
    if (!name || rows.contains(key)) return {};
    ASSIGN_OR_RETURN(present, store_.get(key));
    if (present && !is_alive(present))
      rows[key] = {.key = key, .name = *name, .old = present, .present = present};
    return {};
  }

  // An interrupted run may have brought back an owner without all its dependents. A diff does not
  // show that the owner was ever deleted, so this adds it as an object that is in place.
  Result<void> add_returned(const Selector& selector, RowsByKey& rows) {
    if (request_.backup || request_.verb != Request::Verb::undo || !request_.until.is_present())
      return {};
    Request undelete = request_;
    undelete.verb = Request::Verb::undelete;
    ASSIGN_OR_RETURN(lost,
                     read_rows(store_, undelete, selector, selector.ranges(), {since_, until_}));
    for (const auto& [key, row] : lost) {
      if (!row.old || !is_alive(row.present) || record_name_of(row.name)) continue;
      if (!is_same_object(row.old->value.view(), row.present->value.view())) continue;
      returned_.insert(key);
      rows.emplace(key,
                   Row{.key = key, .name = row.name, .old = row.present, .present = row.present});
    }
    return {};
  }

  // Returns the other deleted objects in the namespaces where the rows can have dependents.
  Result<RowsByKey> find_neighbours(const RowsByKey& rows) {
    std::set<std::string> namespaces;
    for (const auto& [key, row] : rows) {
      if (leads_to_dependents(row) && !row.name.is(kVolumes))
        namespaces.insert(namespace_of_dependents(row));
    }
    if (namespaces.empty()) return RowsByKey();
    const Selector wider = selector_.widened(namespaces.size() == 1 ? *namespaces.begin() : "");
    ASSIGN_OR_RETURN(others, find(wider, wider.ranges()));
    RETURN_IF_ERROR(add_returned(wider, others));
    std::erase_if(others, [&](const auto& each) {
      return rows.contains(each.first) || !leads_to_dependents(each.second);
    });
    return others;
  }

  // A backup does not show either whether an owner was deleted and has returned.
  [[nodiscard]] bool leads_to_dependents(const Row& row) const {
    if (was_lost(row)) return true;
    return row.old && (request_.backup || returned_.contains(row.key) ||
                       (row.is_named && request_.verb == Request::Verb::undo));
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

  // Some programs make their namespace the owner of their webhooks and cluster roles. Returns
  // whether it has found any.
  Result<bool> add_owned_outside(RowsByKey& rows) {
    std::set<std::string> uids;
    for (const auto& [key, row] : rows) {
      if (row.name.is(kNamespaces) && leads_to_dependents(row))
        uids.insert(Object(row.old->value.view()).uid());
    }
    if (uids.empty()) return false;
    ASSIGN_OR_RETURN(now, store_.revision_at({}));
    Request up_to_now = request_;
    up_to_now.until = {};
    const Selector outside = selector_.outside();
    ASSIGN_OR_RETURN(owned, read_rows(store_, up_to_now, outside, outside.ranges(), {since_, now}));
    const auto is_lost_namespace = [&uids](const Owner& owner) { return uids.contains(owner.uid); };
    std::erase_if(owned, [&](const auto& each) {
      const Row& row = each.second;
      return rows.contains(row.key) || !was_lost(row) ||
             std::ranges::none_of(Object(row.old->value.view()).owners(), is_lost_namespace);
    });
    const bool has_found = !owned.empty();
    rows.merge(owned);
    return has_found;
  }

  // An encrypted object hides its owners. The cluster roles that come with a release or a namespace
  // hardly ever own one, and would make the plan list the deleted Secrets of all teams.
  [[nodiscard]] bool may_own_encrypted(const Row& row) const {
    return !selector_.has_all_kinds() || row.name.kind.is_custom ||
           !namespace_of_dependents(row).empty();
  }

  Result<void> add_dependents(RowsByKey& rows) {
    ASSIGN_OR_RETURN(reaches_further, add_owned_outside(rows));
    const bool has_all = selector_.has_all_kinds() && !selector_.release() && !reaches_further;
    ASSIGN_OR_RETURN(others, has_all ? RowsByKey() : find_neighbours(rows));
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
    std::set<std::string> namespaces;
    while (!waiting.empty()) {
      const Row row = std::move(waiting.back());
      waiting.pop_back();
      if (was_lost(row)) rows.emplace(row.key, row);
      if (row.name.is(kVolumes)) continue;  // A claim is not deleted with its volume.
      if (was_lost(row) && may_own_encrypted(row)) namespaces.insert(namespace_of_dependents(row));
      for (const std::string& parent : {row.key, Object(row.old->value.view()).uid()}) {
        for (const std::string& key : children[parent]) {
          if (!others.contains(key)) continue;
          ASSIGN_OR_RETURN(follows, was_deleted_with(row, others.at(key)));
          if (follows) waiting.push_back(std::move(others.extract(key).mapped()));
        }
      }
    }
    for (auto& [key, row] : others) {
      if (row.present || !is_encrypted(row.old->value.view()) || record_name_of(row.name)) continue;
      if (!namespaces.contains(row.name.namespace_name) && !namespaces.contains("")) continue;
      row.decide(Row::Action::left,
                 fmt::format("deleted {}, but its owners are encrypted; select it to bring it back",
                             row.deleted > until_ ? "after --until" : "too"));
      row.commands = command_of(request_for(request_, request_.verb, row.name));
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
    ASSIGN_OR_RETURN(found, find(selector_.widened(""), ranges));
    std::erase_if(found, [](const auto& each) { return each.second.present.has_value(); });
    rows.merge(found);
    return {};
  }

  Store& store_;
  const Request& request_;
  const Selector& selector_;
  Revision since_;
  Revision until_;
  std::set<std::string> returned_;  // the keys that add_returned() has found
};

}  // namespace

Result<RowsByKey> find_candidates(Store& store, const Request& request, const Selector& selector,
                                  Revision since, Revision until) {
  return Finder(store, request, selector, since, until).run();
}

std::vector<std::string> prerequisites_of(const Row& row, const Kinds& kinds) {
  const Kind& kind = row.name.kind;
  std::vector<std::string> keys;
  if (!row.name.namespace_name.empty())
    keys.push_back(kinds.key_of(kNamespaces, "", row.name.namespace_name));
  if (kind.is_custom) keys.push_back(kinds.definition_of(kind));
  if (row.name.is(kClaims)) {
    const std::string volume =
        kinds.key_of(kVolumes, "", Object(row.old->value.view()).spec().text("volumeName"));
    if (kinds.name_of(volume)) keys.push_back(volume);
  }
  if (std::string content = content_key_of(kinds, row); !content.empty())
    keys.push_back(std::move(content));
  return keys;
}

std::vector<std::string> parents_of(const Row& row, const Kinds& kinds) {
  std::vector<std::string> parents = prerequisites_of(row, kinds);
  for (const Owner& owner : Object(row.old->value.view()).owners()) parents.push_back(owner.uid);
  return parents;
}

const std::string& namespace_of_dependents(const Row& row) {
  return row.name.is(kNamespaces) ? row.name.name : row.name.namespace_name;
}

bool was_lost(const Row& row) {
  return row.old && (row.deleted != Revision(0) || !is_alive(row.present));
}

}  // namespace paxledger::kube
