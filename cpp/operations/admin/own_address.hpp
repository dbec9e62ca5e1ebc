// The address under which other machines reach this one.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "base/os/descriptor.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "network/net/addresses/address.hpp"

namespace paxledger::admin {

struct OwnAddress {
  std::string host;    // The other machines use this one.
  std::string listen;  // the value of `listen` in cluster.yaml; empty: leave it out
};

// Finds the address from the options --listen and --advertise. If both are empty, it is the address
// from which this machine reaches `other`. Errors: configuration (no address of this machine, or
// one that others cannot reach).
[[nodiscard]] Result<OwnAddress> own_address(const std::string& listen,
                                             const std::string& advertise,
                                             const std::optional<net::Address>& other);

// Parses a host as somebody typed it. Errors: configuration.
[[nodiscard]] Result<std::string> typed_host(const std::string& text);

// Listens at the port for peers before the node does, to learn whether the other nodes get there.
class PeerProbe {
 public:
  // Errors: io.
  [[nodiscard]] static Result<PeerProbe> open(const net::Address& address);

  // Tells whether somebody connects in time, and begins to speak as a node does.
  [[nodiscard]] bool is_reached(Duration timeout) const;

 private:
  explicit PeerProbe(os::Descriptor descriptor) : descriptor_(std::move(descriptor)) {}

  os::Descriptor descriptor_;
};

}  // namespace paxledger::admin
