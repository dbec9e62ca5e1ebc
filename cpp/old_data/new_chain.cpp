#include "old_data/new_chain.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/try.hpp"
#include "core/engine/membership/membership_change.hpp"
#include "core/engine/state/applied_state.hpp"
#include "core/kv/user.hpp"

namespace paxledger::old_data {
namespace {

constexpr std::size_t kNewBlockBytes = std::size_t{64} << 10;  // or a single command

// Collects commands into blocks, and applies them. After an error it does nothing.
class ChainWriter {
 public:
  ChainWriter(ClusterId cluster, Timestamp time, const storage::BlockConsumer& consume)
      : state(cluster), time_(time), consume_(&consume) {}

  void begin(const std::vector<NodeId>& nodes) {
    add_encoded(engine::encode_change(paxos::Membership(nodes)));
    flush();
    add_encoded(SharedBytes(
        kv::encode_command({kv::OpenSession{kv::kSessionMillisecondsMin}, SessionId(1)})));
    flush();
  }

  void put(std::string_view key, std::string_view value, Revision revision) {
    if (revision != revision_.next()) {
      add(kv::RaiseRevision{Revision(revision.value() - 1)});
    }
    add(kv::Put{key, value});
    revision_ = revision;
  }

  void end() {
    add(kv::CloseSession{});
    flush();
  }

  engine::AppliedState state;
  Result<void> status;

 private:
  void add(const kv::Operation& operation) {
    kv::Command command{operation, state.store().last_session()};
    command.acknowledged = sequence_;
    command.sequence = sequence_ = sequence_.next();
    add_encoded(SharedBytes(kv::encode_command(command)));
  }

  void add_encoded(SharedBytes command) {
    if (bytes_ + command.size() > kNewBlockBytes) flush();
    bytes_ += command.size();
    commands_.push_back(std::move(command));
  }

  Result<void> apply_commands() {
    ASSIGN_OR_RETURN(batch, engine::decode_batch(engine::encode_batch({time_}, 0, commands_)));
    return (*consume_)(state.apply_batch(batch).block);
  }

  void flush() {
    if (status && !commands_.empty()) status = apply_commands();
    commands_.clear();
    bytes_ = 0;
  }

  Timestamp time_;
  const storage::BlockConsumer* consume_;
  std::vector<SharedBytes> commands_;
  std::size_t bytes_ = 0;
  Sequence sequence_;
  Revision revision_;
};

}  // namespace

Result<std::string> rename_reserved_keys(OldEntries& entries) {
  const auto first_with = [&](std::string_view prefix) {
    const auto found = entries.lower_bound(prefix);
    return found != entries.end() && found->first.starts_with(prefix) ? found : entries.end();
  };
  if (first_with(kv::kSystemPrefix) == entries.end()) return std::string();
  std::string prefix(kv::kSystemPrefix);
  for (const char last : std::string_view("_-.+=:0123456789")) {
    prefix.back() = last;
    if (first_with(prefix) != entries.end()) continue;
    for (auto each = first_with(kv::kSystemPrefix); each != entries.end();
         each = first_with(kv::kSystemPrefix)) {
      auto entry = entries.extract(each);
      entry.key().replace(0, prefix.size(), prefix);
      entries.insert(std::move(entry));
    }
    return prefix;
  }
  return Error{ErrorCode::bad_request,
               "keys begin with \\xffpaxledger/, which is reserved, and with every prefix that "
               "could replace it; rename them with the old release"};
}

Result<void> make_new_chain(ClusterId cluster, const std::vector<NodeId>& nodes,
                            const OldState& old, const OldHead& head,
                            const storage::BlockConsumer& consume) {
  std::vector<const OldEntries::value_type*> in_order;
  in_order.reserve(old.entries.size());
  for (const auto& entry : old.entries) in_order.push_back(&entry);
  std::sort(in_order.begin(), in_order.end(),
            [](const auto* a, const auto* b) { return a->second.revision < b->second.revision; });
  ChainWriter chain(cluster, head.timestamp, consume);
  chain.begin(nodes);
  for (const auto* each : in_order) {
    chain.put(each->first, each->second.value, each->second.revision);
  }
  chain.put(kOldHeadKey,
            fmt::format("paxledger/checkpoint/1 {:016x} {} {}", cluster.value(),
                        head.height.value(), head.hash.hex()),
            old.revision.next());
  chain.end();
  if (!chain.status) return chain.status;

  const kv::StateMachine& store = chain.state.store();
  for (const auto& [key, entry] : old.entries) {
    const auto found = store.find(key);
    if (found && found->value == entry.value && found->revision == entry.revision) continue;
    return Error{ErrorCode::damaged, "the new chain does not keep the key " + printable(key)};
  }
  if (store.key_count() == old.entries.size() + 1 && store.revision() == old.revision.next()) {
    return {};
  }
  return Error{ErrorCode::damaged, "the new chain does not keep the revision"};
}

}  // namespace paxledger::old_data
