#include "client/proofs/signer_keys.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <utility>

#include "client/transport/async_calls.hpp"
#include "client/transport/node_status.hpp"
#include "client/transport/request.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/tree/proof.hpp"
#include "core/ledger/block.hpp"
#include "core/ledger/sha256.hpp"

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
  const NodeStatus status = NodeStatus::parse(answer.value.view());
  const auto own = ledger::parse_cluster_keys(ledger::to_text(ledger::ClusterKeys{}) +
                                              status.signing_key + "\n");
  if (!own || own->keys.size() != 1 || status.cluster.empty()) return std::nullopt;
  const ClusterId cluster = ledger::cluster_id(status.cluster);
  Claim claim{
      own->keys.begin()->first, cluster, {status.voters.begin(), status.voters.end()}, own->keys};
  // Nodes that do not vote serve no reads. A voter that serves none may be out of date.
  if (!signers)
    return claim.voters.contains(claim.node.value()) ? std::nullopt : std::optional(claim);
  for (const kv::ScanItem& item : signers->items) {
    const NodeId node(static_cast<std::uint32_t>(kv::number_of(item.key.view())));
    if (item.value.size() == ledger::kPublicKeyBytes) claim.keys.emplace(node, item.value.view());
  }
  return claim;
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

// The scan comes before the status. If it is linearizable, a follower that lags has then caught up.
Async<std::optional<Claim>> ask_for_claim(Client& client, kv::Consistency consistency,
                                          Budget budget) {
  const auto scan_signers = [&](const Done<wire::ScanReply>& done) {
    client.scan({.consistency = consistency, .prefix = SharedBytes::copy_of(kv::kSignerPrefix)},
                budget.left(),
                [done](Result<wire::ScanReply> page, std::size_t) { done(std::move(page)); });
  };
  const auto signers = co_await result_of<Result<wire::ScanReply>>(scan_signers);
  if (!signers && !is_refusal(signers.error().code)) co_return std::nullopt;
  const auto ask_status = [&](const Client::Callback& done) {
    client.admin("status", {}, budget.left(), done);
  };
  const Outcome status = co_await result_of<Outcome>(ask_status);
  co_return claim_of(signers, status);
}

Async<Result<ledger::ClusterKeys>> ask_all_for_keys(Client& client, kv::Consistency consistency,
                                                    Duration time_left) {
  const Duration timeout = std::min<Duration>(kNodeTimeout, time_left / 2);
  const std::size_t endpoints = client.options().endpoints.size();
  std::vector<Async<std::optional<Claim>>> requests;
  requests.reserve(endpoints);
  for (std::size_t i = 0; i < endpoints; ++i) {
    requests.push_back(ask_for_claim(client, consistency, Budget(client, {timeout, i})));
  }
  std::vector<std::optional<Claim>> answers = co_await when_all(requests);
  std::vector<Claim> claims;
  for (std::optional<Claim>& answer : answers) {
    if (answer) claims.push_back(std::move(*answer));
  }
  co_return keys_of(std::move(claims), endpoints);
}

// Asking for a proof makes a new cluster log its first checkpoint, and with it the keys.
Async<Result<ledger::ClusterKeys>> fetch_keys_after_checkpoint(Client& client, Budget budget) {
  const AsyncCalls calls(client);
  const auto range = kv::KeyRange::of_prefix(kv::kSignerPrefix);
  const wire::ProveRequest request{.from = SharedBytes(range.from), .to = SharedBytes(range.to)};
  const CallOptions call = budget.left();
  const Outcome proof = co_await calls.prove(request, call);
  if (!proof.ok()) co_return proof.error();
  const Duration time_left = *budget.left().deadline;
  co_return co_await ask_all_for_keys(client, kv::Consistency::linearizable, time_left);
}

}  // namespace

void fetch_keys(Client& client, const CallOptions& call, Done<ledger::ClusterKeys> done) {
  spawn(fetch_keys_after_checkpoint(client, Budget(client, call)), std::move(done));
}

Result<ledger::ClusterKeys> fetch_keys(Client& client, const CallOptions& call) {
  return await<Result<ledger::ClusterKeys>>(
      [&](const auto& done) { fetch_keys(client, call, done); });
}

Result<ledger::ClusterKeys> fetch_keys_without_checkpoint(Client& client) {
  return await<Result<ledger::ClusterKeys>>([&](const auto& done) {
    // The reads are local, because nodes that cannot write may have no leader.
    spawn(ask_all_for_keys(client, kv::Consistency::local, client.options().deadline), done);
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
