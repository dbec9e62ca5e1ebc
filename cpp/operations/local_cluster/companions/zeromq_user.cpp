#include "operations/local_cluster/companions/zeromq_user.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>

#include "base/try.hpp"
#include "client/keys/scan.hpp"
#include "client/membership/client_options.hpp"
#include "core/kv/user.hpp"
#include "network/net/key_file.hpp"
#include "operations/health/bus/front_report.hpp"
#include "operations/local_cluster/companions/zeromq_journal.hpp"

namespace paxledger::local_cluster {
namespace {

std::string common_prefix(const std::string& one, const std::string& other) {
  return {one.begin(), std::ranges::mismatch(one, other).in1};
}

bool needs_zeromq_user(const config::Configuration& cluster) {
  return cluster.has_keys() && cluster.secret_key.empty() && !cluster.nodes_here().empty() &&
         !config::zeromq_entries_here(cluster).empty();
}

std::filesystem::path zeromq_key_file(const config::Configuration& cluster) {
  return cluster.data_dir / "zeromq.key";
}

// `paxledger user add` takes no '@', so a user of this name was made here.
kv::User wanted_zeromq_user(const config::Configuration& cluster) {
  const auto entries = config::zeromq_entries_here(cluster);
  kv::User user{.name = zeromq_user_name(cluster),
                .role = kv::Role::write,
                .prefix = entries.front().topic + "#"};
  for (const auto& entry : entries) user.prefix = common_prefix(user.prefix, entry.topic + "#");
  return user;
}

Result<void> change_user(client::Client& client, const kv::Operation& change) {
  const client::Outcome outcome = client.execute(change).get();
  if (outcome.ok()) return {};
  return outcome.error();
}

// Maps the keys under which the cluster stores users of this name to those users.
Result<std::map<std::string, kv::User>> users_named(client::Client& client,
                                                    const std::string& name) {
  std::map<std::string, kv::User> users;
  ASSIGN_OR_RETURN(scanned, client::scan(client, {std::string(kv::kUserPrefix)}));
  RETURN_IF_ERROR(scanned.pages->drain([&](const kv::ScanItem& item) {
    const auto user = kv::parse_user(item.value.view());
    if (user && user->name == name) users.emplace(item.key.view(), *user);
  }));
  return users;
}

Result<void> settle_zeromq_user(const config::Configuration& cluster, kv::User wanted,
                                bool keeps_rights) {
  ASSIGN_OR_RETURN(options, membership::client_options(cluster));
  ASSIGN_OR_RETURN(client, client::Client::connect(options));
  ASSIGN_OR_RETURN(others, users_named(*client, wanted.name));
  const std::string file = zeromq_key_file(cluster);
  ASSIGN_OR_RETURN(keys, net::read_or_make_key(file));
  const auto known = others.extract(std::string(kv::kUserPrefix) + keys.public_key);
  if (!known) {
    // Somebody may have removed the user because its key had leaked.
    std::error_code ignored;
    std::filesystem::remove(file, ignored);
    ASSIGN_OR_RETURN(drawn, net::read_or_make_key(file));
    keys = std::move(drawn);
  } else if (keeps_rights) {
    wanted.prefix = common_prefix(wanted.prefix, known.mapped().prefix);
  }
  // A restore brings back the user of a key that this machine no longer has.
  for (const auto& [key, user] : others) RETURN_IF_ERROR(change_user(*client, kv::Remove{key}));
  if (known && known.mapped() == wanted) return {};
  const std::string key = std::string(kv::kUserPrefix) + keys.public_key;
  const std::string value = kv::encode_user(wanted);
  return change_user(*client, kv::Put{key, value});
}

}  // namespace

std::string zeromq_user_name(const config::Configuration& cluster) {
  if (cluster.nodes_here().empty() || config::zeromq_entries_here(cluster).empty()) return {};
  return fmt::format("zeromq@node-{}", cluster.nodes_here().front().value());
}

Result<config::Configuration> zeromq_credentials(const config::Configuration& cluster) {
  if (!needs_zeromq_user(cluster)) return cluster;
  std::error_code missing;
  const bool had_key = std::filesystem::exists(zeromq_key_file(cluster), missing);
  const bool keeps_rights =
      journal_may_hold_messages(cluster) ||
      health::ask_front(cluster.zeromq_socket()).state != health::FrontReport::State::stopped;
  const auto settled = settle_zeromq_user(cluster, wanted_zeromq_user(cluster), keeps_rights);
  if (!settled) {
    // A front that buffers is of more use during an outage than none.
    const ErrorCode code = settled.error().code;
    const bool is_outage =
        code == ErrorCode::no_quorum || code == ErrorCode::timeout || code == ErrorCode::io;
    if (!had_key || !is_outage) {
      return Error{code, "cannot set up the user of the ZeroMQ front: " + settled.error().message};
    }
  }
  ASSIGN_OR_RETURN(keys, net::read_or_make_key(zeromq_key_file(cluster)));
  config::Configuration credentials = cluster;
  credentials.secret_key = keys.secret_key;
  return credentials;
}

Result<void> fit_zeromq_user(const config::Configuration& cluster,
                             const std::set<std::string>& other_topics) {
  if (!needs_zeromq_user(cluster)) return {};
  kv::User wanted = wanted_zeromq_user(cluster);
  for (const std::string& topic : other_topics) {
    wanted.prefix = common_prefix(wanted.prefix, topic + "#");
  }
  return settle_zeromq_user(cluster, std::move(wanted), false);
}

}  // namespace paxledger::local_cluster
