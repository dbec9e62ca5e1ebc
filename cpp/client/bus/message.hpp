// A message that a member of a consumer group holds. holdings.hpp describes its life.
#pragma once

#include <list>

#include "client/bus/topics.hpp"
#include "core/kv/runs/message_page.hpp"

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

// What the messages of one take share. It never changes.
struct Handout {
  std::shared_ptr<Holdings> holdings;
  Revision token;  // the revision of the take
  LeaseId lease;
  std::vector<kv::Take::Given> given;
  std::vector<SharedBytes> owners;  // The values point into these.
};

// Thread-safe. A batch has thousands, so making one allocates nothing else, and copies no bytes.
class Message final : public Hold {
 public:
  // `given` and the value belong to the handout.
  Message(Client& client, std::shared_ptr<const Handout> handout, const kv::Take::Given& given,
          const kv::PagedMessage& content);

  // These take no lock, and their results never change.
  [[nodiscard]] Revision number() const { return number_; }
  [[nodiscard]] std::string_view value() const { return value_; }
  [[nodiscard]] std::uint64_t attempt() const { return given_.attempt; }
  // Returns the Unix time of the publish, or 0 if it is unknown.
  [[nodiscard]] std::uint64_t time_ms() const { return time_ms_; }
  [[nodiscard]] std::string_view topic() const;
  [[nodiscard]] recipes::Claim claim() const override;

  [[nodiscard]] Guard guard() const override;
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
  [[nodiscard]] bool needs_release() const override;
  // Returns what acknowledges the message within a transaction. That transaction fails
  // unless the cluster still has the message as held by this member.
  [[nodiscard]] Acknowledgement acknowledgement();

 private:
  friend Holdings;

  enum class State : std::uint8_t {
    held,      // The program may work on it.
    settling,  // The message has a final verdict, which no node has confirmed yet.
    finished,  // The message has ended, and there is nothing to tell the cluster.
  };
  // A final verdict, as the cluster gets it.
  struct PendingVerdict {
    Verdict::Kind kind = Verdict::Kind::done;
    std::uint64_t delay_ms = 0;
    std::string error;  // a JSON string
  };

  [[nodiscard]] State state() const;
  // Returns the pending verdict, or else an acknowledgement.
  [[nodiscard]] kv::Settlement settlement() const;
  // Returns whether settling it with this verdict needs a request. If not, it counts as lost.
  [[nodiscard]] bool can_settle_as(Verdict::Kind kind) const;
  void give_back_after(Duration delay);
  void on_acknowledged();
  void on_ended() override;

  const std::shared_ptr<const Handout> handout_;
  Holdings& holdings_;
  const kv::Take::Given& given_;
  const Revision number_;
  const std::string_view value_;
  const std::uint64_t time_ms_;

  // Its place in the list of its lease, while it is there.
  std::optional<std::list<std::shared_ptr<Message>>::iterator> place_;
  std::atomic<bool> has_ended_ = false;  // for guards, which take no lock
  std::atomic<bool> is_seen_ = false;
  bool has_timed_out_ = false;  // The visibility timeout has ended it.
  bool is_settled_by_program_ = false;
  bool is_in_transaction_ = false;  // The program has asked for acknowledgement().
  bool has_warned_of_doubt_ = false;
  bool has_warned_of_verdict_ = false;
  std::optional<Clock::time_point> ack_deadline_;
  std::optional<PendingVerdict> pending_verdict_;  // while it is settling
  std::optional<SharedBytes> reply_;               // The verdict `done` stores this.
  Clock::time_point resend_at_;  // A reply that found no room is not sent again before this.
  int verdicts_under_way_ = 0;
};
using Messages = std::vector<std::shared_ptr<Message>>;

// Acknowledging or rejecting a lost message is an error. Giving it back is not.
[[nodiscard]] constexpr bool needs_held_message(Verdict::Kind kind) {
  return kind == Verdict::Kind::done || kind == Verdict::Kind::dead;
}

}  // namespace paxledger::client
