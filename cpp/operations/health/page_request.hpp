// Fetches a page of a front by HTTP/1.0, whose answer ends with the connection.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "base/os/descriptor.hpp"
#include "base/result.hpp"
#include "network/net/addresses/address.hpp"

namespace paxledger::health {

// One request, which takes at most kTimeout from its construction.
class PageRequest {
 public:
  static constexpr std::chrono::seconds kTimeout{2};

  explicit PageRequest(int family);

  // The caller connects it. It does not block.
  [[nodiscard]] int socket() const { return socket_.get(); }

  // Returns the body. The token may be empty. Errors: timeout, if a connection was made; io.
  Result<std::string> get(std::string_view path, const std::string& token);

  // Returns the error in errno.
  static Error failure();

 private:
  Result<std::string> read_to_end();
  [[nodiscard]] bool await(short events) const;

  os::Descriptor socket_;
  std::chrono::steady_clock::time_point until_ = std::chrono::steady_clock::now() + kTimeout;
};

// Tries each address of the host. Errors: as PageRequest::get().
[[nodiscard]] Result<std::string> fetch_page(const net::Address& http, std::string_view path,
                                             const std::string& token = {});

}  // namespace paxledger::health
