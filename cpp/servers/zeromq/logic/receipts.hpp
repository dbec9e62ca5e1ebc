// Counts how many of the messages of one connection its reader has received.
//
// A *receipt* is the PONG for a PING that follows some messages. libzmq answers a PING only when it
// has queued all earlier messages for the program. The context of the PING has the number of
// messages that were sent, so a PONG needs no table. For a peer without PONGs, the bytes that it
// has read from its connection are the receipt.
//
// A message is *settled* when it need not be sent again. With `resend`, that is only when that many
// later ones, and two more, are received: the program may end with a full queue, one message that a
// poll has taken from it, and one in its hands. An acknowledgement settles a message at once.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

namespace paxledger::zeromq {

// Invariant: settled <= received <= confirmed <= sent.
class Receipts {
 public:
  // What a socket has kept from its last connection.
  struct Kept {
    std::uint64_t messages = 0;  // received, and not settled
    std::uint64_t total = 0;     // all that it has ever received
  };

  // `tag` tells its PINGs from earlier ones of the same connection.
  explicit Receipts(std::uint64_t resend, std::uint64_t tag = 0);

  // Returns after how many more messages a PING is due. It is at least 1.
  [[nodiscard]] std::uint64_t until_ping() const;
  void note_sent(std::uint64_t count) { sent_ += count; }
  // Returns the context of a PING if messages were sent since the last one, and else nothing.
  [[nodiscard]] std::string take_ping();
  [[nodiscard]] bool awaits_pong() const { return received_ < asked_; }
  [[nodiscard]] bool needs_ping() const { return asked_ < sent_; }
  // Returns false for a PONG that answers none of those PINGs.
  bool on_pong(std::string_view context);

  // Notes the size of the messages of the last note_sent(), for on_bytes_read().
  void note_bytes(std::uint64_t bytes);
  // The peer has read all but the last `unread` bytes. Up to `buffered` more may not be queued yet.
  void on_bytes_read(std::uint64_t unread, std::uint64_t buffered);

  // The program has finished one more message. A socket that says so before its first message has
  // reconnected, and also acknowledges its old queue. So nothing that it says counts.
  void on_acknowledgement();
  void ignore_acknowledgements() { counts_acknowledgements_ = false; }

  [[nodiscard]] Kept kept() const;
  // Puts those messages before its own. Precondition: none of its own is settled. A socket that
  // binds has a queue for each connection, and takes from them in turns.
  void inherit(const Kept& kept, bool has_queue_per_connection);

  // Returns how many further messages are settled since the last call, the oldest first.
  [[nodiscard]] std::size_t take_settled();
  [[nodiscard]] bool holds_back() const { return held_back_ > 0; }
  [[nodiscard]] std::uint64_t sent() const { return sent_; }
  // Returns how many of the last messages are still on their way. Use it to bound them.
  [[nodiscard]] std::uint64_t unconfirmed() const { return sent_ - confirmed_; }
  // Returns how many of the last messages may not have reached the socket's queue.
  [[nodiscard]] std::uint64_t unreceived() const { return sent_ - received_; }

 private:
  // The first `messages` messages take `bytes` bytes.
  struct Mark {
    std::uint64_t messages = 0;
    std::uint64_t bytes = 0;
  };

  void note_received(std::uint64_t count);
  // Returns how many messages end before the last `bytes` bytes, or fewer.
  [[nodiscard]] std::uint64_t messages_before_last(std::uint64_t bytes) const;

  std::uint64_t tag_;
  std::uint64_t held_back_;
  std::uint64_t ping_interval_;

  // These count the messages of this connection.
  std::uint64_t single_pings_ = 0;  // the first messages, each of which gets a PING
  std::uint64_t sent_ = 0;
  std::uint64_t asked_ = 0;
  std::uint64_t confirmed_ = 0;
  std::uint64_t received_ = 0;
  std::uint64_t acknowledged_ = 0;
  std::uint64_t settles_from_ = 0;  // Fewer receipts than this settle nothing.
  bool counts_acknowledgements_ = true;

  Kept inherited_;
  std::uint64_t settled_ = 0;  // with the inherited ones

  std::uint64_t sent_bytes_ = 0;
  std::deque<Mark> marks_;  // of the messages that are not received
};

}  // namespace paxledger::zeromq
