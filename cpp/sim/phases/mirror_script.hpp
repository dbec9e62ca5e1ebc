// The commands that a mirror sends, with the history of a model in the place of etcd.
//
// It copies a state, follows, and misses stretches. It splits revisions into parts, is replaced in
// the middle of one, and sends commands late. In between come the writes of users.
#pragma once

#include <functional>
#include <optional>

#include "base/prng.hpp"
#include "core/kv/commands/command.hpp"
#include "sim/checks/model.hpp"

namespace paxledger::sim {

class MirrorScript {
 public:
  // Must run the operation, and check that it ends with the given code.
  using Send = std::function<void(const kv::Operation&, ErrorCode)>;

  // Makes the empty cluster a mirror.
  MirrorScript(const Model& etcd, Prng& prng, Send send);

  // Brings the mirror to a later revision. Returns false if etcd has none.
  bool advance();
  // Precondition: advance() has returned true.
  void promote();

  [[nodiscard]] Revision revision() const { return Revision(revision_); }
  // Returns the keys that the mirror must have now.
  [[nodiscard]] const Model::State& expected() const { return state_; }
  // Returns a revision within the last gap, if there is one.
  [[nodiscard]] std::optional<Revision> missed() const { return missed_; }

 private:
  using Stage = kv::MirrorRevision::Stage;

  void take_over();
  void send_revision(std::uint64_t revision, const std::vector<std::string>& entries, Stage stage);
  void send_other_command();

  const Model& etcd_;
  Prng& prng_;
  Send send_;
  std::uint64_t follower_ = 0;
  std::uint64_t revision_ = 0;
  Model::State state_;
  std::optional<Revision> missed_;
};

}  // namespace paxledger::sim
