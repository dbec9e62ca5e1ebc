// Answers to reads, once the state is fresh enough: values, pages, proofs, views, changes and
// messages.
#pragma once

#include <map>
#include <optional>

#include "core/engine/reads/paged_states.hpp"
#include "core/engine/reads/read_backlog.hpp"
#include "core/engine/step.hpp"
#include "core/engine/watches/watches.hpp"

namespace paxledger::engine {

// Invariants:
//  1. A read waits in one place at most: in the backlog, for a checkpoint, or for a change. Each of
//     the first two holds at most pending_requests_max reads. A Lookup never waits.
//  2. A read that waited gets a later state, which is as good as the one that it could have had.
//  3. The first page of a proof shows what the applied state had when the read came here, or later.
class Answers {
 public:
  explicit Answers(const Limits& limits) : paged_states_(limits.data_bytes_max) {}

  // The checkpoint that a proof lacks. The caller refuses that read, or calls await_checkpoint().
  using Missing = std::optional<Height>;
  // At once, or through the backlog.
  [[nodiscard]] Missing answer(const ClientRead& read, const Step& step);
  // For what next_postponed() gives.
  [[nodiscard]] Missing answer_now(const ClientRead& read, bool has_checkpoint, const Step& step);
  [[nodiscard]] auto next_postponed(Instant now) { return backlog_.next(now); }
  [[nodiscard]] auto take_expired(Instant now) { return backlog_.take_expired(now); }
  [[nodiscard]] std::size_t postponed() const { return backlog_.size(); }

  // Refuses the read, and returns false, if too many wait.
  [[nodiscard]] bool await_checkpoint(const ClientRead& read, Height needed, const Step& step);
  void answer_waiting_proofs(const Step& step);
  // Refuses the proofs that wait for a checkpoint, and expire by `until`.
  void refuse_proofs(Instant until, ErrorCode code, std::string_view why, const Step& step);
  // More proofs may follow the last one.
  [[nodiscard]] bool expects_proofs(Instant now) const { return now < expects_proofs_until_; }

  [[nodiscard]] Watches& watches() { return watches_; }
  [[nodiscard]] const Watches& watches() const { return watches_; }
  void release_unused(const Step& step);
  [[nodiscard]] Instant next_deadline() const {
    const Instant due = std::min(backlog_.next_deadline(), watches_.next_deadline());
    return waiting_proofs_.empty() ? due : std::min(due, waiting_proofs_.begin()->first);
  }
  void hash_into(StateHasher& hasher) const;

 private:
  void postpone(const ClientRead& read, bool has_checkpoint, const Step& step);
  static void answer(const ClientRead& read, const Lookup& lookup, const Step& step);
  void answer(const ClientRead& read, const Scan& scan, const Step& step);
  void answer(const ClientRead& read, const Prove& prove, const Step& step);
  void answer(const ClientRead& read, const View& view, const Step& step);
  void answer(const ClientRead& read, const Poll& poll, const Step& step);
  void answer(const ClientRead& read, const kv::LeaseQuery& query, const Step& step);
  void answer(const ClientRead& read, const kv::TopicQuery& query, const Step& step);
  void answer_turn(const ClientRead& read, const Poll& poll, const Step& step);
  void answer_messages(const ClientRead& read, const Poll& poll, const Step& step);
  void answer_proof(const ClientRead& read, const StateCopy& state, const Step& step);
  // Returns whether the client may ask for another page.
  bool answer_view(const ClientRead& read, const kv::Tree& tree, Revision revision,
                   const Step& step);
  // Continues `rewinding_` within the budget of backlog_. Returns whether it has arrived.
  [[nodiscard]] bool rewind_to(std::uint64_t position, const Step& step);
  void stop_rewinding(const Step& step);

  ReadBacklog backlog_;
  PagedStates paged_states_;
  std::optional<kv::RecentChanges::Rewinding> rewinding_;  // for the first read of backlog_
  Watches watches_;
  struct WaitingProof {
    ClientRead read;
    Height needed;  // the lowest checkpoint that answers it
  };
  std::multimap<Instant, WaitingProof> waiting_proofs_;  // by expiry
  Instant expects_proofs_until_;
  // Readers of messages that keep pace with each other share one encoded page.
  struct EncodedMessages {
    kv::MessageQuery query;
    Height height;
    SharedBytes page;
  } last_messages_;
};

}  // namespace paxledger::engine
