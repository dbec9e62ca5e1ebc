// The users of a cluster, present and removed, as owners of leases and of the accounts of etcd
// fronts (core/kv/commands/owners.hpp).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/kv/tree/tree.hpp"
#include "core/kv/user.hpp"
#include "etcd/store/settings.hpp"
#include "tools/cli/connection.hpp"

namespace paxledger::cli {

// Whom a front with some credentials lets in.
enum class Authentication : std::uint8_t { off, on, locked };

struct Owner {
  std::string key;               // the public key; empty in an unsecured cluster
  std::optional<kv::User> user;  // nothing if it was removed without a record
  bool is_removed = false;
  bool has_own_settings = false;  // or else it uses those of all users without a prefix
  bool has_front = false;         // The state has a record or settings under its key.
  std::string settings;           // that its front uses, encoded
  Authentication authentication = Authentication::off;

  // Tells owners of one name apart. Unlike the key, it needs no quotes in a shell.
  [[nodiscard]] std::string id() const;
  [[nodiscard]] std::string name() const;
  // Returns the prefix that confines it, or an empty one.
  [[nodiscard]] std::string prefix() const;
  // Malformed settings give no users and roles.
  [[nodiscard]] etcd::Settings accounts() const;
  [[nodiscard]] bool has_accounts() const;
  // Returns a sentence on whom its front lets in.
  [[nodiscard]] std::string text() const;
  [[nodiscard]] Json json() const;
};

[[nodiscard]] std::string_view word_for(Authentication authentication);

// A copy of those entries of the state that decide whom fronts let in.
class Owners {
 public:
  // Needs an administrator. Errors: those of a scan.
  [[nodiscard]] static Result<Owners> read(const Connection& connection);

  [[nodiscard]] Owner find(const std::string& key) const;
  // Returns the owner of the connection's credentials.
  [[nodiscard]] Owner caller() const { return find(caller_); }
  // Returns the caller, all users, and the removed ones that have left something, sorted by name.
  [[nodiscard]] std::vector<Owner> all() const;

 private:
  kv::Tree tree_;
  std::string caller_;
  std::optional<config::Configuration> configuration_;
};

// Runs a command whose result has no value.
[[nodiscard]] Result<void> run_command(client::Client& client, const kv::Operation& operation);

// Returns how many leases have moved.
[[nodiscard]] Result<std::uint64_t> move_leases(client::Client& client, std::string_view owner,
                                                std::string_view new_owner);

// Adds to the result of a restore whom the fronts of the new cluster let in.
void mention_accounts(const config::Configuration& configuration, Json& json, std::string& text);

}  // namespace paxledger::cli
