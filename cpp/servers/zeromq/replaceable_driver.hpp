// Lets a client change its nodes and keys, while its leases and those who use it stay.
//
// It passes each request to a SocketDriver, and replaces that driver as a whole. Calls that are
// under way then end as if their node had failed, so their callers try again.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>

#include "client/transport/driver.hpp"

namespace paxledger::zeromq {

class ReplaceableDriver final : public client::Driver {
 public:
  // Does nothing if it has these nodes and keys already. Call it before the first request, and
  // always from one thread. Precondition: Client::connect() accepts the options. Errors: io.
  [[nodiscard]] Result<void> use(const client::Options& options);

  [[nodiscard]] bool submit(client::Request& request) override;
  void begin_close(bool abandon_session, const std::vector<LeaseId>& revoked) override;
  [[nodiscard]] bool wait_closed(client::Clock::time_point until) override;
  void close() override;
  void prefer(std::size_t endpoint) override { current()->prefer(endpoint); }
  void set_gathering(bool is_on) override { current()->set_gathering(is_on); }
  [[nodiscard]] const client::Counters& counters() override { return current()->counters(); }

 private:
  [[nodiscard]] client::Driver* current() const;

  std::atomic<bool> is_closing_ = false;
  mutable std::mutex mutex_;  // guards the next two
  client::Options options_;
  std::unique_ptr<client::Driver> current_;
  // Other threads may still be inside it, so it stays until the next one takes its place.
  std::unique_ptr<client::Driver> previous_;
};

}  // namespace paxledger::zeromq
