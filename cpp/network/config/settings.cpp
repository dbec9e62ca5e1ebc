#include "network/config/settings.hpp"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <utility>

#include "network/config/pasted_marks.hpp"
#include "network/config/quantities.hpp"
#include "network/config/zeromq_since.hpp"

namespace paxledger::config {
namespace {

std::string yaml_text(const std::string& text) {
  YAML::Emitter out;
  if (find_pasted_mark(text)) out << YAML::EscapeNonAscii;  // The parser refuses it otherwise.
  out << YAML::DoubleQuoted << text;
  return out.c_str();
}

// After "/./", nothing in a path is taken for a variable.
std::string yaml_path(const std::string& path) {
  return yaml_text(path.find_first_of("$%") == std::string::npos ? path : "/." + path);
}

std::string yaml_flag(bool flag) {
  return flag ? "true" : "false";
}

std::string yaml_id(NodeId node) {
  return std::to_string(node.value());
}

template <class Items, class Format>
std::string with_commas(const Items& items, Format format) {
  std::string text;
  for (const auto& item : items) text += (text.empty() ? "" : ", ") + format(item);
  return text;
}

template <class Items, class Format>
std::string yaml_list(const Items& items, Format format) {
  return "[" + with_commas(items, format) + "]";
}

std::string yaml_site(const Site& site) {
  const auto round_trip = [](const auto& each) {
    return yaml_text(each.first) + ": " + format_duration(each.second);
  };
  return yaml_text(site.name) + ": {nodes: " + yaml_list(site.nodes, yaml_id) + ", round_trip: {" +
         with_commas(site.round_trips, round_trip) + "}}";
}

std::string yaml_node(const NodeEntry& node, const EtcdSettings& etcd) {
  std::string text = "{id: " + yaml_id(node.id) + ", peer: " + yaml_text(node.peer.text()) +
                     ", client: " + yaml_text(node.client.text()) +
                     ", http: " + yaml_text(node.http.text());
  if (!node.key.empty()) text += ", key: " + yaml_text(node.key);
  const auto front = etcd.addresses.find(node.id);
  if (front != etcd.addresses.end()) text += ", etcd: " + yaml_text(front->second.text());
  return text + "}";
}

std::string yaml_zeromq_curve(const ZeromqCurve& curve) {
  const std::string text = "{secret: " + yaml_text(curve.secret.string());
  if (!curve.server.empty())
    return text + ", server: " + yaml_text(curve.server.string()) + ", socket: " + curve.socket +
           "}";
  return text +
         ", clients: " + (curve.clients.empty() ? "any" : yaml_text(curve.clients.string())) + "}";
}

std::string yaml_zeromq_journal(const ZeromqSettings& zeromq) {
  std::string keys;
  if (!zeromq.journal_dir.empty()) keys = "dir: " + yaml_text(zeromq.journal_dir.string());
  if (zeromq.journal_bytes != 0)
    keys += (keys.empty() ? "size: " : ", size: ") + format_size(zeromq.journal_bytes);
  return keys.empty() ? yaml_text("") : "{" + keys + "}";
}

std::string yaml_zeromq_entry(const ZeromqEntry& entry) {
  std::string text = "{topic: " + yaml_text(entry.topic) +
                     (entry.connects ? ", connect: " : ", bind: ") +
                     yaml_text(entry.address.text());
  if (!entry.group.empty()) text += ", group: " + yaml_text(entry.group);
  if (!entry.subscriber.empty()) text += ", subscriber: " + yaml_text(entry.subscriber);
  if (entry.since) {
    text += ", since: " + (entry.since == kZeromqSinceAll ? "all" : format_duration(*entry.since));
  }
  if (!entry.group.empty() || !entry.subscriber.empty())
    text += ", resend: " + std::to_string(entry.resend);
  if (entry.serves_workers) text += ", side: workers";
  if (entry.worker_timeout) text += ", worker_timeout: " + format_duration(*entry.worker_timeout);
  if (entry.curve) text += ", curve: " + yaml_zeromq_curve(*entry.curve);
  return text + (entry.insecure ? ", insecure: true}" : "}");
}

std::string yaml_history(const HistorySettings& history) {
  if (history.age_max) return format_duration(*history.age_max);
  return history.bytes_max ? format_size(*history.bytes_max) : "keep";
}

Settings top_settings(const Configuration& of) {
  const auto& scrub = of.history.scrub_interval;
  return {{"cluster", yaml_text(of.cluster)},
          {"archive_dir", yaml_path(of.history.archive_dir)},
          {"scrub", scrub ? format_duration(*scrub) : "off"},
          {"sites", "{" + with_commas(of.sites, yaml_site) + "}"},
          {"prefer_leader", yaml_list(of.preferred_leaders, yaml_id)},
          {"nodes_version", std::to_string(of.written_version)},
          {"listen", yaml_text(of.listen)},
          {"local_users", yaml_list(of.local_users.words(), yaml_text)},
          {"cluster_version", std::to_string(of.cluster_version.value_or(Version(0)).value())},
          {"fault_injection", yaml_flag(of.fault_injection)},
          {"ledger.work_bits", std::to_string(of.work_bits)}};
}

Settings tuning_settings(const Configuration& of) {
  const auto& disk_reserve = of.service.disk_reserve.bytes;
  return {{"timing.heartbeat", format_duration(of.timing.heartbeat_interval)},
          {"timing.election_timeout", format_duration(of.timing.election_timeout)},
          {"timing.resend", format_duration(of.timing.resend_interval)},
          {"timing.batch_wait", format_duration(of.timing.batch_wait_max)},
          {"limits.batch_bytes", format_size(of.limits.batch_bytes_max)},
          {"limits.batch_commands", std::to_string(of.limits.batch_commands_max)},
          {"limits.window_slots", std::to_string(of.limits.window_slots)},
          {"limits.window_bytes", format_size(of.limits.window_bytes)},
          {"limits.queue_commands", std::to_string(of.limits.queue_commands_max)},
          {"limits.queue_bytes", format_size(of.limits.queue_bytes_max)},
          {"limits.pending_requests", std::to_string(of.limits.pending_requests_max)},
          {"limits.catch_up_bytes", format_size(of.limits.catch_up_bytes)},
          {"limits.checkpoint_bytes", format_size(of.limits.checkpoint_bytes)},
          {"limits.client_outstanding", std::to_string(of.service.client_outstanding)},
          {"limits.log_segment", format_size(of.service.log_segment_bytes)},
          {"limits.block_file", format_size(of.service.block_file_bytes)},
          {"limits.disk_reserve", disk_reserve ? format_size(*disk_reserve) : ""},
          {"limits.data_bytes", format_size(of.service.data_bytes)},
          {"limits.message_bytes", format_size(of.service.message_bytes)}};
}

Settings companion_settings(const Configuration& of) {
  const MirrorSettings mirror = of.mirror.value_or(MirrorSettings());
  const bool has_default_credentials = of.etcd.credentials == of.data_dir / "etcd.credentials";
  return {{"etcd.credentials", yaml_path(has_default_credentials ? "" : of.etcd.credentials)},
          {"etcd.cert_file", yaml_path(of.etcd.cert_file)},
          {"etcd.key_file", yaml_path(of.etcd.key_file)},
          {"etcd.trusted_ca_file", yaml_path(of.etcd.trusted_ca_file)},
          {"etcd.insecure", yaml_flag(of.etcd.insecure)},
          {"etcd.options", yaml_list(of.etcd.options, yaml_text)},
          {"mirror.from", yaml_list(mirror.etcd.endpoints, yaml_text)},
          {"mirror.cacert", yaml_path(mirror.etcd.cacert)},
          {"mirror.cert", yaml_path(mirror.etcd.cert)},
          {"mirror.key", yaml_path(mirror.etcd.key)},
          {"mirror.user", yaml_text(mirror.etcd.user)},
          {"mirror.password_file", yaml_path(mirror.etcd.password_file)},
          {"mirror.verify", format_duration(mirror.verify_interval)},
          {"mirror.since", mirror.since.text()},
          {"mirror.reserve", format_size(mirror.reserve.bytes.value_or(0))},
          {"mirror.prune_early", yaml_flag(mirror.prunes_early)},
          {"zeromq", yaml_list(of.zeromq.entries, yaml_zeromq_entry)},
          {"zeromq_journal", yaml_zeromq_journal(of.zeromq)},
          {"zeromq_http", yaml_text(of.zeromq.http ? of.zeromq.http->text() : "")}};
}

// Has every key but `nodes`, `data_dir` and `secret`. A key that is not set has a value that the
// parser may refuse.
Settings all_settings(const Configuration& of) {
  Settings settings = top_settings(of);
  settings.merge(tuning_settings(of));
  settings.merge(companion_settings(of));
  settings["history"] = yaml_history(of.history);
  return settings;
}

void add_changes_of_nodes(const Configuration& before, const Configuration& after, Keys& keys) {
  if (before.written_nodes.size() != after.written_nodes.size()) keys.insert("nodes");
  if (before.etcd.addresses != after.etcd.addresses) keys.insert("nodes.etcd");
  for (const NodeEntry& old : before.written_nodes) {
    const NodeEntry* const node = find_node(after.written_nodes, old.id);
    if (node == nullptr) {
      keys.insert("nodes");
      continue;
    }
    if (node->peer != old.peer) keys.insert("nodes.peer");
    if (node->client != old.client) keys.insert("nodes.client");
    if (node->http != old.http) keys.insert("nodes.http");
    if (node->key != old.key) keys.insert("nodes.key");
  }
}

std::string write_yaml(const Configuration& configuration, const Settings& overrides) {
  Settings settings = all_settings(configuration);
  for (const auto& [key, unset] : all_settings(Configuration())) {
    if (settings[key] == unset && key != "history") settings.erase(key);  // Companions need it.
  }
  for (const auto& [key, value] : overrides) settings[key] = value;

  std::string text = "data_dir: .\n";
  std::string open_section;
  for (const auto& [key, value] : settings) {
    const std::size_t dot = key.find('.');
    const std::string section = dot == std::string::npos ? "" : key.substr(0, dot);
    if (!section.empty() && section != open_section) text += section + ":\n";
    open_section = section;
    text += section.empty() ? key : "  " + key.substr(dot + 1);
    text += ": " + value + "\n";
  }
  std::vector<NodeEntry> nodes = configuration.written_nodes;
  std::ranges::stable_sort(nodes, {}, [&](const NodeEntry& node) {
    return std::ranges::find(configuration.written_order, node.id);
  });
  text += "nodes:\n";
  for (const NodeEntry& node : nodes) text += "  - " + yaml_node(node, configuration.etcd) + "\n";
  return text;
}

}  // namespace

Keys changed_keys(const Configuration& before, const Configuration& after) {
  Keys keys;
  const Settings old = all_settings(before);
  for (const auto& [key, value] : all_settings(after)) {
    if (old.at(key) != value) keys.insert(key);
  }
  add_changes_of_nodes(before, after, keys);
  return keys;
}

std::string to_yaml(const Configuration& configuration) {
  return write_yaml(configuration, {});
}

Result<Configuration> with_settings(const Configuration& configuration, const Settings& settings) {
  const std::filesystem::path name = configuration.data_dir / "settings";
  auto changed = read_configuration(name, write_yaml(configuration, settings));
  if (!changed) {
    // The place is in a text that the user has never seen.
    const std::string& message = changed.error().message;
    const std::size_t end_of_place = message.find(": ", name.string().size());
    return Error{ErrorCode::configuration,
                 end_of_place == std::string::npos ? message : message.substr(end_of_place + 2)};
  }
  changed->file = configuration.file;
  changed->data_dir = configuration.data_dir;
  changed->has_counted_nodes = configuration.has_counted_nodes;
  changed->secret_key = configuration.secret_key;
  changed->warnings = configuration.warnings;
  return changed;
}

Result<Configuration> with_nodes(Configuration configuration,
                                 const std::vector<NodeEntry>& further) {
  for (const NodeEntry& node : further) {
    configuration.written_nodes.push_back(node);
    if (!configuration.sites.empty()) configuration.sites.front().nodes.push_back(node.id);
  }
  return with_settings(configuration, {});
}

}  // namespace paxledger::config
