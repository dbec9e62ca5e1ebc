#include "undo/options.hpp"

namespace paxledger::undo {

std::vector<std::string> Options::words() const {
  std::vector<std::string> all{"--into-etcd"};
  const auto add = [&all](const char* option, const std::string& value) {
    if (!value.empty()) all.insert(all.end(), {option, value});
  };
  add("--from", access.endpoints_text());
  add("--etcd-cacert", access.cacert);
  add("--etcd-cert", access.cert);
  add("--etcd-key", access.key);
  add("--etcd-user", access.user);
  add("--etcd-password-file", access.password_file);
  if (operations_max != Options().operations_max) {
    add("--etcd-max-txn-ops", std::to_string(operations_max));
  }
  if (quota_bytes != 0) add("--etcd-quota", std::to_string(quota_bytes));
  return all;
}

}  // namespace paxledger::undo
