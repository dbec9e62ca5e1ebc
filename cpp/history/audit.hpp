// Checks the files of the history, and sums them up for a comparison with other nodes, or with
// what follows from the blocks.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "history/past_keys.hpp"

namespace paxledger::history {

// Continues `digest` with all that the table says about the blocks `first` … `last`. The result
// does not depend on where tables end.
void add_to_digest(Digest& digest, const Table& table, Height first, Height last);

// Both work for one turn, and return whether they are done. What is wrong with a file is a problem,
// not an error. Errors: io; pruned.

// Each segment must be what would be written for its content.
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
