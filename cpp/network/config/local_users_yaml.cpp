#include "network/config/local_users_yaml.hpp"

#include <string>
#include <utility>
#include <vector>

namespace paxledger::config {

void read_local_users(YamlDocument& document, const YamlSection& top, Configuration& target) {
  const auto yaml = top.at("local_users");
  if (!yaml || document.failed()) return;
  std::vector<std::string> words;
  const auto add = [&](const YAML::Node& item) {
    if (item.IsScalar()) return words.push_back(item.Scalar());
    document.fail(item.Mark(), "found " + found(item) +
                                   " in local_users, expected all, or a list such as [daq, 1004]");
  };
  if (yaml->IsSequence()) {
    for (const auto& item : *yaml) add(item);
  } else {
    add(*yaml);
  }
  auto users = net::LocalUsers::parse(words);
  if (!users) return document.fail(yaml->Mark(), "local_users: " + users.error().message);
  target.local_users = std::move(*users);
}

}  // namespace paxledger::config
