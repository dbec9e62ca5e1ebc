// The stretches are fetched from the oldest on, to stay ahead of the pruning. The number of
// revisions in each adapts to their bytes, which bounds the memory here and the time that a node
// needs to sign. A stretch ends where the history of a node begins, so that as many nodes as
// possible can sign the next one.
#include "backup/save/kept_history.hpp"

#include <algorithm>
#include <future>
#include <map>
#include <set>
#include <thread>
#include <utility>

#include "backup/concat.hpp"
#include "backup/save/joint_note.hpp"
#include "base/try.hpp"
#include "client/keys/block_reader.hpp"
#include "client/keys/diff.hpp"
#include "client/keys/history.hpp"

namespace paxledger::backup {
namespace {

constexpr std::size_t kStretchBytesMax = std::size_t{16} << 20;
constexpr std::size_t kStretchRowBytes = 256;  // of memory, beside the key and the values
constexpr std::uint64_t kFirstStretchRevisions = 1024;
constexpr std::size_t kLookupsAtOnce = 32;

// Reads one stretch from one node. Errors: too_large, unless it has one revision; those of calls.
class StretchReader {
 public:
  StretchReader(client::Client& client, std::size_t endpoint, Revision since, Revision until,
                bool accepts_holes)
      : client_(client),
        call_{.endpoint = endpoint},
        stretch_{since, until},
        accepts_holes_(accepts_holes) {}

  Result<Stretch> read() {
    RETURN_IF_ERROR(read_changes());
    for (Stretch::Change& change : stretch_.changes) oldest_[change.row.last.key.view()] = &change;
    // One value that is pruned makes all differences fail. The lookups then find the others.
    const auto differences = read_differences();
    if (!differences && !is_gone(differences.error())) return differences.error();
    std::erase_if(oldest_, [](const auto& each) { return each.second->row.last.version == 1; });
    while (!oldest_.empty()) RETURN_IF_ERROR(look_up_some());
    return std::move(stretch_);
  }

  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] bool has_met_hole() const { return has_met_hole_; }

 private:
  // Tells whether the stretch omits an earlier value that gives this error.
  [[nodiscard]] bool is_gone(const Error& error) const {
    return error.code == ErrorCode::pruned ||
           (accepts_holes_ && error.code == ErrorCode::repairing);
  }

  Result<void> count(std::size_t bytes) {
    bytes_ += bytes;
    if (bytes_ <= kStretchBytesMax || stretch_.until == stretch_.since.next()) return {};
    return Error{ErrorCode::too_large, "the stretch has too many revisions"};
  }

  Result<void> read_changes() {
    const auto history =
        std::make_shared<client::History>(kv::KeyRange(), stretch_.until, stretch_.since, SIZE_MAX);
    const auto ask = [&](const auto& done) { history->next(client_, call_, done); };
    while (history->has_more()) {
      ASSIGN_OR_RETURN(page, client::await<Result<client::History::Page>>(ask));
      for (kv::PastChange& change : page) {
        const std::size_t value_bytes = change.value ? change.value->size() : 0;
        RETURN_IF_ERROR(count(kStretchRowBytes + change.key.size() + value_bytes));
        stretch_.changes.push_back({{std::nullopt, std::move(change)}});
      }
    }
    return {};
  }

  Result<void> read_differences() {
    const auto diff =
        std::make_shared<client::Diff>(stretch_.question(Stretch::Answer::differences));
    const auto ask = [&](const auto& done) { diff->next(client_, call_, done); };
    while (diff->has_more()) {
      ASSIGN_OR_RETURN(page, client::await<Result<client::Diff::Page>>(ask));
      for (kv::Difference& row : page) {
        const auto found = oldest_.extract(row.last.key.view());
        if (!found || !row.before) continue;
        RETURN_IF_ERROR(count(row.before->value.size()));
        found.mapped()->row.before = std::move(row.before);
      }
    }
    return {};
  }

