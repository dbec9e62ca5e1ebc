// The kube::Store that has its present in etcd, and its past in a mirror.
#pragma once

#include <functional>
#include <memory>
#include <stop_token>
#include <vector>

#include "undo/live_etcd.hpp"

namespace paxledger::undo {

struct EtcdStoreParts {
  std::shared_ptr<LiveEtcd> etcd;
  // Without it, all changes count as pruned, and old states are those that etcd has not compacted.
  std::unique_ptr<kube::Store> past;
  // Waits until `past` has all that etcd has shown so far.
  std::function<Result<void>()> await_past;
  std::function<kube::Commit(const std::vector<kube::Write>&)> commit;
  std::stop_token stop;
};

[[nodiscard]] std::unique_ptr<kube::Store> etcd_store(EtcdStoreParts parts);

}  // namespace paxledger::undo
