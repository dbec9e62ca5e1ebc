#include "servers/etcd/auth/accounts.hpp"

#include <algorithm>
#include <ranges>

#include "base/json/base64.hpp"
#include "base/try.hpp"
#include "servers/etcd/auth/admission.hpp"
#include "servers/etcd/service/calls.hpp"
#include "servers/etcd/service/keys.hpp"
#include "servers/etcd/service/parts.hpp"

namespace paxledger::etcd {
namespace {

constexpr std::string_view kRoot = Settings::kRoot;
constexpr std::size_t kUserNameBytesMax = 256;  // a token has the name

std::vector<std::string> names_in(const auto& names) {
  return {names.begin(), names.end()};
}

// Answers a request, and makes its change.
struct AccountEditor {
  using Answer = Result<Response>;
  Settings settings;
  std::string password_hash;  // of the request

  Answer operator()(const AuthStatusRequest& /*request*/) const {
    return Response(AuthStatusResponse{{}, settings.is_enabled(), settings.revision});
  }
  Answer operator()(const AuthEnableRequest& /*request*/) {
    if (!settings.users.contains(kRoot)) return refuse(Refusal::no_root_user);
    if (!settings.has_role(kRoot, kRoot)) return refuse(Refusal::no_root_role);
    if (!settings.is_enabled()) settings.enabled_at = settings.revision;
    return changed(false);
  }
  Answer operator()(const AuthDisableRequest& /*request*/) {
    return changed(std::exchange(settings.enabled_at, 0) != 0);
  }

  Answer operator()(const AuthUserAddRequest& add) {
    if (add.name.empty()) return refuse(Refusal::user_empty);
    if (settings.users.contains(add.name)) return refuse(Refusal::user_exists);
    if (add.name.size() > kUserNameBytesMax)
      return Error{ErrorCode::too_large, "the name of a user has at most 256 bytes"};
    settings.users[add.name] = {password_hash, {}, add.options.no_password};
    return changed();
  }
  Answer operator()(const AuthUserGetRequest& get) const {
    if (!settings.users.contains(get.name)) return refuse(Refusal::user_not_found);
    return Response(AuthUserGetResponse{{}, names_in(settings.users.at(get.name).roles)});
  }
  Answer operator()(const AuthUserListRequest& /*request*/) const {
    return Response(AuthUserListResponse{{}, names_in(std::views::keys(settings.users))});
  }
  Answer operator()(const AuthUserDeleteRequest& remove) {
    if (is_needed(remove.name)) return refuse(Refusal::invalid_management);
    if (settings.users.erase(remove.name) == 0) return refuse(Refusal::user_not_found);
    return changed();
  }
  Answer operator()(const AuthUserChangePasswordRequest& change) {
    if (!settings.users.contains(change.name)) return refuse(Refusal::user_not_found);
    Settings::User& user = settings.users[change.name];
    if (!user.no_password) user.password_hash = password_hash;
    return changed();
  }
  Answer operator()(const AuthUserGrantRoleRequest& grant) {
    if (!settings.users.contains(grant.user)) return refuse(Refusal::user_not_found);
    if (grant.role != kRoot && !settings.roles.contains(grant.role))
      return refuse(Refusal::role_not_found);
    return changed(settings.users[grant.user].roles.insert(grant.role).second);
  }
  Answer operator()(const AuthUserRevokeRoleRequest& revoke) {
    if (is_needed(revoke.name) && is_needed(revoke.role))
      return refuse(Refusal::invalid_management);
    if (!settings.users.contains(revoke.name)) return refuse(Refusal::user_not_found);
    if (settings.users[revoke.name].roles.erase(revoke.role) == 0)
      return refuse(Refusal::role_not_granted);
    return changed();
  }

