// How the server is set up. docs/decisions/0044 gives the reasons for the limits.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "network/net/addresses/address.hpp"
#include "network/net/sockets/local_guard.hpp"

namespace paxledger::etcd {

enum class TlsVersion : std::uint8_t { tls_1_2, tls_1_3 };

// As etcd's flags of the same names. Files are read again when they have changed.
struct TlsOptions {
  std::string cert_file;  // empty: no TLS
  std::string key_file;
  std::string trusted_ca_file;  // implies client_cert_auth, as in etcd
  std::string client_crl_file;
  bool client_cert_auth = false;
  // A client's certificate must match one name of each list that is not empty.
  std::vector<std::string> allowed_hostnames;
  std::vector<std::string> allowed_common_names;
  TlsVersion version_min = TlsVersion::tls_1_2;
  TlsVersion version_max = TlsVersion::tls_1_3;
  // An OpenSSL cipher list for TLS 1.2, where HTTP/2 forbids other suites (RFC 9113 §9.2.2).
  std::string ciphers = "ECDHE+AESGCM:ECDHE+CHACHA20";
};

struct ServerLimits {
  static constexpr std::size_t kKiB = 1024;
  static constexpr std::size_t kMiB = 1024 * kKiB;

  std::size_t connections = 4096;             // fewer if the process lacks descriptors
  std::size_t streams_per_connection = 2048;  // beside lasting ones
  std::size_t header_bytes = 16 * kKiB;
  std::size_t message_bytes = 2 * kMiB;  // in protobuf form; as JSON, half as much again

  // Calls that are open, or that the service still holds.
  std::size_t calls_per_connection = 4096;
  std::size_t calls = 32'768;
  // Lasting calls are counted apart: those of LeaseKeepAlive, and again all others.
  std::size_t lasting_calls_per_connection = 16'384;
  std::size_t lasting_calls = 32'768;
  // Requests that are incomplete, wait, or belong to a unary call that the service still holds.
  std::size_t request_bytes_per_connection = 96 * kMiB;
  std::size_t request_bytes = 256 * kMiB;
  // Watches: about 80,000 and 320,000 with short keys.
  std::size_t kept_bytes_per_connection = 64 * kMiB;
  std::size_t kept_bytes = 256 * kMiB;
  // Above these, and above half of `unread_bytes`, a call has no room.
  std::size_t unread_bytes_per_call = 256 * kKiB;
  std::size_t unread_bytes_per_connection = 16 * kMiB;
  // A call counts with at most this towards its connection's limit: a long list stops no other
  // call.
  std::size_t unread_weight_per_call = kMiB;
  // Above this, connections that lag are closed. A single message may have half of it.
  std::size_t unread_bytes = 512 * kMiB;
  // What a connection may use even if others have used up the totals.
  std::size_t reserved_calls = 16;
  std::size_t reserved_bytes = 32 * kKiB;

  Duration handshake_time = std::chrono::seconds(10);  // until HTTP/2's preface or a first request
  Duration request_time = std::chrono::seconds(30);    // to complete a message
  Duration idle_time = std::chrono::minutes(10);       // without a call
};

struct Listener {
  net::Address address;  // port 0: any free one
  bool has_tls = false;
  bool is_for_metrics = false;  // and for probes; it serves no data
  bool serves_grpc = true;
  bool serves_http = true;  // That is all but gRPC.
  // The server sets it, for a listener on loopback that demands no certificates.
  std::shared_ptr<net::LocalGuard> guard;

  [[nodiscard]] std::string url() const {
    return (has_tls ? "https://" : "http://") + address.text();
  }
};

struct ServerOptions {
  std::vector<Listener> listeners;
  bool is_insecure = false;  // clients beyond loopback need no certificate
  TlsOptions tls;
  ServerLimits limits;
  // Gets a line when certificates are renewed or broken, and when a connection is refused or
  // dropped; of the latter at most one per second.
  std::function<void(const std::string& line)> log;
  bool serves_json = true;
  // Requests in plain HTTP must name one of these hosts, unless the list is empty or has "*".
  std::vector<std::string> allowed_hosts;
  net::LocalUsers local_users;
};

}  // namespace paxledger::etcd
