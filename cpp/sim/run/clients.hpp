// The clients of a run: sessions that ask node after node until they know the outcome.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/prng.hpp"
#include "sim/checks/linearizability.hpp"
#include "sim/plan/profile.hpp"
#include "sim/run/bank.hpp"
#include "sim/run/queue.hpp"
#include "sim/run/topic_user.hpp"
#include "sim/run/watchers.hpp"
#include "sim/run/workers.hpp"
#include "sim/world/world.hpp"

namespace paxledger::sim {

// Invariants:
//  1. A sequence is used for one command only, however often it is sent.
//  2. `acknowledged` is below every open sequence.
class Clients {
 public:
  Clients(const WorkProfile& work, Prng prng);

  // The client's turn: sends again what has no outcome yet, and begins something new if it may.
  void wake(std::size_t client, World& world);
  void answered(const Answered& answered, World& world);
  // From now on clients begin nothing new, and ask until they know every outcome.
  void finish() { finishing_ = true; }
  // Why they have not finished; nothing if they have.
  [[nodiscard]] std::string unfinished() const;
  [[nodiscard]] std::size_t count() const { return clients_.size(); }
  [[nodiscard]] std::uint64_t answered_count() const { return answered_; }

  // A request by hand. It is sent once, so its outcome may stay unknown. Returns its place in
  // history(). The first commands open a session; they are sent by send_waiting() after that.
  std::size_t request(NodeId node, Operation::Kind kind, std::string key, std::string value,
                      Duration timeout, World& world);
  [[nodiscard]] bool has_waiting() const { return !waiting_.empty(); }
  void send_waiting(World& world);

  // What the clients found wrong once the run is over, or nothing.
  // `duplicated`: the network duplicated a message of this run.
  [[nodiscard]] std::string verdict(const AgreedHistory& agreed, bool duplicated) const;
  [[nodiscard]] const std::vector<Operation>& history() const { return history_; }
  // What was found wrong on the way.
  [[nodiscard]] const std::vector<std::string>& violations() const { return violations_; }

 private:
  // An operation without an outcome.
  struct Open {
    std::size_t place = 0;  // in history_
    Height floor;           // every write known to be done when it was begun is at or below
    bool asked = false;     // an attempt is under way
    RequestKey request;
    Instant asked_until;
  };
  enum class SessionState : std::uint8_t {
    none,
    opening,
    open,
    expired  // a new one follows when the last operation of this one is over
  };
  struct Client {
    SessionState state = SessionState::none;
    SessionId session;
    std::uint64_t next = 1;  // sequence
    std::uint64_t begun = 0;
    std::map<std::uint64_t, Open> operations;  // by sequence; reads without one above all others
    std::map<std::string, Revision> seen;      // of each key; 0: it was not there
    NodeId favourite{1};
    Height checkpoint;  // the newest when it last asked for a proof
    Instant heard;      // when the last command that was answered was begun, or the opening
    // The last open_session, and its random number.
    RequestKey opening;
    SessionId opening_number;
    Instant opening_until;
    std::optional<std::size_t>
        last_done;  // the last command that was answered; sent again at times
  };
  struct ManualRequest {
    std::size_t place = 0;  // in history_
    Duration timeout{0};
    bool opens = false;  // only the session as yet
  };

  NodeId choose_node(Client& client, const World& world);
  void open_session(std::size_t index, World& world);
  void session_answered(Client& client, const Answered& answered);
  void close_session(Client& client, World& world);
  void send_late_copies(const Client& client, World& world);
  void send_copy(const kv::Command& command, World& world);
  void begin(std::size_t index, World& world);
  void ask_for_proof(Client& client, const std::string& key, World& world);
  [[nodiscard]] Operation::Kind draw_kind();
  void attempt(std::size_t index, std::uint64_t sequence, World& world);
  void finish(Client& client, std::uint64_t sequence, const World& world);
  void refused(Client& client, std::uint64_t sequence);
  void check_floor(const Operation& operation, Height floor, const World& world);
  void send_manual(ManualRequest request, World& world);
  [[nodiscard]] Sequence manual_acknowledged(const World& world) const;
  void manual_answered(const ManualRequest& request, const Answered& answered, const World& world);
  [[nodiscard]] Duration timeout();

  WorkProfile work_;
  Prng prng_;
  Bank bank_;
  Watchers watchers_;
  Workers workers_;
  Queue queue_;
  TopicUser topic_user_;
  std::vector<Client> clients_;
  std::map<RequestKey, std::pair<std::size_t, std::uint64_t>> requests_;  // client and sequence
  std::vector<Operation> history_;
  std::vector<std::string> violations_;
  Height done_;  // every write that a client knows to be done is at or below this height
  std::uint64_t answered_ = 0;
  std::uint64_t values_ = 0;
  std::uint64_t reads_ = std::uint64_t{1} << 40;
  std::uint64_t openings_ = 0;
  bool finishing_ = false;

  std::map<RequestKey, ManualRequest> manual_;
  std::vector<ManualRequest> waiting_;  // for a session that is open now
  SessionId manual_session_;
  std::uint64_t manual_sequence_ = 0;
};

}  // namespace paxledger::sim
