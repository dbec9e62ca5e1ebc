// The parser of commands, and all code that trusts a parsed one. The effect of a command is
// compared with the simulator's model.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/invariant.hpp"
#include "core/kv/state_machine.hpp"
#include "core/kv/transactions/transaction_results.hpp"
#include "fuzz/samples.hpp"
#include "sim/checks/model_topics.hpp"

namespace paxledger::fuzz {
namespace {

void check_command(std::string bytes) {
  if (!kv::parse_command(bytes)) return;
  invariant(kv::encode_command(*kv::parse_command(bytes)) == bytes, "a command has one encoding");
  (void)kv::text_of(
      *kv::parse_command(bytes), [](std::string_view part) { return printable(part); }, 3);
  (void)kv::fields_of(*kv::parse_command(bytes));
  if (kv::sender_of(kv::parse_command(bytes)->operation) != kv::Sender::writer) return;

  kv::StateMachine machine;
  sim::Model model;
  machine.apply({kv::OpenSession{60'000}, SessionId(9)});
  machine.apply({kv::RaiseVersion{kv::kVersionMax}, SessionId(9)});
  Sequence sequence;
  for (const char* const key : {"a", "ab", "b", "\x01", "\xff"}) {
    const kv::Command put{kv::Put{key, "v"}, SessionId(1), sequence = sequence.next()};
    machine.apply(put);
    model.run(kv::encode_command(put));
  }
  kv::set_session(bytes, SessionId(1), sequence.next(), {});
  const kv::Command command = *kv::parse_command(bytes);
  const kv::Effect effect = machine.apply(command);
  // The model does not check the generation of a read.
  if (!command.via.empty()) return;
  const auto [code, revision, value, reason] = effect.result;
  const sim::Model::Answer expected = sim::run_or_adopt(model, bytes, effect, machine);
  invariant(code == expected.code && revision.value() == expected.revision, "the model agrees");
  if (code != ErrorCode::ok) return;
  invariant(value.view() == expected.value, "the model reads the same");
  if (const auto* const transaction = command.as<kv::Transaction>()) {
    invariant(kv::decode_results(transaction->body, value.view()).ok(), "results can be read");
  }
}

// Random bytes rarely have lengths that fit. So they are also tried as the lists of a transaction.
void check_as_transaction(std::string_view bytes) {
  const std::size_t middle = std::min(bytes.find('|'), bytes.size());
  std::string body;
  append_sized(body, bytes.substr(std::min(middle + 1, bytes.size())));
  append_sized(body, bytes.substr(0, middle));
  append_sized(body, "");
  check_command(kv::encode_command({kv::Transaction{body, true}, SessionId(1), Sequence(1)}));
}

// And as the bodies of the commands for topics and of adoption.
void check_as_topic_command(std::string_view bytes) {
  constexpr std::string_view kGroup = "t#topic/group/g#";
  std::string list;
  append_sized(list, "t#topic/");
  list += bytes;
  for (const kv::Operation& operation : std::initializer_list<kv::Operation>{
           kv::AdoptKeys{Revision(2), bytes}, kv::AdoptLeases{bytes},
           kv::MirrorRevision{Revision(2), bytes}, kv::FollowEtcd{bytes},
           kv::ReportProgress{1, bytes}, kv::Publish{list, 0}, kv::Append{bytes},
           kv::Take{{kGroup, bytes}}, kv::Settle{{kGroup, bytes}}, kv::EditTopic{{kGroup, bytes}},
           kv::EditTopic{{"t#topic/", bytes}}}) {
    check_command(kv::encode_command({operation, SessionId(1), Sequence(1)}));
  }
  kv::visit_puts(bytes, [](const kv::KeyAccess&) {});
  (void)kv::decode_topic_page(bytes, true);
}

bool fuzz_command(std::string_view input) {
  check_command(std::string(input));
  check_as_transaction(input);
  check_as_topic_command(input);
  return kv::parse_command(input).ok();
}

Seeds command_seeds() {
  Seeds seeds;
  for (const char* const cluster : {"85e0529/killed", "85e0529/etcd", "85e0529/timers"}) {
    const Seeds commands = sample_commands(cluster);
    seeds.insert(seeds.end(), commands.begin(), commands.end());
  }
  return seeds;
}

// The input is a client's transaction with its length, and then the results that a node answers.
bool fuzz_transaction_results(std::string_view input) {
  ByteReader in(input);
  const std::string_view transaction = in.sized();
  if (!kv::check_transaction(transaction)) return false;
  const auto decoded = kv::decode_results(transaction, in.rest());
  if (!decoded) return false;
  for (const kv::StepResult& result : decoded->results) (void)result.decode_entries();
  return true;
}

Seeds transaction_result_seeds() {
  kv::StateMachine machine;
  Seeds seeds;
  for (const std::string& bytes : sample_commands("85e0529/killed")) {
    const kv::Command command = *kv::parse_command(bytes);
    const kv::CommandResult result = machine.apply(command).result;
    const auto* const transaction = command.as<kv::Transaction>();
    if (transaction == nullptr || result.code != ErrorCode::ok) continue;
    std::string& seed = seeds.emplace_back();
    append_sized(seed, transaction->body);
    seed += result.value.view();
  }
  return seeds;
}

}  // namespace

Targets command_targets() {
  return {{"command", fuzz_command, command_seeds},
          {"transaction_results", fuzz_transaction_results, transaction_result_seeds}};
}

}  // namespace paxledger::fuzz
