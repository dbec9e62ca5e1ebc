#include "core/kv/user.hpp"

#include <array>
#include <charconv>

namespace paxledger::kv {
namespace {

constexpr std::array<std::string_view, 3> kRoles = {"read", "write", "admin"};

}  // namespace

std::string_view to_string(Role role) {
  return kRoles[static_cast<std::size_t>(role)];
}

std::optional<Role> parse_role(std::string_view name) {
  for (std::size_t i = 0; i < kRoles.size(); ++i) {
    if (kRoles[i] == name) return static_cast<Role>(i);
  }
  return std::nullopt;
}

std::string encode_user(const User& user) {
  return std::string(to_string(user.role)) + "\n" + user.name + "\n" +
         std::to_string(user.expires.value()) + "\n" + user.prefix;
}

std::optional<User> parse_user(std::string_view value) {
  std::array<std::string_view, 3> lines;
  for (std::string_view& line : lines) {
    const std::size_t end = value.find('\n');
    if (end == std::string_view::npos) return std::nullopt;
    line = value.substr(0, end);
    value.remove_prefix(end + 1);
  }
  const auto [role_name, name, expires_text] = lines;
  const auto role = parse_role(role_name);
  std::uint64_t expires = 0;
  const char* const end = expires_text.data() + expires_text.size();
  const bool is_number = std::from_chars(expires_text.data(), end, expires).ptr == end;
  if (!role || !is_number) return std::nullopt;
  return User{std::string(name), *role, std::string(value), ClusterTime(expires)};
}

}  // namespace paxledger::kv
