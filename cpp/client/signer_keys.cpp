#include "client/signer_keys.hpp"

#include <algorithm>
#include <atomic>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "client/request.hpp"
#include "kv/proof.hpp"
#include "kv/state_keys.hpp"
#include "ledger/sha256.hpp"

namespace paxledger::client {
namespace {

constexpr auto kStatusTimeout = std::chrono::seconds(3);

// Nobody knows the secret of a public key that is a hash.
std::string placeholder(NodeId node) {
  return std::string(
      ledger::tagged_sha256("paxledger/unknown-key/1", {std::to_string(node.value())}).view());
}

// What a node says in its status.
struct Claim {
  ledger::ClusterKeys own;  // one key
  std::set<std::uint32_t> voters;
};

std::optional<Claim> claim_of(const Outcome& answer, ClusterId cluster) {
  const auto status = nlohmann::json::parse(answer.value.view(), nullptr, false);
  try {
    const auto own = ledger::parse_cluster_keys(ledger::to_text(ledger::ClusterKeys{cluster, {}}) +
                                                status.at("signing_key").get<std::string>() + "\n");
    if (!own || own->keys.size() != 1) return std::nullopt;
    return Claim{*own, status.at("voters")};
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

// The voters are those that most nodes name, so that one node cannot declare itself the only one.
Result<ledger::ClusterKeys> keys_of(const std::vector<Outcome>& statuses, ClusterId cluster) {
  ledger::ClusterKeys named{cluster, {}};
  std::map<std::set<std::uint32_t>, std::size_t> support;
  for (const Outcome& status : statuses) {
    const auto claim = claim_of(status, cluster);
    if (!claim) continue;
    const auto& [node, key] = *claim->own.keys.begin();
    if (named.keys.emplace(node, key).first->second != key) {
      return Error{ErrorCode::unverified, "two nodes with different keys claim to be node " +
                                              std::to_string(node.value())};
    }
    if (!claim->voters.empty()) ++support[claim->voters];
  }
  const auto best = std::max_element(support.begin(), support.end(), [](auto& a, auto& b) {
    return std::pair(a.second, a.first.size()) < std::pair(b.second, b.first.size());
  });
  if (best == support.end()) return Error{ErrorCode::timeout, "no node named its key in time"};
  ledger::ClusterKeys keys{cluster, {}};
  for (const std::uint32_t voter : best->first)
    keys.keys[NodeId(voter)] = placeholder(NodeId(voter));
  fill_missing_keys(keys, named);
  return keys;
}

struct KeyFetch : std::enable_shared_from_this<KeyFetch> {
  KeyFetch(Client& its_client, const CallOptions& call, Done<ledger::ClusterKeys> its_done)
      : client(its_client), budget(client.options(), call), done(std::move(its_done)) {}

  // Asking for a proof makes a new cluster log its first checkpoint, and with it the keys.
  void begin() {
    const auto range = kv::KeyRange::of_prefix(kv::kSignerPrefix);
    client.prove({.from = SharedBytes(range.from), .to = SharedBytes(range.to)}, budget.left(),
                 [self = shared_from_this()](const Outcome& answer) { self->ask_nodes(answer); });
  }

  void ask_nodes(const Outcome& answer) {
    if (!answer.ok()) return done(answer.error());
    const auto proof = kv::decode_proof(answer.value.view());
    const auto checkpoint = proof ? ledger::parse_note(proof->note) : proof.error();
    if (!checkpoint) return done(Error{ErrorCode::unverified, checkpoint.error().message});
    cluster = client.options().cluster.value_or(checkpoint->cluster);
    statuses.resize(client.options().endpoints.size());
    const Duration timeout = std::min<Duration>(kStatusTimeout, *budget.left().deadline / 2);
    for (std::size_t i = 0; i < statuses.size(); ++i) {
      client.admin("status", {}, {timeout, i}, [self = shared_from_this(), i](Outcome status) {
        self->statuses[i] = std::move(status);
        if (++self->answers == self->statuses.size()) self->ask_state();
      });
    }
  }

  void ask_state() {
    auto keys = keys_of(statuses, cluster);
    if (!keys || missing_keys(*keys).empty()) return done(std::move(keys));
    client.scan({.prefix = SharedBytes::copy_of(kv::kSignerPrefix)}, budget.left(),
                [self = shared_from_this(), keys = *keys](Result<wire::ScanReply> page,
                                                          std::size_t) mutable {
                  if (!page) return self->done(page.error());
                  ledger::ClusterKeys stored;
                  for (const auto& [node, key] : keys.keys) {
                    for (const wire::ScanItem& item : page->items) {
                      if (item.key.view() != kv::numbered_key(kv::kSignerPrefix, node.value()))
                        continue;
                      if (item.value.size() == key.size()) stored.keys[node] = item.value.view();
                    }
                  }
                  fill_missing_keys(keys, stored);
                  self->done(std::move(keys));
                });
  }

  Client& client;
  const Budget budget;
  const Done<ledger::ClusterKeys> done;
  ClusterId cluster;
  std::vector<Outcome> statuses;  // by endpoint
  std::atomic<std::size_t> answers = 0;
};

}  // namespace

void fetch_keys(Client& client, const CallOptions& call, Done<ledger::ClusterKeys> done) {
  std::make_shared<KeyFetch>(client, call, std::move(done))->begin();
}

Result<ledger::ClusterKeys> fetch_keys(Client& client, const CallOptions& call) {
  return as_future<Result<ledger::ClusterKeys>>(
             [&](auto done) { fetch_keys(client, call, std::move(done)); })
      .get();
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
    if (std::none_of(keys.keys.begin(), keys.keys.end(), is_same)) keys.keys[node] = found->second;
  }
}

}  // namespace paxledger::client
