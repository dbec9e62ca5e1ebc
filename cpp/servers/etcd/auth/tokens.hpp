// What a client gets for its password. No node stores a token, and every front with the same
// credentials can check it.
//
//   token := hex(seal) "." issued "." hex(name)             `issued` is in seconds of Unix time
//
// The seal is an HMAC with the front's secret key, the user's password hash and the moment at which
// authentication was enabled. So a change of any of these ends the token, and so does a restore.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "base/time.hpp"
#include "servers/etcd/auth/rules.hpp"

namespace paxledger::etcd {

class Tokens {
 public:
  // A token lasts for `ttl` after it was issued, or after its last use at this front.
  Tokens(std::string secret, Duration ttl) : secret_(std::move(secret)), ttl_(ttl) {}

  [[nodiscard]] std::string issue(const Rules& rules, std::string_view user) const;
  // Returns nothing if the token is invalid. With `may_be_old` it may have expired, which is for a
  // stream that began while it was valid.
  [[nodiscard]] std::optional<std::string> user_of(const Rules& rules, std::string_view token,
                                                   Instant now, bool may_be_old);

 private:
  struct Seen {
    std::string user;
    std::uint64_t generation = 0;  // under which its seal was checked
    Instant used_at;
  };

  // Returns an empty token for a user without a password.
  [[nodiscard]] std::string token_of(const Rules& rules, std::string_view user,
                                     std::int64_t issued) const;
  void remember(std::string_view token, Seen seen);

  std::string secret_;
  Duration ttl_;
  std::map<std::string, Seen, std::less<>> seen_;
  Instant sweeps_at_;
};

}  // namespace paxledger::etcd
