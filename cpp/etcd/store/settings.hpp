// What all fronts of a cluster share: etcd's users, roles and alarms (core/kv/commands/fronts.hpp).
//
// As protobuf: 1 revision, 2 enabled_at, 3 users, 4 roles, 5 alarms. The last three repeat, and are
// etcd's own messages authpb.User, authpb.Role and AlarmMember.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "etcd/api/auth_messages.hpp"

namespace paxledger::etcd {

struct Settings {
  static constexpr std::string_view kRoot = "root";  // a user, and the role that allows everything

  struct User {
    std::string password_hash;  // bcrypt
    std::set<std::string, std::less<>> roles;
    bool no_password = false;
  };
  using Role = std::vector<Permission>;  // by their first keys

  std::uint64_t revision = 1;    // counts the changes of users and roles, as in etcd
  std::uint64_t enabled_at = 0;  // such a revision; 0 while authentication is off
  std::map<std::string, User, std::less<>> users;
  std::map<std::string, Role, std::less<>> roles;
  std::set<std::pair<AlarmType, std::uint64_t>> alarms;  // with their members

  [[nodiscard]] bool is_enabled() const { return enabled_at != 0; }
  [[nodiscard]] bool has_alarm(AlarmType type) const;
  // Returns null if there is no such user.
  [[nodiscard]] const User* find_user(std::string_view name) const;
  [[nodiscard]] bool has_role(std::string_view user, std::string_view role) const;

  // The parsers below return nothing, or false, if the bytes are malformed.
  [[nodiscard]] static std::optional<Settings> parse(std::string_view bytes);
  [[nodiscard]] bool add_user(std::string_view record);
  [[nodiscard]] bool add_role(std::string_view record);

  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static std::string record_of(std::string_view name, const User& user);
  [[nodiscard]] static std::string record_of(std::string_view name, const Role& role);
};

}  // namespace paxledger::etcd
