#include "tools/cli/membership/accounts_command.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <iostream>

#include "base/try.hpp"
#include "servers/mirror/accounts.hpp"
#include "tools/cli/membership/owners.hpp"

namespace paxledger::cli {
namespace {

// Finds the only owner with this name or id that suits. `what` describes those that suit.
Result<Owner> choose_owner(const Owners& owners, const std::string& word, std::string_view what,
                           const std::function<bool(const Owner&)>& suits) {
  std::vector<Owner> found = owners.all();
  std::erase_if(found, [&](const Owner& each) {
    return (each.name() != word && each.id() != word) || !suits(each);
  });
  if (found.size() == 1) return found.front();
  return Error{ErrorCode::bad_request,
               fmt::format("there is {} {} {}; `paxledger user accounts` lists names and ids",
                           found.empty() ? "no" : "more than one", what, printable(word))};
}

std::string permission_text(const etcd::Permission& permission) {
  using Type = etcd::Permission::Type;
  std::string use = "read and write";
  if (permission.type == Type::read) use = "read";
  if (permission.type == Type::write) use = "write";
  if (permission.range_end.empty()) return fmt::format("{} {}", use, escape(permission.key));
  return fmt::format("{} [{}, {})", use, escape(permission.key), escape(permission.range_end));
}

// Adds the roles of each user and the permissions of each role to `json`, and returns them as text.
std::string describe_accounts(const Owner& owner, Json& json) {
  const etcd::Settings accounts = owner.accounts();
  std::string text = owner.text() + "\n";
  json["roles"] = Json::object();
  json["permissions"] = Json::object();
  for (const auto& [name, user] : accounts.users) {
    std::vector<std::string> roles(user.roles.size());
    std::ranges::transform(user.roles, roles.begin(), escape);
    json["roles"][escape(name)] = roles;
    text += fmt::format("  user {} has the roles: {}\n", escape(name), fmt::join(roles, ", "));
  }
  for (const auto& [name, role] : accounts.roles) {
    std::vector<std::string> permissions(role.size());
    std::ranges::transform(role, permissions.begin(), permission_text);
    if (name == etcd::Settings::kRoot) permissions.assign(1, "do everything");
    json["permissions"][escape(name)] = permissions;
    text += fmt::format("  role {} may: {}\n", escape(name), fmt::join(permissions, "; "));
  }
  return text;
}

ExitCode show_accounts(const CommonOptions& options, const Owner& owner) {
  Json json = owner.json();
  const std::string text = describe_accounts(owner, json);
  return print(options, json, text);
}

ExitCode list_accounts(const CommonOptions& options, const Owners& owners) {
  Rows rows = {{"ID", "USER", "KEYS", "AUTHENTICATION", "ETCD USERS"}};
  Json json = Json::array();
  std::string advice;
  for (const Owner& owner : owners.all()) {
    json.push_back(owner.json());
    const std::string keys = owner.prefix().empty() ? "all" : escape(owner.prefix()) + "…";
    rows.push_back({owner.id(), owner.name() + (owner.is_removed ? " (removed)" : ""),
                    owner.user ? keys : "unknown", std::string(word_for(owner.authentication)),
                    fmt::format("{}{}", owner.accounts().users.size(),
                                owner.has_own_settings ? "" : ", shared")});
    if (owner.authentication != Authentication::locked) continue;
    advice =
        "A locked user works as usual, but an etcd front with its credentials serves nobody. To "
        "change that:\n"
        "  paxledger user accounts USER --adopt OLD    give it the accounts and leases of OLD\n"
        "  paxledger user accounts USER --open         let it serve with authentication off\n"
        "  paxledger user accounts OLD --drop          delete the accounts of a removed user\n";
  }
  return print(options, {{"accounts", json}}, format_table(rows) + advice);
}

// Shows the accounts that a change is about, and asks for --yes.
Error ask_to_confirm(const Owner& owner, const std::string& change) {
  Json unused;
  std::cerr << describe_accounts(owner, unused);
  return {ErrorCode::configuration, change + ". To do that, add --yes"};
}

// Reads the state again, and prints each front that now lets others in, and that of `subject`.
Result<ExitCode> print_change(const CommonOptions& options, const Connection& connection,
                              const Owners& before, const Owner& subject, Json json,
                              std::string text) {
  ASSIGN_OR_RETURN(after, Owners::read(connection));
  json["etcd"] = Json::array();
  for (const Owner& owner : after.all()) {
    const bool has_changed = owner.authentication != before.find(owner.key).authentication;
    if (owner.is_removed || (!has_changed && owner.key != subject.key)) continue;
    json["etcd"].push_back(owner.json());
    text += "\n" + owner.text();
  }
  return print(options, json, text);
}

// Tells whether `heir` may write all keys that `old` could. If `old` has no record, its keys are
// unknown, and the administrator's choice counts.
bool can_replace(const Owner& heir, const Owner& old) {
  const bool writes = heir.user && heir.user->role != kv::Role::read;
  return writes && (!old.user || old.prefix().starts_with(heir.prefix()));
}

Result<void> check_adoption(const Owner& heir, const Owner& old) {
  if (heir.has_accounts() && heir.settings != old.settings) {
    return Error{
        ErrorCode::bad_request,
        fmt::format("{} has other accounts already, which would be lost; adopt these for a "
                    "new user with a prefix",
                    heir.name())};
  }
  if (heir.authentication == Authentication::locked && old.authentication != Authentication::on) {
    return Error{ErrorCode::bad_request,
                 fmt::format("{} has authentication off, and the keys are protected; adopt other "
                             "accounts, or use --open first",
                             old.name())};
  }
  return {};
}

// Each step may be repeated, and none opens a front. So after a failure, the command can run again.
Result<ExitCode> adopt_accounts(const CommonOptions& options, const Connection& connection,
                                const Owners& owners, const Owner& heir,
                                const AccountsArguments& arguments) {
  const auto is_other = [&heir](const Owner& each) { return each.key != heir.key; };
  ASSIGN_OR_RETURN(old, choose_owner(owners, *arguments.adopt, "other user", is_other));
  RETURN_IF_ERROR(check_adoption(heir, old));
  client::Client& client = *connection.client;
  const bool replaces = can_replace(heir, old);
  const bool moves = replaces && !heir.key.empty() && !old.key.empty();
  if (moves && !old.is_removed) {
    say(
        fmt::format("warning: once the leases have moved, a front that still acts as {0} tells its "
                    "clients that "
                    "they have ended. Stop such fronts, or remove {0}, before you adopt",
                    old.name()));
  }
  if (!arguments.confirmed) {
    return ask_to_confirm(
        old,
        fmt::format("this gives these accounts to {}{}. Leaked credentials may have been used to "
                    "change them, passwords too",
                    heir.has_own_settings ? heir.name() : "all users without a prefix",
                    moves ? ", and moves the leases of " + old.name() : ""));
  }

  // Leases come first: an unlocked front would tell their holders that they have ended.
  std::uint64_t leases = 0;
  if (moves) {
    ASSIGN_OR_RETURN(moved, move_leases(client, old.key, heir.key));
    leases = moved;
  } else {
    say("note: leases move only to a user who may write all their keys");
  }
  if (heir.settings != old.settings) {
    const std::string place = heir.has_own_settings ? heir.key : std::string();
    RETURN_IF_ERROR(run_command(client, kv::ConfigureFronts{place, old.settings}));
  }
  // Otherwise the old accounts still protect a front, or keys that the new ones may not cover.
  if (old.is_removed && replaces)
    RETURN_IF_ERROR(run_command(client, kv::RecordOwner{old.key, {}}));
  return print_change(
      options, connection, owners, heir, {{"leases", leases}},
      fmt::format("adopted the accounts of {}; leases moved: {}", old.name(), leases));
}

Result<ExitCode> open_front(const CommonOptions& options, const Connection& connection,
                            const Owners& owners, const Owner& owner, bool confirmed) {
  // A mirror that could not read the accounts of etcd leaves them so, and then nobody can log in.
  const auto shared = mirror::read_accounts(*connection.client);
  const bool lacks_users = shared && shared->is_enabled() && shared->users.empty() &&
                           !owner.user.value_or(kv::User()).is_confined();
  if (owner.authentication == Authentication::on && !lacks_users) {
    return Error{ErrorCode::bad_request,
                 fmt::format("the front of {} is not locked; `etcdctl auth disable` turns its "
                             "authentication off",
                             owner.name())};
  }
  if (!confirmed) {
    return ask_to_confirm(owner,
                          "this lets the front serve EVERYBODY, until `etcdctl auth enable`");
  }
  client::Client& client = *connection.client;
  if (lacks_users) {
    RETURN_IF_ERROR(run_command(client, kv::ConfigureFronts{{}, etcd::Settings().encode()}));
  }
  const std::string record = kv::encode_user(owner.user.value_or(kv::User()));
  RETURN_IF_ERROR(run_command(client, kv::RecordOwner{owner.key, record}));
  return print_change(options, connection, owners, owner, Json::object(), "opened " + owner.name());
}

Result<ExitCode> drop_accounts(const CommonOptions& options, const Connection& connection,
                               const Owners& owners, const std::string& name, bool confirmed) {
  ASSIGN_OR_RETURN(old, choose_owner(owners, name, "removed user", &Owner::is_removed));
  if (!confirmed) {
    return ask_to_confirm(
        old,
        old.has_own_settings
            ? "this deletes these accounts. Fronts that they have locked then serve EVERYBODY"
            : "this forgets the user, so that nobody gets its leases. The shared accounts stay");
  }
  RETURN_IF_ERROR(run_command(*connection.client, kv::RecordOwner{old.key, {}}));
  return print_change(options, connection, owners, old, Json::object(), "dropped " + old.name());
}

}  // namespace

Result<ExitCode> user_accounts(const CommonOptions& options, Connection& connection,
                               const AccountsArguments& arguments) {
  const auto& [name, adopt, open, drop, confirmed] = arguments;
  const auto changes = std::ranges::count(std::vector{adopt.has_value(), open, drop}, true);
  if (changes > 1 || (changes == 1 && !name) || (changes == 0 && confirmed)) {
    return Error{ErrorCode::configuration,
                 "a change needs a user, and one of --adopt, --open and --drop"};
  }
  ASSIGN_OR_RETURN(owners, Owners::read(connection));
  if (!name) return list_accounts(options, owners);
  if (drop) return drop_accounts(options, connection, owners, *name, confirmed);

  auto owner = choose_owner(owners, *name, "user", std::not_fn(&Owner::is_removed));
  if (!owner && changes == 0) owner = choose_owner(owners, *name, "user", &Owner::is_removed);
  if (!owner) return owner.error();
  if (adopt) return adopt_accounts(options, connection, owners, *owner, arguments);
  if (open) return open_front(options, connection, owners, *owner, confirmed);
  return show_accounts(options, *owner);
}

}  // namespace paxledger::cli
