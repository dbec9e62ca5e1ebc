#include "core/engine/membership/topic_gate.hpp"

#include "core/kv/runs/run_list.hpp"
#include "core/kv/topics_as_keys/conversion.hpp"
#include "core/kv/topics_as_keys/old_uses.hpp"

namespace paxledger::engine {
namespace {

bool has_runs(const kv::StateMachine& store) {
  return store.version() >= kv::kRunsVersion && store.mirroring() == kv::Mirroring::off;
}

// T1.
Result<void> check_converted(std::string_view topic, const kv::StateMachine& store) {
  if (!kv::is_converting(store.tree(), kv::TopicKeys(topic).prefix)) return {};
  return Error{ErrorCode::overloaded,
               "the topic \"" + printable(topic) +
                   "\" is being converted to cluster version 6; try again in a moment"};
}

bool waits_for_conversion(const kv::Command& command) {
  return command.as<kv::Append>() != nullptr || command.as<kv::Publish>() != nullptr ||
         command.as<kv::Take>() != nullptr || command.as<kv::EditTopic>() != nullptr ||
         command.as<kv::RestoreMessages>() != nullptr;
}

// Precondition: the key is one of `topic`.
Result<void> check_topic_access(const kv::Command& command, const kv::KeyAccess& access,
                                std::string_view topic, const kv::StateMachine& store) {
  using Kind = kv::KeyAccess::Kind;
  const bool copies_etcd =
      command.as<kv::AdoptKeys>() != nullptr || command.as<kv::MirrorRevision>() != nullptr;
  if (access.kind == Kind::put && !copies_etcd && kv::is_reserved_for_messages(access.key)) {  // T2
    return Error{ErrorCode::bad_request,
                 "invalid key \"" + printable(access.key) +
                     "\": it is reserved for the messages of a topic; publish a message instead"};
  }
  const bool reads_messages =
      access.kind == Kind::read && !kv::as_keys::topic_of_messages(access.keys()).empty();
  if (reads_messages || command.as<kv::TakeKeys>() != nullptr)  // T3
    return kv::as_keys::too_old_for(topic);
  return waits_for_conversion(command) ? check_converted(topic, store) : Result<void>();
}

// Returns the topic whose keys `message/` the read asks for, or "".
std::string_view topic_read_as_keys(const ClientRead& read) {
  using kv::as_keys::topic_of_messages;
  if (const auto* const lookup = std::get_if<Lookup>(&read.what))
    return topic_of_messages({lookup->key.view()});
  if (const auto* const scan = std::get_if<Scan>(&read.what))
    return topic_of_messages({scan->prefix.view()});
  if (const auto* const poll = std::get_if<Poll>(&read.what))
    return topic_of_messages(kv::Keys::of(poll->query.range));
  const auto* const view = std::get_if<View>(&read.what);
  if (view == nullptr || view->is_for_history) return {};
  return kv::as_keys::topic_read_by(kv::Transaction{view->transaction.view()});
}

}  // namespace

Result<void> check_topic_use(const kv::Command& command, const kv::StateMachine& store) {
  Result<void> allowed;
  if (!has_runs(store)) return allowed;
  kv::for_each_access(command.operation, [&](const kv::KeyAccess& access) {
    const std::string_view topic = kv::topic_of(access.key);
    if (!topic.empty() && allowed) allowed = check_topic_access(command, access, topic, store);
  });
  return allowed;
}

Result<void> check_topic_use(const ClientRead& read, const kv::StateMachine& store) {
  if (!has_runs(store)) return {};
  // The conversion would not wake a member that waits.
  if (const auto* const poll = std::get_if<Poll>(&read.what); poll != nullptr && poll->is_turn)
    return check_converted(kv::topic_of(poll->query.range.from), store);
  const std::string_view topic = topic_read_as_keys(read);
  if (topic.empty()) return {};
  return kv::as_keys::too_old_for(topic);
}

Result<void> check_topic_use(const Prove& prove, const kv::Tree& tree) {
  if (prove.knows_runs) return {};
  const kv::KeyRange runs = prove.range.intersection(kv::KeyRange::of_prefix(kv::kRunsPrefix));
  if (runs.is_empty() || !tree.walk(runs).next()) return {};
  return Error{ErrorCode::bad_request,
               "since cluster version 6, the state lacks the bytes of messages, and so would this "
               "backup; upgrade this client to Paxledger 0.7.0 or later",
               Reason::client_too_old};
}

}  // namespace paxledger::engine
