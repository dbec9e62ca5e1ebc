// What a trace shows of a message, a block or a record. Real nodes and the simulator both use it,
// so that their traces have the same columns.
//
// Guarantees:
//  1. The texts are those of command_text.hpp: safe to print, and without secrets.
//  2. The size of a summary is bounded, however large the message is.
//  3. The bytes of snapshots, results and repairs never appear.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "core/ledger/block.hpp"
#include "core/paxos/ballot.hpp"
#include "core/paxos/messages.hpp"
#include "core/paxos/records.hpp"

namespace paxledger::trace {

inline constexpr std::size_t kReportedMax = 8;

// The ballot and the slot that a message is about; zero where it is about none.
struct Subject {
  paxos::Ballot ballot;
  Slot slot;
};
[[nodiscard]] Subject subject_of(const paxos::Message& message);

// A value that an acceptor reports in its Promise.
struct Reported {
  Slot slot;
  paxos::Ballot ballot;  // under which it was accepted
  std::string commands;
};

struct Summary {
  paxos::Ballot ballot;            // zero: none
  Slot slot;                       // or the height of a block; zero: none
  std::string commands;            // e.g. "put alice 555-0100; delete bob"
  std::vector<Reported> reported;  // the first kReportedMax values of a Promise
  std::string note;                // what else matters, e.g. "granted"
};

[[nodiscard]] Summary summarize(const paxos::Message& message);
[[nodiscard]] Summary summarize(const ledger::Block& block);
[[nodiscard]] Summary summarize(const paxos::DurableRecord& record);

// "promise" or "accept".
[[nodiscard]] const char* name_of(const paxos::DurableRecord& record);

}  // namespace paxledger::trace
