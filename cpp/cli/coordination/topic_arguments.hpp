// What the commands for topics share.
#pragma once

#include "base/text.hpp"
#include "base/try.hpp"
#include "cli/commands.hpp"
#include "client/coordination/member.hpp"

namespace paxledger::cli {

struct TopicArguments {
  std::string name;
  std::optional<std::string> group;
  client::MemberSettings member;
};

// Checks the names of the topic and the group, and then connects.
[[nodiscard]] inline Result<Connection> connect_to_topic(const CommonOptions& options,
                                                         const TopicArguments& arguments) {
  RETURN_IF_ERROR(recipes::check_name("topic", arguments.name));
  if (arguments.group) RETURN_IF_ERROR(recipes::check_name("group", *arguments.group));
  return connect(options);
}

// Adds --group, which it returns, --new and --ttl.
inline Option& add_member_options(Command& command, TopicArguments& arguments) {
  Option& group = command.option("--group", arguments.group,
                                 "A consumer group: its members share the messages, and resume");
  command.option("--new", arguments.member.skips_old,
                 "Leave out the present messages; for a group, only when it is new");
  add_ttl(command, "--ttl", arguments.member.ttl_ms,
          "How long after a crash another member gets the message")
      .needs("--group");
  return group;
}

}  // namespace paxledger::cli
