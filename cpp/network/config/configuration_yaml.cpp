// Parses cluster.yaml.

#include <algorithm>
#include <map>
#include <optional>

#include "base/bytes.hpp"
#include "base/os/text_file.hpp"
#include "base/text.hpp"
#include "base/utf8.hpp"
#include "core/ledger/block.hpp"
#include "network/config/configuration.hpp"
#include "network/config/counted_nodes.hpp"
#include "network/config/etcd_yaml.hpp"
#include "network/config/local_users_yaml.hpp"
#include "network/config/mirror_yaml.hpp"
#include "network/config/preferred_leaders.hpp"
#include "network/config/quantities.hpp"
#include "network/config/secrets.hpp"
#include "network/config/typed_path.hpp"
#include "network/config/yaml_documents.hpp"
#include "network/config/yaml_section.hpp"
#include "network/config/zeromq_yaml.hpp"

namespace paxledger::config {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;

constexpr std::uint64_t kKiB = 1ull << 10;
constexpr std::uint64_t kMiB = 1ull << 20;
constexpr std::uint64_t kGiB = 1ull << 30;
constexpr std::size_t kNodesMax = 9;
// The first port that Linux assigns to outgoing connections, by default.
constexpr std::uint16_t kEphemeralFrom = 32'768;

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
    document.advise(
        node->Mark(),
        "port " + std::to_string(address->port) +
            " is 32768 or above, where the system assigns ports to outgoing connections; "
            "it may be in use when the node starts");
  }
  return std::move(*address);
}

std::optional<NodeEntry> read_node(YamlDocument& document, const YamlSection& section) {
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
void check_repetition(YamlDocument& document, const YamlSection& section, const NodeEntry& entry,
                      const std::optional<Address>& etcd, std::map<NodeId, std::string>& ids,
                      std::map<std::pair<std::string, Address>, std::string>& taken) {
  const auto mark_of = [&](const char* key) { return section.mark_of(key); };
  const auto [earlier_id, new_id] = ids.emplace(entry.id, document.place(mark_of("id")));
  if (!new_id) {
    document.fail(mark_of("id"), "found the node id " + std::to_string(entry.id.value()) +
                                     " a second time (first at " + earlier_id->second +
                                     "), expected an id of its own for each node");
  }
  std::vector<std::pair<const char*, Address>> addresses{
      {"peer", entry.peer}, {"client", entry.client}, {"http", entry.http}};
  if (etcd) addresses.emplace_back("etcd", *etcd);
  for (const auto& [key, address] : addresses) {
    // Each machine has a loopback interface of its own, and its own set of all addresses.
    const bool is_local = address.is_loopback() || (address.is_wildcard() && address == etcd);
    const bool is_shared = is_local && !entry.peer.is_loopback();
    const auto [earlier, fresh] = taken.emplace(
        std::pair(is_shared ? entry.peer.host : "", address), document.place(mark_of(key)));
    if (!fresh) {
      document.fail(mark_of(key), "found the address " + address.text() +
                                      " a second time (first at " + earlier->second +
                                      "), expected a different address for each port");
    }
  }
}

void read_node_list(YamlDocument& document, const YAML::Node& yaml, Configuration& configuration) {
  const std::string expected =
      "a list of 1 to 9 nodes, each with id, peer, client and http, or their number";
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
    const YamlSection section(document, each, "nodes",
                              {"id", "peer", "client", "http", "key", "etcd"});
    const auto entry = read_node(document, section);
    if (!entry) return;
    const auto etcd = section.at("etcd") ? read_address(document, section, "etcd",
                                                        configuration.etcd.scheme(), true)
                                         : std::nullopt;
    if (etcd) add_etcd_address(document, section, entry->id, *etcd, configuration);
    check_repetition(document, section, *entry, etcd, ids, taken);
    if (!configuration.nodes.empty() && configuration.has_keys() == entry->key.empty()) {
      document.fail(each.Mark(), "found a key for some nodes, expected one for each, or none");
    } else if (!entry->key.empty() && configuration.find_key(entry->key) != nullptr) {
      document.fail(section.mark_of("key"),
                    "found the key of another node, expected one of its own for each node");
    }
    configuration.nodes.push_back(*entry);
    configuration.written_order.push_back(entry->id);
  }
  std::sort(configuration.nodes.begin(), configuration.nodes.end(),
            [](const NodeEntry& a, const NodeEntry& b) { return a.id < b.id; });
}

