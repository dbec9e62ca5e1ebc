// Renews leases for the streams of LeaseKeepAlive.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "servers/etcd/service/backend.hpp"

namespace paxledger::etcd {

// Returns whole seconds, but at least 1: a time to live of 0 would say that the lease has ended.
[[nodiscard]] inline std::int64_t ttl_of(const kv::LeaseInfo& lease) {
  return static_cast<std::int64_t>(std::max<std::uint64_t>(lease.ttl_ms / 1000, 1));
}

// Returns whether the front's user may use the lease. Nodes hide the owner of any other lease.
[[nodiscard]] inline bool is_usable(const Backend& backend, const kv::LeaseInfo& lease) {
  return !backend.has_keys() || !lease.owner.empty();
}

// What the streams of one author ask for in one turn of the loop shares a command. Nothing joins a
// command that was sent, so a lease is renewed after its request has arrived.
class Renewals {
 public:
  using Ttls = std::map<LeaseId, std::int64_t>;

  explicit Renewals(Backend& backend) : backend_(&backend) {}

  // Returns the times to live of those that it renewed. `via`: as in kv::Command.
  // Precondition: the ids fit into one command.
  Async<Result<Ttls>> renew(const std::set<LeaseId>& ids, const std::string& via);

 private:
  struct Batch {
    explicit Batch(Loop& loop) : ended(loop) {}

    std::set<LeaseId> ids;
    std::optional<Result<Ttls>> ttls;
    Wakeup ended;
  };
  Detached send(std::shared_ptr<Batch> batch, std::string via);

  Backend* backend_;
  std::map<std::string, std::shared_ptr<Batch>> open_;  // by via
};

}  // namespace paxledger::etcd
