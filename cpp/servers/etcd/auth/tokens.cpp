#include "servers/etcd/auth/tokens.hpp"

#include <openssl/crypto.h>
#include <openssl/hmac.h>

#include <charconv>

#include "base/bytes.hpp"
#include "base/invariant.hpp"
#include "base/os/wall_clock.hpp"
#include "core/ledger/sha256.hpp"

namespace paxledger::etcd {
namespace {

constexpr std::size_t kSealBytes = 16;
constexpr std::size_t kSeenTokensMax = 100'000;

std::int64_t unix_seconds() {
  return static_cast<std::int64_t>(os::wall_now().microseconds() / 1'000'000);
}

// Returns the user and the time that a token claims. A malformed token needs no error here, because
// it differs from the valid token for these claims.
std::pair<std::string, std::int64_t> claims_of(std::string_view token) {
  std::pair<std::string, std::int64_t> claims;
  const std::string_view issued = token.substr(token.find('.') + 1);
  std::from_chars(issued.begin(), issued.end(), claims.second);
  for (auto name = token.substr(token.rfind('.') + 1); name.size() >= 2; name.remove_prefix(2)) {
    std::uint8_t byte = 0;
    std::from_chars(name.begin(), name.begin() + 2, byte, 16);
    claims.first += static_cast<char>(byte);
  }
  return claims;
}

}  // namespace

std::string Tokens::token_of(const Rules& rules, std::string_view user, std::int64_t issued) const {
  const Settings::User* const found = rules.settings().find_user(user);
  if (found == nullptr || found->password_hash.empty()) return {};
  const Digest key = ledger::tagged_sha256("paxledger/token/1",
                                           {secret_, std::to_string(rules.settings().enabled_at),
                                            found->password_hash, rules.restore()});
  const std::string claims = std::to_string(issued) + '.' + to_hex(user);
  Digest seal;
  const auto* const made = HMAC(EVP_sha256(), key.bytes.data(), sizeof key,
                                reinterpret_cast<const unsigned char*>(claims.data()),
                                claims.size(), seal.bytes.data(), nullptr);
  invariant(made != nullptr, "there is memory");
  return to_hex(seal.view().substr(0, kSealBytes)) + '.' + claims;
}

std::string Tokens::issue(const Rules& rules, std::string_view user) const {
  return token_of(rules, user, unix_seconds());
}

std::optional<std::string> Tokens::user_of(const Rules& rules, std::string_view token, Instant now,
                                           bool may_be_old) {
  const auto seen = seen_.find(token);
  const bool is_in_use = seen != seen_.end() && now <= seen->second.used_at + ttl_;
  if (is_in_use && seen->second.generation == rules.generation()) {
    seen->second.used_at = now;
    return seen->second.user;
  }
  const auto [user, issued] = claims_of(token);
  const std::string valid = token_of(rules, user, issued);
  if (valid.empty() || valid.size() != token.size() ||
      CRYPTO_memcmp(valid.data(), token.data(), valid.size()) != 0) {
    return std::nullopt;
  }
  const bool is_young = is_in_use || unix_seconds() - issued <= ttl_ / std::chrono::seconds(1);
  if (is_young) remember(token, {user, rules.generation(), now});
  if (!is_young && !may_be_old) return std::nullopt;
  return user;
}

void Tokens::remember(std::string_view token, Seen seen) {
  if (const Instant now = seen.used_at; now >= sweeps_at_) {
    std::erase_if(seen_, [&](const auto& each) { return each.second.used_at + ttl_ < now; });
    sweeps_at_ = now + std::chrono::minutes(1);
  }
  if (seen_.size() < kSeenTokensMax) seen_[std::string(token)] = std::move(seen);
}

}  // namespace paxledger::etcd
