#include "operations/backup/restore/restore_choice.hpp"

#include "operations/backup/concat.hpp"

namespace paxledger::backup {

Result<void> check_stays_protected(const config::Configuration& configuration,
                                   const RestoreChoice& choice, std::string_view reason) {
  if (configuration.has_keys() || choice.is_insecure) return {};
  return Error{
      ErrorCode::configuration,
      concat("the file ", reason, ", but the cluster of ", configuration.file.string(),
             " is not secured, so programs could use all data without credentials. Restore in an "
             "empty folder after `paxledger init --no-start`, or add --insecure")};
}

}  // namespace paxledger::backup
