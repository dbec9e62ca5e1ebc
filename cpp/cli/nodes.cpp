#include "cli/nodes.hpp"

#include <fmt/format.h>

#include <charconv>
#include <utility>

#include "cli/json.hpp"
#include "kv/user.hpp"
#include "net/curve.hpp"
#include "node/node_list.hpp"

namespace paxledger::cli {
namespace {

constexpr std::size_t kKeyCharacters = 40;
constexpr std::uint64_t kTokenMicroseconds = 3'600'000'000;
// Of the users that are tokens, so that `user remove` withdraws them.
constexpr const char* kTokenUser = "new-node";

}  // namespace

std::string Token::text() const {
  return fmt::format("{}/{}/{}{}", cluster, node, server_key, secret_key);
}

Result<Token> Token::parse(const std::string& text) {
  const Error invalid{ErrorCode::configuration,
                      "invalid token; `paxledger member add` prints one, with the whole command"};
  const std::size_t slash = text.find('/');
  const std::size_t keys = text.find('/', slash + 1) + 1;
  if (slash == std::string::npos || keys == 0 || text.size() != keys + 2 * kKeyCharacters) {
    return invalid;
  }
  Token token{text.substr(0, slash), 0, text.substr(keys, kKeyCharacters),
              text.substr(keys + kKeyCharacters)};
  const auto [end, error] =
      std::from_chars(text.data() + slash + 1, text.data() + keys, token.node);
  if (error != std::errc() || end != text.data() + keys - 1) return invalid;
  return token;
}

Result<std::string> invite(client::Client& client, const node::Configuration& known,
                           std::uint32_t node) {
  // The new machine reads them.
  const auto nodes = node::publish_moves(client, known, kNobody);
  if (!nodes) return nodes.error();
  const auto status = client.admin("status").get();
  if (!status.ok()) return status.error();
  const Json answer = parse(status.value.view());
  const auto now = get_or(answer, "cluster_time_us", std::uint64_t{0});
  const net::KeyPair keys = net::draw_key_pair();
  const std::string key = std::string(kv::kUserPrefix) + keys.public_key;
  const std::string user =
      kv::encode_user({kTokenUser, kv::Role::admin, {}, ClusterTime(now + kTokenMicroseconds)});
  const auto added =
      client.execute({.kind = kv::CommandKind::put, .key = key, .value = user}).get();
  if (!added.ok()) return added.error();
  const auto* const server = nodes->find(NodeId(get_or(answer, "node", std::uint32_t{0})));
  if (server == nullptr) {
    return Error{ErrorCode::no_quorum, "the cluster does not know all its nodes yet; try again"};
  }
  const Token token{known.cluster, node, server->key, keys.secret_key};
  const char* const quote = server->client.is_ipv6() ? "'" : "";  // a shell expands brackets
  return fmt::format("paxledger join {0}{1}{0} '{2}'", quote, server->client.text(), token.text());
}

}  // namespace paxledger::cli
