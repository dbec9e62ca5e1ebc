// What the commands for topics share.
#pragma once

#include "base/text.hpp"
#include "cli/commands.hpp"
#include "client/coordination/member.hpp"

namespace paxledger::cli {

struct TopicArguments {
  std::string name;
  std::optional<std::string> group;
  client::MemberSettings member;
};

// Checks the names first.
[[nodiscard]] inline Result<Connection> connect_to_topic(const CommonOptions& options,
                                                         const TopicArguments& arguments) {
  auto checked = recipes::check_name("topic", arguments.name);
  if (checked && arguments.group) checked = recipes::check_name("group", *arguments.group);
  return checked ? connect(options) : checked.error();
}

[[nodiscard]] inline CLI::Validator at_least_one() {
  return CLI::Range(std::uint64_t{1}, UINT64_MAX).description("");
}

// --group, which it returns, --new and --ttl.
inline CLI::Option* add_member_options(CLI::App& app, TopicArguments& arguments) {
  auto* group =
      app.add_option("--group", arguments.group, "Share them with its members, and resume");
  app.add_flag("--new", arguments.member.skips_old,
               "Leave out the present ones; of a group, when it is new");
  add_ttl(app, "--ttl", arguments.member.ttl_ms,
          "Another member gets a message so long after a crash")
      ->needs(group);
  return group;
}

}  // namespace paxledger::cli
