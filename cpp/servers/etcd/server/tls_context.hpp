// The server's certificate and the authorities of its clients, as their files have them now.
#pragma once

#include <memory>
#include <string>

#include "base/result.hpp"
#include "servers/etcd/server/options.hpp"

struct ssl_ctx_st;
struct x509_st;

namespace paxledger::etcd {

class TlsContext {
 public:
  // Without TLS options, current() is null. Errors: configuration.
  [[nodiscard]] static Result<TlsContext> load(const ServerOptions& options);

  // Returns the context for a new connection. Reads the files again if one has changed. If they
  // cannot be used, logs that once and keeps what it had.
  [[nodiscard]] ssl_ctx_st* current();

 private:
  std::unique_ptr<TlsOptions> files_;  // OpenSSL points to them, so they must not move.
  std::function<void(const std::string&)> log_;
  std::string stamp_;
  std::shared_ptr<ssl_ctx_st> context_;
};

// Returns an empty text if there is no certificate, or if it has no such name.
[[nodiscard]] std::string common_name_of(const x509_st* certificate);

// Returns the reason for OpenSSL's first error on this thread. Forgets all errors.
[[nodiscard]] std::string take_tls_error();

}  // namespace paxledger::etcd
