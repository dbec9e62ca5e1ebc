#include "network/config/etcd_variables.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "base/text.hpp"
#include "network/config/yaml_section.hpp"

namespace paxledger::config {

bool asks_etcd_for_protection(std::string_view variable, std::string_view value) {
  constexpr std::string_view kPrefix = "ETCD_";
  constexpr std::array kValuesOfOff{"", "0", "false", "no", "off"};
  // Kubernetes makes variables with the first two for each Service, such as ETCD_TLS_SERVICE_HOST.
  constexpr std::array kUnrelatedWords{"port", "service", "peer", "discovery"};
  constexpr std::array kProtectiveStems{"auth", "cert", "cipher", "config", "passw",
                                        "ssl",  "tls",  "trust",  "quota",  "retention"};
  const std::vector<std::string_view> protective_names{
      "auto_tls", "cert_file",      "client_crl_file", "config_file",
      "key_file", "host_whitelist", "require_auth",    "root_password"};

  if (!variable.starts_with(kPrefix)) return false;
  if (std::ranges::count(kValuesOfOff, lower_ascii(trimmed(value))) != 0) return false;
  const std::string name = lower_ascii(variable.substr(kPrefix.size()));
  const std::vector<std::string> words = split(name, '_');
  if (std::ranges::find_first_of(words, kUnrelatedWords) != words.end()) return false;
  const auto is_in_name = [&name](const char* stem) { return name.find(stem) != name.npos; };
  return std::ranges::any_of(kProtectiveStems, is_in_name) ||
         !nearest(name, protective_names).empty();
}

}  // namespace paxledger::config
