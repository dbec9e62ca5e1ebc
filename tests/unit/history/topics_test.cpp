// The history finds what the commands for topics wrote, although their blocks do not name it.
#include "core/kv/topics/commands.hpp"
#include "unit/history/history_node.hpp"

namespace paxledger::history {
namespace {

// The topic's name is a key of RandomLedger, whose ranges therefore read and delete parts of it.
std::string random_topic_command(RandomLedger& ledger, Sequence sequence) {
  Prng& prng = ledger.prng;
  const kv::StateMachine& store = ledger.state.store();
  const kv::GroupKeys group(kv::TopicKeys("a"), prng.chance(1, 3) ? "g" : "h");
  const auto encode = [&](const kv::Operation& operation) {
    return kv::encode_command({operation, SessionId(1), sequence});
  };
  const auto maybe = [&](std::uint64_t number) { return prng.chance(1, 3) ? number : 0; };
  for (const LeaseId due : store.leases().due(store.time())) {
    if (const auto tend =
            kv::TendTopic::command_for(store.tree(), store.leases(), due, store.time()))
      return std::string(tend->view());
  }
  std::string body;
  const std::uint64_t what = prng.below(10);
  if (what < 3) {
    kv::AppendWriter messages;
    for (std::uint64_t count = prng.between(1, 4); count > 0; --count) {
      const std::uint64_t id_ms = maybe(100);
      messages.add({group.topic.prefix, std::string(prng.below(3), 'm'), maybe(50),
                    id_ms == 0 ? "" : "id", id_ms});
    }
    body = messages.encode(prng.chance(1, 2) ? ledger.transaction(true) : "");
    if (!kv::Append{body}.check()) body = messages.encode();
    return encode(kv::Append{body});
  }
  if (what < 6)
    return encode(kv::Take{{group.prefix, kv::Take::Request{ledger.lease(), 3, 2}.encode()}});
  if (what < 9) {
    for (kv::NumberedWalk held(store.tree(), group.held_prefix()); held; held.advance()) {
      const auto verdict = static_cast<kv::Settlement::Verdict>(prng.between(1, 5));
      kv::Settlement{verdict, held.number, held.entry.created, held.entry.lease, maybe(50), "\"\""}
          .append_to(body);
    }
    return encode(kv::Settle{{group.prefix, body}, LeaseId(maybe(ledger.lease().value()))});
  }
  kv::EditTopic::Edit edit{static_cast<kv::EditTopic::Action>(prng.between(1, 9)), maybe(2),
                           maybe(300)};
  if (edit.action == kv::EditTopic::Action::grant) edit.first = 200;
  if (edit.action == kv::EditTopic::Action::purge) edit.second = UINT64_MAX;
  return encode(kv::EditTopic{
      {edit.action < kv::EditTopic::Action::retain ? group.prefix : group.topic.prefix,
       edit.encode()}});
}

TEST(History, HasTheChangesOfTopics) {
  for (std::uint64_t seed = 1; seed <= 30 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    HistoryNode node(seed);
    node.ledger.further_command = random_topic_command;
    for (int round = 0; round < 3; ++round) {
      node.grow(30);
      node.take_snapshot();
      node.check();
    }
  }
}

}  // namespace
}  // namespace paxledger::history
