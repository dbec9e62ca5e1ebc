#include "operations/backup/save/fetch_messages.hpp"

#include <algorithm>
#include <deque>
#include <thread>

#include "base/try.hpp"
#include "operations/backup/concat.hpp"
#include "operations/backup/save/places_asker.hpp"

namespace paxledger::backup {
namespace {

class MessageFetcher {
 public:
  MessageFetcher(const BackupSource& source, const kv::Tree& topics, Finished finished)
      : source_(source), asker_(source), runs_(topics), stored_(topics), finished_(finished) {}

  Result<std::vector<std::string>> run(const RecordSink& sink) {
    for (fill_queue(); !queue_.empty(); fill_queue()) {
      source_.observer().progress(concat("fetching: ", fetched_, " messages"));
      ASSIGN_OR_RETURN(verdict, ask_with_patience());
      if (!verdict.note.empty()) {
        RETURN_IF_ERROR(sink(SignedMessages::encode(verdict.note, verdict.content)));
        ASSIGN_OR_RETURN(places, kv::decode_placed(verdict.content));
        RETURN_IF_ERROR(stored_.add(SignedMessages{verdict.note, std::move(places)}));
      }
      note_verdict(verdict);
    }
    std::vector<std::string> lacks;
    if (const MessageCensus census = stored_.finish(); !census.is_complete())
      lacks.push_back(
          concat("it lacks ", census.missing_text(), ", which no node can read; ", why_));
    if (unconfirmed_ > 0) {
      lacks.push_back(concat("no majority can read and sign ", unconfirmed_,
                             " of its messages, so commands with --keys leave those out; ", why_));
    }
    return lacks;
  }

 private:
  void fill_queue() {
    while (!runs_.empty() && queue_.size() < kv::PlacesQuery::kPlacesMax) {
      const KeptRun kept = runs_.pop(runs_.front().run.count);
      if (!kept.is_finished || finished_ == Finished::include) queue_.push_back(kept);
    }
  }

  // Gives the nodes time to repair their blocks, unless that was in vain before.
  Result<PlacesAsker::Verdict> ask_with_patience() {
    std::vector<kv::Place> places;
    places.reserve(queue_.size());
    for (const KeptRun& kept : queue_) places.push_back({kept.run.at, kept.run.count});
    const auto limit = std::chrono::steady_clock::now() + source_.client().options().deadline;
    for (;;) {
      auto verdict = asker_.ask(places);
      if (!verdict || verdict->has_majority || has_waited_) return verdict;
      has_waited_ = std::chrono::steady_clock::now() >= limit;
      std::this_thread::sleep_for(kBackupRetryPause);
    }
  }

  void note_verdict(const PlacesAsker::Verdict& verdict) {
    for (std::size_t i = 0; i < verdict.count; ++i) {
      const KeptRun& kept = queue_.front();
      fetched_ += kept.run.count;
      if (!verdict.has_majority && !kept.is_finished) {
        why_ = asker_.problem();
        if (!verdict.note.empty()) unconfirmed_ += kept.run.count;
      }
      queue_.pop_front();
    }
  }

  const BackupSource& source_;
  PlacesAsker asker_;
  KeptRuns runs_;
  MessageSearch stored_;  // accounts for what the sink has got
  Finished finished_;
  std::deque<KeptRun> queue_;  // the next runs to ask for
  bool has_waited_ = false;    // A repair did not come in time.
  std::uint64_t fetched_ = 0;
  std::uint64_t unconfirmed_ = 0;  // unfinished messages that only a minority has signed
  std::string why_;
};

}  // namespace

Result<std::vector<std::string>> fetch_messages(const BackupSource& source, const kv::Tree& topics,
                                                Finished finished, const RecordSink& sink) {
  return MessageFetcher(source, topics, finished).run(sink);
}

}  // namespace paxledger::backup
