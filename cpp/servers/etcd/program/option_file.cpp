#include "servers/etcd/program/option_file.hpp"

#include <algorithm>
#include <set>

#include "base/bytes.hpp"
#include "base/os/input_file.hpp"
#include "base/os/text_file.hpp"
#include "base/text.hpp"
#include "network/config/yaml_documents.hpp"
#include "network/config/yaml_section.hpp"

namespace paxledger::etcd {
namespace {

constexpr std::string_view kClientSection = "client-transport-security";
constexpr std::string_view kPeerSection = "peer-transport-security";
constexpr std::string_view kSocketSection = "socket-options";
constexpr std::string_view kDiscoverySection = "discovery-config";

using SectionKeys = std::initializer_list<std::string_view>;
const SectionKeys kSecurityKeys = {"cert-file",        "key-file",
                                   "client-cert-file", "client-key-file",
                                   "client-cert-auth", "trusted-ca-file",
                                   "auto-tls",         "allowed-cn",
                                   "allowed-hostname", "skip-client-san-verification"};

// Returns the name of the option that a key of a section stands for.
std::string option_name_of(std::string_view section, const std::string& key) {
  if (section == kSocketSection) return "socket-" + key;
  const bool is_for_peers = section == kPeerSection;
  if (key.starts_with("allowed-")) return (is_for_peers ? "peer-cert-" : "client-cert-") + key;
  // The check that this key turns off concerns only peers, in whichever section it stands.
  if (is_for_peers || key == "skip-client-san-verification") return "peer-" + key;
  return key;
}

class OptionFileReader {
 public:
  OptionFileReader(const std::string& path, std::string_view text)
      : path_(path), text_(text), document_(path, text) {}

  Result<std::vector<GivenOption>> read() {
    try {
      read_documents(config::load_yaml_documents(std::string(text_)));
    } catch (const YAML::Exception& failure) {
      document_.fail(failure.mark,
                     "found no valid YAML (" + failure.msg + "), expected key: value");
    }
    if (given_.empty()) document_.fail_at_line_one("found no settings, expected those of etcd");
    if (document_.failed()) return document_.error();
    return given_;
  }

 private:
  void read_documents(const std::vector<YAML::Node>& documents) {
    for (const YAML::Node& root : documents) {
      if (root.IsNull()) continue;
      if (!keys_.empty())
        return document_.fail(root.Mark(), "found a second document, expected one");
      // The message shows no content, because a wrong file may hold a secret.
      if (!root.IsMap())
        return document_.fail(root.Mark(), "found no mapping, expected key: value");
      for (const auto& entry : root) {
        if (document_.failed()) return;
        read_entry(entry.first.Scalar(), entry.first.Mark(), entry.second);
      }
    }
  }

  void read_entry(const std::string& key, const YAML::Mark& mark, const YAML::Node& value) {
    const std::string quoted = '"' + printable(key) + '"';
    if (!keys_.insert(key).second) {
      document_.fail(mark, "found the key " + quoted + " a second time, expected it once");
    } else if (key == kClientSection || key == kPeerSection) {
      read_section(key, value, kSecurityKeys);
    } else if (key == kSocketSection) {
      read_section(key, value, {"reuse-address", "reuse-port"});
    } else if (key == kDiscoverySection) {
      const config::YamlSection section(document_, value, key, {"client", "token"});
      add("discovery", key, section.mark(), "");
    } else if (std::ranges::count(kSecurityKeys, key) != 0) {
      document_.fail(mark, "found the key " + quoted +
                               " outside of a section, expected it indented under " +
                               std::string(kClientSection) + " or " + std::string(kPeerSection));
    } else if (key == "config-file") {
      document_.fail(mark, "found the key " + quoted + ", but one file cannot name another");
    } else if (find_etcd_option(key) == nullptr) {
      add_unknown(key, mark, suggest_option(key, {kClientSection, kPeerSection, kSocketSection}));
    } else {
      read_value(key, key, mark, value);
    }
  }

  // An unknown key does not end the reading, so that the user learns of all at once.
  void add_unknown(const std::string& key, const YAML::Mark& mark, const std::string& advice) {
    const std::string shown = printable(key);
    given_.push_back({nullptr, GivenOption::Source::file, document_.place(mark) + ": " + shown,
                      "found the unknown key \"" + shown + '"' + advice});
  }

  // Removes them from the document, because a YamlSection would stop at the first.
  void take_unknown_keys(const std::string& name, YAML::Node section, SectionKeys keys) {
    std::vector<std::string> unknown;
    for (const auto& entry : section) {
      const std::string& key = entry.first.Scalar();
      if (key == "<<" || key.starts_with("x-") || std::ranges::count(keys, key) != 0) continue;
      unknown.push_back(key);
      // Old files have this former name of trusted-ca-file. Without a value, it protects nothing.
      if (key == "ca-file" && text_of(key, entry.second).empty()) continue;
      const std::string meant = key == "ca-file" ? "trusted-ca-file" : config::nearest(key, keys);
      std::string advice = " in " + name;
      if (!meant.empty()) advice.append("; did you mean \"").append(meant).append("\"?");
      add_unknown(key, entry.first.Mark(), advice);
    }
    for (const std::string& key : unknown) section.remove(key);
  }

  void read_section(const std::string& name, const YAML::Node& node, SectionKeys keys) {
    if (node.IsMap()) take_unknown_keys(name, node, keys);
    const config::YamlSection section(document_, node, name, keys);
    const std::string prefix = name + '.';
    for (const std::string_view each : keys) {
      const std::string key(each);
      if (const auto value = section.at(key))
        read_value(option_name_of(name, key), prefix + key, value->Mark(), *value);
    }
  }

  void read_value(std::string_view name, const std::string& key, const YAML::Mark& mark,
                  const YAML::Node& node) {
    std::string value;
    if (node.IsSequence()) {
      for (const auto& item : node) value.append(text_of(key, item)).append(",");
      // A list of one blank item keeps its comma, so that it does not pass for an absent key.
      if (value.size() > 1) value.pop_back();
    } else {
      value = text_of(key, node);
    }
    if (!value.empty()) add(name, key, mark, value);
  }

  std::string text_of(const std::string& key, const YAML::Node& node) {
    if (node.IsScalar()) return std::string(trimmed(node.Scalar()));
    if (!node.IsNull()) {
      document_.fail(node.Mark(), "found " + config::found(node) + " for " + key +
                                      ", expected a value; check the indentation");
    }
    return {};
  }

  void add(std::string_view name, const std::string& key, const YAML::Mark& mark,
           const std::string& value) {
    const std::string label = path_ + ':' + std::to_string(mark.line + 1) + ": " + key;
    given_.push_back({find_etcd_option(name), GivenOption::Source::file, label, value});
  }

  std::string path_;
  std::string_view text_;
  config::YamlDocument document_;
  std::set<std::string> keys_;
  std::vector<GivenOption> given_;
};

}  // namespace

Result<std::vector<GivenOption>> read_option_file(const std::string& path) {
  const auto bytes = os::read_whole_file(path);
  if (!bytes) return Error{ErrorCode::configuration, bytes.error().message};
  std::string text = os::decode_text(*bytes);
  if (text.find('\0') != std::string::npos)
    return Error{ErrorCode::configuration, path + ": found a zero byte, expected text in UTF-8"};
  // If a line end comes last, yaml-cpp lets an unclosed quote swallow all later keys.
  text.erase(text.find_last_not_of(" \t\n") + 1);
  return OptionFileReader(path, text).read();
}

}  // namespace paxledger::etcd
