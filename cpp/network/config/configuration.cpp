#include "network/config/configuration.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/os/input_file.hpp"
#include "base/text.hpp"
#include "base/try.hpp"
#include "core/kv/user.hpp"
#include "core/ledger/block.hpp"
#include "network/config/counted_nodes.hpp"
#include "network/config/preferred_leaders.hpp"
#include "network/config/run_record.hpp"
#include "network/config/secrets.hpp"

namespace paxledger::config {

bool is_plain_name(std::string_view name) {
  constexpr std::size_t kCharactersMax = 64;
  return !name.empty() && name.size() <= kCharactersMax &&
         lower_ascii(name).find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") ==
             std::string::npos;
}

const NodeEntry* Configuration::find(NodeId id) const {
  return find_node(nodes, id);
}

std::string Configuration::user_name(const std::string& user) const {
  const kv::Author author = kv::Author::parse(user);
  const NodeEntry* const node = author.user.empty() ? nullptr : find_key(author.user);
  if (node == nullptr) return user;
  return kv::Author{author.client, "node " + std::to_string(node->id.value())}.text();
}

const NodeEntry* Configuration::find_key(std::string_view key) const {
  const auto entry = std::find_if(nodes.begin(), nodes.end(),
                                  [&](const NodeEntry& each) { return each.key == key; });
  return entry == nodes.end() ? nullptr : &*entry;
}

std::filesystem::path Configuration::node_directory(NodeId id) const {
  return data_dir / ("node-" + std::to_string(id.value()));
}

std::filesystem::path Configuration::archive_directory(NodeId id) const {
  if (history.archive_dir.empty()) return {};
  return history.archive_dir / node_directory(id).filename();
}

NodeEntry Configuration::listening(NodeId id) const {
  NodeEntry node = *find(id);
  for (Address* const address : {&node.peer, &node.client, &node.http}) {
    if (address->is_name()) address->host = "::";
    if (!listen.empty() && address != &node.http) address->host = listen;
    if (!bind.empty()) address->host = bind;
    if (address->host == "::") address->host = net::wildcard_host();
  }
  return node;
}

Address Configuration::client_address(NodeId id) const {
  std::error_code ignored;
  if (listen.empty() || !std::filesystem::exists(secret_key_file(id), ignored)) {
    return find(id)->client;
  }
  const Address address = listening(id).client;
  return address.is_wildcard() ? Address{"127.0.0.1", address.port} : address;
}

std::filesystem::path Configuration::secret_key_file(NodeId id) const {
  return node_directory(id).string() + ".key";
}

std::vector<std::size_t> Configuration::order_of_nodes() const {
  std::vector<std::size_t> order(nodes.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  std::ranges::sort(order, {}, [this](std::size_t index) {
    return std::pair(std::ranges::find(written_order, nodes[index].id), index);
  });
  return order;
}

std::string Configuration::nodes_text() const {
  const bool needs_quotes = cluster == "-" || lower_ascii(cluster) == "null";
  const std::string name = needs_quotes ? '"' + cluster + '"' : cluster;
  std::string text =
      "cluster: " + name + "\nnodes_version: " + std::to_string(nodes_version) + "\nnodes:\n";
  for (const NodeEntry& node : nodes) text += "  - " + node.text() + "\n";
  return text;
}

Result<std::string> Configuration::read_secret_key(NodeId id) const {
  const std::filesystem::path path = secret_key_file(id);
  auto key = read_secret(path);
  if (key && is_key(*key)) return key;
  if (!key) return key.error();
  return Error{ErrorCode::configuration, path.string() + ": found no secret key of node " +
                                             std::to_string(id.value()) + "; `paxledger keygen " +
                                             shell_word(path.string()) + "` makes one"};
}

Result<std::string> Configuration::read_http_token(const Address& address) const {
  constexpr std::size_t kCharactersMin = 16;
  const std::filesystem::path path = data_dir / "http.token";
  auto token = read_secret(path);
  if (!token || token->size() >= kCharactersMin) return token;
  if (token->empty() && address.is_loopback()) return token;
  return Error{ErrorCode::configuration,
               path.string() + ": found no token of at least 16 characters, which protects " +
                   address.http()};
}

std::vector<NodeId> Configuration::nodes_here() const {
  std::vector<NodeId> here = node_ids();
  std::error_code ignored;
  std::erase_if(here, [&](NodeId id) {
    return has_keys() && !std::filesystem::exists(secret_key_file(id), ignored);
  });
  return here;
}

std::vector<NodeId> Configuration::peers_of(NodeId id) const {
  std::vector<NodeId> peers = node_ids();
  std::erase(peers, id);
  return peers;
}

std::vector<NodeId> Configuration::node_ids() const {
  std::vector<NodeId> ids;
  ids.reserve(nodes.size());
  for (const NodeEntry& entry : nodes) ids.push_back(entry.id);
  return ids;
}

namespace {

Result<std::string> read_text(const std::filesystem::path& file) {
  std::error_code failure;
  const auto status = std::filesystem::status(file, failure);
  if (failure && failure != std::errc::no_such_file_or_directory) {
    return Error{ErrorCode::io, "cannot read " + file.string() + ": " + failure.message()};
  }
  if (!std::filesystem::is_regular_file(status)) {
    std::string why = "it is not a regular file";
    if (std::filesystem::is_directory(status)) why = "it is a directory";
    if (!std::filesystem::exists(status)) why = "no such file";
    return Error{ErrorCode::configuration, "cannot read " + file.string() + ": " + why};
  }
  // Standard input could be read only once.
  const auto resolved = std::filesystem::canonical(file, failure);
  auto text = os::read_whole_file(file == os::kStandardInput && !failure ? resolved : file);
  if (text) return text;
  return Error{ErrorCode::configuration, text.error().message};
}

Result<void> take_newest_nodes(Configuration& configuration) {
  std::error_code ignored;
  if (!std::filesystem::exists(configuration.nodes_file(), ignored)) return {};
  ASSIGN_OR_RETURN(replicated, read_text(configuration.nodes_file()));
  // If the file is damaged, the node writes it again.
  auto newest = parse_configuration(replicated, configuration.nodes_file());
  if (newest && newest->cluster == configuration.cluster &&
      newest->nodes_version > configuration.nodes_version) {
    configuration.nodes = std::move(newest->nodes);
    configuration.nodes_version = newest->nodes_version;
  }
  return {};
}

Result<void> take_local_choices(Configuration& configuration) {
  ASSIGN_OR_RETURN(choices,
                   read_or_draw_choices(configuration.data_dir, recorded_choices(configuration)));
  configuration.nodes = choices.nodes(configuration.nodes.size());
  configuration.written_nodes = configuration.nodes;
  if (configuration.cluster.empty()) configuration.cluster = choices.cluster;
  configuration.cluster_id = ledger::cluster_id(configuration.cluster);
  return {};
}

void take_moves(Configuration& configuration, const AddressBook& stored) {
  configuration.book = stored;
  for (const std::string& warning :
       configuration.book.take_edits(configuration.written_nodes, configuration.written_version,
                                     configuration.nodes, configuration.nodes_version)) {
    configuration.warnings.push_back(
        {WarningKind::not_as_written, configuration.file.string() + ": " + warning});
  }
  configuration.is_book_changed = configuration.book != stored;
  configuration.nodes = configuration.book.moved(configuration.nodes);
}

}  // namespace

Result<Configuration> read_configuration(const std::filesystem::path& file) {
  ASSIGN_OR_RETURN(text, read_text(file));
  return read_configuration(file, text);
}

Result<Configuration> read_configuration(const std::filesystem::path& file,
                                         std::string_view bytes) {
  ASSIGN_OR_RETURN(configuration, parse_configuration(bytes, file));
  if (configuration.has_counted_nodes) RETURN_IF_ERROR(take_local_choices(configuration));
  // A file with the secret of a user is not on a machine of the cluster.
  if (!configuration.secret_key.empty()) {
    RETURN_IF_ERROR(check_private(file));
    return configuration;
  }
  if (!configuration.has_keys()) return configuration;
  // The book first: a node removes a move from it after it has stored the list that has the move.
  ASSIGN_OR_RETURN(book, AddressBook::read(configuration.book_file()));
  RETURN_IF_ERROR(take_newest_nodes(configuration));
  take_moves(configuration, book);
  warn_of_unknown_preferred_leaders(configuration);
  return configuration;
}

}  // namespace paxledger::config