void read_nodes(YamlDocument& document, const YAML::Node& yaml, Configuration& configuration) {
  const std::uint64_t number = parse_count(yaml.Scalar()).value_or(0);
  configuration.has_counted_nodes = number >= 1 && number <= kNodesMax;
  if (configuration.has_counted_nodes) {
    configuration.nodes = LocalChoices().nodes(number);
  } else {
    read_node_list(document, yaml, configuration);
  }
  if (document.failed()) return;
  const std::size_t count = configuration.nodes.size();
  if (count % 2 == 0 && configuration.nodes_version == 0) {
    document.advise(yaml.Mark(), "found an even number of nodes (" + std::to_string(count) +
                                     "): " + std::to_string(count) + " nodes survive the loss of " +
                                     std::to_string((count - 1) / 2) + ", no more than " +
                                     std::to_string(count - 1) + " do");
  }
}

void read_timing(YamlDocument& document, const YAML::Node& yaml, Configuration& configuration) {
  const YamlSection section(document, yaml, "timing",
                            {"heartbeat", "election_timeout", "resend", "batch_wait"});
  Timing& timing = configuration.timing;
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
  const YamlSection section(document, yaml, "limits",
                            {"batch_bytes", "batch_commands", "window_slots", "window_bytes",
                             "queue_commands", "queue_bytes", "pending_requests", "catch_up_bytes",
                             "checkpoint_bytes", "client_outstanding", "log_segment", "block_file",
                             "data_bytes", "message_bytes", "disk_reserve"});
  Limits& limits = configuration.limits;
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
  section.read_size("message_bytes", service.message_bytes, kMiB, 1'048'576 * kGiB);
  if (!section.at("disk_reserve")) return;
  std::size_t reserve_bytes = 0;
  section.read_size("disk_reserve", reserve_bytes, 0, 1'048'576 * kGiB);
  service.disk_reserve.bytes = reserve_bytes;
  if (configuration.mirror) {
    document.fail(section.mark(),
                  "a mirror has no limits.disk_reserve; set mirror.reserve instead");
  }
}

void read_cluster_name(YamlDocument& document, const YamlSection& top, Configuration& target) {
  const bool has_list_of_nodes = top.at("nodes") && top.at("nodes")->size() > 0;
  if (!has_list_of_nodes && !top.at("cluster")) return;
  const auto node = top.required("cluster", "the cluster's name");
  top.read("cluster", target.cluster);
  if (!node || document.failed()) return;
  if (!is_plain_name(target.cluster)) {
    document.fail(node->Mark(),
                  "found " + found(*node) +
                      " for cluster, expected a name of 1 to 64 letters from A to Z, digits, "
                      "'-', '_' and '.'");
  }
  target.cluster_id = ledger::cluster_id(target.cluster);
}

// Precondition: the key has a value.
std::filesystem::path read_folder(YamlDocument& document, const YamlSection& top,
                                  const std::string& key, const std::filesystem::path& base) {
  std::string text;
  top.read(key, text);
  if (text.empty()) {
    document.fail(top.mark_of(key), "found an empty " + key + ", expected a folder's path");
    return {};
  }
  const auto folder = configured_folder(text, base);
  if (!folder) {
    document.fail(top.mark_of(key), "found \"" + printable(text) + "\" for " + key +
                                        ", expected a folder's path: " + folder.error().message);
    return {};
  }
  if (!folder->warning.empty()) document.warn(top.mark_of(key), folder->warning);
  return folder->path;
}

