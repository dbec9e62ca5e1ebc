// The ranges are fetched from the oldest on, to stay ahead of the pruning. The number of
// revisions in each adapts to their bytes, which bounds the memory here and the time that a node
// needs to sign. A range ends where the history of a node begins, so that as many nodes as
// possible can sign the next one.
#include "operations/backup/save/kept_history.hpp"

#include <algorithm>
#include <future>
#include <set>
#include <thread>
#include <utility>

#include "base/try.hpp"
#include "client/history/block_reader.hpp"
#include "client/history/diff.hpp"
#include "operations/backup/concat.hpp"
#include "operations/backup/save/joint_note.hpp"
#include "operations/backup/save/range_reader.hpp"

namespace paxledger::backup {
namespace {

constexpr std::uint64_t kFirstRangeRevisions = 1024;

class KeptHistory {
 public:
  KeptHistory(BackupSource& source, Revision end)
      : source_(source),
        client_(source.client()),
        end_(end),
        readers_(source.endpoints(), client_.options().deadline),
        signers_(readers_) {}

  Result<std::vector<std::string>> save(HistoryBackupWriter& writer) {
    Revision since = find_floors();
    while (since < end_) {
      source_.observer().progress(
          concat("fetching: revision ", since.value(), " of ", end_.value()));
      const Revision until = end_of_range(since);
      const auto range = fetch_with_retry(since, until);
      // The errors of a cancelled run must not count as gaps in the history.
      RETURN_IF_ERROR(source_.observer().check_not_cancelled());
      if (range) {
        RETURN_IF_ERROR(writer.add_range(*range));
        known_.add(*range);
        has_saved_ = true;
        if (has_met_hole_ &&
            std::ranges::any_of(range->changes, &HistoryRange::Change::is_before_lost)) {
          lacks_values_through_ = until;
        }
      } else if (is_worth_narrowing(range.error(), since, until)) {
        width_ = std::max<std::uint64_t>((until.value() - since.value()) / 4, 1);
        continue;
      } else if (const Revision floor = find_floors(); floor > since) {
        since = floor;  // The nodes have pruned meanwhile.
        continue;
      } else {
        note_gap(since, until, range.error());
      }
      since = until;
    }
    if (unsigned_through_ > Revision(0)) {
      source_.observer().note(concat("warning: no majority has signed all history up to revision ",
                                     unsigned_through_.value(),
                                     ", so commands with --keys leave those parts out"));
    }
    std::vector<std::string> lacks;
    if (lacks_values_through_ > Revision(0)) {
      lacks.push_back(concat("it lacks some values that the changes up to revision ",
                             lacks_values_through_.value(), " replaced"));
    }
    for (const Gap& gap : gaps_) {
      lacks.push_back(concat("it lacks the changes of the revisions ", gap.since.next().value(),
                             " to ", gap.until.value(), ": ", gap.reason));
    }
    return lacks;
  }

 private:
  struct Gap {
    Revision since;
    Revision until;
    std::string reason;
  };

  Result<Revision> revision_at(const client::CallOptions& call, const kv::Moment& moment) {
    return client::await<Result<Revision>>(
        [&](const auto& done) { client::find_revision(client_, moment, call, done); });
  }

  // Returns the revision up to which the node has pruned the changes.
  Result<Revision> find_floor(const client::CallOptions& call) {
    Revision low;
    Revision high = end_;
    while (low < high) {
      const Revision middle = low.plus((high.value() - low.value()) / 2);
      const auto kept = revision_at(call, {.revision = middle});
      if (kept) {
        high = middle;
      } else if (kept.error().code == ErrorCode::pruned) {
        low = middle.next();
      } else {
        return kept.error();
      }
    }
    return low;
  }

  // Returns the lowest floor, or 0 if no node can tell its own.
  Revision find_floors() {
    floors_.clear();
    NodeChoice::Answered answered;
    while (const auto call = readers_.next(answered)) {
      const auto floor = find_floor(*call);
      readers_.note(*call, floor, answered);
      if (floor) floors_.insert(*floor);
    }
    return floors_.empty() ? Revision(0) : *floors_.begin();
  }

  [[nodiscard]] Revision end_of_range(Revision since) const {
    const auto floor = floors_.upper_bound(since);
    return std::min(since.plus(width_), floor == floors_.end() ? end_ : *floor);
  }

  // A hole must not cost the revisions around it. Within a long gap the steps grow, so that the
  // number of attempts stays small: they pass its end by at most an eighth of its length.
  [[nodiscard]] bool is_worth_narrowing(const Error& error, Revision since, Revision until) const {
    const std::uint64_t width = until.value() - since.value();
    if (width == 1) return false;
    if (error.code != ErrorCode::repairing) return error.code == ErrorCode::too_large;
    if (gaps_.empty() || gaps_.back().until != since) return true;
    return width > (since.value() - gaps_.back().since.value()) / 8;
  }

  void widen() { width_ = std::min(2 * width_, end_.value()); }

  void note_gap(Revision since, Revision until, const Error& error) {
    if (gaps_.empty() || gaps_.back().until != since)
      gaps_.push_back({since, until, error.message});
    gaps_.back().until = until;
    widen();
  }

  // Aims at two thirds of the limit. Each range makes the nodes sign two values for each of its
  // keys, so few large ones cost less than many small ones.
  void fit_width(const ReadRange& read) {
    const std::uint64_t width = read.range.until.value() - read.range.since.value();
    const std::size_t bytes_of_revision = read.bytes / width;
    if (bytes_of_revision == 0) return widen();
    width_ = std::clamp<std::uint64_t>(2 * kRangeBytesMax / 3 / bytes_of_revision, 1, 4 * width);
  }

