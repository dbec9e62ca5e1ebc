#include "servers/node/service/old_clients.hpp"

#include "core/kv/commands/command.hpp"
#include "core/kv/topics_as_keys/conversion.hpp"
#include "core/kv/topics_as_keys/old_uses.hpp"

namespace paxledger::node {
namespace {

std::string client_of(std::string_view role, std::string_view topic) {
  return topic.empty() ? "" : std::string(role) + " \"" + printable(topic) + "\"";
}

std::string reader_of(std::string_view topic) {
  return client_of("a reader of", topic);
}

std::string member_of(std::string_view group_prefix) {
  return client_of("a member of the group", kv::group_of(group_prefix)) +
         client_of(" of", kv::topic_of(group_prefix));
}

std::string sender_of_command(std::string_view bytes) {
  const auto command = kv::parse_command(bytes);
  if (!command) return {};
  if (const auto* const take = command->as<kv::TakeKeys>()) return member_of(take->prefix);
  if (const auto* const publish = command->as<kv::Publish>()) {
    ByteReader messages(publish->list());
    return client_of("a publisher to", kv::topic_of(kv::read_publication(messages).topic));
  }
  return reader_of(kv::as_keys::topic_read_by(command->operation));
}

std::string sender_of_watch(const wire::WatchRequest& watch, const kv::StateMachine& state) {
  const kv::KeyRange& range = watch.query.range;
  if (watch.knows_runs) return {};
  if (watch.is_turn) return member_of(range.from);
  const std::string_view topic = kv::as_keys::topic_of_messages(kv::Keys::of(range));
  if (!topic.empty()) return reader_of(topic);
  return client_of("a watch or a subscriber of a prefix with",
                   kv::as_keys::topic_within(range, state.topic_index()));
}

}  // namespace

std::string OldClients::recognize(const wire::ClientRequest& request,
                                  const kv::StateMachine& state) {
  if (state.mirroring() != kv::Mirroring::off) return {};
  if (const auto* const execute = std::get_if<wire::ExecuteRequest>(&request))
    return sender_of_command(execute->command.view());
  if (const auto* const watch = std::get_if<wire::WatchRequest>(&request))
    return sender_of_watch(*watch, state);
  if (const auto* const view = std::get_if<wire::ViewRequest>(&request))
    return reader_of(kv::as_keys::topic_read_by(kv::Transaction{view->transaction.view()}));
  if (const auto* const get = std::get_if<wire::GetRequest>(&request))
    return reader_of(kv::as_keys::topic_of_messages({get->key.view()}));
  if (const auto* const scan = std::get_if<wire::ScanRequest>(&request))
    return reader_of(kv::as_keys::topic_of_messages({scan->prefix.view()}));
  return {};
}

void OldClients::note(std::string name, Instant now) {
  any_counts_until_ = now + kCountsFor;
  std::erase_if(counts_until_, [now](const auto& each) { return each.second <= now; });
  if (counts_until_.size() < kNamesMax || counts_until_.contains(name))
    counts_until_[std::move(name)] = any_counts_until_;
}

bool OldClients::holds_version(const kv::StateMachine& state, Instant now) const {
  if (state.version() >= kv::kRunsVersion || now < ignores_until_) return false;
  return now < any_counts_until_ || (now < listens_until_ && state.may_have_topics());
}

TopicUpgrade OldClients::upgrade(const kv::StateMachine& state, Instant now) const {
  using Stage = TopicUpgrade::Stage;
  if (state.find(kv::kConversionKey)) return {Stage::converting};
  if (!holds_version(state, now)) return {};
  TopicUpgrade upgrade{now < any_counts_until_ ? Stage::held : Stage::listening};
  for (const auto& [name, until] : counts_until_) {
    if (now < until) upgrade.old_clients.push_back(name);
  }
  return upgrade;
}

Result<void> check_old_watch(const kv::ChangePage& page, const kv::StateMachine& state) {
  if (state.version() < kv::kRunsVersion || state.mirroring() != kv::Mirroring::off) return {};
  const std::string_view topic = kv::as_keys::topic_published_in(page);
  if (topic.empty()) return {};
  return kv::as_keys::too_old_for(topic);
}

}  // namespace paxledger::node
