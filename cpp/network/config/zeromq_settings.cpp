#include "network/config/zeromq_settings.hpp"

#include <net/if.h>
#include <sys/un.h>

#include <algorithm>
#include <array>
#include <tuple>

#include "base/try.hpp"
#include "core/kv/topics/keys.hpp"
#include "network/config/configuration.hpp"
#include "network/config/letters.hpp"
#include "network/config/quantities.hpp"
#include "network/config/yaml_section.hpp"
#include "network/config/zeromq_since.hpp"

namespace paxledger::config {
namespace {

Result<ZeromqAddress> parse_ipc_path(std::string_view path, const std::filesystem::path& folder) {
  constexpr std::size_t kPathBytesMax = sizeof(sockaddr_un::sun_path) - 1;
  if (path.empty() || path == "@" || path == "*" || path.ends_with('/') ||
      path.find('\0') != std::string_view::npos) {
    return Error{ErrorCode::configuration, "it names no file"};
  }
  ZeromqAddress address;
  address.ipc_path =
      path.starts_with('@') ? std::string(path) : (folder / path).lexically_normal().string();
  if (address.ipc_path.size() <= kPathBytesMax) return address;
  return Error{ErrorCode::configuration,
               "its whole path has " + std::to_string(address.ipc_path.size()) +
                   " bytes, and that of a socket at most " + std::to_string(kPathBytesMax)};
}

// The name of a VLAN's interface, such as eth0.100, ends in a number, as no name of a host does.
std::optional<net::Address> parse_vlan_address(std::string_view text) {
  const std::size_t dot = text.find('.');
  const std::size_t colon = text.find(':');
  if (dot >= colon || colon == std::string_view::npos) return std::nullopt;
  const std::string_view vlan = text.substr(dot, colon - dot);
  auto address = net::parse_address(std::string(text).erase(dot, vlan.size()));
  if (!address || !address->is_name() || !parse_decimal<std::uint16_t>(vlan.substr(1)))
    return std::nullopt;
  address->host += vlan;
  return *address;
}

// Errors: configuration, with the reason alone.
Result<ZeromqAddress> parse_zeromq_address(std::string_view text,
                                           const std::filesystem::path& folder) {
  constexpr std::string_view kTcp = "tcp://";
  constexpr std::string_view kIpc = "ipc://";
  if (text.starts_with(kIpc)) return parse_ipc_path(text.substr(kIpc.size()), folder);
  if (!text.starts_with(kTcp)) {
    return Error{ErrorCode::configuration, "it begins with neither tcp:// nor ipc://"};
  }
  std::string host_and_port(text.substr(kTcp.size()));
  if (host_and_port.starts_with("*:")) host_and_port.replace(0, 1, "0.0.0.0");
  if (auto vlan = parse_vlan_address(host_and_port)) return ZeromqAddress{.tcp = std::move(*vlan)};
  ASSIGN_OR_RETURN(tcp, net::parse_address(host_and_port));
  if (tcp.host == "localhost" || tcp.host == "lo") tcp.host = "127.0.0.1";
  return ZeromqAddress{.tcp = std::move(tcp)};
}

// Fills in an entry step by step, and remembers which key the first error is about.
class EntryParser {
 public:
  EntryParser(const ZeromqEntryText& text, ZeromqEntryText::Source source)
      : text_(text), has_options_(source == ZeromqEntryText::Source::options) {}

  Result<ZeromqEntry> parse(const std::filesystem::path& folder) {
    RETURN_IF_ERROR(read_names());
    RETURN_IF_ERROR(read_curve(folder));
    RETURN_IF_ERROR(read_address(folder));
    RETURN_IF_ERROR(read_since());
    RETURN_IF_ERROR(read_resend());
    RETURN_IF_ERROR(read_workers());
    return entry_;
  }

  [[nodiscard]] std::string_view wrong_key() const { return wrong_key_; }

 private:
  [[nodiscard]] std::string spelled(std::string_view key) const {
    if (!has_options_) return std::string(key);
    if (key == "topic") return "the topic";
    std::string option = "--" + std::string(key);
    std::ranges::replace(option, '_', '-');
    std::ranges::replace(option, '.', '-');
    return option;
  }

  Error refuse(std::string_view key, std::string message) {
    wrong_key_ = key;
    return {ErrorCode::configuration, std::move(message)};
  }

