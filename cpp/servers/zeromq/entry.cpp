#include "servers/zeromq/entry.hpp"

#include "servers/zeromq/senders/sender.hpp"

namespace paxledger::zeromq {
namespace {

using zmtp::SocketType;

// A stop takes less, unless that front hangs.
constexpr Duration kHandoverTimeMax = std::chrono::seconds(15);
// An entry that stops leaves its messages in the journal if the cluster stores none for this time.
constexpr Duration kStoringTimeMax = std::chrono::seconds(1);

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
      publisher_({services, tally_, settings_}, {.resume = [this] { resume_senders(); },
                                                 .lose_requests = [this] { close_requesters(); }}),
      subscriptions_({services, tally_, settings_}, feed),
      pull_workers_({services, tally_, settings_}),
      requests_({services, tally_, settings_}, publisher_) {}

Result<void> Entry::open(const std::filesystem::path& lock_folder, Admission admission) {
  admission_ = std::move(admission);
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

bool Entry::can_serve(config::ZeromqEntry settings) const {
  settings.curve = settings_.curve;
  settings.insecure = settings_.insecure;
  return settings == settings_;
}

void Entry::readmit(const config::ZeromqEntry& settings, Admission admission) {
  settings_.curve = settings.curve;
  settings_.insecure = settings.insecure;
  admission_ = std::move(admission);
  for (const auto& [id, connection] : connections_) {
    if (connection->is_open() && !connection->is_admitted_by(admission_.keys.get()))
      connection->refuse(PeerRefusal::wrong_key, "the new settings do not admit its key");
    if (connection->is_open() && connection->role() != nullptr)
      std::ignore = admit_user(*connection);
  }
}

void Entry::start() {
  if (is_finished_) return;
  publisher_.forwarder().start();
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
  const auto make = [this](Connection& connection) { return make_role(connection); };
  connections_.emplace(
      id, std::make_unique<Connection>(services_.loop, tally_, services_.large_inputs,
                                       std::move(socket), make, closed, admission_.keys,
                                       LinkWatch(services_.lost_links, settings_)));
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

bool Entry::admit_user(Connection& connection) const {
  if (!admission_.guard) return true;
  const std::optional<std::string> refused = admission_.guard->refusal(connection.descriptor());
  if (refused) connection.refuse(PeerRefusal::local_user, *refused);
  return !refused;
}

// The user is checked here, because a program that binds owns its connection only once it has
// accepted it. No message has passed yet, and the peer still waits for the front's READY.
std::unique_ptr<Role> Entry::make_role(Connection& connection) {
  if (!admit_user(connection)) return nullptr;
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
      return std::make_unique<Sender>(connection, tally_, publisher_, subscriptions_.prefixes());
  }
}

// The sender's last messages may be with a front that stops, or in a journal that it has just left.
// A requester needs none of this, since its old connection has ended after its last reply.
void Entry::keep_order_behind_predecessor() {
  const auto must_wait = [this] {
    if (address_lock_.is_other_handing_over()) return true;
    hooks_.search_journals();
    return false;
  };
  publisher_.forwarder().hold_while(must_wait, kHandoverTimeMax);
}

void Entry::resume_senders() {
  for (const auto& [id, connection] : connections_) connection->resume();
}

// Their replies come in the order of the requests, so none may be left out.
void Entry::close_requesters() {
  for (const auto& [id, connection] : connections_) {
    if (is_on(Side::senders, *connection, settings_) && !sends_unconfirmed(*connection))
      connection->close();
  }
}

void Entry::tick() {
  if (is_finished_) return;
  publisher_.tick();
  if (listener_) listener_->tick();
  if (dialer_) dialer_->tick();
  for (const auto& [id, connection] : connections_) connection->tick();
  subscriptions_.tick();
  pull_workers_.tick();
  requests_.tick();
  note_pause();
}

void Entry::note_pause() {
  EntryReport waiting;
  publisher_.forwarder().add_to(waiting);
  const bool was_paused = is_paused_;
  is_paused_ = publisher_.is_full() && waiting.buffered_s >= seconds_of(kPauseNotedAfter);
  if (!is_paused_ || was_paused) return;
  ++tally_.counters.pauses;
  const std::string& problem = journal().problem();
  const std::string full = "its share of the journal is full, with " +
                           std::to_string(waiting.buffered_bytes >> 20) + " MiB";
  tally_.warn("pause", "stopped reading: " + (problem.empty() ? full : problem));
}

// --- stopping -----------------------------------------------------------------------------------

void Entry::drain(Side side) {
  if (side == Side::senders) {
    address_lock_.begin_handover();
    publisher_.begin_stop();
  }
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

bool Entry::is_busy(Side side) const {
  const Duration waited = publisher_.forwarder().time_without_progress();
  if (side == Side::senders && !journal().empty() && waited < kStoringTimeMax) return true;
  return std::ranges::any_of(
      connections_, [&](const auto& each) { return is_on(side, *each.second, settings_); });
}

void Entry::hand_over_if_done() {
  if (!journal().empty() || publisher_.forwarder().must_follow_older_journal()) return;
  if (dialer_ && connections_.empty()) dialer_->release_lock();
  const auto may_send_more = [](const auto& each) { return sends_unconfirmed(*each.second); };
  if (std::ranges::none_of(connections_, may_send_more)) address_lock_.end_handover();
}

void Entry::finish() {
  if (std::exchange(is_finished_, true)) return;
  connections_.clear();
  subscriptions_.close();
  pull_workers_.close();
  requests_.close();
  if (dialer_) dialer_->release_lock();
  publisher_.finish();
}

// --- the report ---------------------------------------------------------------------------------

void Entry::add_to(Report& whole) const {
  EntryReport& report = whole.entries.emplace_back(tally_.counters);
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
  report.is_paused = is_paused_;
  publisher_.forwarder().add_to(report);
  subscriptions_.add_to(report);
  pull_workers_.add_to(report);
  requests_.add_to(report);

  whole.journal_bytes += journal().file_bytes();
  if (!journal().problem().empty()) {
    whole.journal_problem = journal().problem();
  } else if (journal().unsaved_count() > 0) {
    whole.journal_problem =
        "its journal was deleted, so leave it running until it has stored what it can";
  }
  if (whole.cluster_problem.empty()) whole.cluster_problem = publisher_.forwarder().problem();
}

}  // namespace paxledger::zeromq
