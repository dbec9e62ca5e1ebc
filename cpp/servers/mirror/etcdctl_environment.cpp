#include "servers/mirror/etcdctl_environment.hpp"

#include <algorithm>
#include <cstdlib>

#include "base/text.hpp"

namespace paxledger::mirror {
namespace {

std::string variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

bool has_tls(const std::string& url) {
  const auto endpoint = config::EtcdEndpoint::parse(url);
  return endpoint && endpoint->has_tls;
}

}  // namespace

Result<config::EtcdAccess> with_etcdctl_environment(config::EtcdAccess access) {
  if (access != config::EtcdAccess{.endpoints = access.endpoints}) return access;
  if (std::ranges::all_of(access.endpoints, has_tls)) {
    access.cacert = variable("ETCDCTL_CACERT");
    access.cert = variable("ETCDCTL_CERT");
    access.key = variable("ETCDCTL_KEY");
  }
  if (access.cert.empty() != access.key.empty()) {
    return Error{ErrorCode::configuration,
                 "ETCDCTL_CERT and ETCDCTL_KEY are needed together; set both, or neither"};
  }

  // The user is NAME:PASSWORD, unless the password has its own variable.
  const std::string user = variable("ETCDCTL_USER");
  std::string_view rest = user;
  const std::string name(take_until(rest, ':'));
  const std::string own_password = variable("ETCDCTL_PASSWORD");
  const std::string password = own_password.empty() ? std::string(rest) : own_password;
  if (name.empty() || password.empty()) return access;
  if (!own_password.empty() && name != user) {
    return Error{ErrorCode::configuration,
                 "both ETCDCTL_USER and ETCDCTL_PASSWORD have a password; unset ETCDCTL_PASSWORD, "
                 "or leave only the name in ETCDCTL_USER"};
  }
  access.user = name;
  access.password = password;
  return access;
}

}  // namespace paxledger::mirror
