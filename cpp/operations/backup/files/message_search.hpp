// Finds the bytes of the messages that a state keeps, and accounts for each one that is absent.
//
// The state is the only authority on which messages there must be. Their bytes come from the signed
// messages of a backup, or from blocks. Both arrive in the order of the ledger, as the kept runs
// do, so one pass matches them. What the sources pass over is *absent*. An absent message is
// *missing*, unless it is finished: nobody waits for it then, and a plain backup leaves it out.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>

#include "core/ledger/block.hpp"
#include "operations/backup/files/kept_runs.hpp"
#include "operations/backup/files/signed_messages.hpp"

namespace paxledger::backup {

// A large message counts once, and is absent if its manifest or any part is.
struct MessageCensus {
  struct Missing {
    std::uint64_t count = 0;
    kv::NumberRange numbers;  // from the lowest to the highest
  };

  std::uint64_t found = 0;
  std::map<std::string, Missing> missing;  // by the name of the topic
  std::map<std::string, Revision>
      absent_through;  // the highest absent number, by TopicKeys::prefix
  std::set<std::string, std::less<>> absent_large;  // the keys `large/N` of absent messages

  [[nodiscard]] bool is_complete() const { return missing.empty(); }
  [[nodiscard]] std::uint64_t missing_count() const;
  // Returns a text such as `12 messages of the topic "jobs" (numbers 5 to 16)`.
  [[nodiscard]] std::string missing_text() const;
};

// Gets one value for each number of the run.
using MessageVisitor =
    std::function<Result<void>(const KeptRun&, std::span<const std::string_view> values)>;

// Errors of all functions: those of the visitor.
class MessageSearch {
 public:
  // The visitor may be empty.
  explicit MessageSearch(const kv::Tree& tree, MessageVisitor visit = {})
      : runs_(tree), visit_(std::move(visit)) {}

  Result<void> add(const SignedMessages& messages);
  Result<void> add(const ledger::Block& block);

  // Returns the lowest block that it still needs.
  [[nodiscard]] std::optional<Height> next_block() const;
  // Takes the messages of that block as absent.
  void skip_block();
  // Takes all further messages as absent. Call it once.
  [[nodiscard]] MessageCensus finish();

 private:
  void skip_to(const kv::Location& place);
  Result<void> note_found(const KeptRun& kept, std::span<const std::string_view> values);
  void note_absent(const KeptRun& kept);

  KeptRuns runs_;
  MessageVisitor visit_;
  MessageCensus census_;
  std::uint64_t passed_ = 0;  // messages, found or not
  std::uint64_t absent_ = 0;
};

}  // namespace paxledger::backup
