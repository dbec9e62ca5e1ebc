// The server's certificate and the authorities of its clients, as their files have them now.
#pragma once

#include <memory>
#include <string>

#include "base/result.hpp"
#include "etcd/server/options.hpp"

struct ssl_ctx_st;

namespace paxledger::etcd {

class TlsContext {
 public:
  // Without TLS options, current() is null. Errors: configuration.
  [[nodiscard]] static Result<TlsContext> load(const ServerOptions& options);

  // For a new connection. Reads the files again if one has changed. If they cannot be used, logs
  // that once and keeps what it had.
  [[nodiscard]] ssl_ctx_st* current();

 private:
  TlsOptions files_;
  std::function<void(const std::string&)> log_;
  std::string stamp_;
  std::shared_ptr<ssl_ctx_st> context_;
};

// The reason for OpenSSL's first error on this thread. Forgets all errors.
[[nodiscard]] std::string take_tls_error();

}  // namespace paxledger::etcd
