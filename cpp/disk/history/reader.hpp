// Answers questions about the past. Start here to understand this module.
//
// A node keeps no old states on disk. It puts each answer together from three sources:
//  - The *index* (store.hpp) says which key changed at which revision, and which revision that
//    change replaced. It has no values. It is divided by height into *parts*: the older ones are
//    files, the *segments*, and the newest is the *table* in memory.
//  - The *blocks* have the commands, and thus the values (open_block.hpp).
//  - The *base* (base.hpp) has the values that were current where the pruned blocks end.
//
// The *floor* is the revision before the first block that the node keeps. The state at the floor
// and all later changes can be read. A question about anything earlier gets the error `pruned`.
//
// A page of `history` is read by answer() and list():
//  1. Begin at the place that the client names, or at the newest revision.
//  2. Search the part with that revision for changes of the wanted keys, the newest first.
//  3. For each change, open its block, and add the value, the time and the user.
//  4. Continue with the next older part, until the page is full or the search has cost enough.
//  5. Return the place at which the next page begins. It is a revision and a key, so the node
//     keeps no cursor, and any node can continue.
//
// look_up() finds one key's value at a moment, and follow() lists changes forwards, for a watch.
// follow_messages() does that for a reader of messages.
// A page of an old state is read by past_view.hpp, and a diff by differ.hpp.
//
// All this runs in the thread that also writes the blocks, so no question may take long. A Reader
// has the budget for one *turn*. When that is used up, a listing ends its page early. A view or a
// diff keeps its progress, and gets a new Reader after other work has had its turn.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/kv/changes/change_page.hpp"
#include "core/kv/changes/moment.hpp"
#include "core/kv/changes/past.hpp"
#include "core/kv/changes/tally.hpp"
#include "core/kv/commands/prune.hpp"
#include "core/kv/entry.hpp"
#include "core/ledger/block.hpp"
#include "disk/history/open_block.hpp"
#include "disk/history/store.hpp"

namespace paxledger::kv {
class MessagePlan;
}

namespace paxledger::history {

// A cache of opened blocks that outlasts a Reader, because the next page often needs the same ones.
struct OpenBlocks {
  std::map<Revision, OpenBlock> blocks;  // by the revision after each
  std::size_t memory_bytes = 0;
};

// Gives a Reader access to the blocks of the node.
struct Blocks {
  Height first;  // The blocks below this one are pruned.
                 // Returns one encoded block. Precondition: the node has it.
  std::function<Result<SharedBytes>(Height)> read;
  std::shared_ptr<OpenBlocks> open = std::make_shared<OpenBlocks>();  // readers only add to them
  kv::PruneMark mark{};
  Height after_gap{};  // If set, a gap that nothing will fill ends before this block.
};

// The state for which a question is asked. The store has all its blocks.
struct Present {
  Revision revision;
  std::optional<kv::Entry> entry;  // A lookup needs the present entry of its key.
};

// Returns the entry that a change wrote. It points into the bytes of the change.
[[nodiscard]] kv::Entry entry_of(const kv::PastChange& change);

// A Reader lives for one turn. It caches what it has read, so the store must not change meanwhile.
//
// Errors of all functions: io; damaged, of the history or of a block.
class Reader {
 public:
  // The limits of one turn. Each is tested between steps, so the last step may exceed it.
  static constexpr std::size_t kPageBytesMax = std::size_t{1} << 20;      // the size of the answer
  static constexpr std::size_t kBlockBytesMax = std::size_t{16} << 20;    // the blocks opened
  static constexpr std::size_t kPartsMax = 512;                           // the parts searched
  static constexpr std::size_t kSearchedBytesMax = std::size_t{2} << 20;  // the index read

  Reader(const Store& store, Blocks blocks) : store_(store), blocks_(std::move(blocks)) {}

  // Returns a block's encoded outcomes (core/kv/commands/outcome.hpp), or "" if the store lacks the
  // block.
  Result<std::string> outcomes(Height height);

