// A TCP server on loopback that does not speak ZeroMQ.
#pragma once

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "network/net/addresses/address.hpp"

namespace paxledger::net::test {

inline const std::string kServiceUnavailable =
    "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n";

// Sends `answer` to each connection and closes it; without an answer, keeps it and says nothing.
class PlainServer {
 public:
  explicit PlainServer(const std::optional<std::string>& answer)
      : listener_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    const int on = 1;
    ::setsockopt(listener_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    SocketAddress own = *SocketAddress::of({"127.0.0.1", 0});
    EXPECT_EQ(::bind(listener_, own.raw(), own.length), 0);
    EXPECT_EQ(::listen(listener_, 16), 0);
    ::getsockname(listener_, own.raw(), &own.length);
    endpoint_ = own.address().tcp();
    thread_ = std::thread([this, answer] {
      for (int each = 0; (each = ::accept(listener_, nullptr, nullptr)) >= 0;) {
        accepted_.push_back(each);
        if (!answer) continue;
        ::send(each, answer->data(), answer->size(), MSG_NOSIGNAL);
        ::shutdown(each, SHUT_WR);
      }
    });
  }
  PlainServer(const PlainServer&) = delete;
  PlainServer& operator=(const PlainServer&) = delete;
  ~PlainServer() {
    ::shutdown(listener_, SHUT_RDWR);
    thread_.join();
    ::close(listener_);
    for (const int each : accepted_) ::close(each);
  }

  [[nodiscard]] const std::string& endpoint() const { return endpoint_; }

 private:
  int listener_;
  std::string endpoint_;
  std::vector<int> accepted_;
  std::thread thread_;
};

}  // namespace paxledger::net::test
