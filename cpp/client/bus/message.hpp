// A message that a member of a consumer group holds. holdings.hpp describes its life.
#pragma once

#include "client/bus/topics.hpp"

namespace paxledger::client {

// What became of a message. To *settle* a message is to send its verdict to the cluster.
struct Verdict {
  using Kind = kv::Settlement::Verdict;

  Kind kind = Kind::done;  // After the last attempt, `failed` turns into `dead`.
  // For `failed`, this replaces the backoff. For `unseen`, Message::settle() keeps the message for
  // this delay before it goes back, so that other messages get their turn.
  std::optional<std::uint64_t> delay_ms;
  std::string error;
  // With a final verdict, the message ends at once, and the client repeats the verdict until a node
  // confirms it. Otherwise the message stays held if no node answers, and the caller may try again.
  bool is_final = kind != Kind::done;
  // A final verdict may wait for the answer to earlier ones, and then share a command with others.
  // Its callback says nothing about the cluster.
  bool is_batched = false;
};

// The rest of a transaction is for the keys of the message and of earlier replies.
inline constexpr std::size_t kReplyBytesMax = kv::kValueBytesMax - (std::size_t{32} << 10);

class Holdings;

// Thread-safe.
class Message final : public Hold {
 public:
  Message(Client& client, std::shared_ptr<Holdings> holdings)
      : Hold(client), holdings_(std::move(holdings)) {}

  // Notes that the program has read the message. From now on, giving it back uses up an attempt.
  void see() { is_seen_ = true; }
  // Restarts the visibility timeout. 0 stands for `ack_within_ms`. Errors: Reason::lock_lost.
  [[nodiscard]] Result<void> extend(std::uint64_t milliseconds);
  // Returns whether the visibility timeout has expired before the program settled the message. That
  // also happens to a message that was lost meanwhile.
  [[nodiscard]] bool is_overdue() const;
  // Returns whether its visibility timeout is in the past, and can no longer be extended. That
  // needs a message that has ended in any way, or MemberSettings::keeps_overdue.
  [[nodiscard]] bool is_past_deadline() const;
  void settle(const Verdict& verdict, Client::Callback done);
  // Acknowledges the message, and stores the reply in the same transaction (replies.hpp). That is a
  // final verdict: the client repeats it through an outage, or until the data has room. A reply
  // above kReplyBytesMax makes the message a dead letter instead, so that its requester hears of
  // that. Errors: too_large (without a reason, for that case), and those of settle().
  void reply(std::string_view value, Client::Callback done);
  void release(Client::Callback done) override { settle({Verdict::Kind::failed}, std::move(done)); }
  // Returns the steps that acknowledge the message within a transaction. That transaction fails
  // unless the cluster still has the message as held by this member.
  [[nodiscard]] Attempt::Part acknowledgement();

 private:
  friend Holdings;

  enum class State : std::uint8_t {
    held,      // The program may work on it.
    settling,  // The message has a final verdict, which no node has confirmed yet.
    finished,  // The message has ended, and there is nothing to tell the cluster.
  };
  [[nodiscard]] State state() const;
  // Returns whether settling it with this verdict needs a request. If not, it counts as lost.
  [[nodiscard]] bool can_settle_as(Verdict::Kind kind) const;
  void give_back_after(Duration delay);
  void on_acknowledged();
  void on_ended() override;

  const std::shared_ptr<Holdings> holdings_;
  std::uint64_t serial_ = 0;  // A member numbers its messages in the order in which it takes them.
  std::atomic<bool> is_seen_ = false;
  bool has_timed_out_ = false;  // The visibility timeout has ended it.
  bool is_settled_by_program_ = false;
  bool is_in_transaction_ = false;  // The program has asked for acknowledgement().
  bool has_warned_of_doubt_ = false;
  bool has_warned_of_verdict_ = false;
  std::optional<Clock::time_point> ack_deadline_;
  std::string pending_verdict_;       // While it is settling, this is its encoded kv::Settlement.
  std::optional<SharedBytes> reply_;  // The verdict `done` stores this.
  Clock::time_point resend_at_;       // A reply that found no room is not sent again before this.
  int verdicts_under_way_ = 0;
};
using Messages = std::vector<std::shared_ptr<Message>>;

// Acknowledging or rejecting a lost message is an error. Giving it back is not.
[[nodiscard]] constexpr bool needs_held_message(Verdict::Kind kind) {
  return kind == Verdict::Kind::done || kind == Verdict::Kind::dead;
}

}  // namespace paxledger::client
