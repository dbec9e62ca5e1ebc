#include "undo/kube/plans/foreign_objects.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/text.hpp"
#include "base/try.hpp"
#include "undo/kube/objects/rules.hpp"
#include "undo/kube/plans/advice.hpp"

namespace paxledger::kube {
namespace {

// Returns the key without its last part, and without the slash before that.
std::string_view parent_of(std::string_view key) {
  const std::size_t slash = key.rfind('/');
  return key.substr(0, slash == std::string_view::npos ? 0 : slash);
}

std::string_view last_part_of(std::string_view key) {
  return key.substr(key.rfind('/') + 1);
}

// The user of etcd may have rights for kube-apiserver's keys only, and the history may be short.
bool is_out_of_reach(const Error& error) {
  return error.code == ErrorCode::unauthorized || error.code == ErrorCode::pruned;
}

// The folder of its kind is the whole start of its key.
ObjectName foreign_name_of(std::string_view key, const Object& object) {
  // An encrypted value hides its namespace, but most kinds have one.
  const std::string namespace_name = object.is_readable()
                                         ? object.metadata().text("namespace")
                                         : std::string(last_part_of(parent_of(key)));
  const std::string folder(namespace_name.empty() ? parent_of(key) : parent_of(parent_of(key)));
  const std::string plural(last_part_of(folder));
  const std::string singular = object.is_readable() ? lower_ascii(object.kind()) : plural;
  return {{folder, singular, plural, std::string(parent_of(object.api_version()))},
          namespace_name,
          std::string(last_part_of(key))};
}

class ForeignSearch {
 public:
  ForeignSearch(Store& store, const Selector& selector, const Plan& plan)
      : store_(store), selector_(selector), plan_(plan), request_(plan.request) {}

  // Returns the rows by the folders of their kinds.
  Result<std::map<std::string, std::vector<Row>>> run() {
    RETURN_IF_ERROR(read_old_versions());
    std::map<std::string, std::vector<Row>> by_folder;
    for (auto& [key, row] : rows_) by_folder[row.name.kind.folder].push_back(std::move(row));
    for (auto& [folder, rows] : by_folder) {
      const Result<void> checked = keep_lost(folder, rows);
      if (!checked && !is_out_of_reach(checked.error())) return checked.error();
      if (!checked) rows.clear();
    }
    std::erase_if(by_folder, [](const auto& each) { return each.second.empty(); });
    return by_folder;
  }

 private:
  Result<void> read_old_versions() {
    if (request_.backup) {
      for (const auto& [key, value] : *request_.backup) consider(key, value);
      return {};
    }
    std::vector<kv::KeyRange> ranges = ranges_between_kinds(selector_.kinds());
    const kv::KeyRange own = kv::KeyRange::of_prefix(selector_.kinds().prefix());
    const kv::KeyRange paths = kv::KeyRange::of_prefix("/");
    ranges.push_back({paths.from, own.from});
    ranges.push_back({own.to, paths.to});
    for (const kv::KeyRange& range : ranges) {
      const Result<void> read = range.is_empty() ? Result<void>() : read_range(range);
      if (!read && !is_out_of_reach(read.error())) return read;
    }
    return {};
  }

  Result<void> read_range(const kv::KeyRange& range) {
    const Revision until = request_.until.revision.value_or(plan_.revision);
    RETURN_IF_ERROR(store_.diff(range, plan_.since, until, [this](const kv::Difference& each) {
      if (each.before) consider(each.last.key.view(), each.before->value);
    }));
    if (request_.verb == Request::Verb::undo) return {};
    // An undelete also takes what was created after its moment.
    return store_.each_change(range, plan_.since, until, [this](const kv::PastChange& change) {
      if (change.value) consider(change.key.view(), *change.value);
    });
  }

  void consider(std::string_view key, const SharedBytes& value) {
    if (selector_.kinds().name_of(key) || rows_.contains(std::string(key))) return;
    const Object object(value.view());
    if (object.uid().empty() && !is_encrypted(value.view())) return;
    ObjectName name = foreign_name_of(key, object);
    if (!is_selected(name, value.view()) || selector_.excludes(name)) return;
    rows_.emplace(key, Row{.key = std::string(key),
                           .name = std::move(name),
                           .action = Row::Action::left,
                           .old = StoredObject{SharedBytes::copy_of(value.view())}});
  }