  // Returns nothing if the store lacks the block. The outcomes are valid until the next call.
  Result<std::optional<BlockSummary>> summary(Height height);
  // Returns a page of changes, or the result of a lookup. A page may be empty and still have
  // `next`, if the budget ended before anything was found. Errors: bad_request (a future revision);
  // pruned, for the page after the oldest change that this node has, if older ones could be
  // missing.
  Result<kv::PastPage> answer(const kv::PastQuery& query, const Present& present);

  // Returns the next changes up to `newest` for a watch. This page may be empty, too.
  // Precondition: the query has a place, at most at `newest`. Errors: pruned.
  Result<kv::ChangePage> follow(const kv::ChangeQuery& query, Revision newest,
                                std::size_t bytes_goal = kv::ChangePageWriter::kBytesGoal);
  // Fills an empty plan with the next messages that were published, and returns its encoded page.
  // That may be empty, too. Errors: pruned.
  Result<SharedBytes> follow_messages(kv::MessagePlan plan);

  // --- the steps of longer questions ---

  // Turns a moment into a revision. Errors: bad_request (a future revision), pruned.
  Result<Revision> revision_of(const kv::Moment& moment, Revision newest);
  // Returns the revision after a block. Precondition: the store has it, or begins with the next.
  Result<Revision> revision_after(Height height);
  // Returns the floor. The changes up to that revision are pruned.
  Result<Revision> find_floor();
  // Errors: pruned, unless the node has all changes above this revision.
  Result<void> check_kept(Revision revision);
  // Errors: pruned, if a gap that nothing will fill comes after this revision.
  Result<void> check_unbroken(Revision revision);
  // Visits the changes of the range above `after` and up to `until`, but only within one part. The
  // changes of each key come oldest first. Returns the revision to pass as `after` for the next
  // part. `visit` may shrink `range` while this runs.
  Result<Revision> scan_part(const kv::KeyRange& range, Revision after, Revision until,
                             const ChangeVisitor& visit);
  // Skips the segments above `after` in which no change replaced a value of revision `at` or older.
  // They say nothing about the state at `at`. Returns the revision at which the skipped ones end.
  Result<Revision> skip_unrelated_segments(Revision at, Revision after);
  // Returns the revisions that this user wrote, in rising order, within the part that has
  // `revision`.
  Result<std::vector<Revision>> revisions_by(std::string_view user, Revision revision);
  // Counts the newest changes of the range that are above `after` and up to `until`, but only
  // within one part. Returns the revision to pass as `until` for the others. Errors: pruned.
  Result<Revision> tally(const kv::KeyRange& range, Revision after, Revision until,
                         kv::TallySheet& sheet);
  // Completes a change of the index with its value, time and user, from its block.
  Result<kv::PastChange> describe(const KeyChange& change);
  // Returns the put that the change replaced. If its block is pruned, the value comes from the
  // base, without height, time and user. Errors: pruned, if the base lacks it too.
  Result<kv::PastChange> describe_previous(const KeyChange& change);

  [[nodiscard]] const Store& store() const { return store_; }
  // Tells whether it has used an index or a value that less than a majority has confirmed.
  [[nodiscard]] bool has_used_unconfirmed() const { return has_used_unconfirmed_; }
  void forget_unconfirmed() { has_used_unconfirmed_ = false; }
  // Tells whether it has looked in vain for a value in the base.
  [[nodiscard]] bool has_missed_value() const { return has_missed_value_; }
  // Returns the segments in which it has met damage, with the errors.
  [[nodiscard]] const std::map<std::size_t, std::string>& damaged_parts() const {
    return damaged_parts_;
  }
  // Returns the lowest height for which the node has both the block and its index.
  [[nodiscard]] Height first_block() const { return std::max(blocks_.first, store_.first()); }

  // Charges the budget for walking over this many keys in memory.
  void charge(std::size_t keys) { searched_bytes_ += 8 * keys; }
  // Tells whether this turn has used up its budget for searching the index.
  [[nodiscard]] bool has_searched_enough() const { return !may_search_after(parts_scanned_); }
  // Tells whether it has used up its budget for opening blocks, taken `pages` times.
  [[nodiscard]] bool has_read_enough(std::size_t pages = 1) const {
    return block_bytes_ >= pages * kBlockBytesMax;
  }

