#include "undo/same_kubernetes.hpp"

#include "base/try.hpp"
#include "client/keys/writes.hpp"
#include "core/kubernetes/object.hpp"
#include "undo/kube/objects/kinds.hpp"

namespace paxledger::undo {
namespace {

Error other_kubernetes(const std::string& evidence) {
  return {ErrorCode::bad_request, evidence};
}

Result<void> check_identity(kube::Store& store, const std::string& key, const SharedBytes& saved) {
  const std::string saved_uid = kubernetes::Object(saved.view()).uid();
  // Other programs can have a key of this name too.
  if (saved_uid.empty() && !kubernetes::is_encrypted(saved.view())) return {};
  const auto live = store.get(key);
  if (!live && live.error().code != ErrorCode::unauthorized) return live.error();
  if (!live) return other_kubernetes("this user of etcd may not read kube-system");
  if (!*live) return other_kubernetes("it has the namespace kube-system, and etcd has none");
  if ((*live)->value == saved) return {};
  const std::string live_uid = kubernetes::Object((*live)->value.view()).uid();
  if (saved_uid.empty() || live_uid.empty()) {
    return other_kubernetes("kube-system differs, and its UID cannot be read");
  }
  if (saved_uid == live_uid) return {};
  return other_kubernetes("its kube-system has the UID " + client::in_quotes(saved_uid) +
                          ", and that in etcd " + client::in_quotes(live_uid));
}

}  // namespace

bool is_identity_key(std::string_view key) {
  return key.ends_with("/namespaces/kube-system");
}

Result<void> check_same_kubernetes(kube::Store& store, const kube::Backup& backup,
                                   const std::string& prefix) {
  for (const auto& [key, value] : backup) {
    if (is_identity_key(key)) RETURN_IF_ERROR(check_identity(store, key, value));
  }
  const std::string own = kube::Kinds(prefix).key_of(kube::kNamespaces, "", "kube-system");
  if (backup.contains(own)) return {};
  const auto live = store.get(own);
  if (!live && live.error().code != ErrorCode::unauthorized) return live.error();
  if (!live || !*live) return {};
  return other_kubernetes("etcd has the namespace kube-system, and the backup has none");
}

}  // namespace paxledger::undo
