// What --into-etcd and the options beside it ask for.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "network/config/mirror_settings.hpp"

namespace paxledger::undo {

struct Options {
  bool is_on = false;
  config::EtcdAccess access;           // The configuration of the mirror completes it.
  std::uint32_t operations_max = 128;  // etcd's --max-txn-ops
  Duration mirror_wait_max = std::chrono::seconds(30);
  std::uint64_t quota_bytes = 0;  // etcd's --quota-backend-bytes; 0: as etcd reports it
  // With a backup, that may be of another Kubernetes. Without one, etcd may differ from its mirror.
  bool is_forced = false;

  // Returns --into-etcd and the options with which a printed command reaches the same etcd. A
  // password is never among them, only its file.
  [[nodiscard]] std::vector<std::string> words() const;
};

}  // namespace paxledger::undo