  [[nodiscard]] bool is_selected(const ObjectName& name, std::string_view value) const {
    if (const auto& release = selector_.release()) {
      return is_encrypted(value) ? name.namespace_name == release->namespace_name
                                 : selector_.accepts(name, value);
    }
    return request_.selection.all_namespaces || name.namespace_name == selector_.only_namespace();
  }

  Result<bool> is_of_other_kubernetes(const std::string& folder) {
    std::vector<std::string> markers;
    for (std::string_view start = folder; !start.empty();) {
      start = parent_of(start);
      const std::string prefix = std::string(start) + "/";
      if (prefix != selector_.kinds().prefix())
        markers.push_back(prefix + "namespaces/kube-system");
    }
    ASSIGN_OR_RETURN(found, store_.get_many(std::move(markers)));
    return std::ranges::any_of(found, is_alive);
  }

  Result<void> keep_lost(const std::string& folder, std::vector<Row>& rows) {
    ASSIGN_OR_RETURN(is_other, is_of_other_kubernetes(folder));
    if (is_other) rows.clear();
    std::vector<std::string> keys;
    keys.reserve(rows.size());
    for (const Row& row : rows) keys.push_back(row.key);
    ASSIGN_OR_RETURN(versions, store_.get_many(std::move(keys)));
    for (std::size_t i = 0; i < rows.size(); ++i) rows[i].present = std::move(versions[i]);
    std::erase_if(rows, [this](const Row& row) {
      if (!is_alive(row.present)) return !request_.takes_deleted;
      return request_.verb != Request::Verb::undo || !request_.takes_changed ||
             has_same_content(row.old->value.view(), row.present->value.view());
    });
    return {};
  }

  Store& store_;
  const Selector& selector_;
  const Plan& plan_;
  const Request& request_;
  RowsByKey rows_;
};

// The other prefix has neither Helm's records nor the definitions of custom kinds, so of all
// exclusions, only those of whole namespaces have a meaning there.
Commands command_for_openshift(Request request) {
  Selection& selection = request.selection;
  selection.prefix = kOpenShiftPrefix;
  selection.release.clear();
  request.encryption_keys.clear();
  const Kinds kinds(kOpenShiftPrefix);
  std::erase_if(selection.excluded, [&kinds](const std::string& word) {
    const auto named = kinds.resolve(word.substr(0, word.find('/')));
    return !named || named->front().folder != kNamespaces;
  });
  return command_of(request);
}

}  // namespace

bool may_be_foreign_object(const Kinds& kinds, const Selection& selection, std::string_view key) {
  if (!selection.objects.empty() || kinds.name_of(key)) return false;
  if (selection.all_namespaces)
    return key.starts_with(kOpenShiftPrefix) || key.starts_with(kinds.prefix());
  const std::string wanted =
      selection.namespace_name.empty() ? "default" : selection.namespace_name;
  return last_part_of(parent_of(key)) == wanted;
}

Result<void> note_foreign_objects(Store& store, const Selector& selector, Plan& plan) {
  if (!selector.has_all_kinds()) return {};
  ASSIGN_OR_RETURN(by_folder, ForeignSearch(store, selector, plan).run());
  Note of_openshift{
      "OpenShift's own API server stores more of the selection, which stays as it is."};
  for (auto& [folder, rows] : by_folder) {
    if (folder.starts_with(kOpenShiftPrefix) && selector.kinds().prefix() != kOpenShiftPrefix) {
      of_openshift.rows.insert(of_openshift.rows.end(), rows.begin(), rows.end());
      continue;
    }
    plan.notes.push_back(
        {fmt::format(
             "Another API server stores more of the selection under {}/, which stays as it "
             "is. `paxledger undo --as-plain-keys --prefix` takes such keys back, but knows "
             "no owners; restart their controllers afterwards.",
             folder),
         std::move(rows)});
  }
  if (of_openshift.rows.empty()) return {};
  of_openshift.commands = command_for_openshift(plan.request);
  plan.notes.push_back(std::move(of_openshift));
  return {};
}

}  // namespace paxledger::kube