  Error refuse_value(std::string_view key, const std::string& value, const std::string& expected) {
    return refuse(key, "found \"" + as_typed(value) + "\" for " + (has_options_ ? "" : "zeromq.") +
                           spelled(key) + ", expected " + expected);
  }

  Error refuse_pair(std::string_view key, std::string_view other, const std::string& reason) {
    return refuse(key, "found " + spelled(key) + " with " + spelled(other) +
                           ", expected only one of them: " + reason);
  }

  Error refuse_alone(std::string_view key, const std::string& missing, const std::string& reason) {
    return refuse(key,
                  "found " + spelled(key) + " alone, expected also " + missing + ": " + reason);
  }

  Result<void> read_names() {
    if (!text_.topic) return refuse("topic", "found no topic, expected the name of one");
    for (const auto& [key, given, name] :
         {std::tuple{"topic", &text_.topic, &entry_.topic},
          std::tuple{"group", &text_.group, &entry_.group},
          std::tuple{"subscriber", &text_.subscriber, &entry_.subscriber}}) {
      if (!given->has_value()) continue;
      *name = **given;
      if (!kv::is_name(*name)) return refuse_value(key, *name, "1 to 1024 bytes without #");
    }
    if (!text_.group || !text_.subscriber) return {};
    return refuse_pair("subscriber", "group",
                       "a subscriber gets all messages, and a group shares them. Give each an "
                       "address of its own");
  }

  Result<void> read_curve(const std::filesystem::path& folder) {
    if (!text_.curve_secret && !text_.curve_clients && !text_.curve_server && !text_.curve_socket)
      return {};
    ZeromqCurve& curve = entry_.curve.emplace();
    if (!text_.curve_secret) {
      return refuse("curve", "found no " + spelled("curve.secret") +
                                 ", expected the file with the front's secret key");
    }
    if (text_.curve_clients && text_.curve_server) {
      return refuse_pair("curve.server", "curve.clients",
                         "the front is either the CURVE server or its client");
    }
    if (!text_.curve_clients && !text_.curve_server) {
      return refuse_alone("curve.secret",
                          spelled("curve.clients") + " or " + spelled("curve.server"),
                          "the front needs the public keys of the programs");
    }
    for (const auto& [key, given, path] :
         {std::tuple{"curve.secret", &text_.curve_secret, &curve.secret},
          std::tuple{"curve.clients", &text_.curve_clients, &curve.clients},
          std::tuple{"curve.server", &text_.curve_server, &curve.server}}) {
      if (!given->has_value()) continue;
      if ((*given)->empty()) return refuse_value(key, "", "a path");
      *path = (folder / **given).lexically_normal();
    }
    if (text_.curve_clients == "any") curve.clients.clear();
    return read_curve_socket(curve);
  }

  Result<void> read_curve_socket(ZeromqCurve& curve) {
    constexpr auto kTypes = std::to_array<std::string_view>(
        {"PUB", "XPUB", "PUSH", "REQ", "DEALER", "SUB", "XSUB", "PULL", "REP", "ROUTER"});
    if (text_.curve_server && !text_.curve_socket) {
      return refuse_alone("curve.server", spelled("curve.socket"),
                          "a CURVE client speaks first, so it must know the program's socket type");
    }
    if (!text_.curve_socket) return {};
    if (!text_.curve_server) {
      return refuse_pair("curve.socket", "curve.clients", "a client names its own socket type");
    }
    curve.socket = *text_.curve_socket;
    if (std::ranges::count(kTypes, curve.socket) > 0) return {};
    return refuse_value("curve.socket", curve.socket, "a socket type such as PUB or PULL");
  }

  Result<void> read_address(const std::filesystem::path& folder) {
    const std::string example = "such as tcp://127.0.0.1:5577 or ipc:///run/app/bus";
    if (text_.bind && text_.connect) {
      return refuse_pair("connect", "bind", "the front binds if the program connects");
    }
    if (!text_.bind && !text_.connect) {
      return refuse("bind", "found neither " + spelled("bind") + " nor " + spelled("connect") +
                                ", expected one of them, with an address " + example);
    }
    entry_.connects = text_.connect.has_value();
    entry_.insecure = text_.insecure;
    const std::string_view key = entry_.connects ? "connect" : "bind";
    const std::string& given = entry_.connects ? *text_.connect : *text_.bind;
    const auto address = parse_zeromq_address(given, folder);
    if (!address) {
      return refuse_value(key, given,
                          "an address " + example + " (" + address.error().message + ")");
    }
    entry_.address = *address;
    if (entry_.connects &&
        (address->tcp.is_wildcard() || parse_vlan_address(address->tcp.text()))) {
      return refuse_value(key, given, "the address of one machine, " + example);
    }
    if (address->is_private() || entry_.insecure) return {};
    if (entry_.curve && entry_.curve->checks_peers()) return {};
    return refuse_value(key, given,
                        "ipc:// or a loopback address such as tcp://127.0.0.1:5577: this entry "
                        "checks no keys, so everyone on the network could read and write the "
                        "topic. Name the programs' keys in " +
                            spelled("curve.clients") + ", or allow that with " +
                            (has_options_ ? "--insecure" : "`insecure: true`"));
  }