  Answer operator()(const AuthRoleAddRequest& add) {
    if (add.name.empty()) return refuse(Refusal::role_empty);
    if (!settings.roles.try_emplace(add.name).second) return refuse(Refusal::role_exists);
    return changed();
  }
  Answer operator()(const AuthRoleGetRequest& get) const {
    if (!settings.roles.contains(get.role)) return refuse(Refusal::role_not_found);
    const Settings::Role all{{Permission::Type::read_write, {}, std::string(1, '\0')}};
    return Response(AuthRoleGetResponse{{}, get.role == kRoot ? all : settings.roles.at(get.role)});
  }
  Answer operator()(const AuthRoleListRequest& /*request*/) const {
    return Response(AuthRoleListResponse{{}, names_in(std::views::keys(settings.roles))});
  }
  Answer operator()(const AuthRoleDeleteRequest& remove) {
    if (is_needed(remove.role)) return refuse(Refusal::invalid_management);
    if (settings.roles.erase(remove.role) == 0) return refuse(Refusal::role_not_found);
    for (auto& [name, user] : settings.users) user.roles.erase(remove.role);
    return changed();
  }
  // As in etcd, it replaces only the first permission that begins at its key.
  Answer operator()(const AuthRoleGrantPermissionRequest& grant) {
    if (!grant.perm) return refuse(Refusal::permission_not_given);
    const Permission& given = *grant.perm;
    if (given.key.empty() || keys_of(given.key, given.range_end).range().is_empty())
      return refuse(Refusal::invalid_management);
    if (!settings.roles.contains(grant.name)) return refuse(Refusal::role_not_found);
    Settings::Role& role = settings.roles[grant.name];
    const auto same = std::ranges::equal_range(role, given.key, {}, &Permission::key);
    if (!same.empty() && same.front().range_end == given.range_end) {
      same.front() = given;
    } else {
      role.insert(same.end(), given);
    }
    return changed();
  }
  Answer operator()(const AuthRoleRevokePermissionRequest& revoke) {
    if (!settings.roles.contains(revoke.role)) return refuse(Refusal::role_not_found);
    const auto is_named = [&revoke](const Permission& each) {
      return each.key == revoke.key && each.range_end == revoke.range_end;
    };
    if (std::erase_if(settings.roles[revoke.role], is_named) == 0)
      return refuse(Refusal::permission_not_granted);
    return changed();
  }

