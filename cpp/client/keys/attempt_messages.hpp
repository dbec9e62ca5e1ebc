// The messages that one run of a transaction acknowledges and publishes (attempt.hpp).
#pragma once

#include <map>

#include "base/async.hpp"
#include "client/transport/client.hpp"
#include "core/kv/topics/commands.hpp"

namespace paxledger::client {

// What a transaction needs to acknowledge a message of a group.
struct Acknowledgement {
  std::string group;  // its prefix
  kv::Settlement settlement;
  kv::NumberRange given;  // as in Settlements::add()
  Error lost;             // The commit fails with this if the message is no longer held.
  std::function<void()> committed;
};

// Not thread-safe.
class AttemptMessages {
 public:
  // A second acknowledgement of the same delivery is ignored.
  void acknowledge(Acknowledgement acknowledgement);
  // Copies the message, unless it exceeds a limit. prepare() fails then.
  void publish(const kv::Publication& message);
  [[nodiscard]] bool empty() const { return acknowledged_.empty() && published_.empty() && fits_; }

  // Uploads the parts of the large messages, and returns what the command must have.
  // Errors: too_large, and those of the uploads.
  Async<Result<kv::AppendWriter>> prepare(Client& client, CallOptions call);
  // Returns the error for the program, if the cluster has said Reason::message_not_held.
  [[nodiscard]] Error explain_loss(const Outcome& refused) const;
  void note_committed() const;
  // Frees the uploaded parts that no message has adopted. Call it when no further run follows.
  void discard_unused_parts(Client& client, bool has_committed) const;
  // Returns an empty one for the next run, which need not upload the same message again.
  [[nodiscard]] AttemptMessages for_next_run() const;

 private:
  struct Outgoing {
    std::string topic;  // its prefix
    SharedBytes value;
    std::uint64_t delay_ms = 0;
    std::string id;
    std::uint64_t id_ms = 0;
    bool is_large = false;
    std::string manifest;  // of a large message, once its parts are uploaded
  };

  [[nodiscard]] Result<void> reserve_room(const kv::Publication& message, bool is_large);
  [[nodiscard]] std::string take_manifest_of(const Outgoing& message);

  std::map<std::pair<Revision, Revision>, Acknowledgement> acknowledged_;  // by token and number
  std::vector<Outgoing> published_;
  std::vector<Outgoing> uploaded_before_;  // by earlier runs
  std::size_t small_bytes_ = 0;
  std::size_t large_bytes_ = 0;
  Result<void> fits_;
};

// Returns the error of a transaction that does not fit into a command.
[[nodiscard]] Error transaction_too_large();

}  // namespace paxledger::client
