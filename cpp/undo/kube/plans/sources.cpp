#include "undo/kube/plans/sources.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/try.hpp"
#include "undo/kube/objects/rules.hpp"
#include "undo/kube/plans/controller_fields.hpp"

namespace paxledger::kube {
namespace {

// A copy does not keep the rest of its page in memory.
StoredObject own_version(const SharedBytes& value, Revision revision) {
  return {SharedBytes::copy_of(value.view()), revision};
}

// Helm's marks in its record count as a part of the deletion, like a deletionTimestamp.
bool is_whole(const kv::PastChange& change) {
  return change.value && !Object(change.value->view()).is_terminating() &&
         !shows_uninstall(change.key.view(), change.value->view());
}

// A StatefulSet that is scaled down first gives a claim to the Pod that it deletes.
SharedBytes with_owners_of(const SharedBytes& value, const Object& old) {
  const Object object(value.view());
  if (!object.has_format_of(old) ||
      std::ranges::equal(object.owners(), old.owners(), {}, &Owner::uid, &Owner::uid))
    return value;
  Fields metadata = object.metadata();
  metadata.copy("ownerReferences", old.metadata());
  Fields fields = object.fields();
  fields.set_part("metadata", metadata);
  return SharedBytes(object.with_fields(fields));
}

class RowReader {
 public:
  RowReader(Store& store, const Request& request, const Selector& selector, Period period)
      : store_(store),
        request_(request),
        selector_(selector),
        since_(period.since),
        until_(period.until),
        autoscalers_(store, selector.kinds()),
        earlier_autoscalers_(store, selector.kinds(), period.since) {}

  Result<RowsByKey> read(const kv::KeyRange& range) {
    RowsByKey rows;
    const bool is_diff = !request_.backup && request_.verb == Request::Verb::undo;
    if (request_.backup) {
      add_from_backup(range, rows);
    } else if (is_diff) {
      RETURN_IF_ERROR(add_differences(range, rows));
    } else {
      RETURN_IF_ERROR(add_deletions(range, rows));
      RETURN_IF_ERROR(add_older_versions(range, rows));
    }
    std::erase_if(rows, [this](const auto& each) { return is_of_other_release(each.second); });
    if (is_diff) {
      for (auto& [key, row] : rows) RETURN_IF_ERROR(take_last_status(row));
    }
    RETURN_IF_ERROR(read_present(rows));
    // What was created in the period and deleted after it needs no word.
    if (is_diff)
      std::erase_if(rows,
                    [](const auto& each) { return !each.second.old && !each.second.present; });
    return rows;
  }

 private:
  void add_from_backup(const kv::KeyRange& range, RowsByKey& rows) const {
    const auto end = request_.backup->lower_bound(range.to);
    for (auto each = request_.backup->lower_bound(range.from); each != end; ++each) {
      const auto& [key, value] = *each;
      if (const auto name = selector_.select(key))
        rows[key] = {.key = key, .name = *name, .old = StoredObject{value}};
    }
  }

