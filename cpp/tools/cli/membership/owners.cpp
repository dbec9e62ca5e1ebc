#include "tools/cli/membership/owners.hpp"

#include <fmt/format.h>

#include <fmt/ranges.h>
#include <algorithm>
#include <array>
#include <set>

#include "base/try.hpp"
#include "client/keys/scan.hpp"
#include "core/kv/commands/front_lock.hpp"
#include "core/kv/state_keys.hpp"
#include "core/ledger/sha256.hpp"
#include "network/net/sockets/curve.hpp"
#include "operations/local_cluster/companions/zeromq_user.hpp"

namespace paxledger::cli {
namespace {

// A public key follows each of these.
constexpr std::array kOwnerPrefixes{kv::kUserPrefix, kv::kOwnerPrefix, kv::kFrontsPrefix};

// Names the first few users.
std::string etcd_users_text(const etcd::Settings& settings) {
  constexpr std::size_t kNamedMax = 10;
  std::string text;
  std::size_t named = 0;
  for (const auto& [name, user] : settings.users) {
    if (named == kNamedMax)
      return fmt::format("{} and {} more", text, settings.users.size() - named);
    if (named++ > 0) text += ", ";
    text += shorten(name);
  }
  return named == 0 ? "nobody" : text;
}

Result<Owners> connect_and_read_owners(const config::Configuration& configuration) {
  ASSIGN_OR_RETURN(connection, connect({.file = configuration.file}));
  return Owners::read(connection);
}

}  // namespace

std::string_view word_for(Authentication authentication) {
  constexpr std::array<std::string_view, 3> kWords{"off", "on", "locked"};
  return kWords.at(static_cast<std::size_t>(authentication));
}

std::string Owner::id() const {
  return to_hex(ledger::sha256({key}).view().substr(0, 4));
}

std::string Owner::name() const {
  return user && !user->name.empty() ? escape(user->name) : id();
}

std::string Owner::prefix() const {
  return user && user->is_confined() ? user->prefix : std::string();
}

etcd::Settings Owner::accounts() const {
  return etcd::Settings::parse(settings).value_or(etcd::Settings());
}

bool Owner::has_accounts() const {
  const etcd::Settings parsed = accounts();
  return kv::are_protected(settings) || !parsed.users.empty() || !parsed.roles.empty();
}

std::string Owner::text() const {
  if (is_removed) {
    return fmt::format("The removed user {} had etcd accounts for {}, with authentication {}",
                       name(), etcd_users_text(accounts()), word_for(authentication));
  }
  const std::string front = key.empty() ? "An etcd front" : "An etcd front of " + name();
  if (authentication == Authentication::locked) {
    return front +
           " is LOCKED, because other accounts protect its keys; see `paxledger user accounts`";
  }
  if (authentication == Authentication::off) return front + " has authentication off";
  return front + " has authentication on, and lets in " + etcd_users_text(accounts());
}

Json Owner::json() const {
  const etcd::Settings parsed = accounts();
  Json users = Json::array();
  for (const auto& each : parsed.users) users.push_back(escape(each.first));
  return {{"id", id()},
          {"name", name()},
          {"prefix", user ? Json(escape(prefix())) : Json()},
          {"removed", is_removed},
          {"authentication", word_for(authentication)},
          {"users", users}};
}

Result<Owners> Owners::read(const Connection& connection) {
  Owners owners;
  owners.configuration_ = connection.configuration;
  if (const std::string& secret = connection.client->options().secret_key; !secret.empty()) {
    ASSIGN_OR_RETURN(keys, net::key_pair_of(secret));
    owners.caller_ = keys.public_key;
  }
  const auto keep = [&owners](const kv::ScanItem& item) {
    owners.tree_.put({item.key.view(), item.value.view()});
  };
  for (const std::string_view prefix : kOwnerPrefixes) {
    ASSIGN_OR_RETURN(scanned, client::scan(*connection.client, {std::string(prefix)}));
    RETURN_IF_ERROR(scanned.pages->drain(keep));
  }
  return owners;
}

Owner Owners::find(const std::string& key) const {
  Owner owner{key, kv::find_owner(tree_, key)};
  if (key.empty()) {
    owner.user = kv::User{"anybody", kv::Role::admin};
  } else if (configuration_ && configuration_->find_key(key) != nullptr) {
    owner.user = kv::User{configuration_->user_name(key), kv::Role::admin};
  } else {
    owner.is_removed = key != caller_ && !tree_.find(std::string(kv::kUserPrefix) + key);
  }
  const auto own = tree_.find(kv::fronts_key(key));
  const bool has_left_accounts =
      owner.is_removed && own && (!owner.user || kv::are_protected(own->value));
  owner.has_own_settings = has_left_accounts || !owner.prefix().empty();
  owner.has_front = own || tree_.find(kv::owner_key(key));
  const auto used = owner.has_own_settings ? own : tree_.find(kv::kFrontsPrefix);
  if (used) owner.settings = used->value;
  if (kv::are_protected(owner.settings)) {
    owner.authentication = Authentication::on;
  } else if (!owner.is_removed && kv::is_front_locked(tree_, key)) {
    owner.authentication = Authentication::locked;
  }
  return owner;
}

std::vector<Owner> Owners::all() const {
  std::set<std::string> keys{caller_};
  for (auto cursor = tree_.seek({}); const auto entry = cursor.next();) {
    for (const std::string_view prefix : kOwnerPrefixes) {
      if (entry->key.starts_with(prefix) && entry->key != prefix) {
        keys.emplace(entry->key.substr(prefix.size()));
      }
    }
  }
  std::vector<Owner> owners;
  for (const std::string& key : keys) {
    Owner owner = find(key);
    // Below cluster version 4, accounts that were dropped leave an empty entry.
    if (owner.user || owner.has_accounts()) owners.push_back(std::move(owner));
  }
  std::ranges::stable_sort(owners, {}, &Owner::name);
  return owners;
}

Result<void> run_command(client::Client& client, const kv::Operation& operation) {
  const client::Outcome outcome = client.execute(operation).get();
  if (!outcome.ok()) return outcome.error();
  return {};
}

Result<std::uint64_t> move_leases(client::Client& client, std::string_view owner,
                                  std::string_view new_owner) {
  std::uint64_t moved = 0;
  LeaseId next;
  do {
    const client::Outcome outcome = client.execute(kv::MoveLeases{owner, new_owner, next}).get();
    if (!outcome.ok()) return outcome.error();
    ByteReader result(outcome.value.view());
    next = result.id<LeaseId>();
    moved += result.number<std::uint64_t>();
  } while (next != kNoLease);
  return moved;
}

void mention_accounts(const config::Configuration& configuration, Json& json, std::string& text) {
  const auto owners = connect_and_read_owners(configuration);
  if (!owners) {
    say(fmt::format(
        "warning: cannot tell whom etcd fronts let in: {}; run `paxledger user accounts`",
        owners.error().message));
    return;
  }
  // The caller has no prefix, so it stands for all users with the shared accounts.
  const std::string caller = owners->caller().key;
  json["etcd"] = Json::array();
  std::vector<std::string> users;
  for (const Owner& owner : owners->all()) {
    const bool is_node = owner.key == caller || configuration.find_key(owner.key) != nullptr;
    // The ZeroMQ front renews its user at each start.
    const bool is_own_front = owner.name() == local_cluster::zeromq_user_name(configuration);
    if (!owner.is_removed && !is_node && !is_own_front) users.push_back(owner.name());
    const bool matters = owner.is_removed ? owner.has_own_settings && owner.has_accounts()
                                          : owner.has_front || owner.key == caller ||
                                                owner.authentication == Authentication::locked;
    if (!matters) continue;
    json["etcd"].push_back(owner.json());
    if (owner.key == caller && owner.authentication == Authentication::off) {
      text +=
          "\nThis matters only if you serve etcd's clients, now or later: an etcd front whose user "
          "has no prefix has authentication off, so it asks for no password. docs/guide/etcd.md "
          "says how to turn it on";
    } else {
      text += "\n" + owner.text();
    }
  }
  if (!users.empty() && configuration.has_keys()) {
    text += fmt::format(
        "\nThese users can connect, even if you had removed them later: {}. For the credentials of "
        "each, run `paxledger user update FILE -f NODES`, where NODES has the contents of {}",
        fmt::join(users, ", "), escape_message(configuration.nodes_file().string()));
  }
}

}  // namespace paxledger::cli
