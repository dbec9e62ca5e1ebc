#include "network/config/restore_files.hpp"

namespace paxledger::config {

std::string incomplete_file(const Configuration& configuration) {
  return configuration.file.string() + Configuration::kIncompleteSuffix;
}

std::filesystem::path old_data_folder(const Configuration& old) {
  return old.data_dir / ("old-" + old.cluster);
}

std::string how_to_start_over(const Configuration& old) {
  // After an interruption, a folder node-N may still be the old one.
  const auto kept = old_data_folder(old);
  return "To start over, delete " + incomplete_file(old) + ", and those folders " +
         old.data_dir.string() + "/node-N whose file `identity` names another cluster than " +
         old.cluster +
         (std::filesystem::exists(kept) ? ", and move the content of " + kept.string() + " back"
                                        : "");
}

Result<void> check_complete(const Configuration& configuration) {
  std::error_code ignored;
  if (!std::filesystem::exists(incomplete_file(configuration), ignored)) return {};
  return Error{ErrorCode::configuration,
               "the cluster is INCOMPLETE: `paxledger restore` or `recover` still runs, or was "
               "interrupted. " +
                   how_to_start_over(configuration)};
}

}  // namespace paxledger::config
