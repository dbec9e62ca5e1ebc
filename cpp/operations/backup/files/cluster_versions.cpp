#include "operations/backup/files/cluster_versions.hpp"

#include <algorithm>
#include <string_view>

#include "core/kv/commands/command.hpp"
#include "operations/backup/concat.hpp"

namespace paxledger::backup {

bool exceeds_cluster_version_3(const ledger::Block& block) {
  const auto is_newer = [](std::string_view bytes) {
    const auto command = kv::parse_command(bytes);
    return !command || kv::need_of(*command).version > Version(3);
  };
  const auto commands = ledger::split_ops(block.ops.view(), block.header.op_count);
  return commands && std::ranges::any_of(*commands, is_newer);
}

Result<void> check_cluster_version(Version version) {
  if (version <= kv::kVersionMax) return {};
  return Error{
      ErrorCode::configuration,
      concat("the ledger has cluster version ", version.value(), ", and this program knows up to ",
             kv::kVersionMax.value(), "; use the newer release that wrote it")};
}

}  // namespace paxledger::backup
