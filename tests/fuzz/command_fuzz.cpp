// A libFuzzer target for the parser of commands, and for all that trusts a parsed one.
// scripts/fuzz builds and runs it.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/invariant.hpp"
#include "kv/state_machine.hpp"
#include "kv/transactions/transaction_results.hpp"
#include "sim/checks/model_topics.hpp"

namespace paxledger {
namespace {

void check(std::string bytes) {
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
  check(kv::encode_command({kv::Transaction{body, true}, SessionId(1), Sequence(1)}));
}

// And as the bodies of the commands for topics and of adoption.
void check_as_topic_command(std::string_view bytes) {
  constexpr std::string_view kGroup = "t#topic/group/g#";
  std::string list;
  append_sized(list, "t#topic/");
  list += bytes;
  for (const kv::Operation& operation : std::initializer_list<kv::Operation>{
           kv::AdoptKeys{Revision(2), bytes}, kv::AdoptLeases{bytes}, kv::Publish{list, 0},
           kv::Take{{kGroup, bytes}}, kv::Settle{{kGroup, bytes}}, kv::EditTopic{{kGroup, bytes}},
           kv::EditTopic{{"t#topic/", bytes}}}) {
    check(kv::encode_command({operation, SessionId(1), Sequence(1)}));
  }
  kv::visit_puts(bytes, [](const kv::KeyAccess&) {});
  (void)kv::decode_topic_page(bytes);
}

}  // namespace
}  // namespace paxledger

// NOLINTNEXTLINE(readability-identifier-naming): the name is libFuzzer's
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  paxledger::check(bytes);
  paxledger::check_as_transaction(bytes);
  paxledger::check_as_topic_command(bytes);
  return 0;
}
