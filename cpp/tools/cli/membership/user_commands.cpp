// keygen; user list, add, update, remove and accounts.
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <iostream>
#include <memory>
#include <utility>

#include "base/os/privacy.hpp"
#include "base/os/sync.hpp"
#include "base/try.hpp"
#include "client/keys/scan.hpp"
#include "cmdline/terminal/cluster_options.hpp"
#include "core/kv/user.hpp"
#include "network/config/credentials.hpp"
#include "network/net/key_file.hpp"
#include "network/net/sockets/curve.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/membership/accounts_command.hpp"
#include "tools/cli/membership/owners.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

Result<net::KeyPair> write_key_to_stream(const std::string& file) {
  net::KeyPair keys = net::draw_key_pair();
  RETURN_IF_ERROR(write_output(file, keys.secret_key + "\n"));
  return keys;
}

Result<ExitCode> keygen(const CommonOptions& options, const std::string& file) {
  ASSIGN_OR_RETURN(keys, is_stream(file) ? write_key_to_stream(file) : net::read_or_make_key(file));
  return print(options, {{"file", file}, {"key", keys.public_key}}, keys.public_key + "\n");
}

// Says what the user may do, such as `read all keys`.
std::string rights_text(const kv::User& user) {
  if (user.role == kv::Role::admin) return "read and write all keys, and administer the cluster";
  return fmt::format(
      "{} {}", user.role == kv::Role::write ? "read and write" : "read",
      user.prefix.empty() ? "all keys" : "keys that begin with \"" + escape(user.prefix) + "\"");
}

struct KnownUser {
  std::string key;  // of the replicated state
  kv::User user;
};
Result<std::vector<KnownUser>> read_users(client::Client& client) {
  std::vector<KnownUser> users;
  ASSIGN_OR_RETURN(scanned, client::scan(client, {std::string(kv::kUserPrefix)}));
  RETURN_IF_ERROR(scanned.pages->drain([&users](const kv::ScanItem& item) {
    if (auto user = kv::parse_user(item.value.view()))
      users.push_back({std::string(item.key.view()), std::move(*user)});
  }));
  return users;
}

Result<ExitCode> list_users(const CommonOptions& options, Connection& connection) {
  ASSIGN_OR_RETURN(users, read_users(*connection.client));
  Rows rows = {{"USER", "ROLE", "KEYS"}};
  Json json = Json::array();
  for (const auto& [key, user] : users) {
    json.push_back({{"name", user.name},
                    {"role", kv::to_string(user.role)},
                    {"prefix", escape(user.prefix)},
                    {"key", key.substr(kv::kUserPrefix.size())}});
    rows.push_back(
        {user.name, std::string(kv::to_string(user.role)),
         user.prefix.empty() || user.role == kv::Role::admin ? "all" : escape(user.prefix) + "…"});
  }
  std::sort(rows.begin() + 1, rows.end());
  return print(options, {{"users", json}}, format_table(rows));
}

// Returns a configuration with the secret key of a user. Each command takes it with -f.
std::string credentials(const config::Configuration& configuration, const kv::User& user,
                        const std::string& secret_key) {
  return fmt::format(
      "# The secret key of the user {}: nobody else may read this file.\nsecret: \"{}\"\n{}",
      user.name, secret_key, configuration.nodes_text());
}

// Gives a new user the leases of removed ones with its name and prefix. Adds that to the result,
// and whom its etcd front lets in.
Result<void> inherit_leases(const Connection& connection, const std::string& key,
                            const kv::User& user, Json& json, std::vector<std::string>& notes) {
  ASSIGN_OR_RETURN(owners, Owners::read(connection));
  const Owner added = owners.find(key);
  bool concerns_fronts = added.has_accounts() || added.authentication != Authentication::off;
  std::uint64_t leases = 0;
  for (const Owner& old : owners.all()) {
    if (!old.is_removed || !old.user || old.user->name != user.name) continue;
    concerns_fronts = concerns_fronts || old.has_accounts();
    if (old.prefix() != added.prefix() || user.role == kv::Role::read) continue;
    ASSIGN_OR_RETURN(moved, move_leases(*connection.client, old.key, key));
    leases += moved;
    if (old.has_own_settings && old.has_accounts()) continue;
    RETURN_IF_ERROR(run_command(*connection.client, kv::RecordOwner{old.key, {}}));
  }
  if (leases > 0) {
    json["leases"] = leases;
    notes.push_back(fmt::format("leases moved from the removed user of this name: {}", leases));
  }
  if (concerns_fronts) {
    json["etcd"] = Json::array({added.json()});
    notes.push_back(added.text());
  }
  return {};
}

