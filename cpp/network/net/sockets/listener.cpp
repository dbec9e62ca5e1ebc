#include "network/net/sockets/listener.hpp"

#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <mutex>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/try.hpp"
#include "network/net/sockets/intake.hpp"
#include "network/net/sockets/monitor.hpp"

namespace paxledger::net {
namespace {

// The listeners of the process.
struct Listeners {
  std::atomic<bool> ever_used = false;
  std::mutex mutex;  // guards `all`, and the monitor and the intake of each
  std::vector<Listener::State*> all;
};

Listeners& listeners() {
  static Listeners& all = *std::make_unique<Listeners>().release();  // threads may outlive main()
  return all;
}

Instant intake_time() {
  return Instant(std::chrono::steady_clock::now().time_since_epoch());
}

// Sends ZMTP's greeting and the command ERROR (https://rfc.zeromq.org/spec/23). libzmq reports the
// reason 400 as a failed authentication, so a Dialer can tell it from a broken connection.
void tell_refused_user(int connection) {
  using namespace std::string_view_literals;
  constexpr std::size_t kGreetingBytes = 64;
  std::string bytes("\xff\0\0\0\0\0\0\0\x01\x7f\x03\x01NULL"sv);
  bytes.resize(kGreetingBytes);
  bytes += "\x04\x0a\005ERROR\003400"sv;
  ::send(connection, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
}

}  // namespace

struct Listener::State {
  State(zmq::socket_t socket, Monitor events, const ListenerSettings& settings)
      : monitor(std::move(events)),
        router(std::move(socket)),
        intake(static_cast<std::size_t>(router.raw().get(zmq::sockopt::maxmsgsize)),
               static_cast<std::size_t>(settings.bounds.messages_received_max)),
        first_refused(settings.first_refused),
        guard(settings.guard) {
    const std::lock_guard lock(listeners().mutex);
    listeners().all.push_back(this);
    listeners().ever_used = true;
  }
  State(const State&) = delete;
  State& operator=(const State&) = delete;
  ~State() {
    Monitor::stop(router.raw());
    const std::lock_guard lock(listeners().mutex);
    std::erase(listeners().all, this);
  }

  // libzmq reports a connection before it reads from it, and its end before it closes it.
  void update_connections() {
    while (const auto event = monitor.next()) {
      if (event->kind == ZMQ_EVENT_ACCEPTED) {
        intake.add(event->value, event->value >= first_refused);
        if (guard) unchecked.insert(event->value);
      } else if (event->kind == ZMQ_EVENT_DISCONNECTED) {
        intake.remove(event->value);
        unchecked.erase(event->value);
      } else {
        return;
      }
    }
  }

  // Only on libzmq's I/O thread, which cannot close a descriptor meanwhile.
  Intake::Verdict before_read(int connection) {
    // libzmq reads from a new connection before it writes to it.
    if (!unchecked.empty() && unchecked.erase(connection) > 0 && guard->refusal(connection)) {
      tell_refused_user(connection);
      intake.add(connection, /*refused=*/true);
    }
    if (intake.writes_first(connection)) return Intake::Verdict::wait;
    const Instant now = intake_time();
    const Intake::Verdict verdict = intake.before_read(connection, now);
    if (verdict != Intake::Verdict::wait) return verdict;
    update_connections();
    for (const int stalled : intake.evict_stalled(now)) ::shutdown(stalled, SHUT_RDWR);
    return verdict;
  }

