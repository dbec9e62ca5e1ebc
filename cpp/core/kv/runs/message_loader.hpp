// Gets the bytes of runs out of their blocks.
#pragma once

#include <functional>
#include <span>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "core/kv/runs/run.hpp"

namespace paxledger::kv {

// A message as a command stores it. Does not own its bytes.
struct StoredMessage {
  std::string_view list;  // the name of its run list
  std::string_view value;
};

// Returns all messages of an encoded command, by their Location::index. Other kinds have none.
[[nodiscard]] std::vector<StoredMessage> messages_in(std::string_view command);

// It remembers the last block and the last command, so ask for runs in the order of the ledger.
class MessageLoader {
 public:
  // Returns the ops section of a block (core/ledger/block.hpp).
  using ReadOps = std::function<Result<SharedBytes>(Height)>;

  explicit MessageLoader(ReadOps read) : read_(std::move(read)) {}

  // Returns one message for each number of the run. The span is valid until the next call, and the
  // values point into ops(). Errors: those of ReadOps; damaged, if the command there has no such
  // messages for this list.
  [[nodiscard]] Result<std::span<const StoredMessage>> load(std::string_view list, const Run& run);

  [[nodiscard]] const SharedBytes& ops() const { return ops_; }
  // Tells whether a run of this block needs no further read.
  [[nodiscard]] bool has_open(Height height) const { return height == height_; }
  // The bytes of all blocks that it has read.
  [[nodiscard]] std::uint64_t read_bytes() const { return read_bytes_; }

 private:
  Result<void> open(Height height);

  ReadOps read_;
  std::uint64_t read_bytes_ = 0;
  Height height_;  // of the open block, or 0
  SharedBytes ops_;
  std::vector<std::string_view> commands_;
  std::size_t command_ = SIZE_MAX;  // whose messages these are
  std::vector<StoredMessage> messages_;
};

}  // namespace paxledger::kv
