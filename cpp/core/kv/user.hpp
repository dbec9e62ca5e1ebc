// The users of a cluster, which are replicated as all data is.
//
// A user is a key, kUserPrefix and the public key, with the value "ROLE\nNAME\nEXPIRES\nPREFIX".
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.hpp"

namespace paxledger::kv {

// Keys that begin so are for administrators, and are listed only by a scan that asks for them.
inline constexpr std::string_view kSystemPrefix = "\xffpaxledger/";
inline constexpr std::string_view kUserPrefix = "\xffpaxledger/user/";
// The nodes of the cluster, once a command has changed them (config::Configuration::nodes_text()).
inline constexpr std::string_view kNodesKey = "\xffpaxledger/nodes";

enum class Role : std::uint8_t { read, write, admin };

struct User {
  std::string name;
  Role role = Role::read;
  std::string prefix;   // of all keys that the user may see; empty: all but system keys
  ClusterTime expires;  // 0: never

  bool operator==(const User&) const = default;
  [[nodiscard]] bool is_confined() const { return role != Role::admin && !prefix.empty(); }
};

// Who made a change, as the history says it: "USER", or "CLIENT via USER" if that user is an etcd
// front. Only the user is proven. Does not own its bytes.
struct Author {
  static constexpr std::string_view kVia = " via ";
  std::string_view client;
  std::string_view user;

  [[nodiscard]] static Author parse(std::string_view text) {
    const std::size_t at = text.rfind(kVia);
    if (at == std::string_view::npos) return {{}, text};
    return {text.substr(0, at), text.substr(at + kVia.size())};
  }
  [[nodiscard]] std::string text() const {
    return std::string(client).append(client.empty() || user.empty() ? "" : kVia).append(user);
  }
  // Whether `name` is one of the two, or both.
  [[nodiscard]] bool matches(std::string_view name) const {
    return name == user || (!client.empty() && (name == client || name == text()));
  }
};

[[nodiscard]] std::string_view to_string(Role role);
[[nodiscard]] std::optional<Role> parse_role(std::string_view name);

[[nodiscard]] std::string encode_user(const User& user);
// Nothing for a value that encode_user() does not give.
[[nodiscard]] std::optional<User> parse_user(std::string_view value);

[[nodiscard]] inline bool is_system_key(std::string_view key) {
  return key.starts_with(kSystemPrefix);
}

}  // namespace paxledger::kv
