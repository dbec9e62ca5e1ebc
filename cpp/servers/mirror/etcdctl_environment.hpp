// Takes the certificates and the user for etcd from the variables that etcdctl reads.
#pragma once

#include "network/config/mirror_settings.hpp"

namespace paxledger::mirror {

// Adds ETCDCTL_CACERT, ETCDCTL_CERT, ETCDCTL_KEY, ETCDCTL_USER and ETCDCTL_PASSWORD, unless
// `access` names a certificate or a user: the two sources are never mixed. Certificates count only
// for https://, and a user only with a password. Errors: configuration.
[[nodiscard]] Result<config::EtcdAccess> with_etcdctl_environment(config::EtcdAccess access);

}  // namespace paxledger::mirror