 private:
  // While authentication is on, the user and the role root must stay, to manage the others.
  [[nodiscard]] bool is_needed(std::string_view name) const {
    return settings.is_enabled() && name == kRoot;
  }
  Answer changed(bool counts = true) {
    if (counts) ++settings.revision;
    return Response(HeaderResponse{});
  }
};

Async<Result<std::string>> hash_password_of(Context& context, const Request& request) {
  Passwords& passwords = context.front.passwords;
  const auto* const add = std::get_if<AuthUserAddRequest>(&request);
  if (add != nullptr && !add->options.no_password)
    co_return co_await passwords.hash(context.call, add->password);
  const auto* const change = std::get_if<AuthUserChangePasswordRequest>(&request);
  if (change == nullptr) co_return std::string();
  if (!change->password.empty()) co_return co_await passwords.hash(context.call, change->password);
  auto given = json::from_any_base64(change->hashed_password);
  if (!given) co_return refuse(Refusal::no_password);
  co_return std::move(*given);
}

bool only_reads_accounts(const Request& request) {
  const auto reads = []<class Kind>(const Kind&) {
    return kIsAnyOf<Kind, AuthStatusRequest, AuthUserGetRequest, AuthUserListRequest,
                    AuthRoleGetRequest, AuthRoleListRequest>;
  };
  return std::visit(reads, request);
}

// Answers the request under the newest rules that the front knows.
Async<Result<Response>> edit_accounts(Context& context, const Request& request,
                                      const std::string& hash) {
  context.begin_attempt();
  CO_RETURN_IF_ERROR(admit(context, request));
  AccountEditor editor{context.settings(), hash};
  const auto edit = [&editor]([[maybe_unused]] const auto& each) -> Result<Response> {
    if constexpr (requires { editor(each); }) return editor(each);
    return refuse(Refusal::unknown_service);
  };
  CO_ASSIGN_OR_RETURN(response, std::visit(edit, request));
  if (context.backend.requires_auth() && !editor.settings.is_enabled()) {
    co_return Error{ErrorCode::bad_request,
                    "this front has --require-auth, and does not turn authentication off"};
  }
  CO_ASSIGN_OR_RETURN(header, co_await save_settings(context, editor.settings));
  const auto set_header = [&header]([[maybe_unused]] auto& each) {
    if constexpr (requires { each.header; }) each.header = header;
  };
  std::visit(set_header, response);
  co_return response;
}

// Repeats the change while other fronts come first. It keeps its turn and its hash meanwhile, or
// they could do that for ever.
Async<Result<Response>> change_accounts(Context& context, const Request& request,
                                        const std::string& hash, Instant until) {
  while (context.call.is_open() && context.backend.loop().now() < until) {
    auto response = co_await edit_accounts(context, request, hash);
    const bool is_stale = !response && response.error().reason == Reason::fronts_changed;
    if (context.is_confirmed && !is_stale) co_return response;
    // An answer without a command is confirmed here, before the next turn changes the rules.
    CO_RETURN_IF_ERROR(co_await context.backend.begin());
    if (is_stale || context.rules != context.backend.rules()) continue;
    context.is_confirmed = true;
    co_return response;
  }
  co_return refuse(Refusal::too_many_requests);
}

}  // namespace

Async<Result<ResponseHeader>> save_settings(Context& context, const Settings& settings) {
  const std::string bytes = settings.encode();
  Backend& backend = context.backend;
  if (bytes == context.settings().encode()) co_return backend.header(backend.newest());
  if (bytes.size() > kv::kValueBytesMax)
    co_return Error{ErrorCode::too_large, "users and roles would have more than 2 MiB"};
  const std::string owner = context.rules->key().substr(kv::kFrontsPrefix.size());
  const kv::Operation configure = kv::ConfigureFronts{owner, bytes};
  const client::Outcome outcome = co_await context.execute(configure);
  if (!outcome.ok()) co_return outcome.error();
  co_await backend.refresh();  // With the new rules, the next call need not run twice.
  co_return backend.header(outcome.revision);
}

// Each change sends all accounts, and only one of those that began with the same ones can succeed.
// So the changes of one front take turns.
Async<Result<Response>> serve_accounts(Context& context, const Request& request) {
  CO_ASSIGN_OR_RETURN(hash, co_await hash_password_of(context, request));
  if (only_reads_accounts(request)) co_return co_await edit_accounts(context, request, hash);
  const Instant until = context.backend.loop().now() + context.backend.options().deadline;
  const auto change = [&] { return change_accounts(context, request, hash, until); };
  co_return co_await context.front.account_changes.run(change);
}

Async<Result<AuthenticateResponse>> serve(Context& context, const AuthenticateRequest& request) {
  Backend& backend = context.backend;
  // Load the rules before the slow hashing, so that this is never repeated. If the password changes
  // meanwhile, the token is invalid.
  CO_ASSIGN_OR_RETURN(present, co_await backend.present());
  context.begin_attempt();
  context.is_confirmed = true;
  if (!context.settings().is_enabled()) co_return refuse(Refusal::auth_disabled);
  const Settings::User* const user = context.settings().find_user(request.name);
  if (user == nullptr) co_return refuse(Refusal::login_failed);
  if (user->no_password) co_return refuse(Refusal::no_password);
  CO_RETURN_IF_ERROR(co_await context.front.passwords.verify(
      context.call, request.name, request.password, user->password_hash));
  co_return AuthenticateResponse{backend.header(present.revision),
                                 context.front.tokens.issue(*context.rules, request.name)};
}

}  // namespace paxledger::etcd