  Monitor monitor;
  PolledSocket router;
  Intake intake;
  int first_refused;
  std::shared_ptr<LocalGuard> guard;
  std::unordered_set<int> unchecked;  // connections that the guard has not seen yet
};

namespace {

// Needs the mutex.
Listener::State* listener_of(int connection) {
  for (Listener::State* each : listeners().all) {
    if (each->intake.has(connection)) return each;
  }
  return nullptr;
}

ssize_t failed_read(int reason) {
  errno = reason;
  return -1;
}

ssize_t metered_recv(int connection, char* buffer, std::size_t size, int flags) {
  const auto receive = [&] {
#ifdef __SANITIZE_THREAD__
    // ThreadSanitizer cannot see how libzmq passes buffers between threads, so hide this write too.
    return ::syscall(SYS_recvfrom, connection, buffer, size, flags, nullptr, nullptr);
#else
    return ::recvfrom(connection, buffer, size, flags, nullptr, nullptr);
#endif
  };
  if (!listeners().ever_used) return receive();
  // Asking the monitors costs system calls. It is needed only where the descriptor may have a new
  // owner: in libzmq's short reads of a greeting, and on other threads than libzmq's.
  constexpr std::size_t kGreetingBytes = 64;
  thread_local bool is_libzmq = false;
  std::unique_lock lock(listeners().mutex);
  if (size <= kGreetingBytes || !is_libzmq) {
    for (Listener::State* each : listeners().all) each->update_connections();
  }
  Listener::State* listener = listener_of(connection);
  is_libzmq |= listener != nullptr;
  const auto verdict =
      listener != nullptr ? listener->before_read(connection) : Intake::Verdict::read;
  lock.unlock();
  if (verdict == Intake::Verdict::close) return failed_read(ECONNRESET);
  if (verdict == Intake::Verdict::wait) return failed_read(EAGAIN);

  const ssize_t count = receive();
  if (count <= 0 || listener == nullptr) return count;
  lock.lock();
  listener = listener_of(connection);  // it may have been closed meanwhile
  const std::string_view bytes(buffer, static_cast<std::size_t>(count));
  if (listener == nullptr || listener->intake.after_read(connection, bytes, intake_time())) {
    return count;
  }
  return failed_read(ECONNRESET);
}

}  // namespace

// Takes the place of the C library's recv() in a program that links this module.
ssize_t replaced_recv(int connection, void* buffer, std::size_t size, int flags) __asm__("recv");
ssize_t replaced_recv(int connection, void* buffer, std::size_t size, int flags) {
  return metered_recv(connection, static_cast<char*>(buffer), size, flags);
}

Listener::Listener(std::unique_ptr<State> state) : state_(std::move(state)) {}
Listener::Listener(Listener&&) noexcept = default;
Listener& Listener::operator=(Listener&&) noexcept = default;
Listener::~Listener() = default;

Result<Listener> Listener::open(Context& context, const ListenerSettings& settings) {
  ASSIGN_OR_RETURN(router, context.open(zmq::socket_type::router, settings.bounds));
  if (settings.keys) RETURN_IF_ERROR(require_keys(router, *settings.keys, settings.domain));
  ASSIGN_OR_RETURN(monitor,
                   Monitor::open(context, router, ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_DISCONNECTED));
  auto state = std::make_unique<State>(std::move(router), std::move(monitor), settings);
  RETURN_IF_ERROR(net::bind(state->router.raw(), settings.endpoint, !settings.keys));
  // Makes the ROUTER ignore the routing ids that connections name. It would neither read nor free
  // the messages of one whose id is taken. Connections keep the options of bind(), so they speak
  // ZMTP.
  const int ignore_ids = 1;
  zmq_setsockopt(state->router.raw().handle(), ZMQ_ROUTER_RAW, &ignore_ids, sizeof ignore_ids);
  return Listener(std::move(state));
}

FrameReader::Got Listener::read(FrameReader& reader) {
  while (true) {
    const FrameReader::Got got = state_->router.read(reader);
    const auto end = reader.message_end();
    if (!end) return got;
    const std::lock_guard lock(listeners().mutex);
    state_->intake.delivered(end->connection, end->frame_bytes);
    if (got != FrameReader::Got::discarding) return got;
  }
}

PolledSocket& Listener::socket() {
  return state_->router;
}

std::string Listener::endpoint() const {
  return bound_endpoint(state_->router.raw());
}

}  // namespace paxledger::net
