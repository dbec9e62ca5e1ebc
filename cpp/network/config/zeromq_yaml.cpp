#include "network/config/zeromq_yaml.hpp"

#include <string>
#include <utility>
#include <vector>

#include "network/config/letters.hpp"

namespace paxledger::config {
namespace {

// An address that the file has used already.
struct UsedAddress {
  ZeromqAddress address;
  bool connects = false;
  std::string user;  // for messages

  // Two listeners of one process may share a port, so the system would not notice all of these.
  [[nodiscard]] bool collides_with(const UsedAddress& other) const {
    if (address == other.address) return true;
    return address.tcp.port == other.address.tcp.port && (covers(other) || other.covers(*this));
  }
  [[nodiscard]] bool covers(const UsedAddress& other) const {
    return address.tcp.is_wildcard() && (!other.connects || other.address.is_private());
  }
};

std::vector<UsedAddress> addresses_of_nodes(const Configuration& configuration) {
  std::vector<UsedAddress> used;
  if (configuration.has_counted_nodes) return used;  // Their ports are not drawn yet.
  for (const NodeEntry& node : configuration.nodes) {
    const std::string user = "by node " + std::to_string(node.id.value());
    for (const Address& address : {node.peer, node.client, node.http}) {
      used.push_back({.address = {.tcp = address}, .user = user});
    }
  }
  for (const auto& [node, address] : configuration.etcd.addresses) {
    used.push_back({.address = {.tcp = address}, .user = "by an etcd front"});
  }
  return used;
}

void use_address(YamlDocument& document, const YAML::Mark& mark, UsedAddress wanted,
                 std::vector<UsedAddress>& used) {
  for (const UsedAddress& earlier : used) {
    if (!earlier.collides_with(wanted)) continue;
    document.fail(mark, "found the address " + address_as_typed(wanted.address.text()) +
                            " a second time (first " + earlier.user +
                            "), expected one of its own for each entry");
  }
  wanted.user = "at " + document.place(mark);
  used.push_back(std::move(wanted));
}

using ZeromqKeys = std::initializer_list<std::pair<const char*, std::optional<std::string>*>>;

void read_texts(const YamlSection& section, ZeromqKeys keys) {
  for (const auto& [key, value] : keys) {
    // The parser of the entry would take it for a missing key.
    if (section.is_null(key)) (void)section.required(key, "a value, or no such key");
    if (section.at(key)) section.read(key, value->emplace());
  }
}

void read_zeromq_curve(YamlDocument& document, const YamlSection& entry, ZeromqEntryText& text) {
  constexpr std::string_view kExample = "keys such as {secret: front.key_secret, clients: keys/}";
  if (entry.is_null("curve")) (void)entry.required("curve", kExample);
  const auto node = entry.at("curve");
  if (!node) return;
  const YamlSection curve(document, *node, "zeromq.curve",
                          {"secret", "clients", "server", "socket"});
  (void)curve.required("secret", "the file with the front's secret key");
  read_texts(curve, {{"secret", &text.curve_secret},
                     {"clients", &text.curve_clients},
                     {"server", &text.curve_server},
                     {"socket", &text.curve_socket}});
}

std::optional<ZeromqEntry> read_zeromq_entry(YamlDocument& document, const YamlSection& section,
                                             const std::filesystem::path& folder) {
  ZeromqEntryText text;
  read_texts(section, {{"topic", &text.topic},
                       {"bind", &text.bind},
                       {"connect", &text.connect},
                       {"group", &text.group},
                       {"subscriber", &text.subscriber},
                       {"since", &text.since},
                       {"resend", &text.resend},
                       {"side", &text.side},
                       {"worker_timeout", &text.worker_timeout}});
  read_zeromq_curve(document, section, text);
  section.read("insecure", text.insecure);
  if (document.failed()) return std::nullopt;
  std::string_view wrong_key;
  auto entry = text.parse(ZeromqEntryText::Source::file, folder, &wrong_key);
  if (!entry) {
    document.fail(section.mark_of(wrong_key.substr(0, wrong_key.find('.'))), entry.error().message);
    return std::nullopt;
  }
  for (const char* key : {"topic", "group", "subscriber", "bind", "connect"}) {
    section.refuse_pasted_marks(key);
  }
  return std::move(*entry);
}

void read_zeromq_http(YamlDocument& document, const YamlSection& top, Configuration& target,
                      std::vector<UsedAddress>& used) {
  constexpr std::string_view kScheme = "http://";
  if (!top.at("zeromq_http") || document.failed()) return;
  const YAML::Mark mark = top.mark_of("zeromq_http");
  std::string text;
  top.read("zeromq_http", text);
  auto address = net::parse_address(text.substr(text.starts_with(kScheme) ? kScheme.size() : 0));
  if (!address) {
    document.fail(mark, "found \"" + as_typed(text) + "\" for zeromq_http (" +
                            address.error().message +
                            "), expected an address such as 127.0.0.1:7190");
    return;
  }
  if (address->host == "localhost") address->host = "127.0.0.1";
  use_address(document, mark, {.address = {.tcp = *address}}, used);
  target.zeromq.http = *address;
  if (target.zeromq.entries.empty()) {
    document.warn(mark, "zeromq_http has no effect without entries in zeromq");
  }
}

void read_zeromq_journal(YamlDocument& document, const YamlSection& top, Configuration& target) {
  constexpr std::uint64_t kBytesMin = std::uint64_t{1} << 20;
  const auto node = top.at("zeromq_journal");
  if (!node || document.failed()) return;
  const YamlSection journal(document, *node, "zeromq_journal", {"dir", "size"});
  target.zeromq.journal_dir = journal.read_path("dir", target.file.parent_path());
  journal.read_size("size", target.zeromq.journal_bytes, kBytesMin, std::uint64_t{1} << 50);
}

}  // namespace

void read_zeromq_section(YamlDocument& document, const YamlSection& top, Configuration& target) {
  if (document.failed()) return;
  const YAML::Node list = top.at("zeromq").value_or(YAML::Node(YAML::NodeType::Sequence));
  if (!list.IsSequence()) {
    document.fail(list.Mark(), "found " + found(list) +
                                   " for zeromq, expected a list of entries such as "
                                   "[{topic: scans, bind: tcp://127.0.0.1:5577}]");
    return;
  }
  std::vector<UsedAddress> used = addresses_of_nodes(target);
  for (const YAML::Node& each : list) {
    const YamlSection section(document, each, "zeromq",
                              {"topic", "bind", "connect", "group", "subscriber", "since", "resend",
                               "side", "worker_timeout", "curve", "insecure"});
    auto entry = read_zeromq_entry(document, section, target.file.parent_path());
    if (!entry) return;
    use_address(document, section.mark_of(entry->connects ? "connect" : "bind"),
                {entry->address, entry->connects}, used);
    target.zeromq.entries.push_back(std::move(*entry));
  }
  read_zeromq_http(document, top, target, used);
  read_zeromq_journal(document, top, target);
  // The credentials of a user may have entries too, but they say nothing about the nodes.
  if (!target.zeromq.entries.empty() && !top.at("history") && !top.at("secret")) {
    document.fail(list.Mark(),
                  "found zeromq without history, expected also a line such as `history: 7d`, or "
                  "`history: keep`: each node keeps every message on its disk for that long");
  }
}

}  // namespace paxledger::config