  std::future<Result<wire::HistoryReply>> look_up(const Stretch::Change& change,
                                                  const kv::PastPlace& from) {
    const kv::PastQuery query{
        .range = kv::KeyRange::of_key(change.row.last.key.view()), .from = from, .is_lookup = true};
    return client::as_future<Result<wire::HistoryReply>>(
        [&](const auto& done) { client_.history(query, call_, done); });
  }

  // The differences leave out a key that ends with the value with which it began.
  Result<void> look_up_some() {
    std::vector<std::pair<Stretch::Change*, std::future<Result<wire::HistoryReply>>>> asked;
    while (!oldest_.empty() && asked.size() < kLookupsAtOnce) {
      Stretch::Change* const change = oldest_.extract(oldest_.begin()).mapped();
      asked.emplace_back(change, look_up(*change, {stretch_.since, {}}));
    }
    for (auto& [change, answer] : asked) {
      auto reply = answer.get();
      while (reply && reply->page.next) reply = look_up(*change, *reply->page.next).get();
      if (!reply && !is_gone(reply.error())) return reply.error();
      if (!reply && reply.error().code == ErrorCode::repairing) has_met_hole_ = true;
      change->is_before_lost = !reply;
      if (!reply || reply->page.changes.empty()) continue;
      change->row.before = value_after(reply->page.changes.front());
      if (change->row.before) RETURN_IF_ERROR(count(change->row.before->value.size()));
    }
    return {};
  }

  client::Client& client_;
  client::CallOptions call_;
  Stretch stretch_;
  bool accepts_holes_;
  bool has_met_hole_ = false;
  // The oldest change of each key whose earlier value is still unknown.
  std::map<std::string_view, Stretch::Change*> oldest_;
  std::size_t bytes_ = 0;
};

class KeptHistory {
 public:
  KeptHistory(BackupSource& source, Revision end)
      : source_(source), client_(source.client()), end_(end) {}

