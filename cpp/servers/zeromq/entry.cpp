#include "servers/zeromq/entry.hpp"

#include "servers/zeromq/senders/sender.hpp"

namespace paxledger::zeromq {
namespace {

using zmtp::SocketType;

// The time that a stop gives to the senders (front.cpp). A front that is stopped while it waits for
// its predecessor must still have time to store what it holds.
constexpr Duration kHandoverTimeMax = std::chrono::seconds(5);

// A large message fills the backlog for a moment, which is no sign of trouble.
constexpr Duration kPauseNotedAfter = std::chrono::seconds(1);

bool sends_unconfirmed(const Connection& connection) {
  if (connection.role() == nullptr) return false;
  const SocketType type = connection.peer().type;
  return type == SocketType::pub || type == SocketType::xpub || type == SocketType::push;
}

// Returns whether the socket replies to requests.
bool is_worker(SocketType type, const config::ZeromqEntry& entry) {
  if (type == SocketType::dealer) return entry.serves_workers;
  return type == SocketType::rep || type == SocketType::router;
}

bool is_on(Side side, const Connection& connection, const config::ZeromqEntry& entry) {
  if (connection.role() == nullptr) return false;
  const SocketType type = connection.peer().type;
  const bool reads = type == SocketType::sub || type == SocketType::xsub ||
                     type == SocketType::pull || is_worker(type, entry);
  return reads == (side == Side::readers);
}

}  // namespace

Entry::Entry(Services& services, config::ZeromqEntry settings, SharedFeed& feed, Hooks hooks)
    : services_(services),
      settings_(std::move(settings)),
      hooks_(std::move(hooks)),
      tally_(services.loop, settings_),
      publisher_(services, tally_, settings_.topic, [this] { resume_senders(); }),
      subscriptions_({services, tally_, settings_}, feed),
      pull_workers_({services, tally_, settings_}),
      requests_({services, tally_, settings_}, publisher_) {}

Result<void> Entry::open(const std::filesystem::path& lock_folder,
                         std::shared_ptr<net::LocalGuard> guard) {
  if (settings_.address.needs_guard()) guard_ = std::move(guard);
  const auto add = [this](os::Descriptor socket) { add_connection(std::move(socket)); };
  if (settings_.connects) {
    const auto hang_up = [this] {
      for (const auto& [id, connection] : connections_) connection->shut();
    };
    dialer_.emplace(services_, tally_, settings_, add, hang_up).tick();
    return {};
  }
  address_lock_ = AddressLock(lock_folder, settings_.address);
  listener_.emplace(services_.loop, settings_.address, add);
  const Result<void> opened = listener_->open(address_lock_.is_other_serving());
  if (opened) return {};
  return Error{opened.error().code, settings_.label() + ": " + opened.error().message};
}

void Entry::start() {
  publisher_.start();
  pull_workers_.start();
  requests_.start();
}

// --- connections --------------------------------------------------------------------------------

void Entry::add_connection(os::Descriptor socket) {
  if (listener_ && !hooks_.has_room_for_connection()) {
    return tally_.refuse(PeerRefusal::too_many_connections,
                         "half of the file descriptors are in use; raise `ulimit -n`");
  }
  const std::uint64_t id = ++last_connection_;
  const auto closed = [this, id] {
    if (dialer_) dialer_->note_closed();
    connections_.erase(id);
  };
  const auto make = [this, descriptor = socket.get()](Connection& connection) {
    return make_role(connection, descriptor);
  };
  connections_.emplace(id,
                       std::make_unique<Connection>(services_.loop, tally_, services_.large_inputs,
                                                    std::move(socket), make, closed));
}

std::string Entry::misfit_of(SocketType type) const {
  const std::string socket = "a " + std::string(to_string(type)) + " socket";
  const bool has_group = !settings_.group.empty();
  switch (type) {
    case SocketType::sub:
    case SocketType::xsub:
      return has_group ? socket + " needs an entry without group; here, use PULL or REP" : "";
    case SocketType::pull:
    case SocketType::rep:
      return has_group ? "" : socket + " needs an entry with group; here, use SUB";
    case SocketType::router:
      return settings_.serves_workers ? "" : socket + " needs an entry with `side: workers`";
    case SocketType::pair:
      return socket + " is not served; use PUB, PUSH, REQ or DEALER to send, and " +
             (has_group ? "PULL or REP" : "SUB") + " to read";
    default:
      return {};
  }
}

// The user is checked here, because a program that binds owns its connection only once it has
// accepted it. No message has passed yet, and the peer still waits for the front's READY.
std::unique_ptr<Role> Entry::make_role(Connection& connection, int socket) {
  if (const auto refused = guard_ ? guard_->refusal(socket) : std::nullopt) {
    connection.refuse(PeerRefusal::local_user, *refused);
    return nullptr;
  }
  const SocketType type = connection.peer().type;
  if (const std::string misfit = misfit_of(type); !misfit.empty()) {
    connection.refuse(PeerRefusal::socket_type, misfit);
    return nullptr;
  }
  if (is_worker(type, settings_)) return requests_.make_worker(connection);
  switch (type) {
    case SocketType::req:
    case SocketType::dealer:
      return requests_.make_requester(connection);
    case SocketType::sub:
    case SocketType::xsub:
      return subscriptions_.make_role(connection);
    case SocketType::pull:
      return pull_workers_.make_role(connection);
    default:
      keep_order_behind_predecessor();
      return std::make_unique<Sender>(connection, tally_, publisher_);
  }
}

// A requester needs none of this, since its old connection has ended after its last reply.
void Entry::keep_order_behind_predecessor() {
  publisher_.hold_while([this] { return address_lock_.is_other_handing_over(); }, kHandoverTimeMax);
}

void Entry::resume_senders() {
  for (const auto& [id, connection] : connections_) connection->resume();
}

void Entry::tick() {
  publisher_.review_backlog();
  if (listener_) listener_->tick();
  if (dialer_) dialer_->tick();
  for (const auto& [id, connection] : connections_) connection->tick();
  subscriptions_.tick();
  pull_workers_.tick();
  requests_.tick();
  const bool is_paused_now = is_paused();
  if (is_paused_now && !was_paused_) {
    ++tally_.counters.pauses;
    tally_.warn("pause", "stopped reading, because " +
                             std::to_string(publisher_.queue().bytes() >> 20) +
                             " MiB wait for the cluster");
  }
  was_paused_ = is_paused_now;
}

// --- stopping -----------------------------------------------------------------------------------

void Entry::drain(Side side) {
  if (side == Side::senders) address_lock_.begin_handover();
  if (listener_) listener_->close();
  if (dialer_) dialer_->stop();
  for (const auto& [id, connection] : connections_) {
    // A peer sends no message before it has the front's READY.
    if (connection->role() == nullptr) connection->close();
    if (is_on(side, *connection, settings_)) connection->role()->drain();
  }
}

void Entry::shut(Side side) {
  for (const auto& [id, connection] : connections_) {
    if (is_on(side, *connection, settings_)) connection->shut();
  }
}

void Entry::reset_senders() {
  for (const auto& [id, connection] : connections_) {
    if (is_on(Side::senders, *connection, settings_)) connection->reset();
  }
}

bool Entry::has_connections(Side side) const {
  return std::ranges::any_of(
      connections_, [&](const auto& each) { return is_on(side, *each.second, settings_); });
}

void Entry::hand_over_if_done() {
  if (!publisher_.queue().empty()) return;
  if (dialer_ && connections_.empty()) dialer_->release_lock();
  const auto may_send_more = [](const auto& each) { return sends_unconfirmed(*each.second); };
  if (std::ranges::none_of(connections_, may_send_more)) address_lock_.end_handover();
}

void Entry::finish() {
  connections_.clear();
  subscriptions_.close();
  pull_workers_.close();
  requests_.close();
  if (dialer_) dialer_->release_lock();
  if (publisher_.queue().empty()) publisher_.finish();
}

// --- the report ---------------------------------------------------------------------------------

bool Entry::is_paused() const {
  const PublishQueue& queue = publisher_.queue();
  return publisher_.backlog().is_full() &&
         services_.loop.now() - queue.oldest() >= kPauseNotedAfter;
}

EntryReport Entry::report() const {
  EntryReport report = tally_.counters;
  report.resend = settings_.resend;
  report.serves_workers = settings_.serves_workers;
  report.has_curve = settings_.curve.has_value();
  for (const auto& [id, connection] : connections_) {
    if (connection->role() == nullptr) continue;
    ++report.connections[std::string(to_string(connection->peer().type))];
    connection->role()->add_to(report);
  }
  if (dialer_) {
    report.state = dialer_->is_standby() ? EntryState::standby : EntryState::connecting;
    if (!report.connections.empty()) report.state = EntryState::connected;
  }
  const PublishQueue& queue = publisher_.queue();
  report.buffered_messages = queue.count();
  report.buffered_bytes = queue.bytes();
  if (!queue.empty()) report.buffered_s = seconds_of(services_.loop.now() - queue.oldest());
  report.is_paused = was_paused_;
  subscriptions_.add_to(report);
  pull_workers_.add_to(report);
  requests_.add_to(report);
  return report;
}

}  // namespace paxledger::zeromq
