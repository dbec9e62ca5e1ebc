// user accounts: shows whom the etcd fronts of each user let in, and ends the lock of a new user's
// front (core/kv/commands/front_lock.hpp).
#pragma once

#include <optional>
#include <string>

#include "tools/cli/connection.hpp"

namespace paxledger::cli {

// Users are named by their names, or by their ids in the list.
struct AccountsArguments {
  std::optional<std::string> user;
  std::optional<std::string> adopt;
  bool open = false;
  bool drop = false;
  bool confirmed = false;
};

[[nodiscard]] Result<ExitCode> user_accounts(const CommonOptions& options, Connection& connection,
                                             const AccountsArguments& arguments);

}  // namespace paxledger::cli
