#include "operations/backup/files/cluster_versions.hpp"

#include "core/kv/commands/command.hpp"
#include "operations/backup/concat.hpp"

namespace paxledger::backup {

Result<void> check_cluster_version(Version version) {
  if (version <= kv::kVersionMax) return {};
  return Error{
      ErrorCode::configuration,
      concat("the ledger has cluster version ", version.value(), ", and this program knows up to ",
             kv::kVersionMax.value(), "; use the newer release that wrote it")};
}

}  // namespace paxledger::backup
