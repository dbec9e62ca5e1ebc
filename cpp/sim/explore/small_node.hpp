// One node of a small world: the real replica, its log and its block files as one value.
//
// Nodes are copied before each step, and equal nodes must be recognised as equal. The value also
// contains what the rules need and the node itself does not know, such as all its old votes. So
// states that differ in it are never merged.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/state_hasher.hpp"
#include "base/time.hpp"
#include "core/engine/io.hpp"
#include "core/engine/replica.hpp"
#include "core/ledger/block.hpp"
#include "core/paxos/membership.hpp"

namespace paxledger::sim {

// Planted bugs that show that exploration finds them.
enum class WorldBug : std::uint8_t {
  none,
  forgotten_promise,  // a restart finds the acceptances, but no promise above them
  early_message,      // messages leave before the records that they tell of are durable
  phantom_vote,       // every Accept gets a forged Accepted at once
  hidden_change,      // promises leave out accepted changes of the voters
  hasty_change,       // a change of the voters does not need the votes of the old ones
  unsynced_epoch      // a node votes in an epoch before the block that began it is on its disk
};

// What all nodes of one small world share.
struct SmallWorldSettings {
  SmallWorldSettings(std::uint32_t nodes, std::uint32_t commands, WorldBug planted);

  ClusterId cluster;
  paxos::Membership membership;       // of the first epoch
  std::vector<SharedBytes> commands;  // each of a session of its own
  ledger::Block first_block;          // names the voters, opens the sessions; on every disk
  WorldBug bug;

  // The clock of a node only moves by these two steps; see TimeClasses. After a tick all heartbeats
  // and resends are due, after a silence all election timeouts as well.
  static constexpr TimeClasses kTime{std::chrono::seconds(1), std::chrono::seconds(100'000'000)};
  [[nodiscard]] static Timing timing();
};

// The rules, checked in every step. Each violation starts with the name of its rule.
//  - durable: Promise, Accepted, Prepare and Accept are sent only when the log covers them.
//  - promise: the node promises and accepts nothing below a ballot that it promised since its
//    start, or in an earlier message.
//  - chain: blocks come in height order without gaps, and none changes.
//  - exactly-once: the revision of the store counts each command of the chain once.
//  - value: the node proposes one value per ballot and slot.
//  - members: the node votes only in an epoch whose voter it is, and once the block that began it
//    is on its disk. It proposes nothing above a change of the voters.
//  - trust: the node accuses no correct node, and takes no correct chain for a wrong one.
//
// SmallWorld checks the rules that concern several nodes. A broken invariant of the replica throws
// within a CatchInvariants.
class SmallNode {
 public:
  SmallNode(std::shared_ptr<const SmallWorldSettings> settings, NodeId self);

  // What came of a step.
  struct Effects {
    std::vector<paxos::Envelope> sent;
    bool decided = false;  // blocks that the node had never decided before
    bool voted = false;    // acceptances became durable
    struct Answer {
      std::size_t command;
      Revision revision;
    };
    std::vector<Answer> answers;  // that a client was told that its command was carried out
    std::string violation;        // empty: no rule was broken
  };

  Effects receive(NodeId from, const paxos::Message& message);
  Effects propose(std::size_t command);
  // An operator asks for new voters: at node 1 for node 1 alone, elsewhere for all others. Any
  // majorities of these two sets are disjoint.
  Effects change_voters();
  // The oldest write of the log is done. Precondition: writing() > 0.
  Effects complete_write();
  // The block that began the epoch is on the disk. Precondition: syncing().
  Effects complete_sync();
  // A tick passes, and the timer fires.
  Effects tick();
  // A silence passes: nothing is heard any more. The timer does not fire in it.
  void fall_silent();
  Effects fire_timer();
  // The node stops and starts again. Of the writes under way the first `survivors` were done; of
  // the blocks that were not synced all or none are there.
  Effects crash(std::size_t survivors, bool keeps_blocks);

  [[nodiscard]] NodeId self() const { return self_; }
  [[nodiscard]] std::size_t writing() const { return writes_.size(); }
  [[nodiscard]] bool syncing() const { return syncing_ > synced_; }
  // Whether a crash may lose blocks.
  [[nodiscard]] bool has_unsynced_blocks() const { return held_ > synced_; }
  [[nodiscard]] engine::Role role() const { return replica_.role(); }
  [[nodiscard]] paxos::Ballot promised() const { return replica_.promised(); }
  // What a crash leaves of it. A node of a later epoch promises nothing in an earlier one.
  [[nodiscard]] paxos::Ballot promised_durably() const;
  [[nodiscard]] Height height() const { return replica_.applied().height(); }
  [[nodiscard]] const paxos::Membership& membership() const { return replica_.membership(); }
  [[nodiscard]] engine::Status status() const { return replica_.status(now_); }
  // What the node would say now if its heartbeat were due and it heard no leader.
  [[nodiscard]] paxos::Heartbeat heartbeat() const;
  [[nodiscard]] Fingerprint fingerprint() const;

  // --- what the rules on several nodes need
  using Place = std::pair<Slot, paxos::Ballot>;
  using Values = std::map<Place, paxos::Value>;
  // Accepted by the node, durably, at any time.
  [[nodiscard]] const Values& votes() const { return votes_; }
  [[nodiscard]] const Values& proposed() const { return proposed_; }
  // All blocks that the node ever decided, the first block included.
  [[nodiscard]] const std::vector<ledger::Block>& decided() const { return decided_; }
  // What each command came to in them; zero if they do not hold it.
  [[nodiscard]] const std::vector<Revision>& outcomes() const { return outcomes_; }

 private:
  // Records on their way to the disk. What they amount to is worked out once.
  struct Write {
    engine::Persist persist;
    Fingerprint fingerprint;
  };

  [[nodiscard]] engine::Replica start() const;
  void step(engine::Input input, Effects& effects);
  void handle(engine::Output out, Effects& effects);
  void hand_over(engine::Persist persist, Effects& effects);
  void make_durable(const engine::Persist& persist, Effects& effects);
  void leave(paxos::Envelope envelope, Effects& effects);
  void check_vote(const paxos::Message& message, const paxos::Ballot& ballot,
                  Effects& effects) const;
  void check_accepted(const paxos::Accepted& accepted, Effects& effects) const;
  void check_record(const paxos::DurableRecord& record, Effects& effects);
  void note_proposal(const Place& place, const paxos::Value& value, Effects& effects);
  void take_block(const ledger::Block& block, Effects& effects);
  void note_outcomes(const ledger::Block& block);
  void check_revision(Effects& effects) const;
  void violated(Effects& effects, const std::string& rule, const std::string& text) const;
  [[nodiscard]] Timestamp wall() const;

  std::shared_ptr<const SmallWorldSettings> settings_;
  NodeId self_;
  Instant now_;
  std::uint32_t starts_ = 0;
  // The disk.
  paxos::DurableState durable_;
  std::deque<Write> writes_;
  std::size_t held_ = 1;     // blocks in the files: the first of decided_
  std::size_t synced_ = 1;   // held blocks that a crash keeps
  std::size_t syncing_ = 1;  // will be synced_ once the current sync is done
  // For the rules.
  Values votes_;
  Values proposed_;
  std::vector<ledger::Block> decided_;
  std::vector<Revision> outcomes_;
  paxos::Ballot recorded_;  // the highest ballot of a record since the start
  paxos::Ballot promised_;  // the highest one in any message sent so far

  engine::Replica replica_;
};

}  // namespace paxledger::sim