  Result<void> read_since() {
    if (!text_.since) return {};
    if (text_.group) {
      return refuse_pair("since", "group", "a group gets all that it has not acknowledged");
    }
    if (*text_.since == "all") {
      entry_.since = kZeromqSinceAll;
      return {};
    }
    std::string_view duration = *text_.since;
    if (duration.ends_with(" ago")) duration.remove_suffix(4);
    const auto since = parse_duration(duration);
    if (!since || *since <= Duration::zero()) {
      return refuse_value("since", *text_.since, "a duration such as 30s, 10min or 2h, or all");
    }
    entry_.since = *since;
    return {};
  }

  Result<void> read_resend() {
    const bool has_place = text_.group || text_.subscriber;
    entry_.resend = has_place ? ZeromqEntry::kResendDefault : 0;
    if (!text_.resend) return {};
    const auto count = parse_count(*text_.resend);
    if (!count || *count > ZeromqEntry::kResendMax) {
      return refuse_value(
          "resend", *text_.resend,
          "a number of messages from 0 to " + std::to_string(ZeromqEntry::kResendMax));
    }
    entry_.resend = *count;
    if (*count == 0 || has_place) return {};
    return refuse_alone("resend", spelled("subscriber") + " or " + spelled("group"),
                        "only they remember what was delivered");
  }

  Result<void> read_workers() {
    if (text_.side) {
      if (*text_.side != "workers") return refuse_value("side", *text_.side, "workers");
      if (!text_.group) return refuse_alone("side", spelled("group"), "workers share a group");
      entry_.serves_workers = true;
    }
    if (!text_.worker_timeout) return {};
    const auto timeout = config::parse_duration_or_seconds(*text_.worker_timeout);
    if (!timeout || *timeout <= Duration::zero()) {
      return refuse_value("worker_timeout", *text_.worker_timeout, "a duration such as 30s or 2h");
    }
    if (!text_.group)
      return refuse_alone("worker_timeout", spelled("group"), "only it has workers");
    entry_.worker_timeout = *timeout;
    return {};
  }

  const ZeromqEntryText& text_;
  bool has_options_;
  ZeromqEntry entry_;
  std::string_view wrong_key_;
};

}  // namespace

std::string ZeromqEntry::label() const {
  return "the entry " + address_as_typed(address.text()) + " (topic " + as_typed(topic) + ")";
}

Result<ZeromqEntry> ZeromqEntryText::parse(Source source, const std::filesystem::path& folder,
                                           std::string_view* wrong_key) const {
  EntryParser parser(*this, source);
  auto entry = parser.parse(folder);
  if (wrong_key != nullptr) *wrong_key = parser.wrong_key();
  return entry;
}

std::vector<ZeromqEntry> zeromq_entries_here(const Configuration& configuration) {
  std::vector<ZeromqEntry> entries = configuration.zeromq.entries;
  // Machines share a cluster.yaml, but not the entries in the credentials of a user.
  const bool may_be_shared = configuration.secret_key.empty() &&
                             configuration.nodes_here().size() < configuration.nodes.size();
  if (!may_be_shared) return entries;
  std::erase_if(entries, [](const ZeromqEntry& entry) {
    const net::Address& tcp = entry.address.tcp;
    if (entry.connects || entry.address.is_private() || tcp.is_wildcard()) return false;
    if (::if_nametoindex(tcp.host.c_str()) != 0) return false;
    if (!tcp.is_name()) return !net::is_local(tcp);
    // A name that cannot be looked up stays, so that the front reports it.
    const auto addresses = net::resolve(tcp);
    return addresses && std::ranges::none_of(*addresses, net::is_local);
  });
  return entries;
}

}  // namespace paxledger::config
