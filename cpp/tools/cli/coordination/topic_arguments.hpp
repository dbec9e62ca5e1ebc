// What the commands for topics share.
#pragma once

#include "base/text.hpp"
#include "base/try.hpp"
#include "client/bus/member.hpp"
#include "tools/cli/commands.hpp"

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

[[nodiscard]] inline std::string missing_topic_text(const std::string& name) {
  return "there is no topic " + shorten(name) + "; `paxledger topic` lists all";
}

// Errors: not_found, and those of a read.
[[nodiscard]] inline Result<kv::TopicStatus> find_topic(client::Client& client,
                                                        const std::string& name,
                                                        const client::CallOptions& call = {}) {
  const auto list = [&](const auto& done) {
    client::list_topics(client, kv::TopicKeys(name).prefix, call, done);
  };
  ASSIGN_OR_RETURN(page, client::await<Result<kv::TopicPage>>(list));
  if (page.topics.empty()) {
    return Error{ErrorCode::not_found, missing_topic_text(name)};
  }
  return std::move(page.topics.front());
}

// Adds --group, which it returns, --new and --ttl.
inline Option& add_member_options(Command& command, TopicArguments& arguments) {
  Option& group = command.option("--group", arguments.group,
                                 "A consumer group: its members share the messages, and resume");
  command.option("--new", arguments.member.skips_old,
                 "Leave out the present messages; for a group, only when it is new");
  add_ttl(command, "--ttl", arguments.member.ttl_ms,
          "How long after a crash another reader gets the message");
  return group;
}

}  // namespace paxledger::cli
