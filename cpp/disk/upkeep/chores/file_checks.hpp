// The steps of a scrub. Each reads files past the page cache, adds what is wrong to the report, and
// marks it as a hole. None of them removes anything that can be used.
#pragma once

#include "disk/storage/recovery/verify.hpp"
#include "disk/upkeep/context.hpp"
#include "disk/upkeep/messages/message_audit.hpp"

namespace paxledger::upkeep {

// Errors of all checks: io, if a file cannot be read for another reason than damage.
class FileChecks {
 public:
  // Jobs call `pace` with the number of bytes that they have read since the last call.
  using Throttle = std::function<Result<void>(std::uint64_t)>;
  // A thorough check also finds a segment that contradicts itself although its checksums are right.
  FileChecks(Context& context, Throttle pace, bool is_thorough);

  // Lets a thorough check of the block files also check the messages. Call it first.
  Task<> begin_message_audit();
  // Checks the block file of this height, and returns its first height; 0 if there is none.
  // Call it for the newest file first, because the chain is trusted from its head.
  Task<Height> check_block_file(Height height);
  // Checks the segments that begin at these heights.
  Task<> check_index(HeightRange firsts);
  Task<> check_base();
  Task<> check_snapshots();
  Result<void> check_identity();

  [[nodiscard]] storage::VerifyReport& report() { return report_; }

 private:
  using Extent = storage::BlockStore::Extent;
  [[nodiscard]] std::optional<Extent> extent_of(Height height) const;
  [[nodiscard]] std::optional<storage::BlockStore::Defect> defect_of(const Extent& file) const;
  Task<storage::VerifyReport> verify_file(const Extent& file);
  void add(storage::VerifyReport part);
  Result<history::Span> read_segment(Height first) const;
  Result<std::uint64_t> check_segment(std::size_t part);
  void add_problem(const std::string& file, const std::string& text);

  Context& context_;
  Throttle pace_;
  bool is_thorough_;
  std::optional<MessageAudit> audit_;
  storage::VerifyReport report_;
};

}  // namespace paxledger::upkeep
