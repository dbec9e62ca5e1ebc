#include "network/config/zeromq_settings.hpp"

#include <sys/un.h>

#include <algorithm>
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
  ASSIGN_OR_RETURN(tcp, net::parse_address(host_and_port));
  if (tcp.host == "localhost") tcp.host = "127.0.0.1";
  return ZeromqAddress{.tcp = std::move(tcp)};
}

// Fills in an entry step by step, and remembers which key the first error is about.
class EntryParser {
 public:
  EntryParser(const ZeromqEntryText& text, ZeromqEntryText::Source source)
      : text_(text), has_options_(source == ZeromqEntryText::Source::options) {}

  Result<ZeromqEntry> parse(const std::filesystem::path& folder) {
    RETURN_IF_ERROR(read_names());
    RETURN_IF_ERROR(read_address(folder));
    RETURN_IF_ERROR(read_since());
    RETURN_IF_ERROR(read_resend());
    return entry_;
  }

  [[nodiscard]] std::string_view wrong_key() const { return wrong_key_; }

 private:
  [[nodiscard]] std::string spelled(std::string_view key) const {
    if (!has_options_) return std::string(key);
    return key == "topic" ? "the topic" : "--" + std::string(key);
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
    if (entry_.connects && address->tcp.is_wildcard()) {
      return refuse_value(key, given, "the address of one machine, " + example);
    }
    if (address->is_private() || entry_.insecure) return {};
    return refuse_value(key, given,
                        "ipc:// or a loopback address such as tcp://127.0.0.1:5577: this traffic "
                        "has no keys, so everyone on the network could read and write the topic. " +
                            std::string(has_options_ ? "--insecure" : "`insecure: true`") +
                            " allows that");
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
    if (!text_.resend) return {};
    const auto count = parse_count(*text_.resend);
    // A group holds the messages to resend, and the number that it can hold is limited.
    const std::uint64_t most = text_.group ? 10'000 : ZeromqEntry::kResendMax;
    if (!count || *count > most) {
      return refuse_value("resend", *text_.resend,
                          "a number of messages from 0 to " + std::to_string(most));
    }
    entry_.resend = *count;
    if (*count == 0 || text_.group || text_.subscriber) return {};
    return refuse("resend", "found " + spelled("resend") + " alone, expected also " +
                                spelled("subscriber") + " or " + spelled("group") +
                                ": only they remember what was delivered");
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
    if (!tcp.is_name()) return !net::is_local(tcp);
    // A name that cannot be looked up stays, so that the front reports it.
    const auto addresses = net::resolve(tcp);
    return addresses && std::ranges::none_of(*addresses, net::is_local);
  });
  return entries;
}

}  // namespace paxledger::config
