// A series of commands for topics, on a topic that has runs, ranges and a large message. No command
// may end a node, whatever a user has put into the keys of the topic.
#include <string>

#include "core/kv/runs/message_page.hpp"
#include "core/kv/runs/published.hpp"
#include "core/kv/state_machine.hpp"
#include "core/kv/topics/large_messages.hpp"
#include "fuzz/target.hpp"

namespace paxledger::fuzz {
namespace {

constexpr std::string_view kFuzzedTopic = "t#topic/";
constexpr std::string_view kFuzzedGroup = "t#topic/group/g#";

// Applies each command in a block of its own, and a tenth of a second after the one before.
class TopicLedger {
 public:
  TopicLedger() {
    machine_.apply({kv::RaiseVersion{kv::kVersionMax}, SessionId(9)});
    machine_.apply({kv::OpenSession{600'000}, SessionId(9)});
  }

  // Returns whether the command is well-formed.
  bool apply(std::string bytes) {
    const auto parsed = kv::parse_command(bytes);
    if (!parsed) return false;
    const kv::Sender sender = kv::sender_of(parsed->operation);
    if (sender == kv::Sender::writer || sender == kv::Sender::administrator)
      kv::set_session(bytes, SessionId(1), sequence_ = sequence_.next(), {});
    append_sized(blocks_.emplace_back(), bytes);
    machine_.advance_time(now_ = now_.plus(100'000), Height(blocks_.size()));
    machine_.apply(*kv::parse_command(bytes));
    return true;
  }

  void tend() {
    for (const LeaseId due : machine_.leases().due(now_)) {
      const auto command =
          kv::TendTopic::command_for(machine_.tree(), machine_.leases(), due, now_);
      const std::string ids = kv::encode_lease_ids({&due, 1});
      apply(std::string(command.value_or(kv::leader_command(kv::ExpireLeases{ids})).view()));
    }
  }

  void check() {
    (void)machine_.topics({});
    (void)kv::ready_messages(machine_.tree(), kv::GroupKeys::of(kFuzzedGroup), 10);
    kv::RunIndex loaded;
    loaded.load(machine_.tree());
    invariant(loaded.pin() == machine_.runs().pin() &&
                  loaded.totals().bytes == machine_.runs().totals().bytes,
              "the index follows the pages");
    kv::MessageLoader loader([this](Height height) -> Result<SharedBytes> {
      return SharedBytes::copy_of(blocks_.at(height.value() - 1));
    });
    for (const std::string& name : kv::run_lists_of(machine_.tree())) {
      const kv::RunList list(machine_.tree(), name);
      std::uint64_t count = 0;
      for (const kv::Run& run : list.runs_in(kv::kAllNumbers, UINT64_MAX)) {
        invariant(loader.load(name, run).ok(), "each kept message is in its block");
        count += run.count;
      }
      invariant(count == list.summary().count, "the summary counts the kept messages");
    }
  }

 private:
  kv::StateMachine machine_;
  std::vector<std::string> blocks_;
  Sequence sequence_;
  ClusterTime now_;
};

// The input is commands, each with its length.
bool fuzz_topics(std::string_view input) {
  constexpr std::size_t kCommandsMax = 64;
  TopicLedger ledger;
  bool are_well_formed = true;
  ByteReader in(input);
  for (std::size_t count = 0; !in.empty() && count < kCommandsMax; ++count) {
    are_well_formed = ledger.apply(std::string(in.sized())) && are_well_formed;
    ledger.tend();
  }
  ledger.check();
  (void)kv::decode_message_page(input);
  (void)kv::parse_published(input);
  (void)kv::Take::Taken::of(input);
  return are_well_formed && !in.failed();
}

Seeds topic_seeds() {
  using Action = kv::EditTopic::Action;
  using Verdict = kv::Settlement::Verdict;
  std::string series;
  const auto add = [&series](const kv::Operation& operation) {
    const bool is_of_leader = kv::sender_of(operation) == kv::Sender::leader;
    append_sized(series,
                 kv::encode_command({operation, SessionId(1), Sequence(is_of_leader ? 0 : 1)}));
  };
  const auto publish = [&add](const kv::Publication& message, std::size_t count) {
    kv::AppendWriter writer;
    while (writer.count() < count) writer.add(message);
    add(kv::Append{writer.encode()});
  };
  const LeaseId lease(11);
  const Revision token(11);
  publish({kFuzzedTopic, "m"}, 8);
  publish({"t#topic/part/", "part"}, 1);
  publish(
      {.topic = kFuzzedTopic, .value = kv::Manifest{4, {Revision(9)}}.encode(), .is_large = true},
      1);
  add(kv::GrantLease(600, kv::encode_lease_ids({&lease, 1})));
  add(kv::Take{{kFuzzedGroup, kv::Take::Request{lease, 8}.encode()}});
  std::string list;
  kv::Settlement{Verdict::done, Revision(2), token, lease, 0, {}, 1}.append_to(list);
  kv::Settlement{Verdict::failed, Revision(5), token, lease, 200}.append_to(list);
  add(kv::Settle{{kFuzzedGroup, list}});
  const std::string start = series;

  Seeds seeds;
  const auto end_seed = [&] {
    add(kv::Take{{kFuzzedGroup, kv::Take::Request{lease, 8}.encode()}});
    seeds.push_back(std::exchange(series, start));
  };
  kv::CarriedRunWriter runs;
  runs.add({.first = Revision(1), .ttl_ms = 100, .from = {Height(1)}}, "m");
  add(kv::Carry{{kFuzzedTopic, runs.encode()}});
  add(kv::RestoreMessages{{kFuzzedTopic, runs.encode()}});
  append_sized(series, kv::DropFinished::command_for(kv::TopicKeys("t"), kv::kAllNumbers).view());
  end_seed();
  add(kv::EditTopic{
      {kFuzzedTopic, kv::EditTopic::Edit{Action::retain_until_acked, 9, 100}.encode()}});
  publish({kFuzzedTopic, "n", 100, "id", 500}, 2);
  add(kv::EditTopic{{kFuzzedGroup, kv::EditTopic::Edit{Action::rewind, 7}.encode()}});
  add(kv::EditTopic{{kFuzzedTopic, kv::EditTopic::Edit{Action::purge, 0, 99}.encode()}});
  end_seed();
  for (const char* const key :
       {"group/g#range/", "group/g#holder/", "large/", "expiry/00000000000000000000/"})
    add(kv::Put{kv::with_number(std::string(kFuzzedTopic) + key, Revision(10)), "[3,4]"});
  add(kv::Settle{{kFuzzedGroup, {}}, lease});
  end_seed();
  return seeds;
}

}  // namespace

Targets topic_targets() {
  return {{"topics", fuzz_topics, topic_seeds}};
}

}  // namespace paxledger::fuzz
