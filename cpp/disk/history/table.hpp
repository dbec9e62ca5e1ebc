// A table is a part of the index in memory: the summaries of consecutive blocks, and their changes
// in the order of their revisions. A full table becomes a segment on disk.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "core/kv/changes/block_record.hpp"
#include "core/kv/key_range.hpp"
#include "disk/storage/height_range.hpp"

namespace paxledger::history {

using kv::KeyChange;

// What is kept of a block beside its changes. Does not own its bytes.
//
//   summary := time:u64 hash:u32 step:var outcomes:varstr
//
// `step` is how much the block raised the revision.
struct BlockSummary {
  Height height;
  Timestamp time;
  std::uint32_t hash = 0;  // short_hash()
  Revision revision;       // after the block
  std::string_view outcomes;
};
// Tells one chain from another. It does not resist forgery.
[[nodiscard]] inline std::uint32_t short_hash(const Digest& hash) {
  return read_le<std::uint32_t>(hash.view(), 0);
}

// Which blocks a table, a segment or a page has.
struct Span {
  Height first;
  Height last;        // first - 1 without blocks
  Revision before;    // the revision before the first block
  Revision revision;  // after the last
  Timestamp time_min{UINT64_MAX};

  [[nodiscard]] bool empty() const { return last < first; }
  [[nodiscard]] storage::HeightRange heights() const { return {first, last}; }
  // Tells whether its revisions lead to those of a span of higher blocks.
  [[nodiscard]] bool may_precede(const Span& later) const {
    return last.next() == later.first ? revision == later.before : revision <= later.before;
  }
  // Tells whether two spans without common blocks cannot be of one history.
  [[nodiscard]] bool contradicts(const Span& other) const {
    if (last < other.first) return !may_precede(other);
    return other.last < first && !other.may_precede(*this);
  }
  // Returns an empty span that begins after this one.
  [[nodiscard]] Span next() const { return {last.next(), last, revision, revision}; }
};

// The encoded summaries of consecutive blocks, about 8 KiB of them.
struct BlockPage {
  Span span;
  std::string bytes;

  void add(const BlockSummary& block);
  // Decodes the summaries. It returns fewer than the span has if the bytes are malformed.
  [[nodiscard]] std::vector<BlockSummary> blocks() const;
};

using ChangeVisitor = std::function<void(const KeyChange&)>;

// Invariant: the changes are in the order of their revisions.
class Table {
 public:
  explicit Table(Span span) : span_(span) {}
  void check_invariants() const;

  // Adds the record of the next block.
  void add(kv::BlockRecord record);
  // To load a segment, add its blocks in order, and then their changes.
  void add(const BlockSummary& block);
  void add(const KeyChange& change) { changes_.add(change); }

  // Returns what it has of these blocks. Precondition: it has the first of them.
  [[nodiscard]] Table slice(storage::HeightRange heights) const;

  [[nodiscard]] bool is_full(std::size_t changes_max) const;
  [[nodiscard]] const Span& span() const { return span_; }
  [[nodiscard]] const std::vector<BlockPage>& pages() const { return pages_; }
  [[nodiscard]] const kv::KeyChanges& changes() const { return changes_; }
  // Returns the number of changes up to this revision.
  [[nodiscard]] std::size_t count_through(Revision revision) const;

  // Visits the changes by key, then by revision.
  void visit_sorted(const ChangeVisitor& visit) const;

 private:
  Span span_;
  std::vector<BlockPage> pages_;
  kv::KeyChanges changes_;
};

}  // namespace paxledger::history
