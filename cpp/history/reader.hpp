// Answers questions about the past, from the history and the blocks.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "history/open_block.hpp"
#include "history/store.hpp"
#include "kv/changes/change_page.hpp"
#include "kv/changes/moment.hpp"
#include "kv/changes/past.hpp"
#include "kv/entry.hpp"
#include "ledger/block.hpp"

namespace paxledger::history {

// Blocks that were read. The pages of one listing often need the same ones.
struct OpenBlocks {
  std::map<Revision, OpenBlock> blocks;  // by the revision after each
  std::size_t memory_bytes = 0;
};

// The blocks of the node.
struct Blocks {
  Height first;  // that is not pruned
  // One encoded block. Precondition: the node has it.
  std::function<Result<SharedBytes>(Height)> read;
  std::shared_ptr<OpenBlocks> open = std::make_shared<OpenBlocks>();  // readers only add to them
};

// The state for which a question is asked. The store has all its blocks.
struct Present {
  Revision revision;
  std::optional<kv::Entry> entry;  // for a lookup: of its key
};

// It refers to the bytes of the change.
[[nodiscard]] kv::Entry entry_of(const kv::PastChange& change);

// For one question, or one turn of a long one: it keeps what it has read, and the store must not
// change meanwhile.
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

  // Nothing if the store lacks the block. The outcomes are valid until the next call.
  Result<std::optional<BlockSummary>> summary(Height height);
  // A page may be empty although it has `next`. Errors: bad_request (a future revision); pruned,
  // once all changes that this node has are given and older ones could be missing.
  Result<kv::PastPage> answer(const kv::PastQuery& query, const Present& present);

  // The next changes up to `newest` for a watch; perhaps none, if many segments come first.
  // Precondition: the query has a place, at most at `newest`. Errors: pruned.
  Result<kv::ChangePage> follow(const kv::ChangeQuery& query, Revision newest,
                                std::size_t bytes_goal = kv::ChangePageWriter::kBytesGoal);

  // --- the steps of longer questions ---

  // Errors: bad_request (a future revision), pruned.
  Result<Revision> revision_of(const kv::Moment& moment, Revision newest);
  // Precondition: the store has this block, or begins with the next.
  Result<Revision> revision_after(Height height);
  // The changes up to this revision are missing.
  Result<Revision> find_floor();
  // Errors: pruned, unless the node has all changes above this revision.
  Result<void> check_kept(Revision revision);
  // Visits the changes above `after` that one segment has, but none above `until`; those of a key
  // in their order. Returns the revision that it has reached. `visit` may make the range smaller.
  Result<Revision> sweep(const kv::KeyRange& range, Revision after, Revision until,
                         const ChangeVisitor& visit);
  // Passes the segments from `after` on that replace no value of `at` or before, and returns the
  // revision that it has reached.
  Result<Revision> pass_unless_replacing(Revision at, Revision after);
  // Those that the user took in the segment of this revision, rising.
  Result<std::vector<Revision>> revisions_by(std::string_view user, Revision revision);
  Result<kv::PastChange> describe(const KeyChange& change);
  // The put that the change replaced. If its block is pruned, it lacks height, time and user.
  // Errors: pruned, if the base lacks it too.
  Result<kv::PastChange> describe_previous(const KeyChange& change);

  [[nodiscard]] const Store& store() const { return store_; }
  // Whether it has used an index or a value that less than a majority has confirmed.
  [[nodiscard]] bool has_used_unconfirmed() const { return has_used_unconfirmed_; }
  void forget_unconfirmed() { has_used_unconfirmed_ = false; }
  // The segments in which it has met damage, with the errors.
  [[nodiscard]] const std::map<std::size_t, std::string>& damaged_parts() const {
    return damaged_parts_;
  }
  // The lowest height for which the node has both the block and its index.
  [[nodiscard]] Height first_block() const { return std::max(blocks_.first, store_.first()); }

  // Counts the work of passing so many keys in memory.
  void charge(std::size_t keys) { searched_bytes_ += 8 * keys; }
  // Whether it has searched, or read blocks, for as long as other work can wait.
  [[nodiscard]] bool is_spent() const { return !may_search_after(sweeps_); }
  [[nodiscard]] bool is_full(std::size_t pages = 1) const {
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
  void note_use(std::size_t part);
  // Notes the damage of this part, if the result shows any.
  template <class Value>
  Result<Value> from_part(std::size_t part, Result<Value> result) {
    if (!result && result.error().code == ErrorCode::damaged) {
      damaged_parts_.emplace(part, result.error().message);
    }
    return result;
  }
  Result<Segment*> segment(std::size_t part);
  // Those of the stretch, and of a segment also others. In the table it follows the stretch, and
  // ends at the next revision once `has_enough` holds.
  Result<void> visit(std::size_t part, const kv::KeyRange& range, const Stretch& stretch,
                     const ChangeVisitor& visit, const bool& has_enough = false);
  Result<std::vector<Span>> spans(std::size_t part);
  Result<void> load_page(std::size_t part, std::size_t index);
  // The last block for which `has` holds, as a span of one. It must hold for spans that contain
  // such a block, and is asked only of those of `part`.
  Result<std::optional<BlockSummary>> find_block(std::size_t part,
                                                 const std::function<bool(const Span&)>& has);
  // The part that has this change; one past the newest change gives the table.
  [[nodiscard]] std::size_t part_of(Revision revision) const;
  Result<Revision> revision_at(Timestamp time, Revision floor);
  // The first `count` changes of a part.
  Result<std::vector<Found>> search(std::size_t part, const kv::KeyRange& range,
                                    const Stretch& stretch, std::size_t count);
  Result<kv::PastPage> list(const kv::PastQuery& query, kv::PastPlace from, Revision floor);
  Result<kv::PastPage> look_up(const kv::KeyRange& key, Revision at, Revision floor,
                               const Present& present);
  Result<OpenBlock*> block_of(Revision revision);
  Result<OpenBlock::Described> describe_in_order(const KeyChange& change);

  const Store& store_;
  Blocks blocks_;
  std::optional<Revision> floor_;
  std::map<std::size_t, Segment> segments_;  // a few
  BlockPage page_;
  std::vector<BlockSummary> page_blocks_;
  std::size_t block_bytes_ = 0;     // of the blocks that it opened, and read of the base
  std::size_t searched_bytes_ = 0;  // of segments
  std::size_t sweeps_ = 0;
  bool has_read_whole_segment_ = false;
  bool has_used_unconfirmed_ = false;
  std::map<std::size_t, std::string> damaged_parts_;
};

}  // namespace paxledger::history
