#include "operations/admin/token.hpp"

#include <fmt/format.h>

#include <optional>
#include <utility>

#include "base/text.hpp"
#include "base/try.hpp"
#include "client/membership/node_list.hpp"
#include "cmdline/terminal/format.hpp"
#include "core/kv/user.hpp"
#include "network/config/quantities.hpp"
#include "network/net/sockets/curve.hpp"
#include "operations/admin/connection.hpp"

namespace paxledger::admin {
namespace {

constexpr std::uint64_t kTokenMicroseconds = 3'600'000'000;
// Each token is a user of this name, so `user remove` withdraws all tokens.
constexpr const char* kTokenUser = "new-node";
constexpr std::string_view kTokenStart = "pax.";  // a cluster's name may begin with a dash

std::optional<Token> parse_token(std::string_view text) {
  if (!text.starts_with(kTokenStart)) return std::nullopt;
  text.remove_prefix(kTokenStart.size());
  const std::size_t first = text.find('.');
  const std::size_t last = text.rfind('.');
  const auto node = config::parse_decimal<std::uint32_t>(text.substr(0, first));
  const auto keys = terminal::from_hex(text.substr(last + 1));
  if (first == last || !node || !keys || keys->size() != 2 * net::kKeyBytes) return std::nullopt;
  return Token{std::string(text.substr(first + 1, last - first - 1)), *node,
               net::key_text(keys->substr(0, net::kKeyBytes)),
               net::key_text(keys->substr(net::kKeyBytes))};
}

}  // namespace

std::string Token::text() const {
  return fmt::format("{}{}.{}.{}{}", kTokenStart, node, cluster, to_hex(net::key_bytes(server_key)),
                     to_hex(net::key_bytes(secret_key)));
}

Result<Token> Token::parse(std::string_view text) {
  text = trimmed(text);
  // A script may pass on the quotes of the printed command.
  if (text.size() > 1 && text.starts_with('\'') && text.ends_with('\'')) {
    text = text.substr(1, text.size() - 2);
  }
  auto token = parse_token(text);
  if (token && config::is_plain_name(token->cluster)) return std::move(*token);
  return Error{ErrorCode::configuration,
               "invalid token; `paxledger member add` prints one, with the whole command"};
}

Result<std::string> invite(client::Client& client, const config::Configuration& known,
                           std::uint32_t node) {
  // The new machine reads the replicated list, which must therefore have the newest addresses.
  ASSIGN_OR_RETURN(nodes, membership::publish_moves(client, known, kNobody));
  const auto status = client.admin("status").get();
  if (!status.ok()) return status.error();
  const client::NodeStatus answer = status_in(status);
  const std::uint64_t now = answer.cluster_time_us;
  const net::KeyPair keys = net::draw_key_pair();
  const std::string key = std::string(kv::kUserPrefix) + keys.public_key;
  const std::string user =
      kv::encode_user({kTokenUser, kv::Role::admin, {}, ClusterTime(now + kTokenMicroseconds)});
  const auto added = client.execute(kv::Put{key, user}).get();
  if (!added.ok()) return added.error();
  const auto* const server = nodes.find(NodeId(answer.node));
  if (server == nullptr) {
    return Error{ErrorCode::no_quorum, "the cluster does not know all its nodes yet; try again"};
  }
  const Token token{known.cluster, node, server->key, keys.secret_key};
  // A second shell, as of ssh, might expand the brackets of IPv6.
  const bool is_bare = server->client.is_ipv6() && server->client.port == kClientPort;
  return fmt::format("paxledger join {} '{}'",
                     shell_word(is_bare ? server->client.host : server->client.text()),
                     token.text());
}

}  // namespace paxledger::admin
