#include "network/config/mirror_yaml.hpp"

#include <utility>

#include "base/text.hpp"
#include "network/config/yaml_section.hpp"

namespace paxledger::config {
namespace {

constexpr std::array kEtcdFileKeys{
    std::pair{"cacert", &EtcdAccess::cacert}, std::pair{"cert", &EtcdAccess::cert},
    std::pair{"key", &EtcdAccess::key}, std::pair{"password_file", &EtcdAccess::password_file}};

// Takes a list, or one text with commas, as etcd's own options have it.
std::vector<std::string> read_etcd_urls(YamlDocument& document, const YamlSection& section) {
  const std::string expected = "the URLs of etcd, such as [https://127.0.0.1:2379]";
  std::vector<std::string> urls;
  const auto add = [&](const YAML::Node& node) {
    if (!node.IsScalar()) {
      document.fail(node.Mark(), "found " + found(node) + " for mirror.from, expected " + expected);
      return;
    }
    for (const std::string& url : split(node.Scalar(), ',')) urls.emplace_back(trimmed(url));
  };
  const auto from = section.required("from", expected);
  if (from && from->IsSequence()) {
    for (const YAML::Node& each : *from) add(each);
  } else if (from) {
    add(*from);
  }
  return urls;
}

void read_mirror_start(YamlDocument& document, const YamlSection& section, MirrorStart& target) {
  std::string text = target.text();
  section.read("since", text);
  const auto parsed = MirrorStart::parse(text);
  if (!parsed)
    return document.fail(section.mark_of("since"), "mirror.since: " + parsed.error().message);
  target = *parsed;
}

void read_reserve(const YamlSection& section, DiskReserve& target) {
  if (!section.at("reserve")) return;
  std::size_t bytes = 0;
  section.read_size("reserve", bytes, std::uint64_t{1} << 20, std::uint64_t{1} << 50);
  target.bytes = bytes;
}

}  // namespace

void read_mirror_section(YamlDocument& document, const YamlSection& top, Configuration& target) {
  const auto yaml = top.at("mirror");
  if (!yaml || document.failed()) return;
  const YamlSection section(document, *yaml, "mirror",
                            {"from", "cacert", "cert", "key", "user", "password_file", "verify",
                             "since", "reserve", "prune_early"});
  MirrorSettings& mirror = target.mirror.emplace();
  mirror.etcd.endpoints = read_etcd_urls(document, section);
  for (const auto& [key, file] : kEtcdFileKeys) {
    mirror.etcd.*file = section.read_path(key, target.file.parent_path());
  }
  section.read("user", mirror.etcd.user);
  section.read_duration("verify", mirror.verify_interval, std::chrono::seconds(1),
                        std::chrono::days(365));
  read_mirror_start(document, section, mirror.since);
  read_reserve(section, mirror.reserve);
  section.read("prune_early", mirror.prunes_early);
  if (const auto checked = mirror.etcd.check(); !checked) {
    document.fail(section.mark(), checked.error().message);
  }
  // A default would prune the history of a cluster that gets this section by mistake.
  if (!top.at("history")) {
    document.fail(section.mark(),
                  "found mirror without history, expected also a line such as `history: 7d`: a "
                  "mirror keeps each old value of etcd for that long");
  }
}

std::string mirror_section_text(const EtcdAccess& etcd, const MirrorStart& since) {
  YAML::Emitter out;
  out << YAML::BeginMap << "mirror" << YAML::BeginMap;
  out << "from" << YAML::Flow << YAML::BeginSeq;
  for (const std::string& url : etcd.endpoints) out << YAML::DoubleQuoted << url;
  out << YAML::EndSeq;
  if (!etcd.user.empty()) out << "user" << YAML::DoubleQuoted << etcd.user;
  for (const auto& [key, file] : kEtcdFileKeys) {
    if (!(etcd.*file).empty()) out << key << YAML::DoubleQuoted << etcd.*file;
  }
  out << "since" << since.text() << YAML::Comment("the first copy begins there");
  out << "prune_early" << true << YAML::Comment("if the disk runs low, the oldest history goes");
  out << YAML::EndMap << YAML::EndMap;
  return std::string(out.c_str()) + "\n";
}

}  // namespace paxledger::config
