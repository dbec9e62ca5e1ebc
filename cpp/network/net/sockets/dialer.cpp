#include "network/net/sockets/dialer.hpp"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/try.hpp"

namespace paxledger::net {
namespace {

constexpr Duration kRedialPauseMin = std::chrono::milliseconds(20);
constexpr Duration kRedialPauseMax = std::chrono::milliseconds(500);
// The kernel repeats a SYN after 1 s, and then backs off.
constexpr Duration kConnectTimeout = std::chrono::seconds(2);
// For the other addresses of a name while one is known to have worked.
constexpr Duration kOtherAddressTimeout = std::chrono::milliseconds(600);
// How long a round waits for fresh addresses if it has older ones.
constexpr Duration kLookupMaxWait = std::chrono::milliseconds(100);
constexpr Duration kLookupPollMin = std::chrono::milliseconds(1);
constexpr Duration kLookupPollMax = std::chrono::milliseconds(50);

constexpr int kAttemptEvents =
    ZMQ_EVENT_CONNECTED | ZMQ_EVENT_CONNECT_RETRIED | ZMQ_EVENT_HANDSHAKE_SUCCEEDED |
    ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL |
    ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL | ZMQ_EVENT_HANDSHAKE_FAILED_AUTH;

// Whether the failure says more than that nothing is at one address of a name.
bool is_telling(const DialEvent& event) {
  return event.kind != DialEvent::Kind::refused && event.kind != DialEvent::Kind::timed_out;
}

}  // namespace

// One TCP connection. Each has sockets of its own, so no event or packet of an earlier one is left.
struct Dialer::Attempt {
  Attempt(Address to, zmq::socket_t socket, Monitor events)
      : address(std::move(to)), monitor(std::move(events)), dealer(std::move(socket)) {}
  Attempt(const Attempt&) = delete;
  Attempt& operator=(const Attempt&) = delete;
  ~Attempt() { Monitor::stop(dealer.raw()); }

