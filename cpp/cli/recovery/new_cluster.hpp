// Founds a cluster with the data of an earlier one: what `recover` and `restore` share.
//
// While the data is written, the nodes run from cluster.yaml.incomplete, and end with this process.
// That file replaces cluster.yaml in the last step. So after an interruption nothing serves a part
// of the data: commands see the file, and paxledgerd refuses the data of another cluster.
// After an error, every step is taken back.
#pragma once

#include <filesystem>
#include <functional>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "config/configuration.hpp"

namespace paxledger::cli {

struct EarlierData {
  using Put = std::function<Result<void>(std::string_view key, std::string_view value)>;

  Revision revision;             // the newest that is known
  std::uint64_t keys = 0;        // to show progress; 0: unknown
  bool lower_revisions = false;  // new ones may be lower, if they cannot be higher
  bool is_in_place = false;      // in the folders of this machine's nodes: see old_data_folder()
  std::function<Result<void>(const Put&)> copy;  // calls its argument for each key
};

inline constexpr const char* kLowerRevisionsHelp =
    "If the old revisions are too high to be exceeded, begin below them";

// Gives `old` a new random name, which it returns, and leaves the nodes of this machine running.
// Precondition: they do not run, and have no data but that in place. Errors: those of
// check_can_found(), io, those of the writes.
[[nodiscard]] Result<std::string> found_cluster(const config::Configuration& old,
                                                const EarlierData& data);

// Changes nothing. Errors: configuration, if found_cluster() cannot change the name in this file,
// would mix two histories in a folder, or cannot go on with higher revisions.
[[nodiscard]] Result<void> check_can_found(const config::Configuration& configuration,
                                           const EarlierData& data);

// Errors: configuration, with what to do, if found_cluster() has begun and not ended.
[[nodiscard]] Result<void> check_complete(const config::Configuration& configuration);

// Where `recover` keeps the data that it replaces.
[[nodiscard]] std::filesystem::path old_data_folder(const config::Configuration& old);

}  // namespace paxledger::cli
