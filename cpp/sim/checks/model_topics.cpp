#include "sim/checks/model_topics.hpp"

#include <algorithm>

#include "core/kv/state_keys.hpp"

namespace paxledger::sim {

Model::Answer run_or_adopt(Model& model, std::string_view command, const kv::Effect& effect,
                           const kv::StateMachine& store) {
  model.set_sender(effect.owner);
  const kv::CommandKind kind = kv::read_layout(command)->kind;
  const bool is_of_topics =
      (kind >= kv::CommandKind::publish && kind <= kv::CommandKind::tend_topic) ||
      (kind >= kv::CommandKind::append && kind <= kv::CommandKind::restore_messages);
  if (effect.repeated || kind == kv::CommandKind::mirror_revision ||
      !(is_of_topics || std::ranges::any_of(effect.changes, &kv::Change::is_computed)))
    return model.run(command);

  const auto& [code, revision, value, reason] = effect.result;
  Model::Adopted adopted{
      {code, revision.value(), std::string(code == ErrorCode::ok ? value.view() : "")},
      store.revision().value(),
      store.leases().last().value()};
  for (const kv::Change& change : effect.changes) {
    const bool is_put = change.after.get() != nullptr;
    const kv::Tree keys(is_put ? change.after : change.before);
    for (auto cursor = keys.seek({}); const auto entry = cursor.next();) {
      const std::string key(entry->key);
      invariant(adopted.orders.emplace(key, change.order).second, "a command changes a key once");
      if (is_put)
        adopted.puts[key] = {.value = std::string(entry->value), .lease = entry->lease.value()};
    }
  }
  for (auto cursor = store.tree().walk(kv::KeyRange::of_prefix(kv::kLeasePrefix));
       const auto entry = cursor.next();) {
    const kv::Lease lease = kv::parse_lease(entry->value).value_or(kv::Lease());
    adopted.leases[kv::number_of(entry->key)] = {lease.ttl_ms * 1000, lease.deadline.value(),
                                                 lease.is_of_one_key, lease.owner};
  }
  return model.adopt(command, adopted);
}

}  // namespace paxledger::sim