void read_folders(YamlDocument& document, const YamlSection& top, Configuration& target) {
  const auto base = target.file.parent_path();
  target.data_dir =
      top.at("data_dir") ? read_folder(document, top, "data_dir", base) : base / "data";
  if (!top.at("archive_dir")) return;
  target.history.archive_dir = read_folder(document, top, "archive_dir", base);
  if (target.history.archive_dir / "" == target.data_dir / "") {
    document.fail(top.mark_of("archive_dir"),
                  "found " + found(*top.at("archive_dir")) +
                      " for archive_dir, expected a folder other than data_dir");
  }
}

void read_history(YamlDocument& document, const YamlSection& top, Configuration& target) {
  std::string text = "keep";
  top.read("history", text);
  const std::string lower = lower_ascii(trimmed(text));
  if (lower == "keep") return;
  const std::string expected =
      " for history, expected keep, an age such as 30d, or a size such as 100GB";
  // A wrong guess would delete blocks: 30 can mean days or bytes, and 6m minutes or months.
  const std::string_view unit =
      trimmed(std::string_view(lower).substr(lower.find_last_of("0123456789") + 1));
  if (unit.empty() || unit == "m") {
    document.fail(top.mark_of("history"),
                  "found \"" + printable(text) + "\"" + expected +
                      (unit.empty() ? " (the unit is missing)" : " (the unit is ambiguous)"));
    return;
  }
  const auto age = parse_duration(text, expected);
  const auto bytes = parse_size(text, expected);
  if (age) {
    target.history.age_max = *age;
  } else if (bytes) {
    target.history.bytes_max = *bytes;
  } else {
    document.fail(top.mark_of("history"), bytes.error().message);
  }
}

void read_scrub(YamlDocument& document, const YamlSection& top, Configuration& target) {
  if (!top.at("scrub")) return;
  std::string text;
  top.read("scrub", text);
  // A program that rewrites YAML 1.1 turns `off` into `false`.
  const std::string lower = lower_ascii(trimmed(text));
  if (lower == "off" || lower == "false") {
    target.history.scrub_interval.reset();
    return;
  }
  const std::string expected = " for scrub, expected off, or an interval of 1s or more, such as 7d";
  const auto interval = parse_duration(text, expected);
  const bool has_unit = lower.find_first_not_of("0123456789.") != std::string::npos;
  if (!interval || !has_unit || *interval < std::chrono::seconds(1)) {
    document.fail(top.mark_of("scrub"), "found \"" + printable(text) + "\"" + expected);
    return;
  }
  target.history.scrub_interval = *interval;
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
                host ? "found listen, expected it only in a secured cluster"
                     : "found \"" + printable(text) + "\" for listen (" + host.error().message +
                           "), expected a host without a port, such as 0.0.0.0");
}

void read_experiment(YamlDocument& document, const YamlSection& top, Configuration& target) {
  top.read("fault_injection", target.fault_injection);
  target.sites = read_sites(document, top, target.node_ids());
  if (target.sites.empty() || target.fault_injection) return;
  document.fail(top.mark_of("sites"),
                "found sites without fault_injection, expected also `fault_injection: true`: sites "
                "delay messages on purpose, for experiments");
}

void read_user_secret(YamlDocument& document, const YamlSection& top, Configuration& target) {
  read_key(document, top, "secret", target.secret_key);
  if (document.failed() || target.secret_key.empty() || target.has_keys()) return;
  document.fail(top.mark_of("secret"),
                "found `secret`, expected it only in a secured cluster: these nodes have no keys, "
                "so they know no users; remove it");
}

