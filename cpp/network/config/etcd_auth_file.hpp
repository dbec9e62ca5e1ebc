// Where etcd fronts remember that authentication was on (servers/etcd/auth/auth_record.hpp).
#pragma once

#include <filesystem>

namespace paxledger::config {

// `file` is a cluster.yaml, or the credentials of a front. The record lies beside it, where a
// restore or a wiped data folder does not reach.
[[nodiscard]] inline std::filesystem::path etcd_auth_file_of(std::filesystem::path file) {
  file += ".etcd-auth";
  return file;
}

}  // namespace paxledger::config
