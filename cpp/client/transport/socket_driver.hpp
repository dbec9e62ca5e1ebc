// Connects the dispatcher of a client to its sockets, as a job of the I/O loop (io_loop.hpp).
#pragma once

#include <condition_variable>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "base/result.hpp"
#include "client/transport/client.hpp"
#include "client/transport/dispatcher.hpp"
#include "client/transport/driver.hpp"
#include "client/transport/io_loop.hpp"
#include "network/net/polling/selector.hpp"
#include "network/net/polling/wakeup.hpp"
#include "network/net/sockets/curve.hpp"
#include "network/net/sockets/dialer.hpp"
#include "network/net/sockets/frames.hpp"
#include "network/wire/client/client_codec.hpp"

namespace paxledger::client {

// Any thread may call the functions of Driver, except that a callback must not call close(). They
// only leave notes under a mutex. The work is done in turns, by the runner of the job: it passes
// the replies and the notes to the dispatcher, and sends what that has queued.
class SocketDriver final : public Driver {
 public:
  // Errors: io.
  static Result<std::unique_ptr<SocketDriver>> start(const Options& options);
  ~SocketDriver() override;

  [[nodiscard]] bool submit(Request& request) override;
  void begin_close(bool abandon_session, const std::vector<LeaseId>& revoked) override;
  [[nodiscard]] bool wait_closed(Clock::time_point until) override;
  void close() override;
  void prefer(std::size_t endpoint) override;
  void set_gathering(bool is_on) override;
  [[nodiscard]] const Counters& counters() override { return dispatcher_.counters(); }

  // For the BlockingCall that has borrowed the job. serve() takes turns, and returns
  // when the next one is due. After give_back(), another thread may destroy the driver.
  Clock::time_point serve(const std::function<bool()>& has_ended, Clock::time_point until);
  void give_back(Clock::time_point next_turn) { loop_->give_back(job_, next_turn); }

 private:
  struct Connection {
    std::optional<net::Dialer> dialer;  // from when it is first needed
    net::FrameReader replies;
    bool has_unread = false;
    bool is_watched = false;  // The socket is in the selector.
  };
  // A socket has its endpoint as its tag in the selector. The tags of the dialers follow.
  static constexpr net::Selector::Tag kFirstDialerTag = kEndpointsMax;
  static constexpr net::Selector::Tag kWakeupTag = 2 * kEndpointsMax;

  SocketDriver(const Options& options, std::optional<net::KeyPair> keys,
               std::shared_ptr<IoLoop> loop, net::Selector selector, net::Wakeup wakeup);

  Clock::time_point take_turn();

  // The first half of a turn waits for input, and passes it to the dispatcher.
  void take_input(Duration timeout);
  // Returns whether there may be more.
  bool receive(std::size_t endpoint);
  void take_dial_events(std::size_t endpoint);
  void tick(Clock::time_point now);

  // The second half sends, and returns when the next turn is due.
  Clock::time_point send_output();
  // Takes over what was submitted. Returns whether to go on.
  bool take_submitted();
  void flush(std::size_t endpoint);
  // Returns whether the descriptor of the socket will announce all further work.
  [[nodiscard]] bool settle(std::size_t endpoint);
  [[nodiscard]] bool is_writable(std::size_t endpoint);

  Result<void> open(std::size_t endpoint);
  void forget_socket(Connection& connection);
  void hang_up(Connection& connection);
  void fail_locally(std::size_t endpoint, const Error& error);

  const Options options_;
  const std::optional<net::KeyPair> keys_;
  const std::shared_ptr<IoLoop> loop_;
  const IoLoop::JobId job_;
  const net::Wakeup wakeup_;

  // Only the thread that runs the job uses the members below.
  net::Selector selector_;
  Dispatcher dispatcher_;
  wire::RequestWriter writer_;
  std::vector<Connection> connections_;  // by endpoint
  std::vector<Request> taken_;           // kept for its capacity
  bool closing_ = false;

  std::mutex mutex_;  // guards what follows
  std::vector<Request> submitted_;
  bool asleep_ = true;   // Nobody will look at the notes without a wake-up.
  bool is_idle_ = true;  // No request waits for a reply, except for polls.
  bool is_gathering_ = false;
  bool close_requested_ = false;
  bool session_abandoned_ = false;
  std::vector<LeaseId> revoked_;
  std::optional<std::size_t> preferred_;
  bool ended_ = false;  // No callback will run any more.
  std::condition_variable has_ended_;
};

}  // namespace paxledger::client
