#include "servers/mirror/source.hpp"

#include <fmt/format.h>

#include "base/text.hpp"
#include "base/try.hpp"
#include "servers/mirror/etcdctl_environment.hpp"
#include "servers/mirror/recent_revisions.hpp"

namespace paxledger::mirror {

Result<config::EtcdAccess> complete_access(
    config::EtcdAccess given, const std::optional<config::Configuration>& configuration,
    const std::optional<kv::MirrorMark>& mark) {
  config::EtcdAccess known;
  if (mark) known.endpoints = split(mark->endpoints, ',');
  if (configuration && configuration->mirror) known = configuration->mirror->etcd;
  if (given.endpoints.empty()) given.endpoints = known.endpoints;
  if (given.cacert.empty()) given.cacert = known.cacert;
  if (given.cert.empty() && given.key.empty()) {
    given.cert = known.cert;
    given.key = known.key;
  }
  if (given.user.empty() && given.password_file.empty()) {
    given.user = known.user;
    given.password_file = known.password_file;
  }
  if (given.endpoints.empty()) {
    return Error{ErrorCode::configuration,
                 "name the etcd with --from, such as --from https://127.0.0.1:2379"};
  }
  ASSIGN_OR_RETURN(access, with_etcdctl_environment(std::move(given)));
  RETURN_IF_ERROR(access.check());
  return access;
}

Result<void> check_source(const config::EtcdAccess& access) {
  etcd::Client any(access);
  const auto listed = any.scan({}, {}, [](const kv::Entry& /*entry*/) { return false; });
  if (!listed) {
    Error error = listed.error();
    if (error.code == ErrorCode::unauthorized && any.has_connected()) {
      if (access.user.empty()) {
        error.message += ". Without --etcd-user, the user is the name in the client certificate";
      }
      error.message +=
          ". A mirror needs a user who may read all keys: `etcdctl role grant-permission ROLE read "
          "'' --from-key`";
    }
    return error;
  }
  // etcd 3.4 lacks this call, so its mirror could never pass a comparison.
  const auto accounts = any.auth_status();
  if (!accounts && accounts.error().code == ErrorCode::bad_request) return accounts.error();
  for (const std::string& url : access.endpoints) {
    config::EtcdAccess one = access;
    one.endpoints = {url};
    const auto answer = etcd::Client(one, any.cluster_id()).revision();
    if (!answer && answer.error().reason != Reason::cannot_connect) return answer.error();
  }
  return {};
}

Result<void> check_start(const config::EtcdAccess& access, const config::MirrorStart& since) {
  if (since.kind != config::MirrorStart::Kind::revision) return {};
  etcd::Client etcd(access);
  ASSIGN_OR_RETURN(newest, etcd.revision());
  ASSIGN_OR_RETURN(oldest, find_oldest_revision(etcd, newest));
  if (since.revision >= oldest && since.revision <= newest) return {};
  const bool is_compacted = since.revision < oldest;
  return Error{
      is_compacted ? ErrorCode::pruned : ErrorCode::configuration,
      fmt::format("etcd has {} revision {}. --since takes one from {} to {}, recent or now",
                  is_compacted ? "compacted" : "not reached", since.revision.value(),
                  oldest.value(), newest.value())};
}

Result<void> check_is_mirror(const client::MirrorView& view) {
  if (view.mark) return {};
  return Error{ErrorCode::configuration,
               view.is_promoted()
                   ? "this cluster was promoted, and is no longer a mirror"
                   : "this cluster is not a mirror; `paxledger mirror start` in an empty folder "
                     "makes one"};
}

Result<void> check_can_mirror(const client::MirrorView& view) {
  if (view.mark || view.is_promoted()) return check_is_mirror(view);
  if (view.revision == Revision(0)) return {};
  return Error{ErrorCode::configuration,
               "this cluster has other data, up to revision " +
                   std::to_string(view.revision.value()) +
                   ", and a mirror needs all revisions for those of etcd. Run `paxledger mirror "
                   "start` in an empty folder, and add users and machines afterwards"};
}

Error contradiction(const std::string& evidence) {
  return {ErrorCode::unverified, "etcd contradicts the mirror, as it does after a restore: " +
                                     evidence + ". " + kHowToBeginAnew};
}

}  // namespace paxledger::mirror