  Result<std::vector<std::string>> save(HistoryBackupWriter& writer) {
    Revision since = find_floors();
    while (since < end_) {
      source_.observer().progress(
          concat("fetching: revision ", since.value(), " of ", end_.value()));
      const Revision until = end_of_stretch(since);
      const auto stretch = fetch_with_retry(since, until);
      // The errors of a cancelled run must not count as gaps in the history.
      RETURN_IF_ERROR(source_.observer().check_not_cancelled());
      if (stretch) {
        RETURN_IF_ERROR(writer.add_stretch(*stretch));
        has_saved_ = true;
        if (has_met_hole_ &&
            std::ranges::any_of(stretch->changes, &Stretch::Change::is_before_lost)) {
          lacks_values_through_ = until;
        }
      } else if (is_worth_narrowing(stretch.error(), since, until)) {
        width_ = std::max<std::uint64_t>((until.value() - since.value()) / 4, 1);
        continue;
      } else if (const Revision floor = find_floors(); floor > since) {
        since = floor;  // The nodes have pruned meanwhile.
        continue;
      } else {
        note_gap(since, until, stretch.error());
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

  Result<Revision> revision_at(std::size_t endpoint, const kv::Moment& moment) {
    return client::await<Result<Revision>>([&](const auto& done) {
      client::find_revision(client_, moment, {.endpoint = endpoint}, done);
    });
  }

  // Returns the revision up to which the node has pruned the changes.
  Result<Revision> find_floor(std::size_t endpoint) {
    Revision low;
    Revision high = end_;
    while (low < high) {
      const Revision middle = low.plus((high.value() - low.value()) / 2);
      const auto kept = revision_at(endpoint, {.revision = middle});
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
    for (const std::size_t endpoint : source_.endpoints()) {
      if (const auto floor = find_floor(endpoint)) floors_.insert(*floor);
    }
    return floors_.empty() ? Revision(0) : *floors_.begin();
  }

  [[nodiscard]] Revision end_of_stretch(Revision since) const {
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

  // Returns the time of the node's first block if its history reaches back to that, or else 0.
  Timestamp first_time(std::size_t endpoint, Revision since) {
    const auto first = client::read_first_height(client_, {.endpoint = endpoint});
    Timestamp time;
    const auto note = [&time](const ledger::Block& block, const client::Outcomes& /*outcomes*/) {
      time = block.header.proposal.timestamp;
      return Result<void>();
    };
    if (!first || !client::read_blocks(client_, {.endpoint = endpoint}, *first, *first, note)) {
      return Timestamp(0);
    }
    const auto revision = revision_at(endpoint, {.time = time});
    return revision && *revision >= since ? time : Timestamp(0);
  }

  // Returns the note with the signature of each node that has this answer. Errors: unverified, if
  // they are no majority, and a node has signed another answer.
  Result<std::string> collect_signatures(const Stretch& stretch, Stretch::Answer answer) {
    kv::DiffQuery query = stretch.question(answer);
    query.signs = true;
    std::vector<std::future<Result<kv::DiffPage>>> pages;
    for (const std::size_t endpoint : source_.endpoints()) {
      pages.push_back(client::as_future<Result<kv::DiffPage>>(
          [&](const auto& done) { client_.diff(query, {.endpoint = endpoint}, done); }));
    }
    JointNote note(stretch.signed_text(source_.cluster(), answer), source_.keys());
    bool is_disputed = false;
    for (auto& future : pages) {
      const auto page = future.get();
      if (page && !note.add(page->body.view())) is_disputed = true;
    }
    if (note.has_majority()) return note.text();
    if (is_disputed) {
      return Error{ErrorCode::unverified, "the nodes disagree about them; run `paxledger verify`"};
    }
    unsigned_through_ = stretch.until;
    return note.text();
  }

  Result<Stretch> fetch_from(std::size_t endpoint, Revision since, Revision until) {
    StretchReader reader(client_, endpoint, since, until, /*accepts_holes=*/has_waited_);
    ASSIGN_OR_RETURN(stretch, reader.read());
    if (reader.has_met_hole()) has_met_hole_ = true;
    ASSIGN_OR_RETURN(changes_note, collect_signatures(stretch, Stretch::Answer::changes));
    stretch.changes_note = std::move(changes_note);
    if (std::ranges::none_of(stretch.changes, &Stretch::Change::is_before_lost)) {
      ASSIGN_OR_RETURN(note, collect_signatures(stretch, Stretch::Answer::differences));
      stretch.differences_note = std::move(note);
    }
    if (!has_saved_) stretch.began = first_time(endpoint, since);
    if (reader.bytes() < kStretchBytesMax / 4) widen();
    return stretch;
  }

  // Prefers a node that has all values at `since`.
  Result<Stretch> fetch(Revision since, Revision until) {
    Result<Stretch> best = Error{ErrorCode::pruned, "no node keeps them"};
    for (const std::size_t endpoint : source_.endpoints()) {
      auto stretch = fetch_from(endpoint, since, until);
      const bool is_final =
          stretch ? std::ranges::none_of(stretch->changes, &Stretch::Change::is_before_lost)
                  : stretch.error().code == ErrorCode::too_large;
      if (is_final) return stretch;
      if (!best && (stretch || best.error().code == ErrorCode::pruned)) best = std::move(stretch);
    }
    return best;
  }

  // Gives the nodes time to repair themselves, unless that was in vain before.
  Result<Stretch> fetch_with_retry(Revision since, Revision until) {
    const auto limit = std::chrono::steady_clock::now() + client_.options().deadline;
    for (;;) {
      auto stretch = fetch(since, until);
      const bool may_heal = !stretch && stretch.error().code == ErrorCode::repairing;
      if (!may_heal || has_waited_) return stretch;
      has_waited_ = std::chrono::steady_clock::now() >= limit;
      std::this_thread::sleep_for(kBackupRetryPause);
    }
  }

  BackupSource& source_;
  client::Client& client_;
  Revision end_;
  std::set<Revision> floors_;
  std::uint64_t width_ = kFirstStretchRevisions;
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
