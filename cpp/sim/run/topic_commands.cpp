#include "sim/run/topic_commands.hpp"

namespace paxledger::sim {

std::string TopicCommands::encode(const std::vector<kv::Publication>& messages) const {
  if (has_runs_) {
    kv::AppendWriter writer;
    for (const kv::Publication& message : messages) writer.add(message);
    return writer.encode();
  }
  std::string list;
  for (const kv::Publication& message : messages) kv::append_publication(list, message);
  return list;
}

kv::Operation TopicCommands::publish(std::string_view body) const {
  if (has_runs_) return kv::Append{body};
  return kv::Publish{body, 0};
}

kv::Operation TopicCommands::take(std::string_view group, std::string_view request) const {
  if (has_runs_) return kv::Take{{group, request}};
  return kv::TakeKeys{{group, request}};
}

kv::Take::Taken TopicCommands::taken(const kv::CommandResult& result) const {
  if (has_runs_) return kv::Take::Taken::of(result.value.view());
  const auto old = kv::TakeKeys::Taken::of(result.value.view());
  kv::Take::Taken taken{old.is_held_back, old.is_suspect, old.has_more};
  for (const auto& [number, attempt, value] : old.messages)
    taken.given.push_back({{number, number}, attempt});
  return taken;
}

}  // namespace paxledger::sim
