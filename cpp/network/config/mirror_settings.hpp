// The etcd that a cluster mirrors, as the section `mirror` of cluster.yaml or options name it.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "network/config/disk_reserve.hpp"
#include "network/net/addresses/address.hpp"

namespace paxledger::config {

struct EtcdEndpoint {
  net::Address address;
  bool has_tls = false;

  // Parses a URL such as https://10.0.0.1:2379. Errors: configuration, with the reason alone. It
  // never quotes a URL that has a password.
  [[nodiscard]] static Result<EtcdEndpoint> parse(std::string_view url);
};

// How to reach an etcd. Secrets stay in their files, which are read again for each connection.
struct EtcdAccess {
  std::vector<std::string> endpoints;  // URLs
  std::string cacert;                  // If it is empty, the authorities of the system count.
  std::string cert;
  std::string key;
  std::string user;
  std::string password_file;
  std::string password;  // from the environment of etcdctl, in place of the file

  bool operator==(const EtcdAccess&) const = default;

  // Returns the endpoints, with commas between them.
  [[nodiscard]] std::string endpoints_text() const;
  // Reads no file. Errors: configuration (an invalid URL, or settings that do not go together).
  [[nodiscard]] Result<void> check() const;
};

// The state of etcd with which a new mirror begins.
struct MirrorStart {
  enum class Kind : std::uint8_t {
    now,
    recent,  // as far back as a budget of etcd's memory allows
    revision,
  };

  Kind kind = Kind::now;
  Revision revision;  // only of Kind::revision

  bool operator==(const MirrorStart&) const = default;

  // Parses `now`, `recent` or a revision. Errors: configuration.
  [[nodiscard]] static Result<MirrorStart> parse(std::string_view text);
  [[nodiscard]] std::string text() const;
};

struct MirrorSettings {
  EtcdAccess etcd;  // with absolute paths
  Duration verify_interval = std::chrono::hours(6);
  MirrorStart since;
  DiskReserve reserve;
  bool prunes_early = false;  // Near the reserve, the oldest history is pruned before its time.
};

}  // namespace paxledger::config
