// The thread that owns a client's sockets.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/result.hpp"
#include "client/transport/client.hpp"
#include "client/transport/dispatcher.hpp"
#include "client/transport/driver.hpp"
#include "net/polling/poller.hpp"
#include "net/polling/wakeup.hpp"
#include "net/sockets/context.hpp"
#include "net/sockets/curve.hpp"
#include "net/sockets/dialer.hpp"
#include "net/sockets/frames.hpp"
#include "wire/client/client_codec.hpp"

namespace paxledger::client {

// Any thread may call the public functions, except that the loop's own must not call close(). They
// only leave notes under a mutex. Each turn of the loop passes those to the dispatcher, sends what
// that has queued, and waits for a socket, a new note or the next tick.
class IoLoop final : public Driver {
 public:
  // Errors: io.
  static Result<std::unique_ptr<IoLoop>> start(const Options& options);
  ~IoLoop() override;

  [[nodiscard]] bool submit(Request& request) override;
  void begin_close(bool abandon_session, const std::vector<LeaseId>& revoked) override;
  [[nodiscard]] bool wait_closed(Clock::time_point until) override;
  void close() override;
  void prefer(std::size_t endpoint) override;
  void set_gathering(bool is_on) override;
  [[nodiscard]] const Counters& counters() override { return dispatcher_.counters(); }

 private:
  struct Connection {
    std::optional<net::Dialer> dialer;  // from when it is first needed
    net::FrameReader replies;
  };

  IoLoop(const Options& options, std::optional<net::KeyPair> keys, net::Context context,
         net::Wakeup wakeup);

  void run();
  // Takes over what was submitted. Returns whether to go on.
  bool take_submitted();
  void flush();
  void poll();
  void tick(Clock::time_point now);
  [[nodiscard]] bool is_writable(std::size_t endpoint);
  // Returns whether there may be more.
  bool receive(std::size_t endpoint);
  void take_dial_events(std::size_t endpoint);
  void open(std::size_t endpoint);

  const Options options_;
  const std::optional<net::KeyPair> keys_;
  net::Context context_;
  net::Wakeup wakeup_;
  Dispatcher dispatcher_;                // the loop's thread
  wire::RequestWriter writer_;           // the loop's thread
  std::vector<Connection> connections_;  // the loop's thread; by endpoint
  net::Poller poller_;                   // the loop's thread; wakeup_, then each open connection's
                                         // socket and dialer
  std::vector<std::size_t> open_;        // the loop's thread; endpoints in the order of poller_
  Clock::time_point next_tick_;          // the loop's thread
  bool closing_ = false;                 // the loop's thread

  std::mutex mutex_;
  std::vector<Request> submitted_;  // under mutex_, as is what follows
  bool asleep_ = false;
  bool is_gathering_ = false;
  bool close_requested_ = false;
  bool session_abandoned_ = false;
  std::vector<LeaseId> revoked_;
  std::optional<std::size_t> preferred_;
  bool ended_ = false;  // the thread has nothing left to do but to end
  std::condition_variable has_ended_;

  std::mutex join_mutex_;
  std::thread thread_;  // joined under join_mutex_
};

}  // namespace paxledger::client