 private:
  // A change that owns its key.
  struct Found {
    std::string key;
    KeyChange change;

    [[nodiscard]] KeyChange whole() const {
      KeyChange copy = change;
      copy.key = key;
      return copy;
    }
  };
  // The changes from a place on, towards older revisions unless it `rises`. `end` is excluded.
  struct HistoryRange {
    kv::PastPlace from;
    Revision end;
    bool rises = false;
  };
  // Consecutive revisions that one user wrote at one time.
  struct Run {
    Revision last;
    Timestamp time;
    std::size_t second = 0;  // as kv::TallySheet numbers them
    std::string user;
  };

  static Error pruned_through(Revision floor);

  [[nodiscard]] bool may_search_after(std::size_t parts) const {
    return parts == 0 || (parts < kPartsMax && searched_bytes_ < kSearchedBytesMax);
  }
  void note_use(std::size_t part);
  Result<Revision> revision_before(Height height);
  // Notes the damage of this part, if the result shows any.
  template <class Value>
  Result<Value> from_part(std::size_t part, Result<Value> result) {
    if (!result && result.error().code == ErrorCode::damaged) {
      damaged_parts_.emplace(part, result.error().message);
    }
    return result;
  }
  Result<Segment*> segment(std::size_t part);
  // Visits a part's changes of the range. A segment is sorted by key, so it gives them all, and the
  // caller must filter by revision. The table gives only the range of revisions, in its order, and
  // stops at the next revision once `visit` has set `has_enough`.
  Result<void> visit(std::size_t part, const kv::KeyRange& range, const HistoryRange& revisions,
                     const ChangeVisitor& visit, const bool& has_enough = false);
  // Each part has pages of block summaries. These two list them, and load one into `page_`.
  Result<std::vector<Span>> spans(std::size_t part);
  Result<void> load_page(std::size_t part, std::size_t index);
  // Finds the last block of the part for which `has` holds. `has` is asked about whole pages first,
  // so it must hold for each span that contains such a block.
  Result<std::optional<BlockSummary>> find_block(std::size_t part,
                                                 const std::function<bool(const Span&)>& has);
  // Returns the part that has this revision. A future revision gives the table.
  [[nodiscard]] std::size_t part_of(Revision revision) const;
  // Returns the revision after the last block whose time is not later than `time`.
  Result<Revision> revision_at(Timestamp time, Revision floor);
  // Returns a part's first `count` changes of the range, in the order of the range of revisions.
  // With `wants`, only those count for which it holds.
  Result<std::vector<Found>> search(std::size_t part, const kv::KeyRange& range,
                                    const HistoryRange& revisions, std::size_t count,
                                    const std::function<bool(const KeyChange&)>& wants = {});
  Result<kv::PastPage> list(const kv::PastQuery& query, kv::PastPlace from, Revision floor);
  Result<kv::PastPage> look_up(const kv::KeyRange& key, Revision at, Revision floor,
                               const Present& present);
  // Returns the runs of a part above `after` and up to `until`, the newest first.
  Result<std::vector<Run>> runs_of(std::size_t part, Revision after, Revision until);
  Result<OpenBlock*> block_of(Revision revision);
  Result<OpenBlock::Described> describe_in_order(const KeyChange& change);

  const Store& store_;
  Blocks blocks_;
  std::optional<Revision> floor_;
  std::map<std::size_t, Segment> segments_;  // a few open segment files
  BlockPage page_;
  std::vector<BlockSummary> page_blocks_;  // summaries that point into `page_`
  std::size_t block_bytes_ = 0;            // bytes of the opened blocks, and of reads of the base
  std::size_t searched_bytes_ = 0;         // bytes read from the index
  std::size_t parts_scanned_ = 0;
  bool has_read_whole_segment_ = false;
  bool has_used_unconfirmed_ = false;
  bool has_missed_value_ = false;
  std::map<std::size_t, std::string> damaged_parts_;
};

}  // namespace paxledger::history
