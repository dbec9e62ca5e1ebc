// Checks the files of the history for `paxledger verify`. No hash of the chain covers them, so it
// also computes a digest, to compare with other nodes or with what follows from the blocks.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "disk/history/past_keys.hpp"

namespace paxledger::history {

// Continues `digest` with all that the table says about the blocks `first` … `last`. The result
// does not depend on where tables end.
void add_to_digest(Digest& digest, const Table& table, Height first, Height last);

// In both audits, advance() works for one turn (reader.hpp), and returns whether the audit is done.
// A wrong file is listed in `problems`, and is not an error. Errors: io, pruned.

// Checks that each segment has exactly the bytes that its content would be written as.
class SegmentAudit {
 public:
  SegmentAudit(Height first, Height last) : next_(first), last_(last) {}
  Result<bool> advance(Reader& reader);

  Digest digest;
  std::vector<std::string> problems;

 private:
  Height next_;
  Height last_;
};

// Each entry of the base that is still current must equal the present one.
class BaseAudit {
 public:
  explicit BaseAudit(State present) : present_(std::move(present)) {}
  bool advance(Reader& reader);

  std::vector<std::string> problems;

 private:
  State present_;
  std::size_t next_page_ = 0;
};

}  // namespace paxledger::history
