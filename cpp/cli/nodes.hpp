// Tokens with which new nodes join a cluster with keys.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.hpp"
#include "client/client.hpp"
#include "node/configuration.hpp"

namespace paxledger::cli {

// Lets one machine join within an hour. Its owner can do everything.
struct Token {
  std::string cluster;
  std::uint32_t node = 0;  // its id; 0: a new one
  std::string server_key;  // of the node that it asks
  std::string secret_key;  // of an administrator who expires

  // Has no character that a shell changes between single quotes.
  [[nodiscard]] std::string text() const;
  [[nodiscard]] static Result<Token> parse(const std::string& text);
};
// Makes a token, and returns the command that the new machine runs.
[[nodiscard]] Result<std::string> invite(client::Client& client, const node::Configuration& known,
                                         std::uint32_t node);

}  // namespace paxledger::cli
