// The etcd fronts that `paxledger up` starts. Unlike the other addresses of a node, these are not
// replicated: only the file of a machine names them.
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "network/net/addresses/address.hpp"

namespace paxledger::config {

// Invariants of a value that read_configuration gave:
//  1. Paths are absolute, or empty.
//  2. cert_file and key_file are both set, or neither; trusted_ca_file needs them.
//  3. An address that is not on the loopback interface needs all three, or `insecure`.
struct EtcdSettings {
  std::map<NodeId, net::Address> addresses;
  std::filesystem::path credentials;  // of the user as whom the fronts act; set only with keys
  std::filesystem::path cert_file;
  std::filesystem::path key_file;
  std::filesystem::path trusted_ca_file;  // if set, every client needs a certificate
  bool insecure = false;
  std::vector<std::string> options;  // further arguments of `paxledger etcd`

  [[nodiscard]] const char* scheme() const { return cert_file.empty() ? "http://" : "https://"; }
};

}  // namespace paxledger::config
