// Asks the cluster once per second whether it serves, who leads, and for what Status reports.
#pragma once

#include <cstdint>
#include <functional>

#include "etcd/service/backend.hpp"

namespace paxledger::etcd {

class Monitor {
 public:
  struct Facts {
    std::uint64_t height = 0;
    std::int64_t data_bytes = 0;
    std::int64_t data_bytes_max = 0;
    bool is_full = false;
  };

  // `on_failure`: after each check that failed for as long as a request may take.
  Monitor(Backend& backend, std::function<void(const Error&)> on_failure);

  [[nodiscard]] bool has_leader() const { return has_leader_; }
  [[nodiscard]] const Facts& facts() const { return facts_; }
  // Renews them, and the term in the backend's headers, if a node answers.
  Async<bool> refresh() { return ask(std::nullopt); }

 private:
  Detached run();
  // Returns whether that node leads.
  Async<bool> ask(std::optional<std::size_t> endpoint);
  Async<bool> find_leader();

  Backend* backend_;
  std::function<void(const Error&)> on_failure_;
  bool has_leader_ = true;
  Facts facts_;
  std::size_t leader_ = 0;  // an endpoint
};

}  // namespace paxledger::etcd
