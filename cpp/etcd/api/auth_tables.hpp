// The tables of etcd/api/tables.hpp for etcd/api/auth_messages.hpp.
#pragma once

#include <array>
#include <string_view>

#include "etcd/api/auth_messages.hpp"
#include "etcd/api/field.hpp"

namespace paxledger::etcd {

std::string_view fields(Is<ResponseHeader> auto& m, auto&& f) {
  f(Field{1, "cluster_id"}, m.cluster_id);
  f(Field{2, "member_id"}, m.member_id);
  f(Field{3, "revision"}, m.revision);
  f(Field{4, "raft_term"}, m.raft_term);
  return "etcdserverpb.ResponseHeader";
}
std::string_view fields(Is<HeaderResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  return {};  // it is named after its request
}
std::string_view fields(Is<AlarmRequest> auto& m, auto&& f) {
  f(Field{1, "action"}, m.action);
  f(Field{2, "memberID"}, m.member_id);
  f(Field{3, "alarm"}, m.alarm);
  return "etcdserverpb.AlarmRequest";
}
std::string_view fields(Is<AlarmMember> auto& m, auto&& f) {
  f(Field{1, "memberID"}, m.member_id);
  f(Field{2, "alarm"}, m.alarm);
  return "etcdserverpb.AlarmMember";
}
std::string_view fields(Is<AlarmResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "alarms"}, m.alarms);
  return "etcdserverpb.AlarmResponse";
}
std::string_view fields(Is<AuthStatusRequest> auto&, auto&&) {
  return "etcdserverpb.AuthStatusRequest";
}
std::string_view fields(Is<AuthStatusResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "enabled"}, m.enabled);
  f(Field{3, "authRevision"}, m.auth_revision);
  return "etcdserverpb.AuthStatusResponse";
}
std::string_view fields(Is<AuthenticateRequest> auto& m, auto&& f) {
  f(Field{1, "name", Field::text}, m.name);
  f(Field{2, "password", Field::text}, m.password);
  return "etcdserverpb.AuthenticateRequest";
}
std::string_view fields(Is<AuthenticateResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "token", Field::text}, m.token);
  return "etcdserverpb.AuthenticateResponse";
}
std::string_view fields(Is<AuthEnableRequest> auto&, auto&&) {
  return "etcdserverpb.AuthEnableRequest";
}
std::string_view fields(Is<AuthDisableRequest> auto&, auto&&) {
  return "etcdserverpb.AuthDisableRequest";
}
std::string_view fields(Is<UserAddOptions> auto& m, auto&& f) {
  f(Field{1, "no_password"}, m.no_password);
  return "authpb.UserAddOptions";
}
std::string_view fields(Is<AuthUserAddRequest> auto& m, auto&& f) {
  f(Field{1, "name", Field::text}, m.name);
  f(Field{2, "password", Field::text}, m.password);
  f(Field{3, "options"}, m.options);
  f(Field{4, "hashedPassword", Field::text}, m.hashed_password);
  return "etcdserverpb.AuthUserAddRequest";
}
std::string_view fields(Is<AuthUserGetRequest> auto& m, auto&& f) {
  f(Field{1, "name", Field::text}, m.name);
  return "etcdserverpb.AuthUserGetRequest";
}
std::string_view fields(Is<AuthUserGetResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "roles", Field::text}, m.roles);
  return "etcdserverpb.AuthUserGetResponse";
}
std::string_view fields(Is<AuthUserListRequest> auto&, auto&&) {
  return "etcdserverpb.AuthUserListRequest";
}
std::string_view fields(Is<AuthUserListResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "users", Field::text}, m.users);
  return "etcdserverpb.AuthUserListResponse";
}
std::string_view fields(Is<AuthUserDeleteRequest> auto& m, auto&& f) {
  f(Field{1, "name", Field::text}, m.name);
  return "etcdserverpb.AuthUserDeleteRequest";
}
std::string_view fields(Is<AuthUserChangePasswordRequest> auto& m, auto&& f) {
  f(Field{1, "name", Field::text}, m.name);
  f(Field{2, "password", Field::text}, m.password);
  f(Field{3, "hashedPassword", Field::text}, m.hashed_password);
  return "etcdserverpb.AuthUserChangePasswordRequest";
}
std::string_view fields(Is<AuthUserGrantRoleRequest> auto& m, auto&& f) {
  f(Field{1, "user", Field::text}, m.user);
  f(Field{2, "role", Field::text}, m.role);
  return "etcdserverpb.AuthUserGrantRoleRequest";
}
std::string_view fields(Is<AuthUserRevokeRoleRequest> auto& m, auto&& f) {
  f(Field{1, "name", Field::text}, m.name);
  f(Field{2, "role", Field::text}, m.role);
  return "etcdserverpb.AuthUserRevokeRoleRequest";
}
std::string_view fields(Is<Permission> auto& m, auto&& f) {
  f(Field{1, "permType"}, m.type);
  f(Field{2, "key"}, m.key);
  f(Field{3, "range_end"}, m.range_end);
  return "authpb.Permission";
}
std::string_view fields(Is<AuthRoleAddRequest> auto& m, auto&& f) {
  f(Field{1, "name", Field::text}, m.name);
  return "etcdserverpb.AuthRoleAddRequest";
}
std::string_view fields(Is<AuthRoleGetRequest> auto& m, auto&& f) {
  f(Field{1, "role", Field::text}, m.role);
  return "etcdserverpb.AuthRoleGetRequest";
}
std::string_view fields(Is<AuthRoleGetResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "perm"}, m.perm);
  return "etcdserverpb.AuthRoleGetResponse";
}
std::string_view fields(Is<AuthRoleListRequest> auto&, auto&&) {
  return "etcdserverpb.AuthRoleListRequest";
}
std::string_view fields(Is<AuthRoleListResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "roles", Field::text}, m.roles);
  return "etcdserverpb.AuthRoleListResponse";
}
std::string_view fields(Is<AuthRoleDeleteRequest> auto& m, auto&& f) {
  f(Field{1, "role", Field::text}, m.role);
  return "etcdserverpb.AuthRoleDeleteRequest";
}
std::string_view fields(Is<AuthRoleGrantPermissionRequest> auto& m, auto&& f) {
  f(Field{1, "name", Field::text}, m.name);
  f(Field{2, "perm"}, m.perm);
  return "etcdserverpb.AuthRoleGrantPermissionRequest";
}
std::string_view fields(Is<AuthRoleRevokePermissionRequest> auto& m, auto&& f) {
  f(Field{1, "role", Field::text}, m.role);
  f(Field{2, "key"}, m.key);
  f(Field{3, "range_end"}, m.range_end);
  return "etcdserverpb.AuthRoleRevokePermissionRequest";
}

constexpr auto enumerators(AlarmType) {
  return std::array{"NONE", "NOSPACE", "CORRUPT"};
}
constexpr auto enumerators(AlarmRequest::AlarmAction) {
  return std::array{"GET", "ACTIVATE", "DEACTIVATE"};
}
constexpr auto enumerators(Permission::Type) {
  return std::array{"READ", "WRITE", "READWRITE"};
}

}  // namespace paxledger::etcd
