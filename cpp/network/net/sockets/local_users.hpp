// The setting `local_users`: whom a LocalGuard admits, besides the process's own user and root.
#pragma once

#include <string>
#include <vector>

#include "base/result.hpp"

namespace paxledger::net {

struct LocalUsers {
  bool is_all = false;
  std::vector<std::string> listed;  // names and numbers, as they were typed

  // Takes `all` alone, or names and numbers. Looks no name up, because clients on other machines
  // read the same file. Errors: configuration, as "found …, expected …".
  [[nodiscard]] static Result<LocalUsers> parse(const std::vector<std::string>& words);
  // Returns what parse() takes.
  [[nodiscard]] std::vector<std::string> words() const;
};

}  // namespace paxledger::net
