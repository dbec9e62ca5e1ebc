// A version of HTTP, as a connection sees it. Protocols do no I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace paxledger::etcd {

class Connection;
class Exchange;

// How much a protocol produces for one write, give or take a frame.
inline constexpr std::size_t kWriteBytes = std::size_t{64} * 1024;

class Protocol {
 public:
  // What to do once the output is written.
  enum class Then : std::uint8_t {
    go_on,
    linger,  // the client may still be sending: a close would reset what it has not read
    close,
  };

  virtual ~Protocol() = default;

  // Returns false if the connection must be closed at once.
  [[nodiscard]] virtual bool receive(std::string_view bytes) = 0;
  [[nodiscard]] virtual bool wants_input() const = 0;
  // The exchange may have more of its reply, or take more of its request.
  virtual void update(Exchange& exchange) = 0;
  [[nodiscard]] virtual Then produce(std::string& out) = 0;
  // Returns the memory of output that belongs to no exchange.
  [[nodiscard]] virtual std::size_t queued_bytes() const = 0;
  // Takes no new requests, and ends after the open ones.
  virtual void drain() = 0;
};

[[nodiscard]] std::unique_ptr<Protocol> make_http1(Connection& connection);
[[nodiscard]] std::unique_ptr<Protocol> make_http2(Connection& connection);

}  // namespace paxledger::etcd
