// Gets values out of a block, which the index does not repeat.
//
// A block has the commands, and the index has the outcome of each: its revision, its user, and the
// branches that it took. Together they tell what a command wrote, without running it again. A
// command is parsed only when one of its changes is asked for.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/kv/changes/past.hpp"
#include "core/kv/commands/outcome.hpp"
#include "core/ledger/block.hpp"
#include "disk/history/table.hpp"

namespace paxledger::history {

// Returns the error for an index that contradicts this block.
[[nodiscard]] Error mismatch(Height height);

// Errors of all functions: damaged, if the history says something else than the block.
class OpenBlock {
 public:
  static Result<OpenBlock> open(const BlockSummary& summary, SharedBytes bytes);

  // Returns the revision before the block.
  [[nodiscard]] Revision before() const { return before_; }
  [[nodiscard]] SharedBytes ops() const { return bytes_.slice(ledger::kHeaderBytes); }
  // The size grows as commands are parsed.
  [[nodiscard]] std::size_t memory_bytes() const { return memory_bytes_; }

  struct Described {
    kv::PastChange change;
    std::uint16_t order = 0;  // as in kv::WatchedChange
  };
  // Completes a change of this block with its value, lease, time and user.
  Result<Described> describe(const KeyChange& change);

 private:
  // A put or a delete of one key.
  struct Write {
    std::string key;
    std::uint16_t order = 0;
    std::optional<std::string_view> value;  // nothing: a delete
    LeaseId lease;
    // Only a mirror names these two. After a gap, they do not follow from the replaced entry.
    Revision created;
    std::uint64_t version = 0;
  };
  // A command that took a revision.
  struct Command {
    std::string_view bytes;
    kv::Outcome outcome;
    // read() fills in the members below.
    bool is_read = false;
    bool expires = false;
    std::vector<Write> writes;                                           // by keys, then by orders
    std::vector<std::pair<kv::KeyRange, std::uint16_t>> deleted_ranges;  // with their orders
  };

  [[nodiscard]] bool read(Command& command);

  Height height_;
  Timestamp time_;
  Revision before_;
  SharedBytes bytes_;
  std::vector<Command> commands_;
  std::size_t memory_bytes_ = 0;
};

}  // namespace paxledger::history
