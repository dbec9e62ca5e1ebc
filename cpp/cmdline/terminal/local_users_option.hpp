// The option --local-users of the programs that listen on loopback.
#pragma once

#include <string>
#include <vector>

#include "cmdline/arguments/command.hpp"
#include "network/net/sockets/local_users.hpp"

namespace paxledger::terminal {

inline arguments::Option& add_local_users_option(arguments::Command& command,
                                                 std::vector<std::string>& words) {
  return command
      .option("--local-users", words,
              "Who may connect on loopback, besides you and root: names, numbers, or all")
      .comma_separated()
      .shown_as("USER,...");
}

// Returns the users of the option, or without it those of the file. Errors: configuration.
[[nodiscard]] inline Result<net::LocalUsers> chosen_local_users(
    const std::vector<std::string>& words, const net::LocalUsers& of_file = {}) {
  if (words.empty()) return of_file;
  Result<net::LocalUsers> users = net::LocalUsers::parse(words);
  if (users) return users;
  return Error{ErrorCode::configuration, "--local-users: " + users.error().message};
}

}  // namespace paxledger::terminal
