// A connected socket that never blocks, with or without TLS.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/os/descriptor.hpp"

struct ssl_st;
struct ssl_ctx_st;

namespace paxledger::etcd {

class Channel {
 public:
  // `tls` may be null.
  Channel(os::Descriptor descriptor, ssl_ctx_st* tls);
  ~Channel() { close(); }
  Channel(const Channel&) = delete;
  Channel& operator=(const Channel&) = delete;

  [[nodiscard]] int descriptor() const { return descriptor_.get(); }

  // Both return the number of bytes, 0 if they would block, and nothing at the end or on an error.
  [[nodiscard]] std::optional<std::size_t> read(std::span<char> buffer);
  // What is not written must be the start of the next write.
  [[nodiscard]] std::optional<std::size_t> write(std::string_view bytes);

  // Returns whether TLS has taken input from the socket that read() has yet to give.
  [[nodiscard]] bool has_buffered_input() const;
  // Returns whether read() must be repeated when the socket can be written.
  [[nodiscard]] bool read_waits_to_write() const { return read_waits_to_write_; }
  // Returns why TLS has failed, or an empty text if the client merely left.
  [[nodiscard]] const std::string& tls_error() const { return tls_error_; }
  [[nodiscard]] std::string peer() const;
  // Returns the name in the client's certificate, or an empty text. It is known after the first
  // read.
  [[nodiscard]] std::string common_name() const;

  // Tells the client that nothing follows. From then on, read() gives bytes undecrypted.
  void end_output();
  void close();

 private:
  std::optional<std::size_t> after_tls_failure(bool is_read);

  os::Descriptor descriptor_;
  ssl_st* tls_ = nullptr;
  bool read_waits_to_write_ = false;
  bool has_partial_record_ = false;
  std::string tls_error_;
};

}  // namespace paxledger::etcd
