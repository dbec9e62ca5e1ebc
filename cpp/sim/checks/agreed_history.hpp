// The history that the cluster has agreed on: the first copy of each block, and the result of every
// command in it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "core/kv/state_machine.hpp"
#include "core/ledger/block.hpp"
#include "core/ledger/cluster_clock.hpp"
#include "core/paxos/membership.hpp"
#include "sim/checks/message_list.hpp"
#include "sim/checks/model.hpp"

namespace paxledger::sim {

// The keys of sim/run/bank.hpp begin with this.
inline constexpr std::string_view kBankPrefix = "bank/";
// The keys of sim/run/operator.hpp begin with this.
inline constexpr std::string_view kSecretsPrefix = "secret/";

// What one key held from a height on.
struct KeyVersion {
  Height height;
  std::optional<std::string> value;  // nothing: the key is not there
  Revision revision;                 // of the change that made it
};
using KeyVersions = std::vector<KeyVersion>;  // in the order of the chain

class AgreedHistory {
 public:
  // `first`: the voters of the new cluster.
  explicit AgreedHistory(paxos::Membership first) { epochs_.push_back({std::move(first), {}}); }

  // Applies the next block. Returns "rule: what is wrong with it", or nothing.
  std::string append(const ledger::Block& block);

  [[nodiscard]] Height height() const { return Height(blocks_.size()); }
  // Precondition: 1 <= height <= this->height().
  [[nodiscard]] const ledger::Block& block(Height height) const {
    return blocks_[height.value() - 1];
  }

  struct Epoch {
    paxos::Membership membership;
    Height began;  // the block that changed the membership; 0 for the first epoch
  };
  [[nodiscard]] const Epoch& newest_epoch() const { return epochs_.back(); }
  // Null if no decided block began it.
  [[nodiscard]] const Epoch* epoch(paxledger::Epoch number) const {
    const std::size_t index = number.value() - std::size_t{1};
    return index < epochs_.size() ? &epochs_[index] : nullptr;
  }

  struct Outcome {
    kv::CommandResult result;
    Height height;
    Revision revision;  // of the store after the command
    bool had_effect = false;
  };
  // The first result of a command; null if no block holds it.
  [[nodiscard]] const Outcome* outcome(SessionId session, Sequence sequence) const;
  // The first copy of the command that had this result; null if none had. Each copy of `read` and
  // `open_session` runs; of other commands only the first copy does.
  [[nodiscard]] const Outcome* outcome(SessionId session, Sequence sequence,
                                       const kv::CommandResult& result) const;

  [[nodiscard]] Version version() const { return store_.version(); }
  [[nodiscard]] const kv::StateMachine& store() const { return store_; }
  [[nodiscard]] const Model& model() const { return model_; }
  [[nodiscard]] const MessageList& messages() const { return messages_; }
  // Leaves out the leases of unfinished uploads, which outlast a run.
  [[nodiscard]] bool has_leases() const;
  // Tells whether a transaction without writes had these results at some moment of this revision.
  [[nodiscard]] bool explains_view(std::string_view transaction, Revision revision,
                                   std::string_view results) const;
  [[nodiscard]] KeyVersion at(const std::string& key, Height height) const;
  [[nodiscard]] const std::map<std::string, KeyVersions>& versions() const { return versions_; }

 private:
  // The keys of the nodes that clients read. They change without taking a revision, so one revision
  // may have several sets of them.
  struct Marks {
    Revision since;
    Model::State items;
  };
  // Returns what append() does.
  std::string apply(std::string_view bytes, const kv::Command& command, kv::Location at);
  // Returns how the command has taken effect twice, or nothing.
  std::string keep_outcome(const kv::Command& command, const Outcome& outcome);
  void follow_marks();
  // Runs the command in the model, unless its session or the version refuses it. Returns how the
  // model differs from `effect`, or nothing.
  std::string compare(std::string_view bytes, const kv::Command& command, const kv::Effect& effect);

  std::vector<ledger::Block> blocks_;
  std::vector<Epoch> epochs_;
  ledger::ClusterClock clock_;
  kv::StateMachine store_;  // decides only which sessions are open
  Model model_;
  MessageList messages_;
  std::vector<Marks> marks_ = std::vector<Marks>(1);
  Height last_prune_;  // of the last block that has a Prune
  std::map<std::pair<SessionId, Sequence>, std::vector<Outcome>> outcomes_;
  std::map<std::string, KeyVersions> versions_;
};

}  // namespace paxledger::sim