  // Returns the time of the node's first block if its history reaches back to that, or else 0.
  Result<Timestamp> first_time(const client::CallOptions& call, Revision since) {
    ASSIGN_OR_RETURN(first, client::read_first_height(client_, call));
    Timestamp time;
    const auto note = [&time](const ledger::Block& block, const client::Outcomes& /*outcomes*/) {
      time = block.header.proposal.timestamp;
      return Result<void>();
    };
    RETURN_IF_ERROR(client::read_blocks(client_, call, first, first, note));
    ASSIGN_OR_RETURN(revision, revision_at(call, {.time = time}));
    return revision >= since ? time : Timestamp(0);
  }

  // Returns the note with the signature of each node that has this answer. Errors: unverified, if
  // they are no majority, and a node has signed another answer.
  Result<std::string> collect_signatures(const HistoryRange& range, HistoryRange::Answer answer) {
    kv::DiffQuery query = range.question(answer);
    query.signs = true;
    JointNote note(range.signed_text(source_.cluster(), answer), source_.keys());
    bool is_disputed = false;
    NodeChoice::Answered answered;
    while (!note.has_majority() && signers_.next(answered)) {
      std::vector<std::pair<client::CallOptions, std::future<Result<kv::DiffPage>>>> asked;
      for (const client::CallOptions& call : signers_.calls(answered)) {
        const auto ask = [&](const auto& done) { client_.diff(query, call, done); };
        asked.emplace_back(call, client::as_future<Result<kv::DiffPage>>(ask));
      }
      for (auto& [call, future] : asked) {
        const auto page = future.get();
        signers_.note(call, page, answered);
        if (page && !note.add(page->body.view())) is_disputed = true;
      }
    }
    if (note.has_majority()) return note.text();
    if (is_disputed) {
      return Error{ErrorCode::unverified, "the nodes disagree about them; run `paxledger verify`"};
    }
    unsigned_through_ = range.until;
    return note.text();
  }

  Result<HistoryRange> fetch_from(const client::CallOptions& call, Revision since, Revision until) {
    const RangeRequest request{since, until, /*accepts_holes=*/has_waited_};
    ASSIGN_OR_RETURN(read, read_range(client_, call, request, known_));
    HistoryRange& range = read.range;
    if (read.has_met_hole) has_met_hole_ = true;
    if (!has_saved_) {
      const auto began = first_time(call, since);
      if (!began && has_timed_out(began.error())) return began.error();
      if (began) range.began = *began;
    }
    ASSIGN_OR_RETURN(changes_note, collect_signatures(range, HistoryRange::Answer::changes));
    range.changes_note = std::move(changes_note);
    if (std::ranges::none_of(range.changes, &HistoryRange::Change::is_before_lost)) {
      ASSIGN_OR_RETURN(note, collect_signatures(range, HistoryRange::Answer::differences));
      range.differences_note = std::move(note);
    }
    fit_width(read);
    return std::move(range);
  }

  // Prefers a node that has all values at `since`.
  Result<HistoryRange> fetch(Revision since, Revision until) {
    Result<HistoryRange> best = Error{ErrorCode::pruned, "no node keeps them"};
    NodeChoice::Answered answered;
    while (const auto call = readers_.next(answered)) {
      auto range = fetch_from(*call, since, until);
      readers_.note(*call, range, answered);
      const bool is_final =
          range ? std::ranges::none_of(range->changes, &HistoryRange::Change::is_before_lost)
                : range.error().code == ErrorCode::too_large;
      if (is_final) return range;
      if (!range && has_timed_out(range.error())) continue;
      if (!best && (range || best.error().code == ErrorCode::pruned)) best = std::move(range);
    }
    // A node that was given up may have what the others have pruned.
    if (!best && best.error().code == ErrorCode::pruned && readers_.silence()) {
      return *readers_.silence();
    }
    return best;
  }

  // Gives the nodes time to repair themselves, unless that was in vain before.
  Result<HistoryRange> fetch_with_retry(Revision since, Revision until) {
    const auto limit = std::chrono::steady_clock::now() + client_.options().deadline;
    for (;;) {
      auto range = fetch(since, until);
      const bool may_heal = !range && range.error().code == ErrorCode::repairing;
      if (!may_heal || has_waited_) return range;
      has_waited_ = std::chrono::steady_clock::now() >= limit;
      std::this_thread::sleep_for(kBackupRetryPause);
    }
  }

  BackupSource& source_;
  client::Client& client_;
  Revision end_;
  // Signing takes a node longer than reading a page, so each has its own count of timeouts.
  NodeChoice readers_;
  NodeChoice signers_;
  KnownValues known_;
  std::set<Revision> floors_;
  std::uint64_t width_ = kFirstRangeRevisions;
  bool has_saved_ = false;
  bool has_waited_ = false;    // A repair did not come in time.
  bool has_met_hole_ = false;  // A node could not read an earlier value.
  Revision lacks_values_through_;
  Revision unsigned_through_;
  std::vector<Gap> gaps_;
};

}  // namespace

Result<std::vector<std::string>> save_kept_history(BackupSource& source, Revision until,
                                                   HistoryBackupWriter& writer) {
  return KeptHistory(source, until).save(writer);
}

}  // namespace paxledger::backup
