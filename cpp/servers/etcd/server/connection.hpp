// One client's socket: moves bytes between it and the protocol, and owns the exchanges.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/os/descriptor.hpp"
#include "servers/etcd/server/account.hpp"
#include "servers/etcd/server/byte_queue.hpp"
#include "servers/etcd/server/channel.hpp"
#include "servers/etcd/server/exchange.hpp"
#include "servers/etcd/server/loop.hpp"
#include "servers/etcd/server/protocol.hpp"

namespace paxledger::etcd {

class ConnectionPool;

// 1. It reads only while its output is not blocked, and one buffer per turn.
// 2. It writes only in flush(), or when the socket takes what was blocked.
// 3. close() may come at any time, even while the protocol parses. It detaches the exchanges, but
//    they and the protocol live until the pool destroys the connection.
class Connection final : public Loop::Watcher {
 public:
  Connection(ConnectionPool& pool, os::Descriptor descriptor, ssl_ctx_st* tls, Listener listener);

  [[nodiscard]] ConnectionPool& pool() const { return pool_; }
  [[nodiscard]] const std::shared_ptr<Account>& account() const { return account_; }
  [[nodiscard]] bool is_closed() const { return state_ == State::closed; }

  // The protocol calls these.
  Exchange& open(const RequestHead& head);
  void release(Exchange& exchange);
  void note_established() { is_established_ = true; }

  // Exchanges call these. Both take effect in the next flush.
  void wake(Exchange& exchange);
  void note_waiter() { has_waiters_ = true; }

  // The pool calls these.
  void start();
  void flush();
  // Enforces the limits of time.
  void sweep();
  void drain();
  // Tells open calls that their outcome is unknown.
  void time_out_calls();
  void close();
  // Closes, and logs why.
  void drop(const std::string& reason);
  // Connections that anybody can make always make room for others.
  [[nodiscard]] bool is_established() const {
    return is_established_ && !listener_.is_for_metrics && !user_refusal_;
  }
  // Returns since when it has had no exchange, or never() if it has one.
  [[nodiscard]] Instant idle_since() const;

  void on_ready(Selector::Events events) override;

 private:
  // A lingering connection has ended its output, and discards input for a moment. Closing it at
  // once would reset what the client has not read yet.
  enum class State : std::uint8_t { serving, lingering, closed };

  [[nodiscard]] bool is_user_refused();
  [[nodiscard]] bool wants_input() const;
  void read();
  void receive(std::string_view bytes);
  void write();
  // Returns how much was written.
  std::size_t write_some(std::string_view bytes);
  void wake_waiters();
  void linger();
  void detach_all();
  void update_events();
  void flush_later();

  ConnectionPool& pool_;
  Listener listener_;
  Channel channel_;
  std::optional<std::string> user_refusal_;  // If it is set, only health probes are served.
  std::shared_ptr<Account> account_;
  std::vector<std::shared_ptr<Exchange>> exchanges_;
  std::vector<std::shared_ptr<Exchange>> woken_;
  std::unique_ptr<Protocol> protocol_;
  std::string first_bytes_;  // until they show the protocol
  ByteQueue unsent_;
  std::size_t charged_unread_bytes_ = 0;
  Instant idle_since_;
  Timer closing_;
  Selector::Events events_ = 0;
  State state_ = State::serving;
  Protocol::Then then_ = Protocol::Then::go_on;
  bool is_established_ = false;
  bool has_asked_guard_ = false;
  bool is_flush_due_ = false;
  bool has_waiters_ = false;
};

}  // namespace paxledger::etcd
