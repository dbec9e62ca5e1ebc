#include "core/kv/runs/message_loader.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "core/kv/topics/carry.hpp"
#include "core/kv/topics/commands.hpp"
#include "core/kv/topics_as_keys/publish.hpp"

namespace paxledger::kv {

std::vector<StoredMessage> messages_in(std::string_view command) {
  std::vector<StoredMessage> messages;
  const Result<Layout> layout = read_layout(command);
  if (!layout) return messages;
  const auto add = [&messages](std::string_view list, std::string_view values) {
    for (ByteReader in(values); !in.empty();) messages.push_back({list, in.varint_sized()});
  };
  switch (layout->kind) {
    case CommandKind::append:
      for (const Section& each : Append::from(*layout).parts().sections)
        add(each.list, each.values);
      break;
    case CommandKind::carry:
    case CommandKind::convert_topic:
    case CommandKind::restore_messages:
      for (const CarriedRun& each : carried_runs_in(layout->value)) add(layout->key, each.values);
      break;
    case CommandKind::publish:
      for (ByteReader in(Publish::from(*layout).list()); !in.empty();) {
        const Publication each = read_publication(in);
        messages.push_back({each.topic, each.value});
      }
      break;
    case CommandKind::tend_topic:
      for (const std::string_view value : TendTopic::from(*layout).messages())
        messages.push_back({layout->key, value});
      break;
    default:
      break;
  }
  return messages;
}

Result<void> MessageLoader::open(Height height) {
  ASSIGN_OR_RETURN(ops, read_(height));
  ops_ = std::move(ops);
  read_bytes_ += ops_.size();
  height_ = height;
  command_ = SIZE_MAX;
  commands_.clear();
  for (ByteReader in(ops_.view()); !in.empty();) commands_.push_back(in.sized());
  return {};
}

Result<std::span<const StoredMessage>> MessageLoader::load(std::string_view list, const Run& run) {
  if (!has_open(run.at.height)) RETURN_IF_ERROR(open(run.at.height));
  if (std::exchange(command_, run.at.command) != run.at.command)
    messages_ = messages_in(command_ < commands_.size() ? commands_[command_] : "");
  if (std::uint64_t{run.at.index} + run.count <= messages_.size()) {
    const auto found = std::span<const StoredMessage>(messages_).subspan(run.at.index, run.count);
    // The messages of a section share the bytes of their list's name.
    const auto is_of_list = [&](const StoredMessage& each) {
      return each.list.data() == found.front().list.data() || each.list == list;
    };
    if (found.front().list == list && std::ranges::all_of(found, is_of_list)) return found;
  }
  return Error{ErrorCode::damaged, "block " + std::to_string(run.at.height.value()) +
                                       " does not have message " +
                                       std::to_string(run.first.value()) + " of the topic \"" +
                                       printable(topic_of(list)) + "\""};
}

}  // namespace paxledger::kv