void read_document(YamlDocument& document, const YAML::Node& root, Configuration& configuration) {
  if (root.IsNull()) {
    document.fail_at_line_one("found an empty file, expected at least the keys cluster and nodes");
    return;
  }
  const YamlSection top(
      document, root, "the configuration",
      {"cluster",        "data_dir",   "history",         "archive_dir", "nodes",
       "nodes_version",  "timing",     "limits",          "ledger",      "fault_injection",
       "secret",         "listen",     "cluster_version", "etcd",        "scrub",
       "mirror",         "sites",      "prefer_leader",   "zeromq",      "zeromq_http",
       "zeromq_journal", "local_users"});
  if (document.failed()) return;
  read_cluster_name(document, top, configuration);
  read_folders(document, top, configuration);
  read_history(document, top, configuration);
  read_scrub(document, top, configuration);
  read_etcd_section(document, top, configuration);
  std::size_t version = 0;
  top.read_count("nodes_version", version, 0, UINT32_MAX);
  configuration.nodes_version = version;
  if (const auto nodes = top.required("nodes", "a list of 1 to 9 nodes, or their number")) {
    read_nodes(document, *nodes, configuration);
  }
  configuration.written_nodes = configuration.nodes;
  configuration.written_version = version;
  read_listen(document, top, configuration);
  settle_etcd_credentials(document, top, configuration);
  read_mirror_section(document, top, configuration);
  read_zeromq_section(document, top, configuration);
  read_local_users(document, top, configuration);
  if (const auto timing = top.at("timing")) read_timing(document, *timing, configuration);
  if (const auto limits = top.at("limits")) read_limits(document, *limits, configuration);
  if (const auto yaml = top.at("ledger")) {
    const YamlSection section(document, *yaml, "ledger", {"work_bits"});
    std::size_t work_bits = 0;
    section.read_count("work_bits", work_bits, 0, ledger::kWorkBitsMax);
    configuration.work_bits = static_cast<std::uint8_t>(work_bits);
  }
  read_experiment(document, top, configuration);
  read_preferred_leaders(document, top, configuration);
  std::size_t held = 0;
  top.read_count("cluster_version", held, kVersionMin.value(), UINT32_MAX);
  if (held > 0) configuration.cluster_version = Version(static_cast<Version::rep>(held));
  read_user_secret(document, top, configuration);
  document.refuse_empty_values();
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

}  // namespace

Result<Configuration> parse_configuration(std::string_view bytes,
                                          const std::filesystem::path& file) {
  const std::string text = os::decode_text(bytes);
  YamlDocument document(file.string(), text);
  Configuration configuration;
  // Resolve links, so that a relative data_dir starts at the real file's folder.
  std::error_code unresolved;
  configuration.file = std::filesystem::canonical(file, unresolved);
  if (unresolved) configuration.file = std::filesystem::absolute(file).lexically_normal();
  if (const std::size_t at = utf8_length(text); at != text.size()) {
    document.fail(mark_of(text, at),
                  "found the byte " + printable(text.substr(at, 1)) + ", expected text in UTF-8");
    return document.error();
  }
  // Other files of Paxledger. The message must not show a secret.
  if (is_key(trimmed(text)) || text.starts_with("paxledger/")) {
    return Error{
        ErrorCode::configuration,
        file.string() + ": found " +
            (is_key(trimmed(text)) ? "the key of a node" : "a file for --keys or `verify`") +
            ", expected a cluster.yaml, or what `paxledger user add` printed"};
  }
  // Converts yaml-cpp's exceptions to an Error.
  try {
    const std::vector<YAML::Node> documents = load_yaml_documents(text);
    for (std::size_t i = 1; i < documents.size(); ++i) {
      if (!documents[i].IsNull()) refuse_second_document(document, text, documents[i]);
    }
    read_document(document, documents.empty() ? YAML::Node() : documents[0], configuration);
  } catch (const YAML::Exception& failure) {
    document.fail(failure.mark, "found no valid YAML (" + failure.msg + "), expected key: value");
  }
  if (document.failed()) return document.error();
  configuration.warnings = document.warnings();
  return configuration;
}

}  // namespace paxledger::config
