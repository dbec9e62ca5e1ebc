// One socket of a ZeroMQ program: its handshake, its heartbeats, and the bytes in both directions.
//
// The peer names its socket type first. The connection then asks for a Role, and answers with the
// matching type. So one address serves all types. A role reads and writes plain ZMTP, also with
// CURVE.
//
// Invariants:
//  1. Each byte that was read is decoded at once. Only the decoder keeps input.
//  2. Output is written once in a turn of the loop, however many messages it has.
//  3. A failed write never ends the reading: the peer may have sent messages before it went.
#pragma once

#include <functional>
#include <memory>

#include "base/os/descriptor.hpp"
#include "servers/zeromq/callbacks.hpp"
#include "servers/zeromq/curve/keys.hpp"
#include "servers/zeromq/sockets/heartbeats.hpp"
#include "servers/zeromq/sockets/large_inputs.hpp"
#include "servers/zeromq/sockets/link_watch.hpp"
#include "servers/zeromq/sockets/role.hpp"
#include "servers/zeromq/sockets/session.hpp"
#include "servers/zeromq/tally.hpp"

namespace paxledger::zeromq {

class Connection final : private net::Loop::Watcher {
 public:
  // Returns the role for the peer of a connection, or null after it has called refuse().
  using MakeRole = std::function<std::unique_ptr<Role>(Connection&)>;

  // `closed` runs once, in a later step of the loop. It may destroy the connection. With `keys`,
  // the connection uses CURVE.
  Connection(net::Loop& loop, Tally& tally, LargeInputs& large_inputs, os::Descriptor socket,
             MakeRole make_role, std::function<void()> closed,
             std::shared_ptr<const curve::Keys> keys, const LinkWatch& link);
  ~Connection() override;

  // Returns the string to which a role appends small output. Both take only whole frames.
  [[nodiscard]] std::string& out();
  void send(SharedBytes bytes);
  // Copies `count` bytes of whole messages into the output. The calls for `messages` must cover
  // them in order, with no other output in between.
  void send_part(std::string_view messages, std::size_t offset, std::size_t count);
  // Calls Role::on_output_empty() at the end of this turn, or when the output has been written.
  void wake();
  // Continues to read, if the role accepts input again.
  void resume();
  // Ends the writing side once the output is written and no input waits. The peer then closes the
  // connection, and until it does, its messages are still read.
  void shut();
  // The same at a moment when the peer has no message half written. A later shut() ends the wait.
  void shut_in_gap();
  // Returns whether the peer has had the time to close after shut(). Some libraries never read.
  [[nodiscard]] bool has_ignored_shut() const;
  // Reads what has arrived, and ends the connection so that the peer's next write fails. After a
  // plain close, that write would succeed, and be lost.
  void reset();
  void close();
  void refuse(PeerRefusal reason, const std::string& why);
  void tick();

  // Both are null or unset until the handshake is complete.
  [[nodiscard]] Role* role() const { return role_.get(); }
  [[nodiscard]] const zmtp::Peer& peer() const { return session_.decoder().peer(); }

  // Returns whether the peer may stay when its entry gets these keys; null stands for none. A
  // handshake that has begun with other keys may not.
  [[nodiscard]] bool is_admitted_by(const curve::Keys* keys) const {
    return session_.is_admitted_by(keys);
  }

  // Returns the socket, for questions to the kernel. Precondition: is_open().
  [[nodiscard]] int descriptor() const { return socket_.get(); }
  // Returns whether the peer has sent a PING.
  [[nodiscard]] bool has_heartbeats() const { return heartbeats_.has_pinged(); }

  [[nodiscard]] bool is_open() const { return socket_.is_open(); }
  [[nodiscard]] bool can_write() const { return is_open() && can_write_; }
  [[nodiscard]] std::size_t output_bytes() const { return output_.size(); }
  // Returns whether send_part() has begun a message, so that nothing else may be written.
  [[nodiscard]] bool is_sending_parts() const { return output_.is_inside_message(); }
  // Returns what has arrived of an unfinished message.
  [[nodiscard]] std::size_t input_bytes() const { return session_.decoder().held_bytes(); }
  [[nodiscard]] std::size_t held_bytes() const;
  // Returns whether its role, or its program, keeps it from finishing that message.
  [[nodiscard]] bool has_stalled() const;

 private:
  void on_ready(net::Selector::Events events) override;
  [[nodiscard]] bool may_read() const;
  // Returns whether another read may find more.
  bool read();
  void on_end_of_input();
  void handle(zmtp::Event event);
  void complete_handshake();
  void answer_pings();
  void flush();
  [[nodiscard]] bool is_in_gap() const;
  void shut_if_quiet();
  void update_watch();
  void check_handshake_time();
  [[nodiscard]] bool has_outlived_ping() const;
  void give_up_link();
  // Ends the connection, and leaves it to the caller to close its socket.
  os::Descriptor release_socket();

  net::Loop& loop_;
  Tally& tally_;
  LargeInputs& large_inputs_;
  os::Descriptor socket_;
  const MakeRole make_role_;
  const std::function<void()> closed_;
  const Instant opened_at_;
  Callbacks callbacks_{loop_};

  Output output_;
  Session session_;
  Heartbeats heartbeats_;
  LinkWatch link_;
  net::Selector::Events watched_ = 0;
  Instant read_at_;
  Instant resumed_at_;
  std::optional<Instant> shut_at_;
  bool is_paused_ = false;
  bool is_flush_due_ = false;
  bool can_write_ = true;
  bool wants_shut_ = false;
  bool waits_for_gap_ = false;
  std::unique_ptr<Role> role_;  // last, because a role uses its connection
};

}  // namespace paxledger::zeromq