  Address address;
  Monitor monitor;
  PolledSocket dealer;
  int tcp = -1;  // libzmq reports its end before it closes it
  bool was_up = false;
  std::uint64_t handshake_bytes = 0;  // received when the connection was last checked
  OutageDetector outage;
};

Dialer::Dialer(Context& context, DialerSettings settings, Address address, Alarm alarm)
    : context_(&context),
      settings_(std::move(settings)),
      address_(std::move(address)),
      alarm_(std::move(alarm)),
      pause_(kRedialPauseMin) {
  enter(Phase::pausing, Clock::now(), Duration::zero());
}

Dialer::Dialer(Dialer&&) noexcept = default;
Dialer& Dialer::operator=(Dialer&&) noexcept = default;
Dialer::~Dialer() = default;

Result<Dialer> Dialer::open(Context& context, DialerSettings settings) {
  auto address = parse_endpoint(settings.endpoint);
  if (!address) {
    return Error{ErrorCode::configuration,
                 "'" + printable(settings.endpoint) +
                     "' is not a valid endpoint: " + address.error().message};
  }
  if (settings.loopback_only && !address->is_name()) {
    RETURN_IF_ERROR(check_loopback(settings.endpoint));
  }
  if (settings.keys) {
    ASSIGN_OR_RETURN(trial, context.open(zmq::socket_type::dealer, {}));
    RETURN_IF_ERROR(use_keys(trial, *settings.keys, settings.server_key));
  }
  ASSIGN_OR_RETURN(alarm, Alarm::create());
  return Dialer(context, std::move(settings), std::move(*address), std::move(alarm));
}

Sent Dialer::send(std::string payload, std::shared_ptr<QueuedBytes> queued) {
  if (!is_up()) return Sent::not_connected;
  if (const auto now = Clock::now(); due_ - now > OutageDetector::kInterval) {
    wake_after(now, OutageDetector::kInterval);
  }
  return attempt_->dealer.send({}, std::move(payload), std::move(queued));
}

PolledSocket* Dialer::socket() {
  return attempt_ && attempt_->was_up ? &attempt_->dealer : nullptr;
}

std::optional<TcpState> Dialer::tcp() const {
  return is_up() ? tcp_state(attempt_->tcp) : std::nullopt;
}

std::optional<DialEvent> Dialer::next_event() {
  while (true) {
    if (attempt_ && phase_ == Phase::pausing) {
      alarm_.forget(attempt_->monitor.descriptor());
      attempt_.reset();
    }
    const auto now = Clock::now();
    std::optional<DialEvent> event;
    if (const auto happened = attempt_ ? attempt_->monitor.next() : std::nullopt) {
      event = on_monitor_event(*happened, now);
    } else if (now >= due_) {
      event = on_time(now);
    } else {
      return std::nullopt;
    }
    if (event) return event;
  }
}

void Dialer::hurry() {
  if (phase_ != Phase::pausing || due_ <= since_ + kRedialPauseMin) return;
  const auto now = Clock::now();
  wake_after(now, since_ + kRedialPauseMin - now);
}

void Dialer::set_needed(bool is_needed) {
  is_needed_ = is_needed;
  if (!is_needed || phase_ != Phase::pausing || due_ <= due_if_needed_) return;
  const auto now = Clock::now();
  wake_after(now, due_if_needed_ - now);
}

std::optional<DialEvent> Dialer::on_monitor_event(MonitorEvent event, Clock::time_point now) {
  using Kind = DialEvent::Kind;
  switch (event.kind) {
    case ZMQ_EVENT_CONNECTED:
      attempt_->tcp = event.value;
      enter(Phase::handshaking, now, OutageDetector::kInterval);
      return DialEvent{Kind::accepted, {}};
    case ZMQ_EVENT_HANDSHAKE_SUCCEEDED:
      if (auto refused = settings_.guard ? settings_.guard->refusal(attempt_->tcp) : std::nullopt) {
        return fail(Kind::user_refused, now, std::move(*refused));
      }
      attempt_->was_up = true;
      // Lets the socket see its new connection; send() may put that off for a millisecond.
      static_cast<void>(attempt_->dealer.is_writable());
      last_up_ = attempt_->address;
      round_.clear();
      reason_.reset();
      pause_ = kRedialPauseMin;
      enter(Phase::up, now, OutageDetector::kInterval);
      return DialEvent{Kind::up, {}};
    case ZMQ_EVENT_CONNECT_RETRIED:
      return fail(Kind::refused, now);
    case ZMQ_EVENT_HANDSHAKE_FAILED_AUTH:
      if (settings_.keys) return fail(Kind::key_refused, now);
      return fail(Kind::user_refused, now,
                  "it does not admit the user " + std::to_string(::geteuid()) +
                      " of this machine; `local_users` in its cluster.yaml admits more users");
    case ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL:
      if (is_up()) return fail(Kind::closed, now);
      return fail(event.value == ZMQ_PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH ? Kind::key_refused
                                                                            : Kind::not_zeromq,
                  now);
    case ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL: {
      // The other side has the same time limit, and may reach it first.
      const bool is_late = now - since_ > settings_.handshake_timeout * 4 / 5;
      return fail(is_late ? Kind::handshake_slow : Kind::handshake_closed, now);
    }
    case ZMQ_EVENT_DISCONNECTED:
      // After a greeting that is not ZeroMQ's, libzmq reports no failed handshake.
      return fail(is_up() ? Kind::closed : Kind::not_zeromq, now);
    default:
      return fail(Kind::local_failure, now, "ZeroMQ was shut down");
  }
}

std::optional<DialEvent> Dialer::on_time(Clock::time_point now) {
  switch (phase_) {
    case Phase::pausing:
      if (!round_.empty()) return dial(now);
      lookup_reported_ = false;
      began_ = now;
      enter(Phase::resolving, now, Duration::zero());
      return std::nullopt;
    case Phase::resolving:
      return await_addresses(now);
    case Phase::connecting:
      return fail(DialEvent::Kind::timed_out, now);
    case Phase::handshaking:
    case Phase::up:
      break;
  }
  return check_connection(now);
}

std::optional<DialEvent> Dialer::await_addresses(Clock::time_point now) {
  const auto found = look_up();
  const Duration waited = now - since_;
  if (!found && (addresses_.empty() || waited < kLookupMaxWait)) {
    wake_after(now, std::clamp(waited / 4, kLookupPollMin, kLookupPollMax));
    if (waited < kLookupMaxWait || std::exchange(lookup_reported_, true)) return std::nullopt;
    return DialEvent{DialEvent::Kind::resolving, {}};
  }
  if (found && found->ok()) addresses_ = found->value();
  if (addresses_.empty()) return fail(DialEvent::Kind::unresolved, now, found->error().message);
  plan_round();
  return dial(now);
}

std::optional<Result<std::vector<Address>>> Dialer::look_up() {
  if (!address_.is_name()) return std::vector{address_};
  if (!lookup_) {
    ASSIGN_OR_RETURN(started, Lookup::start(settings_.resolver, address_));
    lookup_ = std::move(started);
  }
  auto found = lookup_->take();
  if (!found) return std::nullopt;
  lookup_.reset();
  if (!found->ok() || !settings_.loopback_only) return found;
  std::vector<Address>& addresses = found->value();
  const Address first = addresses.front();
  std::erase_if(addresses, [](const Address& each) { return !each.is_loopback(); });
  if (!addresses.empty()) return found;
  return Error{ErrorCode::configuration,
               address_.host + " is " + check_loopback(first.tcp()).error().message};
}

// The address that worked gets every other turn, so that dead ones do not prolong an outage.
void Dialer::plan_round() {
  const bool has_favourite = last_up_ && std::ranges::count(addresses_, *last_up_) > 0;
  for (const Address& address : addresses_) {
    if (!has_favourite) {
      round_.push_back({address, kConnectTimeout});
    } else if (address != *last_up_) {
      round_.push_back({*last_up_, kConnectTimeout});
      round_.push_back({address, kOtherAddressTimeout});
    }
  }
  if (round_.empty()) round_.push_back({*last_up_, kConnectTimeout});
  std::ranges::reverse(round_);
}

std::optional<DialEvent> Dialer::dial(Clock::time_point now) {
  const Target target = std::move(round_.back());
  round_.pop_back();
  if (auto started = start_attempt(target.address); !started) {
    return fail(DialEvent::Kind::local_failure, now, started.error().message);
  }
  enter(Phase::connecting, now, target.timeout);
  return std::nullopt;
}

Result<void> Dialer::start_attempt(const Address& address) {
  ASSIGN_OR_RETURN(dealer, context_->open(zmq::socket_type::dealer, settings_.bounds));
  // Leaves reconnecting and timing to this class. -1 would also turn off the event of a refusal.
  constexpr int kDayMilliseconds = 86'400'000;
  for (const auto& [option, value] :
       {std::pair{ZMQ_RECONNECT_IVL, kDayMilliseconds}, std::pair{ZMQ_RECONNECT_IVL_MAX, 0},
        std::pair{ZMQ_HANDSHAKE_IVL, 0}}) {
    zmq_setsockopt(dealer.handle(), option, &value, sizeof value);
  }
  if (settings_.keys) RETURN_IF_ERROR(use_keys(dealer, *settings_.keys, settings_.server_key));
  ASSIGN_OR_RETURN(monitor, Monitor::open(*context_, dealer, kAttemptEvents));
  attempt_ = std::make_unique<Attempt>(address, std::move(dealer), std::move(monitor));
  RETURN_IF_ERROR(alarm_.watch(attempt_->monitor.descriptor()));
  return connect(attempt_->dealer.raw(), address.tcp());
}

std::optional<DialEvent> Dialer::check_connection(Clock::time_point now) {
  const auto state = tcp_state(attempt_->tcp);
  if (state && attempt_->outage.is_outage(*state, Instant(now.time_since_epoch()))) {
    // Else the kernel would go on sending the old data, beside the next connection.
    const linger discard{1, 0};
    ::setsockopt(attempt_->tcp, SOL_SOCKET, SO_LINGER, &discard, sizeof discard);
    return fail(DialEvent::Kind::timed_out, now);
  }
  if (!is_up() && now - since_ >= settings_.handshake_timeout) {
    return fail(DialEvent::Kind::handshake_slow, now);
  }
  constexpr Duration kInterval = OutageDetector::kInterval;
  const Duration pause = state && is_up() ? attempt_->outage.pause_after(*state) : kInterval;
  // Idle connections are checked at the same moments, so that their process wakes up only once.
  const bool is_idle = pause >= 2 * kInterval;
  wake_after(now, is_idle ? pause - (now + pause).time_since_epoch() % kInterval : kInterval);
  if (is_up() || !state || state->bytes_received <= attempt_->handshake_bytes) return std::nullopt;
  attempt_->handshake_bytes = state->bytes_received;
  return DialEvent{.kind = DialEvent::Kind::accepted, .is_progress = true};
}

std::optional<DialEvent> Dialer::fail(DialEvent::Kind kind, Clock::time_point now,
                                      std::string detail) {
  if (!reason_ || !is_telling(*reason_)) reason_ = DialEvent{kind, std::move(detail), began_};
  if (!round_.empty()) {
    enter(Phase::pausing, now, Duration::zero());
    return std::nullopt;
  }
  const bool has_waited = kind == DialEvent::Kind::timed_out;
  const Duration pause = has_waited ? kRedialPauseMin : pause_;
  due_if_needed_ = now + pause;
  enter(Phase::pausing, now, is_needed_ ? pause : std::max(pause, settings_.unneeded_pause));
  pause_ = std::min(2 * pause_, kRedialPauseMax);
  return std::exchange(reason_, std::nullopt);
}

void Dialer::enter(Phase phase, Clock::time_point now, Duration wait) {
  phase_ = phase;
  since_ = now;
  wake_after(now, wait);
}

void Dialer::wake_after(Clock::time_point now, Duration wait) {
  due_ = now + wait;
  alarm_.set(wait);
}

}  // namespace paxledger::net
