#include "node/configuration.hpp"

#include <algorithm>
#include <fstream>
#include <map>
#include <optional>
#include <sstream>
#include <tuple>

#include "base/bytes.hpp"
#include "base/utf8.hpp"
#include "ledger/block.hpp"
#include "node/quantities.hpp"
#include "node/yaml_section.hpp"

namespace paxledger::node {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;

constexpr std::uint64_t kKiB = 1ull << 10;
constexpr std::uint64_t kMiB = 1ull << 20;
constexpr std::uint64_t kGiB = 1ull << 30;
constexpr std::size_t kNodesMax = 9;
constexpr std::size_t kClusterNameMax = 64;
// The first port that Linux assigns to outgoing connections, by default.
constexpr std::uint16_t kEphemeralFrom = 32'768;

// Z85 has no character that YAML treats in a special way between double quotes.
bool is_key(std::string_view text) {
  constexpr std::size_t kCharacters = 40;
  constexpr std::string_view kZ85 = ".-:+=^!/*?&<>()[]{}@%$#";
  return text.size() == kCharacters && std::all_of(text.begin(), text.end(), [&](char c) {
           return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                  kZ85.find(c) != std::string_view::npos;
         });
}

// The first word of the file; empty if there is none. Errors: configuration (open to other users).
Result<std::string> read_secret(const std::filesystem::path& path) {
  namespace fs = std::filesystem;
  std::string secret;
  std::ifstream(path) >> secret;
  std::error_code missing;
  const fs::perms open =
      fs::status(path, missing).permissions() & (fs::perms::group_all | fs::perms::others_all);
  if (secret.empty() || open == fs::perms::none) return secret;
  return Error{ErrorCode::configuration,
               path.string() + ": other users may read this secret; chmod 600 it"};
}

void read_key(YamlDocument& document, const YamlSection& section, std::string_view name,
              std::string& target) {
  section.read(name, target);
  if (document.failed() || !section.at(name) || is_key(target)) return;
  document.fail(section.mark_of(name),
                "found an invalid key, expected 40 characters in double quotes, as `paxledger "
                "keygen` prints them");
}

// `is_encrypted`: the host may be any address.
std::optional<Address> read_address(YamlDocument& document, const YamlSection& section,
                                    std::string_view key, std::string_view scheme,
                                    bool is_encrypted = false) {
  const std::string expected =
      is_encrypted ? "an address such as db1:7201, 10.0.0.1:7201 or \"[fd00::1]:7201\""
                   : "a loopback address such as 127.0.0.1:7201";
  const auto node = section.required(key, expected);
  if (!node || document.failed()) return std::nullopt;
  const std::string what = " for nodes." + std::string(key);
  if (!node->IsScalar()) {
    document.fail(node->Mark(), "found " + found(*node) + what + ", expected " + expected);
    return std::nullopt;
  }
  std::string_view text = node->Scalar();
  if (text.starts_with(scheme)) text.remove_prefix(scheme.size());
  auto address = net::parse_address(text);
  if (address && address->host == "localhost") address->host = "127.0.0.1";
  if (!address || !(is_encrypted || address->is_loopback())) {
    const std::string why = address ? "" : " (" + address.error().message + ")";
    const bool may_want_keys = !is_encrypted && (address || text.starts_with('*'));
    document.fail(node->Mark(),
                  "found " + found(*node) + what + why + ", expected " + expected +
                      (may_want_keys ? ": without keys, everyone who reaches the node could read "
                                       "and change the data. `paxledger keygen FILE` makes them"
                                     : ""));
    return std::nullopt;
  }
  if (address->port >= kEphemeralFrom) {
    document.warn(node->Mark(),
                  "port " + std::to_string(address->port) +
                      " is 32768 or above, where the system assigns ports to outgoing connections; "
                      "it may be in use when the node starts");
  }
  return std::move(*address);
}

std::optional<NodeEntry> read_node(YamlDocument& document, const YAML::Node& yaml) {
  const YamlSection section(document, yaml, "nodes", {"id", "peer", "client", "http", "key"});
  if (!section.required("id", "a node id from 1 to 4294967295")) return std::nullopt;
  std::size_t id = 0;
  section.read_count("id", id, 1, 0xffff'ffff);
  std::string public_key;
  read_key(document, section, "key", public_key);
  const bool has_key = !public_key.empty();
  const auto peer = read_address(document, section, "peer", "tcp://", has_key);
  const auto client = read_address(document, section, "client", "tcp://", has_key);
  const auto http = read_address(document, section, "http", "http://", has_key);
  if (document.failed() || !peer || !client || !http) return std::nullopt;
  return NodeEntry{NodeId(static_cast<std::uint32_t>(id)), *peer, *client, *http, public_key};
}

// Fails if an earlier entry has the same id or address.
void check_repetition(YamlDocument& document, const YAML::Node& yaml, const NodeEntry& entry,
                      std::map<NodeId, std::string>& ids,
                      std::map<std::pair<std::string, Address>, std::string>& taken) {
  const auto mark_of = [&](const char* key) { return yaml[key].Mark(); };
  const auto [earlier_id, new_id] = ids.emplace(entry.id, document.place(mark_of("id")));
  if (!new_id) {
    document.fail(mark_of("id"), "found the node id " + std::to_string(entry.id.value()) +
                                     " a second time (first at " + earlier_id->second +
                                     "), expected an id of its own for each node");
  }
  for (const auto& [key, address] :
       {std::pair{"peer", entry.peer}, std::pair{"client", entry.client},
        std::pair{"http", entry.http}}) {
    // Each machine has a loopback interface of its own.
    const bool is_shared = address.is_loopback() && !entry.peer.is_loopback();
    const auto [earlier, fresh] = taken.emplace(
        std::pair(is_shared ? entry.peer.host : "", address), document.place(mark_of(key)));
    if (!fresh) {
      document.fail(mark_of(key), "found the address " + address.text() +
                                      " a second time (first at " + earlier->second +
                                      "), expected a different address for each port");
    }
  }
}

void read_nodes(YamlDocument& document, const YAML::Node& yaml, Configuration& configuration) {
  const std::string expected = "a list of 1 to 9 nodes, each with id, peer, client and http";
  if (!yaml.IsSequence() || yaml.size() == 0) {
    document.fail(yaml.Mark(), "found " + (yaml.IsSequence() ? "an empty list" : found(yaml)) +
                                   " for nodes, expected " + expected);
    return;
  }
  if (yaml.size() > kNodesMax) {
    document.fail(yaml.Mark(),
                  "found " + std::to_string(yaml.size()) + " nodes, expected " + expected);
    return;
  }
  std::map<NodeId, std::string> ids;
  std::map<std::pair<std::string, Address>, std::string> taken;
  for (const auto& each : yaml) {
    const auto entry = read_node(document, each);
    if (!entry) return;
    check_repetition(document, each, *entry, ids, taken);
    if (!configuration.nodes.empty() && configuration.has_keys() == entry->key.empty()) {
      document.fail(each.Mark(), "found a key for some nodes, expected one for each, or none");
    } else if (!entry->key.empty() && configuration.find_key(entry->key) != nullptr) {
      document.fail(each["key"].Mark(),
                    "found the key of another node, expected one of its own for each node");
    }
    configuration.nodes.push_back(*entry);
  }
  std::sort(configuration.nodes.begin(), configuration.nodes.end(),
            [](const NodeEntry& a, const NodeEntry& b) { return a.id < b.id; });
  const std::size_t count = configuration.nodes.size();
  if (count % 2 == 0 && configuration.nodes_version == 0) {
    document.warn(yaml.Mark(), "found an even number of nodes (" + std::to_string(count) +
                                   "): " + std::to_string(count) + " nodes survive the loss of " +
                                   std::to_string((count - 1) / 2) + ", no more than " +
                                   std::to_string(count - 1) + " do");
  }
}

void read_timing(YamlDocument& document, const YAML::Node& yaml, Configuration& configuration) {
  const YamlSection section(document, yaml, "timing",
                            {"heartbeat", "election_timeout", "resend", "batch_wait"});
  engine::Timing& timing = configuration.timing;
  section.read_duration("heartbeat", timing.heartbeat_interval, milliseconds(1), minutes(1));
  section.read_duration("election_timeout", timing.election_timeout, milliseconds(10), hours(1));
  section.read_duration("resend", timing.resend_interval, milliseconds(5), minutes(10));
  section.read_duration("batch_wait", timing.batch_wait_max, milliseconds(0), milliseconds(100));
  if (2 * timing.batch_wait_max > timing.resend_interval) {
    document.fail(
        section.mark_of("batch_wait"),
        "found a batch_wait that is longer than half of resend, expected at most half, so "
        "that nothing is sent again while it waits for more commands");
  }
  if (timing.election_timeout < 3 * timing.heartbeat_interval) {
    document.fail(section.mark_of("election_timeout"),
                  "found an election_timeout that is shorter than three heartbeats, expected at "
                  "least three, so that one lost heartbeat does not cause an election");
  }
}

void read_limits(YamlDocument& document, const YAML::Node& yaml, Configuration& configuration) {
  const YamlSection section(
      document, yaml, "limits",
      {"batch_bytes", "batch_commands", "window_slots", "window_bytes", "queue_commands",
       "queue_bytes", "pending_requests", "catch_up_bytes", "checkpoint_bytes",
       "client_outstanding", "log_segment", "block_file", "data_bytes"});
  engine::Limits& limits = configuration.limits;
  section.read_size("batch_bytes", limits.batch_bytes_max, 4 * kKiB, 2 * kMiB);
  section.read_count("batch_commands", limits.batch_commands_max, 1, 4096);
  section.read_count("window_slots", limits.window_slots, 1, 4096);
  section.read_size("window_bytes", limits.window_bytes, 2 * kMiB, kGiB);
  section.read_count("queue_commands", limits.queue_commands_max, 1, 1'000'000);
  section.read_size("queue_bytes", limits.queue_bytes_max, 2 * kMiB, 4 * kGiB);
  section.read_count("pending_requests", limits.pending_requests_max, 1, 1'000'000);
  section.read_size("catch_up_bytes", limits.catch_up_bytes, 4 * kKiB, 2 * kMiB);
  section.read_size("checkpoint_bytes", limits.checkpoint_bytes, 4 * kKiB, 1024 * kMiB);
  ServiceSettings& service = configuration.service;
  section.read_count("client_outstanding", service.client_outstanding, 1, 1'000'000);
  section.read_size("log_segment", service.log_segment_bytes, 4 * kMiB, kGiB);
  section.read_size("block_file", service.block_file_bytes, kMiB, 2 * kGiB);
  section.read_size("data_bytes", service.data_bytes, kMiB, 16'384 * kGiB);
}

void read_cluster_name(YamlDocument& document, const YamlSection& top, Configuration& target) {
  const auto node = top.required("cluster", "the cluster's name");
  top.read("cluster", target.cluster);
  if (!node || document.failed()) return;
  const bool plain = std::all_of(target.cluster.begin(), target.cluster.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
  });
  if (!plain || target.cluster.empty() || target.cluster.size() > kClusterNameMax) {
    document.fail(node->Mark(), "found " + found(*node) +
                                    " for cluster, expected a name of 1 to 64 letters, digits, "
                                    "'-', '_' and '.'");
  }
  target.cluster_id = ledger::cluster_id(target.cluster);
}

void read_data_dir(YamlDocument& document, const YamlSection& top, Configuration& target) {
  std::string data_dir = "data";
  top.read("data_dir", data_dir);
  if (data_dir.empty()) {
    document.fail(top.mark_of("data_dir"), "found an empty data_dir, expected a folder's path");
  }
  target.data_dir = (target.file.parent_path() / data_dir).lexically_normal();
}

void read_history(YamlDocument& document, const YamlSection& top, Configuration& target) {
  std::string text = "keep";
  top.read("history", text);
  if (const auto age = parse_duration(text)) {
    target.history.age_max = *age;
  } else if (const auto bytes = parse_size(text); bytes && text.ends_with('B')) {
    target.history.bytes_max = *bytes;  // with a unit only: "30" may be meant as days
  } else if (text != "keep") {
    document.fail(top.mark_of("history"),
                  "found \"" + text +
                      "\" for history, expected keep, an age such as 30d, or a size such as 100GB");
  }
  if (!top.at("archive_dir")) return;
  top.read("archive_dir", text);
  target.history.archive_dir = (target.file.parent_path() / text).lexically_normal();
  if (text.empty() || target.history.archive_dir / "" == target.data_dir / "") {
    document.fail(top.mark_of("archive_dir"),
                  "found \"" + text + "\" for archive_dir, expected a folder other than data_dir");
  }
}

void read_listen(YamlDocument& document, const YamlSection& top, Configuration& target) {
  std::string text;
  top.read("listen", text);
  if (document.failed() || !top.at("listen")) return;
  const auto host = net::parse_host(text);
  if (host && target.has_keys()) {
    target.listen = *host == "localhost" ? "127.0.0.1" : *host;
    return;
  }
  document.fail(top.mark_of("listen"),
                host ? "found listen, expected it only for nodes with keys"
                     : "found \"" + printable(text) + "\" for listen (" + host.error().message +
                           "), expected a host without a port, such as 0.0.0.0");
}

void read_document(YamlDocument& document, const YAML::Node& root, Configuration& configuration) {
  if (root.IsNull()) {
    document.fail_at_line_one("found an empty file, expected at least the keys cluster and nodes");
    return;
  }
  const YamlSection top(document, root, "the configuration",
                        {"cluster", "data_dir", "history", "archive_dir", "nodes", "nodes_version",
                         "timing", "limits", "ledger", "fault_injection", "secret", "listen"});
  if (document.failed()) return;
  read_cluster_name(document, top, configuration);
  read_data_dir(document, top, configuration);
  read_history(document, top, configuration);
  std::size_t version = 0;
  top.read_count("nodes_version", version, 0, UINT32_MAX);
  configuration.nodes_version = version;
  if (const auto nodes = top.required("nodes", "a list of 1 to 9 nodes")) {
    read_nodes(document, *nodes, configuration);
  }
  configuration.written_nodes = configuration.nodes;
  configuration.written_version = version;
  read_listen(document, top, configuration);
  if (const auto timing = top.at("timing")) read_timing(document, *timing, configuration);
  if (const auto limits = top.at("limits")) read_limits(document, *limits, configuration);
  if (const auto yaml = top.at("ledger")) {
    const YamlSection section(document, *yaml, "ledger", {"work_bits"});
    std::size_t work_bits = 0;
    section.read_count("work_bits", work_bits, 0, ledger::kWorkBitsMax);
    configuration.work_bits = static_cast<std::uint8_t>(work_bits);
  }
  top.read("fault_injection", configuration.fault_injection);
  read_key(document, top, "secret", configuration.secret_key);
}

// Fails if there is a second document, which yaml-cpp would ignore. Reports the line `---`, because
// the mark of an empty document may be far away.
void refuse_second_document(YamlDocument& document, std::string_view text,
                            const YAML::Node& second) {
  YAML::Mark mark = second.Mark();
  std::size_t begin = 0;
  for (int line = 0; begin < text.size() && line <= second.Mark().line; ++line) {
    if (text.substr(begin).starts_with("---")) {
      mark.line = line;
      mark.column = 0;
    }
    begin = std::min(text.find('\n', begin), text.size() - 1) + 1;
  }
  document.fail(mark,
                "found a second YAML document, expected one: a cluster is described by one file "
                "with one document");
}

}  // namespace

const NodeEntry* Configuration::find(NodeId id) const {
  return find_node(nodes, id);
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

std::string Configuration::nodes_text() const {
  std::string text =
      "cluster: " + cluster + "\nnodes_version: " + std::to_string(nodes_version) + "\nnodes:\n";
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
                                             path.string() + "` makes one"};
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

engine::Settings Configuration::engine_settings(NodeId self) const {
  engine::Settings settings;
  settings.self = self;
  settings.cluster = cluster_id;
  settings.timing = timing;
  settings.limits = limits;
  settings.work_bits = work_bits;
  return settings;
}

namespace {

// The line and column of a byte.
YAML::Mark mark_of(std::string_view text, std::size_t at) {
  YAML::Mark mark;
  const std::string_view before = text.substr(0, at);
  const std::size_t line_begin = before.rfind('\n') + 1;  // 0 on the first line
  mark.pos = static_cast<int>(at);
  mark.line = static_cast<int>(std::count(before.begin(), before.end(), '\n'));
  mark.column = static_cast<int>(at - line_begin);
  return mark;
}

// Precondition: it is not UTF-8. A file that an editor has stored in another encoding begins with a
// mark that tells which.
std::string not_utf8(std::string_view text) {
  const std::size_t at = utf8_length(text);
  const bool utf16 = text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff");
  const std::string what = utf16 ? "text in UTF-16" : "the byte " + printable(text.substr(at, 1));
  return "found " + what + ", expected text in UTF-8";
}

}  // namespace

Result<Configuration> parse_configuration(std::string_view text,
                                          const std::filesystem::path& file) {
  YamlDocument document(file.string());
  Configuration configuration;
  // Resolve links, so that a relative data_dir starts at the real file's folder.
  std::error_code unresolved;
  configuration.file = std::filesystem::canonical(file, unresolved);
  if (unresolved) configuration.file = std::filesystem::absolute(file).lexically_normal();
  if (utf8_length(text) != text.size()) {
    document.fail(mark_of(text, utf8_length(text)), not_utf8(text));
    return document.error();
  }
  // Converts yaml-cpp's exceptions to an Error.
  try {
    const std::vector<YAML::Node> documents = YAML::LoadAll(std::string(text));
    if (documents.size() > 1) refuse_second_document(document, text, documents[1]);
    read_document(document, documents.empty() ? YAML::Node() : documents[0], configuration);
  } catch (const YAML::Exception& failure) {
    document.fail(failure.mark, "found no valid YAML (" + failure.msg + "), expected key: value");
  }
  if (document.failed()) return document.error();
  configuration.warnings = document.warnings();
  return configuration;
}

namespace {

Result<std::string> read_text(const std::filesystem::path& file) {
  std::error_code failure;
  const auto status = std::filesystem::status(file, failure);
  std::ifstream stream(file, std::ios::binary);
  std::stringstream text;
  text << stream.rdbuf();
  if (failure && failure != std::errc::no_such_file_or_directory) {
    return Error{ErrorCode::io, "cannot read " + file.string() + ": " + failure.message()};
  }
  if (!std::filesystem::is_regular_file(status) || !stream) {
    const std::string why = !std::filesystem::exists(status)        ? "no such file"
                            : std::filesystem::is_directory(status) ? "it is a directory"
                            : !stream                               ? "it is not readable"
                                                                    : "it is not a regular file";
    return Error{ErrorCode::configuration, "cannot read " + file.string() + ": " + why};
  }
  return text.str();
}

Result<void> take_newest_nodes(Configuration& configuration) {
  std::error_code ignored;
  if (!std::filesystem::exists(configuration.nodes_file(), ignored)) return {};
  const auto replicated = read_text(configuration.nodes_file());
  if (!replicated) return replicated.error();
  // If the file is damaged, the node writes it again.
  auto newest = parse_configuration(*replicated, configuration.nodes_file());
  if (newest && newest->cluster == configuration.cluster &&
      newest->nodes_version > configuration.nodes_version) {
    configuration.nodes = std::move(newest->nodes);
    configuration.nodes_version = newest->nodes_version;
  }
  return {};
}

void take_moves(Configuration& configuration, const AddressBook& stored) {
  configuration.book = stored;
  for (const std::string& warning :
       configuration.book.take_edits(configuration.written_nodes, configuration.written_version,
                                     configuration.nodes, configuration.nodes_version)) {
    configuration.warnings.push_back(configuration.file.string() + ": " + warning);
  }
  configuration.is_book_changed = configuration.book != stored;
  configuration.nodes = configuration.book.moved(configuration.nodes);
}

}  // namespace

Result<Configuration> read_configuration(const std::filesystem::path& file) {
  const auto text = read_text(file);
  if (!text) return text.error();
  auto configuration = parse_configuration(*text, file);
  if (!configuration) return configuration;
  // A file with the secret of a user is not on a machine of the cluster.
  if (!configuration->secret_key.empty()) {
    const auto is_private = read_secret(file);
    return is_private ? configuration : is_private.error();
  }
  if (!configuration->has_keys()) return configuration;
  // The book first: a node removes a move from it after it has stored the list that has the move.
  const auto book = AddressBook::read(configuration->book_file());
  if (!book) return book.error();
  if (auto taken = take_newest_nodes(*configuration); !taken) return taken.error();
  take_moves(*configuration, *book);
  return configuration;
}

}  // namespace paxledger::node
