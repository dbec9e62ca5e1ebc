// Times requests while faults last (docs/decisions/0105).
//
// A *healthy majority* is a majority of the voters that run, have working disks and clocks, and
// reach each other without loss or delay. It is *settled* after kSettleTimeouts election timeouts.
// This is known from the faults, the disks and the ledger; no replica is asked. The rules:
//
//  availability  A request at a node of a settled majority succeeds within a bound, although it is
//                sent only once, and whatever happens to the other nodes.
//  storm         While a majority stays settled and no fault begins or ends, there are only a few
//                elections.
//
// The bound has two parts. A few times patience_of() pays for leaders outside the majority, each of
// which may have to give way. Steps pay for work: the leader may sit behind a slow link, which must
// cause no election, so each step counts as long as the slowest message or disk operation of that
// time.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/prng.hpp"
#include "sim/checks/connectivity.hpp"
#include "sim/plan/profile.hpp"
#include "sim/world/world.hpp"

namespace paxledger::sim {

class TimedRequests {
 public:
  static constexpr std::int64_t kSettleTimeouts = 5;
  static constexpr std::size_t kLargeValueBytes = 600;

  // Returns how long a cluster may take to see that its leader makes no progress.
  [[nodiscard]] static Duration patience_of(const Timing& timing);

  // `is_slowed`: whether a fault holds back the disk of the node.
  TimedRequests(World& world, const Network& network, const Profile& profile, Prng prng,
                std::function<bool(NodeId)> is_slowed);

  // --- what happens in the run
  // Judges the open requests, and may send one. To be called once in each heartbeat interval.
  void tick();
  void on_fault(const Fault& fault);
  void on_end(NodeId node) { connectivity_.disturb(node, world_.now()); }
  // A message takes this long; nothing if it is lost, stalled or long overdue.
  void on_message(const Link& link, std::optional<Duration> takes);
  // A disk operation or a background task takes this long.
  void on_work(NodeId node, Duration takes);
  // Returns whether it was the answer to one of these requests.
  bool answered(const Answered& answered);

  // --- for the phases
  // Requests follow each other at this interval; nothing: no more are sent.
  void send_every(std::optional<Duration> interval) { interval_ = interval; }
  // From now on all nodes get requests, and these must succeed within `bound`, with faults or not.
  void demand(Duration bound) { demanded_ = bound; }
  // Sends and judges nothing more.
  void stop();
  [[nodiscard]] bool is_stopped() const { return is_stopped_; }
  // Whether the node runs as a voter, with a disk that has lost nothing and a program that is
  // new enough.
  [[nodiscard]] bool could_serve(NodeId node) const;
  [[nodiscard]] bool waits() const;
  [[nodiscard]] std::uint64_t succeeded() const { return succeeded_; }
  // The ballots that nodes have run with so far.
  [[nodiscard]] std::uint64_t elections() const { return elections_; }
  [[nodiscard]] const std::string& violation() const { return violation_; }

 private:
  struct Timed {
    enum class Kind : std::uint8_t { opening, write, large_write, read };
    Kind kind = Kind::read;
    NodeId node;
    SessionId session;
    Sequence sequence;
    Instant sent;
    std::int64_t steps = 0;
    Duration slowest_step{0};
    bool is_judged = true;
  };

  void note_standing_faults();
  void count_elections();
  void judge_open();
  void begin_one();
  void send(const Timed& timed);
  [[nodiscard]] kv::Command command_of(const Timed& timed) const;
  [[nodiscard]] std::int64_t steps_for(const std::vector<NodeId>& majority) const;
  // Returns a majority with `node` that was settled at `at`, and has stayed so; empty if none.
  [[nodiscard]] std::vector<NodeId> majority_of(NodeId node, Instant at) const;
  [[nodiscard]] std::int64_t minority_size() const;
  [[nodiscard]] Duration bound_of(const Timed& timed) const;
  [[nodiscard]] bool is_overload(ErrorCode code) const;
  void note_step(Duration takes);
  // Reports the violation, unless the majority of the request was disturbed.
  void blame(const Timed& timed, const std::string& what);

  World& world_;
  const Network& network_;
  const Options& options_;
  Prng prng_;
  std::function<bool(NodeId)> is_slowed_;
  Connectivity connectivity_;
  Epoch epoch_;

  std::optional<Duration> interval_;
  std::optional<Duration> demanded_;
  bool is_stopped_ = false;
  Instant sends_at_;
  std::map<RequestKey, Timed> open_;
  SessionId session_;
  Sequence sequence_;
  Instant written_at_;  // when the session was last used with success
  std::uint64_t openings_ = 0;
  std::uint64_t succeeded_ = 0;

  std::map<NodeId, paxos::Ballot> ballots_;  // the last that each node ran with
  std::uint64_t elections_ = 0;
  std::uint64_t elections_before_ = 0;  // at `counts_since_`
  Instant counts_since_;
  std::string violation_;
};

}  // namespace paxledger::sim
