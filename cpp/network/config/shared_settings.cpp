#include "network/config/shared_settings.hpp"

#include <yaml-cpp/yaml.h>

#include <array>
#include <filesystem>

#include "network/config/settings.hpp"

namespace paxledger::config {
namespace {

constexpr std::array kSharedKeys{"history",         "archive_dir", "scrub",  "prefer_leader",
                                 "cluster_version", "timing",      "limits", "ledger"};

}  // namespace

std::string shared_settings(const Configuration& configuration) {
  YAML::Node all = YAML::Load(to_yaml(configuration));
  const HistorySettings& history = configuration.history;
  if (!history.age_max && !history.bytes_max) all.remove("history");
  // An archive below the folder of the file is below that of the other machine's file, too.
  const auto below = history.archive_dir.lexically_relative(configuration.file.parent_path());
  if (!below.empty() && *below.begin() != "..") all["archive_dir"] = "./" + below.string();

  YAML::Node shared;
  for (const char* const key : kSharedKeys) {
    YAML::Node value = all[key];
    if (!value) continue;
    if (value.IsMap()) value.SetStyle(YAML::EmitterStyle::Flow);  // one line for each key
    shared[key] = value;
  }
  return shared.size() == 0 ? std::string() : YAML::Dump(shared) + "\n";
}

}  // namespace paxledger::config
