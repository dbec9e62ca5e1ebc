// The messages of etcd/api/messages.hpp for what decides whether a call may run: the
// service Auth, and alarms.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace paxledger::etcd {

struct ResponseHeader {
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;
  std::int64_t revision = 0;
  std::uint64_t raft_term = 0;
};

// Stands for the responses of Auth, Lock and Election that have nothing else.
struct HeaderResponse {
  ResponseHeader header;
};

enum class AlarmType : std::int32_t { none, nospace, corrupt };
struct AlarmRequest {
  enum class AlarmAction : std::int32_t { get, activate, deactivate };
  AlarmAction action = AlarmAction::get;
  std::uint64_t member_id = 0;
  AlarmType alarm = AlarmType::none;
};
struct AlarmMember {
  std::uint64_t member_id = 0;
  AlarmType alarm = AlarmType::none;
};
struct AlarmResponse {
  ResponseHeader header;
  std::vector<AlarmMember> alarms;
};

struct AuthStatusRequest {};
struct AuthStatusResponse {
  ResponseHeader header;
  bool enabled = false;
  std::uint64_t auth_revision = 0;
};

struct AuthenticateRequest {
  std::string name;
  std::string password;
};
struct AuthenticateResponse {
  ResponseHeader header;
  std::string token;
};

struct AuthEnableRequest {};
struct AuthDisableRequest {};

struct UserAddOptions {
  bool no_password = false;
};
struct AuthUserAddRequest {
  std::string name;
  std::string password;
  UserAddOptions options;
  std::string hashed_password;
};
struct AuthUserGetRequest {
  std::string name;
};
struct AuthUserGetResponse {
  ResponseHeader header;
  std::vector<std::string> roles;
};
struct AuthUserListRequest {};
struct AuthUserListResponse {
  ResponseHeader header;
  std::vector<std::string> users;
};
struct AuthUserDeleteRequest {
  std::string name;
};
struct AuthUserChangePasswordRequest {
  std::string name;
  std::string password;
  std::string hashed_password;
};
struct AuthUserGrantRoleRequest {
  std::string user;
  std::string role;
};
struct AuthUserRevokeRoleRequest {
  std::string name;
  std::string role;
};

struct Permission {
  enum class Type : std::int32_t { read, write, read_write };
  Type type = Type::read;
  std::string key;
  std::string range_end;
};
struct AuthRoleAddRequest {
  std::string name;
};
struct AuthRoleGetRequest {
  std::string role;
};
struct AuthRoleGetResponse {
  ResponseHeader header;
  std::vector<Permission> perm;
};
struct AuthRoleListRequest {};
struct AuthRoleListResponse {
  ResponseHeader header;
  std::vector<std::string> roles;
};
struct AuthRoleDeleteRequest {
  std::string role;
};
struct AuthRoleGrantPermissionRequest {
  std::string name;
  std::optional<Permission> perm;
};
struct AuthRoleRevokePermissionRequest {
  std::string role;
  std::string key;
  std::string range_end;
};

}  // namespace paxledger::etcd