Result<ExitCode> add_user(const CommonOptions& options, const kv::User& user) {
  if (user.role == kv::Role::admin && !user.prefix.empty()) {
    return Error{ErrorCode::configuration,
                 fmt::format("the prefix \"{}\" does not limit an administrator; use --role write, "
                             "or leave --prefix out",
                             escape(user.prefix))};
  }
  ASSIGN_OR_RETURN(connection, connect(options));
  if (!connection.configuration || !connection.configuration->has_keys()) {
    return Error{ErrorCode::configuration,
                 "users need a secured cluster; create one with `paxledger up --nodes 3 --secure` "
                 "in an empty folder. For several machines, see docs/guide/machines.md"};
  }
  ASSIGN_OR_RETURN(users, read_users(*connection.client));
  const bool is_taken = std::any_of(users.begin(), users.end(), [&](const KnownUser& each) {
    return each.user.name == user.name;
  });
  if (is_taken) {
    return Error{ErrorCode::bad_request,
                 fmt::format("there is a user {0} already; choose another name. Its credentials "
                             "cannot be printed again: for new ones, run `paxledger user remove "
                             "{0}`, which revokes the old ones, and repeat this command",
                             user.name)};
  }
  const net::KeyPair keys = net::draw_key_pair();
  const std::string key = std::string(kv::kUserPrefix) + keys.public_key;
  const std::string value = kv::encode_user(user);
  const auto outcome = connection.client->execute(kv::Put{key, value}).get();
  if (!outcome.ok()) return outcome.error();
  const std::string text = credentials(*connection.configuration, user, keys.secret_key);
  const bool is_file = os::make_standard_output_private();
  Json json{{"name", user.name},
            {"credentials", text},
            {"role", kv::to_string(user.role)},
            {"prefix", escape(user.prefix)},
            {"may", rights_text(user)}};
  std::vector notes{fmt::format("added {}, who may {}", user.name, rights_text(user))};
  // A running front uses the credentials as soon as they are printed, so the leases move first.
  if (const auto done = inherit_leases(connection, keys.public_key, user, json, notes); !done) {
    say(
        fmt::format("warning: the leases of an earlier {0} may not have moved: {1}; run `paxledger "
                    "user accounts {0} --adopt {0}`",
                    user.name, done.error().message));
  }
  print(options, json, text);
  if (!options.json()) {
    for (const std::string& note : notes) say(note);
  }
  if (!is_file || !std::cout.flush()) return ExitCode::ok;  // run() reports a failed write
  if (::fsync(STDOUT_FILENO) != 0 && errno != EINVAL) {
    return Error{ErrorCode::io, fmt::format("cannot sync the credentials: {}; remove the user, and "
                                            "add it again",
                                            std::strerror(errno))};
  }
  // The shell made the file, in a folder that this process may not be able to open.
  std::error_code unknown;
  const auto file = std::filesystem::read_symlink("/proc/self/fd/1", unknown);
  if (!unknown) (void)os::sync_folder_of(file);
  return ExitCode::ok;
}

// Only root can give the new file to another user, or to a group that the caller is not in.
Result<void> check_keeps_readers(const std::string& file) {
  struct stat status {};
  if (::geteuid() == 0 || ::stat(file.c_str(), &status) != 0) return {};
  const bool keeps_group = (status.st_mode & S_IRGRP) == 0 || status.st_gid == ::getegid() ||
                           ::group_member(status.st_gid) != 0;
  if (status.st_uid == ::geteuid() && keeps_group) return {};
  return Error{
      ErrorCode::configuration,
      fmt::format("{} belongs to {}:{}, and afterwards only you could read it; run this as "
                  "root, or update a copy",
                  file, status.st_uid, status.st_gid)};
}

// Asks no node, so it also works while the cluster is down.
Result<ExitCode> update_credentials(const CommonOptions& options, const std::string& file) {
  ASSIGN_OR_RETURN(cluster, terminal::read_configuration(options));
  if (!cluster.has_keys()) {
    return Error{ErrorCode::configuration,
                 fmt::format("the cluster {} is not secured, so it has no users; -f FILE names "
                             "another cluster",
                             cluster.cluster)};
  }
  std::error_code unknown;
  if (std::filesystem::is_other(file, unknown))
    return Error{ErrorCode::configuration, file + " is no regular file, so it cannot be rewritten"};
  ASSIGN_OR_RETURN(old, config::read_configuration(file));
  if (old.secret_key.empty()) {
    return Error{ErrorCode::configuration,
                 file + " has no line `secret:`; expected what `paxledger user add` printed"};
  }
  RETURN_IF_ERROR(check_keeps_readers(file));
  RETURN_IF_ERROR(config::move_credentials(old, cluster));
  return print(options, {{"file", file}, {"cluster", cluster.cluster}},
               fmt::format("{} now names the nodes of the cluster {}", escape_message(file),
                           cluster.cluster));
}

