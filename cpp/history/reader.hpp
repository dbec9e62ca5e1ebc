// Answers questions about the past, from the history and the blocks.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "history/store.hpp"
#include "kv/changes/change_page.hpp"
#include "kv/changes/past.hpp"
#include "kv/commands/outcome.hpp"
#include "kv/entry.hpp"
#include "ledger/block.hpp"

namespace paxledger::history {

// The blocks of the node.
struct Blocks {
  Height first;  // that is not pruned
  // One encoded block. Precondition: the node has it.
  std::function<Result<SharedBytes>(Height)> read;
};

// The state for which a question is asked. The store has all its blocks.
struct Present {
  Revision revision;
  std::optional<kv::Entry> entry;  // for a lookup: of its key
};

// For one question: it keeps what it has read, and the store must not change meanwhile.
//
// Errors of all functions: io; damaged, of the history or of a block.
class Reader {
 public:
  // What one page may cost.
  static constexpr std::size_t kPageBytesMax = std::size_t{1} << 20;
  static constexpr std::size_t kBlockBytesMax = std::size_t{16} << 20;
  static constexpr std::size_t kPartsMax = 512;
  static constexpr std::size_t kSearchedBytesMax = std::size_t{2} << 20;  // and one more segment

  Reader(const Store& store, Blocks blocks) : store_(store), blocks_(std::move(blocks)) {}

  // As kv/commands/outcome.hpp encodes them; empty if the store lacks the block.
  Result<std::string> outcomes(Height height);

  // A page may be empty although it has `next`. Errors: bad_request (a future revision); pruned,
  // once all changes that this node has are given and older ones could be missing.
  Result<kv::PastPage> answer(const kv::PastQuery& query, const Present& present);

  // The next changes up to `newest` for a watch; perhaps none, if many segments come first.
  // Precondition: the query has a place, at most at `newest`. Errors: pruned.
  Result<kv::ChangePage> follow(const kv::ChangeQuery& query, Revision newest,
                                std::size_t bytes_goal = kv::ChangePageWriter::kBytesGoal);

 private:
  // A change that owns its key.
  struct Found {
    std::string key;
    KeyChange change;
  };
  // A put or a delete of one key.
  struct Write {
    std::uint16_t order = 0;                // as in kv::WatchedChange
    std::optional<std::string_view> value;  // nothing: a delete
    LeaseId lease;
  };
  struct OpenBlock {
    Height height;
    SharedBytes bytes;
    std::vector<std::string_view> commands;
    std::vector<kv::Outcome> outcomes;
    Revision revision;  // of the command that the rest is of
    bool expires = false;
    std::map<std::string, Write, std::less<>> writes;                    // the first of each key
    std::vector<std::pair<kv::KeyRange, std::uint16_t>> deleted_ranges;  // with their orders
  };
  // Changes in the order of kv::PastPlace: from a place on, until the revision `end`.
  struct Stretch {
    kv::PastPlace from;
    Revision end;
    bool rises = false;
  };

  static Error pruned_through(Revision floor);

  [[nodiscard]] bool may_search_after(std::size_t parts) const {
    return parts == 0 || (parts < kPartsMax && searched_bytes_ < kSearchedBytesMax);
  }
  Result<Segment*> segment(std::size_t part);
  Result<void> visit(std::size_t part, const kv::KeyRange& range, const ChangeVisitor& visit);
  // The last block for which `has` holds, as a span of one. It must hold for spans that contain
  // such a block, and is asked only of those of `part`.
  Result<std::optional<BlockSummary>> find_block(std::size_t part,
                                                 const std::function<bool(const Span&)>& has);
  // The part that has this change; one past the newest change gives the table.
  [[nodiscard]] std::size_t part_of(Revision revision) const;
  // The changes up to this revision are missing. Sets `is_whole_`.
  Result<Revision> find_floor();
  Result<Revision> revision_at(Timestamp time, Revision floor);
  // The first `count` changes of a part.
  Result<std::vector<Found>> search(std::size_t part, const kv::KeyRange& range,
                                    const Stretch& stretch, std::size_t count);
  Result<kv::PastPage> list(const kv::PastQuery& query, kv::PastPlace from, Revision floor);
  Result<kv::PastPage> look_up(const kv::KeyRange& key, Revision at, Revision floor,
                               const Present& present);
  Result<void> open_block(const BlockSummary& summary);
  Result<kv::PastChange> describe(std::size_t part, const Found& found);
  // kv::WatchedChange::order of the change that was described last.
  [[nodiscard]] std::uint16_t order_of(std::string_view key) const;
  Result<kv::PastChange> describe_previous(const Found& found, Revision floor);

  const Store& store_;
  Blocks blocks_;
  bool is_whole_ = false;  // the node has the history from block 1 on
  std::optional<std::pair<std::size_t, Segment>> segment_;
  BlockPage page_;
  std::vector<BlockSummary> page_blocks_;
  OpenBlock block_;
  std::size_t block_bytes_ = 0;     // that were read
  std::size_t searched_bytes_ = 0;  // of segments
};

}  // namespace paxledger::history
