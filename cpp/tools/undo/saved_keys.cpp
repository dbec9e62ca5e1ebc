#include "tools/undo/saved_keys.hpp"

#include "base/try.hpp"
#include "core/kv/user.hpp"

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
    return name &&
           (!is_one_namespace || name->namespace_name.empty() || name->namespace_name == wanted);
  };
  ASSIGN_OR_RETURN(found, read(kv::KeyRange::of_prefix(kinds.prefix()), selects));
  kube::Backup objects;
  for (const kv::ScanItem& item : found.items) objects.emplace(item.key.view(), item.value);
  if (objects.empty()) {
    return Error{ErrorCode::not_found, "the backup has no such objects under " + kinds.prefix()};
  }
  if (is_one_namespace && !objects.contains(kinds.key_of(kube::kNamespaces, "", wanted))) {
    return Error{ErrorCode::not_found, "the backup has no namespace '" + wanted + "'"};
  }
  return objects;
}

}  // namespace paxledger::undo
