// Tokens with which new nodes join a secured cluster.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "client/transport/client.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::admin {

inline constexpr std::uint16_t kClientPort = 7101;  // unless another one is named

// Lets one machine join within an hour. Its owner can do everything.
struct Token {
  std::string cluster;
  std::uint32_t node = 0;  // its id; 0: a new one
  std::string server_key;  // of the node that it asks
  std::string secret_key;  // of an administrator who expires

  // Returns pax.NODE.CLUSTER.KEYS. Both keys are hexadecimal, so a shell needs no quotes for it.
  [[nodiscard]] std::string text() const;
  [[nodiscard]] static Result<Token> parse(std::string_view text);
};
// Makes a token, and returns the command that the new machine runs.
[[nodiscard]] Result<std::string> invite(client::Client& client, const config::Configuration& known,
                                         std::uint32_t node);

}  // namespace paxledger::admin
