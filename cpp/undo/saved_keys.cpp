#include "undo/saved_keys.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "core/kv/user.hpp"
#include "undo/kube/plans/foreign_objects.hpp"

namespace paxledger::undo {

ReadBackup state_as_backup(client::Client& cluster, Revision revision) {
  return
      [&cluster, revision](const kv::KeyRange& range, const KeyTest& selects) -> Result<SavedKeys> {
        SavedKeys saved{revision, {}};
        // The bytes are copied, so that one key does not keep its whole page in memory.
        const auto keep = [&](kv::ScanItem item) {
          if (kv::is_system_key(item.key.view()) || !selects(item.key.view())) return true;
          item.key = SharedBytes::copy_of(item.key.view());
          item.value = SharedBytes::copy_of(item.value.view());
          saved.items.push_back(std::move(item));
          return true;
        };
        RETURN_IF_ERROR(kube::store_of(cluster)->scan(range, revision, keep));
        return saved;
      };
}

Result<kube::Backup> read_objects(const ReadBackup& read, const kube::Selection& selection) {
  const kube::Kinds kinds(selection.prefix);
  const std::string& wanted = selection.namespace_name;
  // A named object outside namespaces can have dependents in any of them.
  const bool is_one_namespace =
      !wanted.empty() && selection.objects.empty() && selection.release.empty();
  const auto selects = [&](std::string_view key) {
    const auto name = kinds.name_of(key);
    if (!name) return kube::may_be_foreign_object(kinds, selection, key);
    return !is_one_namespace || name->namespace_name.empty() || name->namespace_name == wanted;
  };
  // Other API servers have their keys beside the prefix, but a user may lack the right to them.
  Result<SavedKeys> found = read(kv::KeyRange::of_prefix("/"), selects);
  if (!found && found.error().code == ErrorCode::unauthorized)
    found = read(kv::KeyRange::of_prefix(kinds.prefix()), selects);
  if (!found) return found.error();
  kube::Backup objects;
  for (const kv::ScanItem& item : found->items) objects.emplace(item.key.view(), item.value);
  const auto is_own = [&kinds](const auto& each) { return kinds.name_of(each.first).has_value(); };
  if (std::ranges::none_of(objects, is_own)) {
    return Error{ErrorCode::not_found, "the backup has no such objects under " + kinds.prefix()};
  }
  if (is_one_namespace && !objects.contains(kinds.key_of(kube::kNamespaces, "", wanted))) {
    return Error{ErrorCode::not_found, "the backup has no namespace '" + wanted + "'"};
  }
  return objects;
}

}  // namespace paxledger::undo
