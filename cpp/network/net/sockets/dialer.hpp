// An outgoing connection that is made again whenever it fails (docs/decisions/0007).
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "network/net/addresses/address.hpp"
#include "network/net/addresses/lookup.hpp"
#include "network/net/polling/alarm.hpp"
#include "network/net/polling/polled_socket.hpp"
#include "network/net/sockets/context.hpp"
#include "network/net/sockets/curve.hpp"
#include "network/net/sockets/frames.hpp"
#include "network/net/sockets/local_guard.hpp"
#include "network/net/sockets/monitor.hpp"
#include "network/net/sockets/tcp_state.hpp"

namespace paxledger::net {

struct DialerSettings {
  std::string endpoint{};         // tcp://HOST:PORT
  std::optional<KeyPair> keys{};  // of this side; the connection is encrypted
  std::string server_key{};       // with `keys`: the public key of the other side
  bool loopback_only = false;
  SocketBounds bounds{};
  Resolver resolver = resolve;
  Duration handshake_timeout = kHandshakeTimeout;
  Duration unneeded_pause{};  // see Dialer::set_needed()
  // Checks who has answered, because any user can listen at the port of a stopped node.
  std::shared_ptr<LocalGuard> guard{};
};

struct DialEvent {
  enum class Kind : std::uint8_t {
    resolving,  // the lookup of the name takes long, and no address is known yet
    accepted,   // TCP is connected, perhaps to a paused process; the handshake begins
    up,
    // All others mean down.
    closed,            // it was up, and the other side closed or reset it
    refused,           // nothing listens there, or there is no route
    timed_out,         // the other machine does not answer, or has stopped to
    unresolved,        // the name has no usable address
    not_zeromq,        // something else answered
    handshake_closed,  // by a node with another key than `server_key`, or by a proxy
    handshake_slow,    // a paused process, a slow link, or a server that waits for something else
    key_refused,       // this side's key is not known there, or only one side has keys
    user_refused,      // the LocalGuard of one side does not admit the user of the other
    local_failure,     // too many open files, …
  };
  Kind kind = Kind::up;
  std::string detail;  // for people, with `unresolved`, `user_refused` and `local_failure`
  // For an event that is_down(), this is when its round began. The other side may have started
  // since.
  std::chrono::steady_clock::time_point began = std::chrono::steady_clock::time_point::max();
  // The event `accepted` comes again, because a slow handshake has received further bytes. So the
  // other process is far away, and not paused.
  bool is_progress = false;

  [[nodiscard]] bool is_down() const { return kind > Kind::up; }
};

// Poll descriptor(), and when it is readable call next_event() until that returns nothing. One
// thread owns the dialer. No call blocks.
//
// Invariants:
//  1. A round tries every address of the host. Each round that fails, and each connection, ends
//     with one event that is_down(). Queued packets are dropped; the next round follows in 0.5 s.
//  2. While the other machine is silent, a SYN leaves about once per second. The times of both
//     invariants hold only while the connection is needed.
//  3. A connection is given up only if the other side's kernel is silent (OutageDetector), never
//     because its process is paused or reads slowly.
//  4. A name is looked up again for each round. While the lookup hangs or fails, the
//     addresses of the last good one are used.
class Dialer {
 public:
  // The context must outlive the dialer. Errors: configuration (not an endpoint, not a key, not
  // loopback), io.
  static Result<Dialer> open(Context& context, DialerSettings settings);

  Dialer(Dialer&&) noexcept;
  Dialer& operator=(Dialer&&) noexcept;
  ~Dialer();

  // For a Poller. Level-triggered, and the same for the dialer's whole life.
  [[nodiscard]] int descriptor() const { return alarm_.descriptor(); }
  [[nodiscard]] std::optional<DialEvent> next_event();
  // Somebody waits for the connection: shortens the pause before the next round to 20 ms.
  void hurry();
  // While the connection is not needed, the pause after a round is `unneeded_pause`. When it is
  // needed again, that pause ends as the usual one would have. At first it is needed.
  void set_needed(bool is_needed);

  [[nodiscard]] bool is_up() const { return phase_ == Phase::up; }
  // As send_packet; not_connected unless is_up().
  Sent send(std::string payload, std::shared_ptr<QueuedBytes> queued = nullptr);

  // For reading replies; null unless the connection is up, or its end was the last event. Valid
  // until the next call of next_event().
  [[nodiscard]] PolledSocket* socket();
  // What the kernel knows about the connection; nothing unless is_up().
  [[nodiscard]] std::optional<TcpState> tcp() const;

 private:
  using Clock = std::chrono::steady_clock;
  enum class Phase : std::uint8_t { pausing, resolving, connecting, handshaking, up };
  struct Attempt;
  struct Target {
    Address address;
    Duration timeout;
  };

  Dialer(Context& context, DialerSettings settings, Address address, Alarm alarm);

  std::optional<DialEvent> on_monitor_event(MonitorEvent event, Clock::time_point now);
  std::optional<DialEvent> on_time(Clock::time_point now);
  std::optional<DialEvent> await_addresses(Clock::time_point now);
  std::optional<DialEvent> check_connection(Clock::time_point now);
  // Nothing while the lookup is under way.
  std::optional<Result<std::vector<Address>>> look_up();
  void plan_round();
  std::optional<DialEvent> dial(Clock::time_point now);
  Result<void> start_attempt(const Address& address);
  // Returns nothing if the round continues with another address.
  std::optional<DialEvent> fail(DialEvent::Kind kind, Clock::time_point now,
                                std::string detail = {});
  void enter(Phase phase, Clock::time_point now, Duration wait);
  void wake_after(Clock::time_point now, Duration wait);

  Context* context_;
  DialerSettings settings_;
  Address address_;
  Alarm alarm_;
  std::unique_ptr<Attempt> attempt_;
  std::optional<Lookup> lookup_;
  bool lookup_reported_ = false;
  std::vector<Address> addresses_;   // numeric, of the last good lookup
  std::optional<Address> last_up_;   // the one that worked last
  std::vector<Target> round_;        // still to be tried, the next one last
  std::optional<DialEvent> reason_;  // the most telling failure of this round
  Phase phase_ = Phase::pausing;
  Clock::time_point began_;          // of this round
  Clock::time_point since_;          // of phase_
  Clock::time_point due_;            // of on_time()
  Duration pause_;                   // before the next round
  Clock::time_point due_if_needed_;  // of the next round
  bool is_needed_ = true;
};

}  // namespace paxledger::net