  // Until read_present() runs, `present` is the version at the second moment.
  Result<void> add_differences(const kv::KeyRange& range, RowsByKey& rows) {
    return store_.diff(range, since_, until_, [&](const kv::Difference& difference) {
      const auto& [before, last] = difference;
      const std::string key(last.key.view());
      const auto name = selector_.select(key);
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
  Result<void> add_deletions(const kv::KeyRange& range, RowsByKey& rows) {
    return store_.each_change(range, since_, until_, [&](const kv::PastChange& change) {
      const std::string key(change.key.view());
      const bool can_return = is_whole(change);
      const auto known = rows.find(key);
      if (known == rows.end()) {
        const auto name = can_return ? std::nullopt : selector_.select(key);
        if (name)
          rows[key] = {
              .key = key, .name = *name, .deleted = change.revision, .deleted_at = change.time};
        return;
      }
      Row& row = known->second;
      if (can_return && !row.old) row.old = own_version(*change.value, change.revision);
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
    const std::string_view value = row.old->value.view();
    // A record that was `uninstalled` at the moment already returns as that.
    if (row.old->revision > since_ && shows_uninstall(row.key, value)) return true;
    if (!is_encrypted(value)) return is_going(row.key, value);
    if (row.name.namespace_name.empty() || row.old->revision <= since_) return false;
    const std::string key = selector_.kinds().key_of(kNamespaces, "", row.name.namespace_name);
    ASSIGN_OR_RETURN(namespace_object, store_.get_at(key, row.old->revision));
    return namespace_object && !is_alive(namespace_object);
  }

  // What cannot be read may belong to the release if it is in its namespace.
  [[nodiscard]] bool is_of_other_release(const Row& row) const {
    if (!selector_.release()) return false;
    const std::optional<StoredObject>& known = row.old ? row.old : row.present;
    const std::string_view value = known ? known->value.view() : "";
    if (selector_.accepts(row.name, value)) return false;
    const bool is_unreadable = !known || is_encrypted(value);
    return !is_unreadable || record_name_of(row.name) ||
           row.name.namespace_name != selector_.release()->namespace_name;
  }

  // A deleted object gets its old content and owners, but the status that it had last. Otherwise a
  // Job that has finished since would run again, and a CronJob would repeat its last run.
  Result<void> take_last_status(Row& row) {
    if (row.present || !row.old || row.name.is("configmaps") || row.name.is("secrets")) return {};
    const Object old(row.old->value.view());
    if (!old.is_readable() || old.is_terminating() || is_transient(row.name, old)) return {};
    std::optional<StoredObject> last;
    RETURN_IF_ERROR(store_.each_change(
        kv::KeyRange::of_key(row.key), since_, row.deleted, [&](const kv::PastChange& change) {
          if (!last && is_whole(change) && Object(change.value->view()).uid() == old.uid())
            last = own_version(*change.value, change.revision);
        }));
    if (!last) return {};
    RETURN_IF_ERROR(earlier_autoscalers_.mark(row, last->value.view()));
    const Object object(last->value.view());
    if (has_same_own_content(row, row.old->value.view(), last->value.view())) {
      row.old = last;
    } else if (object.has_format_of(old)) {
      const Object wanted(content_for(row, last->value.view()).view());
      row.old = StoredObject{SharedBytes(object.with_content_of(wanted)), last->revision};
    }
    row.old->value = with_owners_of(row.old->value, old);
    row.autoscaler.clear();
    return {};
  }

  Result<void> read_present(RowsByKey& rows) {
    std::vector<std::string> keys;
    keys.reserve(rows.size());
    for (const auto& entry : rows) keys.push_back(entry.first);
    ASSIGN_OR_RETURN(versions, store_.get_many(std::move(keys)));
    const bool has_end = request_.verb == Request::Verb::undo && !request_.until.is_present();
    auto next = versions.begin();
    for (auto& entry : rows) {
      Row& row = entry.second;
      const std::optional<StoredObject> present = *next++;
      if (row.old && present) RETURN_IF_ERROR(autoscalers_.mark(row, present->value.view()));
      const auto is_like = [&](const std::optional<StoredObject>& other) {
        if (!present || !other) return !present && !other;
        return has_same_own_content(row, other->value.view(), present->value.view());
      };
      if (has_end && row.old && !is_like(row.present) && !is_like(row.old)) {
        row.decide(Row::Action::blocked, "it has changed again after --until");
      }
      row.present = present;
    }
    return {};
  }

  Store& store_;
  const Request& request_;
  const Selector& selector_;
  Revision since_;
  Revision until_;
  Autoscalers autoscalers_;
  Autoscalers earlier_autoscalers_;
};

struct ContentChange {
  Revision revision;
  std::optional<StoredObject> before;  // nothing: this has created the object
};

// Finds the change that gave the object the content of `version`.
Result<ContentChange> find_content_change(Store& store, const Row& row,
                                          const StoredObject& version) {
  ContentChange change{version.revision, version};
  while (change.before &&
         has_same_own_content(row, change.before->value.view(), version.value.view())) {
    change.revision = change.before->revision;
    const Revision state(change.revision.value() - 1);
    ASSIGN_OR_RETURN(earlier, store.get_at(row.key, state));
    if (!earlier) RETURN_IF_ERROR(store.check_known(kv::KeyRange::of_key(row.key), state));
    change.before = std::move(earlier);
  }
  return change;
}

}  // namespace

Result<RowsByKey> read_rows(Store& store, const Request& request, const Selector& selector,
                            const std::vector<kv::KeyRange>& ranges, Period period) {
  RowReader reader(store, request, selector, period);
  RowsByKey rows;
  for (const kv::KeyRange& range : ranges) {
    ASSIGN_OR_RETURN(found, reader.read(range));
    rows.merge(found);
  }
  return rows;
}

Result<Row> read_last_change(Store& store, const Selector& selector, const std::string& key) {
  ASSIGN_OR_RETURN(present, store.get(key));
  Row row{.key = key, .name = *selector.select(key), .present = present, .is_named = true};
  if (!present) {
    RETURN_IF_ERROR(selector.check_place(store));
    return Error{ErrorCode::not_found,
                 fmt::format("{} does not exist{}; if it was deleted, use `kube undelete`",
                             row.name.text(), row.name.place_text())};
  }
  RETURN_IF_ERROR(Autoscalers(store, selector.kinds()).mark(row, present->value.view()));
  ASSIGN_OR_RETURN(change, find_content_change(store, row, *present));
  row.changed = change.revision;
  row.old = std::move(change.before);
  if (!row.old) {
    row.decide(Row::Action::blocked,
               row.autoscaler.empty() ? "its content has not changed since it was created"
                                      : "only its autoscaler has changed it since it was created");
    return row;
  }
  // The earlier change is only a hint, so a history that ends before it is no error.
  const Result<ContentChange> earlier = find_content_change(store, row, *row.old);
  if (earlier && earlier->before &&
      has_same_own_content(row, earlier->before->value.view(), present->value.view())) {
    row.is_undone_already = true;
    row.warn(fmt::format("revision {} is undone already, and this makes that change again",
                         earlier->revision.value()));
  }
  return row;
}

}  // namespace paxledger::kube
