// A connection to one member of etcd, with or without TLS. All calls block until their deadline.
#pragma once

#include <chrono>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "base/os/descriptor.hpp"
#include "base/result.hpp"
#include "network/config/mirror_settings.hpp"

struct ssl_st;

namespace paxledger::etcd {

using Deadline = std::chrono::steady_clock::time_point;

[[nodiscard]] inline Deadline deadline_after(Duration wait) {
  return std::chrono::steady_clock::now() + wait;
}

// Returns the error of a member that cannot serve now: io, with Reason::cannot_connect.
[[nodiscard]] Error unreachable(const std::string& why);

// Errors of all functions: unreachable(); configuration, for certificates; shutting_down, soon
// after a stop is requested.
class Socket {
 public:
  explicit Socket(std::stop_token stop) : stop_(std::move(stop)) {}
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;
  ~Socket();

  // `addresses` are those of the endpoint, and change as dial() describes.
  Result<void> connect(const config::EtcdEndpoint& endpoint, const config::EtcdAccess& access,
                       std::vector<net::Address>& addresses, Deadline deadline);
  // Returns the next bytes, which are valid until the next call, or none at the deadline.
  Result<std::string_view> read(Deadline deadline);
  Result<void> write(std::string_view bytes, Deadline deadline);

 private:
  // Returns false at the deadline.
  Result<bool> wait_for(short events, Deadline deadline);
  Result<std::string_view> read_plain(Deadline deadline);
  Result<void> write_plain(std::string_view bytes, Deadline deadline);

  // OpenSSL works on buffers, since its own writes could end the process with SIGPIPE.
  Result<void> shake_hands(const net::Address& address, const config::EtcdAccess& access,
                           Deadline deadline);
  Result<void> send_records(Deadline deadline);
  // Serves a call of OpenSSL that has returned `code`. Returns false at the deadline.
  Result<bool> continue_tls(int code, Deadline deadline);

  std::stop_token stop_;
  os::Descriptor descriptor_;
  ssl_st* tls_ = nullptr;
  std::string buffer_ = std::string(std::size_t{64} << 10, '\0');
};

}  // namespace paxledger::etcd
