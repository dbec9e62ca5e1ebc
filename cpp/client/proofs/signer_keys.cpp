#include "client/proofs/signer_keys.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "client/transport/request.hpp"
#include "json/text.hpp"
#include "kv/state_keys.hpp"
#include "kv/tree/proof.hpp"
#include "ledger/block.hpp"
#include "ledger/sha256.hpp"

namespace paxledger::client {
namespace {

constexpr auto kNodeTimeout = std::chrono::seconds(3);

// Nobody knows the secret of a public key that is a hash.
std::string placeholder(NodeId node) {
  return std::string(
      ledger::tagged_sha256("paxledger/unknown-key/1", {std::to_string(node.value())}).view());
}

// What one endpoint says.
struct Claim {
  NodeId node;
  ClusterId cluster;
  std::set<std::uint32_t> voters;
  std::map<NodeId, std::string> keys;  // those in its state, and its own from its status
};

std::optional<Claim> claim_of(const Result<wire::ScanReply>& signers, const Outcome& answer) {
  const auto status = json::parse<nlohmann::json>(answer.value.view());
  try {
    const auto own = ledger::parse_cluster_keys(ledger::to_text(ledger::ClusterKeys{}) +
                                                status.at("signing_key").get<std::string>() + "\n");
    if (!own || own->keys.size() != 1) return std::nullopt;
    const ClusterId cluster = ledger::cluster_id(status.at("cluster").get<std::string>());
    Claim claim{own->keys.begin()->first, cluster, status.at("voters"), own->keys};
    // Nodes that do not vote serve no reads. A voter that serves none may be out of date.
    if (!signers)
      return claim.voters.contains(claim.node.value()) ? std::nullopt : std::optional(claim);
    for (const kv::ScanItem& item : signers->items) {
      const NodeId node(static_cast<std::uint32_t>(kv::number_of(item.key.view())));
      if (item.value.size() == ledger::kPublicKeyBytes) claim.keys.emplace(node, item.value.view());
    }
    return claim;
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

// Applies the rules in the header. `claims` lacks the endpoints that did not answer.
Result<ledger::ClusterKeys> keys_of(std::vector<Claim> claims, std::size_t endpoints) {
  const auto is_agreed = [&](const auto& says) {
    return static_cast<std::size_t>(std::ranges::count_if(claims, says)) > endpoints / 2;
  };
  std::set<std::uint32_t> voters, answering;
  ledger::ClusterKeys keys;
  for (const Claim& claim : claims) {
    const auto is_same = [&](auto& each) {
      return each.cluster == claim.cluster && each.voters == claim.voters;
    };
    if (!is_agreed(is_same)) continue;
    keys.cluster = claim.cluster;
    voters = claim.voters;
  }
  for (const std::uint32_t voter : voters) keys.keys[NodeId(voter)] = placeholder(NodeId(voter));
  if (!voters.empty())
    endpoints -= std::erase_if(claims, [&](auto& each) { return !keys.keys.contains(each.node); });

  for (const Claim& claim : claims) answering.insert(claim.node.value());
  const bool is_one_endpoint_per_voter = answering == voters && voters.size() == endpoints;
  ledger::ClusterKeys named;
  for (const Claim& claim : claims) {
    for (const auto& entry : claim.keys) {
      const auto names_it = [&](auto& each) { return std::ranges::count(each.keys, entry) > 0; };
      if (is_one_endpoint_per_voter ? entry.first == claim.node : is_agreed(names_it))
        named.keys.insert(entry);
    }
  }
  fill_missing_keys(keys, named);
  if (2 * missing_keys(keys).size() < voters.size()) return keys;
  return Error{claims.size() > endpoints / 2 ? ErrorCode::unverified : ErrorCode::timeout,
               "cannot learn the keys of the voters: more than half of the " +
                   std::to_string(endpoints) + " endpoints must name the same ones, and " +
                   std::to_string(claims.size()) +
                   " answered. Try again when all nodes run, or pass a cluster.pub as the keys"};
}

struct KeyFetch : std::enable_shared_from_this<KeyFetch> {
  KeyFetch(Client& its_client, const CallOptions& call, Done<ledger::ClusterKeys> its_done)
      : client(its_client), budget(client, call), done(std::move(its_done)) {}

  // Asking for a proof makes a new cluster log its first checkpoint, and with it the keys.
  void begin() {
    const auto range = kv::KeyRange::of_prefix(kv::kSignerPrefix);
    client.prove({.from = SharedBytes(range.from), .to = SharedBytes(range.to)}, budget.left(),
                 [self = shared_from_this()](const Outcome& answer) { self->ask_nodes(answer); });
  }

  void ask_nodes(const Outcome& answer) {
    if (!answer.ok()) return done(answer.error());
    const Duration timeout = std::min<Duration>(kNodeTimeout, *budget.left().deadline / 2);
    for (std::size_t i = 0; i < endpoints; ++i) ask_node(Budget(client, {timeout, i}));
  }

  // The scan is linearizable and comes first, so that a follower that lags has caught up.
  void ask_node(const Budget& node) {
    client.scan(
        {.consistency = consistency, .prefix = SharedBytes::copy_of(kv::kSignerPrefix)},
        node.left(),
        [self = shared_from_this(), node](const Result<wire::ScanReply>& signers, std::size_t) {
          if (!signers && !is_refusal(signers.error().code)) return self->add(std::nullopt);
          self->client.admin("status", {}, node.left(), [self, signers](const Outcome& status) {
            self->add(claim_of(signers, status));
          });
        });
  }

  void add(std::optional<Claim> claim) {
    {
      const std::lock_guard lock(mutex);
      if (claim) claims.push_back(std::move(*claim));
      if (++answers < endpoints) return;
    }
    done(keys_of(claims, endpoints));
  }

  Client& client;
  const Budget budget;
  const Done<ledger::ClusterKeys> done;
  const std::size_t endpoints = client.options().endpoints.size();
  kv::Consistency consistency = kv::Consistency::linearizable;
  std::mutex mutex;  // guards what follows
  std::vector<Claim> claims;
  std::size_t answers = 0;
};

}  // namespace

void fetch_keys(Client& client, const CallOptions& call, Done<ledger::ClusterKeys> done) {
  std::make_shared<KeyFetch>(client, call, std::move(done))->begin();
}

Result<ledger::ClusterKeys> fetch_keys(Client& client, const CallOptions& call) {
  return await<Result<ledger::ClusterKeys>>(
      [&](const auto& done) { fetch_keys(client, call, done); });
}

Result<ledger::ClusterKeys> fetch_keys_without_checkpoint(Client& client) {
  return await<Result<ledger::ClusterKeys>>([&](const auto& done) {
    const auto fetch = std::make_shared<KeyFetch>(client, CallOptions(), done);
    fetch->consistency = kv::Consistency::local;  // Nodes that cannot write may have no leader.
    fetch->ask_nodes({.code = ErrorCode::ok});
  });
}

std::vector<NodeId> missing_keys(const ledger::ClusterKeys& keys) {
  std::vector<NodeId> missing;
  for (const auto& [node, key] : keys.keys) {
    if (key == placeholder(node)) missing.push_back(node);
  }
  return missing;
}

void fill_missing_keys(ledger::ClusterKeys& keys, const ledger::ClusterKeys& source) {
  for (const NodeId node : missing_keys(keys)) {
    const auto found = source.keys.find(node);
    if (found == source.keys.end()) continue;
    const auto is_same = [&](const auto& each) { return each.second == found->second; };
    if (std::ranges::none_of(keys.keys, is_same) &&
        std::ranges::count_if(source.keys, is_same) == 1)
      keys.keys[node] = found->second;
  }
}

}  // namespace paxledger::client
