// Finds what the commands of one block wrote.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "history/table.hpp"
#include "kv/changes/past.hpp"
#include "kv/commands/outcome.hpp"

namespace paxledger::history {

[[nodiscard]] Error mismatch(Height height);

// Errors of all functions: damaged, if the history says something else than the block.
class OpenBlock {
 public:
  static Result<OpenBlock> open(const BlockSummary& summary, SharedBytes bytes);

  // The revision before the block.
  [[nodiscard]] Revision before() const { return before_; }
  // Grows as commands are read.
  [[nodiscard]] std::size_t memory_bytes() const { return memory_bytes_; }

  struct Described {
    kv::PastChange change;
    std::uint16_t order = 0;  // as in kv::WatchedChange
  };
  Result<Described> describe(const KeyChange& change);

 private:
  // A put or a delete of one key.
  struct Write {
    std::string key;
    std::uint16_t order = 0;
    std::optional<std::string_view> value;  // nothing: a delete
    LeaseId lease;
  };
  // A command that took a revision.
  struct Command {
    std::string_view bytes;
    kv::Outcome outcome;
    // Once it was read.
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