// Keeps the name and the prefix of a removed user, for its leases and accounts. Returns what is
// left.
Result<Owner> record_removal(const Connection& connection, const std::string& key,
                             const kv::User& user) {
  RETURN_IF_ERROR(run_command(*connection.client, kv::RecordOwner{key, kv::encode_user(user)}));
  ASSIGN_OR_RETURN(owners, Owners::read(connection));
  return owners.find(key);
}

Result<ExitCode> remove_user(const CommonOptions& options, const std::string& name) {
  ASSIGN_OR_RETURN(connection, connect(options));
  ASSIGN_OR_RETURN(users, read_users(*connection.client));
  bool removed = false;
  Json json{{"name", name}};
  std::string text = "removed " + name;
  for (const auto& [key, user] : users) {
    if (user.name != name) continue;
    const auto outcome = connection.client->execute(kv::Remove{key}).get();
    if (!outcome.ok()) return outcome.error();
    removed = true;
    // An invitation to join owns nothing.
    if (user.expires != ClusterTime(0)) continue;
    const auto left = record_removal(connection, key.substr(kv::kUserPrefix.size()), user);
    if (!left) {
      say("warning: a new user of this name may not get the leases: " + left.error().message);
    } else if (left->has_own_settings && left->has_accounts()) {
      json["etcd"].push_back(left->json());
      text += "\n" + left->text() + ". They stay; see `paxledger user accounts`";
    }
  }
  if (!removed)
    return Error{ErrorCode::bad_request,
                 fmt::format("there is no user {}; `paxledger user list` shows the users", name)};
  return print(options, json, text);
}

}  // namespace

void add_user_commands(CommandLine& line) {
  const auto file = std::make_shared<std::string>();
  Command& making =
      line.add("keygen", "Write a secret key to a file if there is none, and print its public key",
               keygen, file);
  making.option("file", *file, "The file; node 1 reads data/node-1.key").output().required();
  making.example("Make a key for a new node", "paxledger keygen node-4.key");

  line.program.command("user", "Show and change who may use the cluster");
  line.add("user list", "Show all users", list_users)
      .example("List them with their rights", "paxledger user list");

  const auto user = std::make_shared<kv::User>();
  const auto role = std::make_shared<std::string>("read");
  const auto add_with_role = [=](const CommonOptions& options) {
    user->role = kv::parse_role(*role).value();
    return add_user(options, *user);
  };
  const auto is_name = [](const std::string& name) {
    return config::is_plain_name(name) ? ""
                                       : "a name has 1 to 64 letters, digits, '-', '_' and '.'";
  };
  const auto is_prefix = [](const std::string& prefix) {
    return trimmed(prefix).empty() ? "must not be empty; to grant all keys, leave the option out"
                                   : "";
  };
  Command& adding = line.add("user add", "Add a user, and print the credentials", add_with_role);
  adding.option("name", user->name, "The name of the user").required().check(is_name);
  adding.option("--role", *role, "What the user may do").one_of({"read", "write", "admin"});
  adding.option("--prefix", user->prefix, kPrefixHelp).may_be_empty().check(is_prefix);
  adding.example("Let a program write some keys",
                 "paxledger user add deploy --role write --prefix config/ > deploy.credentials");
  adding.example("Act as that user", "paxledger -f deploy.credentials scan config/");

  Command& updating =
      line.add("user update", "Put the present nodes into the credentials of a user",
               update_credentials, file);
  updating.option("user-file", *file, "The file that `user add` printed").required();
  updating.example("Let a user reach a restored cluster",
                   "paxledger user update deploy.credentials");

  Command& removing =
      line.add("user remove", "Remove a user, who is cut off at once",
               [=](const CommonOptions& options) { return remove_user(options, user->name); });
  removing.option("name", user->name, "The name of the user").required();
  removing.example("Revoke the credentials of a user", "paxledger user remove deploy");

  const auto accounts = std::make_shared<AccountsArguments>();
  Command& command = line.add("user accounts", "Show whom etcd fronts let in, and unlock one",
                              user_accounts, accounts);
  command.option("user", accounts->user, "A name or an id [list all]");
  command.option("--adopt", accounts->adopt, "Give it the accounts and leases of this other user");
  command.option("--open", accounts->open, "Let its front serve with authentication off");
  command.option("--drop", accounts->drop, "Delete the accounts of this removed user");
  command.option("--yes", accounts->confirmed, "Make the change, instead of showing it");
  command.example("List the accounts of all fronts", "paxledger user accounts");
}

}  // namespace paxledger::cli
