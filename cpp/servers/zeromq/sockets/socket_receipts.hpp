// Gets the receipts (logic/receipts.hpp) of one SUB or PULL socket: it sends the PINGs, or asks the
// kernel for a peer that has none.
//
// If the connection is reset while the queue is full, libzmq aborts the program at the next PING
// that it has already read. So it must never read a PING together with the message at which it
// stalls. A PING therefore comes alone, after a pause, or else behind *padding*.
//
// It also recognizes a socket that *returns*. libzmq reads nothing while its queue is full, so with
// heartbeats it hangs up, keeps its queue, and connects again. Sending that queue again each time
// would keep a slow reader from ever advancing. But a new socket has lost the queue, and looks the
// same. So a connection counts as the same socket only if
//  1. it comes from the same process, at the moment when libzmq reconnects, or
//  2. its queue is still full: it gets a single message, the *probe*, and gives no receipt for it.
#pragma once

#include <sys/types.h>

#include <functional>
#include <optional>

#include "network/config/zeromq_settings.hpp"
#include "servers/zeromq/logic/receipts.hpp"
#include "servers/zeromq/sockets/connection.hpp"
#include "servers/zeromq/sockets/peer_socket.hpp"

namespace paxledger::zeromq {

// A socket with heartbeats that has hung up while it was stalled.
struct Absence {
  static constexpr Duration kTimeMax = std::chrono::seconds(1);

  Instant since;
  std::string host;
  std::optional<pid_t> process;
  Receipts::Kept kept;
};

class SocketReceipts {
 public:
  // Whether this is the socket of the Absence that expect() has named.
  enum class Return : std::uint8_t { other_socket, probing, same_socket };

  // `changed` is called when the counts or returned() may have changed, except from within a call
  // that sends. It must not destroy this object.
  SocketReceipts(Connection& connection, net::Loop& loop, const config::ZeromqEntry& entry,
                 std::function<void()> changed);

  // Returns how many messages may be written before the next note_sent(). It is 0 only while the
  // probe is under way.
  [[nodiscard]] std::uint64_t room() const;
  // Call it after writing messages to the connection, with their size in ZMTP.
  void note_sent(std::uint64_t count, std::uint64_t bytes);
  // Asks for a receipt for all that was sent, now or soon. Call it at the end of a batch.
  void ask();
  void on_pong(std::string_view context);
  void on_acknowledgement();

  // As in Receipts. After a return of the same socket, the kept messages are settled first.
  [[nodiscard]] std::size_t take_settled();
  [[nodiscard]] std::uint64_t unconfirmed() const { return counts_.unconfirmed(); }
  [[nodiscard]] std::uint64_t unreceived() const { return counts_.unreceived(); }
  [[nodiscard]] bool holds_back() const { return counts_.holds_back(); }

  // Call it when the connection has ended, after take_settled(). If the socket may return, it has
  // kept the unsettled messages but for the last unreceived() ones. `is_inside_message` says
  // that a further message was written only in part.
  [[nodiscard]] std::optional<Absence> absence(bool is_inside_message = false) const;
  // Returns whether this may be the socket that has left.
  [[nodiscard]] bool may_end(const Absence& absence) const;
  // Begins to find that out. Precondition: may_end(), and nothing was sent.
  void expect(const Absence& absence);
  [[nodiscard]] Return returned() const { return returned_; }

 private:
  [[nodiscard]] bool takes_pings() const;
  [[nodiscard]] bool is_endangered_by_pings() const;
  void ping();
  void ping_alone();
  void write_ping();
  [[nodiscard]] bool needs_kernel() const;
  [[nodiscard]] bool needs_look() const;
  void look_soon();
  void look();
  void look_at_probe(const UnreadBytes& unread);
  void accept_return();

  Connection& connection_;
  net::Loop& loop_;
  const bool is_dialed_;  // The program has bound the address.
  const std::function<void()> changed_;
  const std::string host_;

  Receipts counts_;
  bool has_ponged_ = false;
  std::uint64_t unasked_bytes_ = 0;
  Instant sent_at_;
  net::Timer ping_timer_;
  net::Timer look_timer_;
  Duration look_pause_;

  std::optional<pid_t> process_;
  bool has_sought_process_ = false;
  Return returned_ = Return::other_socket;
  Absence expected_;
  std::uint64_t probe_bytes_ = 0;
  std::optional<Instant> probe_delivered_at_;
};

}  // namespace paxledger::zeromq
