#include "network/config/etcd_yaml.hpp"

#include <string>
#include <utility>

namespace paxledger::config {
namespace {

void read_etcd_options(YamlDocument& document, const YamlSection& section,
                       std::vector<std::string>& options) {
  const auto list = section.at("options");
  if (!list) return;
  for (std::size_t i = 0; list->IsSequence() && i < list->size(); ++i) {
    if ((*list)[i].IsScalar()) options.push_back((*list)[i].Scalar());
  }
  if (list->IsSequence() && options.size() == list->size()) return;
  document.fail(
      list->Mark(),
      "found " + found(*list) + " for etcd.options, expected a list such as [--max-txn-ops=1000]");
}

}  // namespace

void read_etcd_section(YamlDocument& document, const YamlSection& top, Configuration& target) {
  const auto yaml = top.at("etcd");
  if (!yaml) return;
  if (yaml->IsScalar()) {
    document.fail(yaml->Mark(), "found " + found(*yaml) +
                                    " for etcd, expected a mapping; the address of a front belongs "
                                    "to a node, as in {id: 1, …, etcd: 127.0.0.1:2379}");
    return;
  }
  const YamlSection section(
      document, *yaml, "etcd",
      {"credentials", "cert_file", "key_file", "trusted_ca_file", "insecure", "options"});
  EtcdSettings& etcd = target.etcd;
  for (const auto& [key, path] :
       {std::pair{"credentials", &etcd.credentials}, std::pair{"cert_file", &etcd.cert_file},
        std::pair{"key_file", &etcd.key_file},
        std::pair{"trusted_ca_file", &etcd.trusted_ca_file}}) {
    *path = section.read_path(key, target.file.parent_path());
  }
  section.read("insecure", etcd.insecure);
  read_etcd_options(document, section, etcd.options);
  const bool wants_tls =
      !etcd.cert_file.empty() || !etcd.key_file.empty() || !etcd.trusted_ca_file.empty();
  if (wants_tls && (etcd.cert_file.empty() || etcd.key_file.empty())) {
    document.fail(section.mark(), std::string("found no ") +
                                      (etcd.cert_file.empty() ? "cert_file" : "key_file") +
                                      " in etcd, expected both cert_file and key_file for TLS");
  }
}

void add_etcd_address(YamlDocument& document, const YamlSection& section, NodeId node,
                      const Address& address, Configuration& target) {
  if (!address.is_loopback() && target.etcd.trusted_ca_file.empty() && !target.etcd.insecure) {
    document.fail(section.mark_of("etcd"),
                  "found " + address.text() +
                      " for nodes.etcd, expected a loopback address such as 127.0.0.1:2379, or "
                      "cert_file, key_file and trusted_ca_file in the section etcd: without client "
                      "certificates, everyone who reaches the front could read and change the "
                      "data. `insecure: true` there allows that");
  }
  target.etcd.addresses.emplace(node, address);
}

void settle_etcd_credentials(YamlDocument& document, const YamlSection& top,
                             Configuration& target) {
  if (document.failed()) return;
  std::filesystem::path& credentials = target.etcd.credentials;
  if (!target.has_keys() && !credentials.empty()) {
    document.fail(top.mark_of("etcd"),
                  "found etcd.credentials, expected them only in a secured cluster");
  }
  // Never the key of a node, which would make every client of the front an administrator.
  if (target.has_keys() && credentials.empty()) credentials = target.data_dir / "etcd.credentials";
}

}  // namespace paxledger::config
