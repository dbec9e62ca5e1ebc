#include "sim/run/clients.hpp"

#include <algorithm>

#include "sim/world/describe.hpp"

namespace paxledger::sim {

namespace {

using std::chrono::milliseconds;
using Kind = Operation::Kind;

// A client that hears nothing for this long after its timeout takes the node for dead.
constexpr Duration kNoAnswerAfter = milliseconds(20);
// Far above the random numbers with which the clients open their sessions.
constexpr SessionId kManualOpening{std::uint64_t{1} << 40};

// The command's key and value are views into the operation.
kv::Command command_of(const Operation& operation) {
  kv::Command command{kv::Read{operation.key}, operation.session, operation.sequence};
  if (operation.kind == Kind::remove)
    command.operation = kv::Remove{operation.key, operation.expected};
  if (operation.kind == Kind::put || operation.kind == Kind::compare_and_put) {
    kv::Put put{.key = operation.key, .value = operation.value, .receipt = operation.receipt};
    if (operation.kind == Kind::compare_and_put) put.if_revision = operation.expected;
    command.operation = put;
  }
  return command;
}

kv::Command opening(SessionId number, std::uint64_t session_ms) {
  return {kv::OpenSession{session_ms}, number};
}

// Asks the node of the operation.
void send(const Operation& operation, Sequence acknowledged, Duration timeout, World& world) {
  if (operation.kind == Kind::get || operation.kind == Kind::get_local) {
    (void)world.read(
        operation.node, operation.key,
        operation.kind == Kind::get ? kv::Consistency::linearizable : kv::Consistency::local,
        timeout);
    return;
  }
  kv::Command command = command_of(operation);
  command.acknowledged = acknowledged;
  (void)world.propose(operation.node, command, timeout);
}

void take_answer(Operation& operation, const Answered& answered, Instant now) {
  operation.answered = now;
  operation.height = answered.reply.height;
  const auto* result = std::get_if<kv::CommandResult>(&answered.reply.what);
  operation.code = result == nullptr ? ErrorCode::ok : result->code;  // a scan has a page
  if (result == nullptr) return;
  operation.revision = result->revision;
  if (operation.is_read() && result->code == ErrorCode::ok) {
    operation.found = std::string(result->value.view());
  }
}

}  // namespace

Clients::Clients(const WorkProfile& work, Prng prng)
    : work_(work),
      prng_(prng),
      bank_(work, Prng(Seed{prng.next()})),
      watchers_(work, Prng(Seed{prng.next()})),
      workers_(work, Prng(Seed{prng.next()})),
      queue_(work, Prng(Seed{prng.next()})),
      topic_user_(work, Prng(Seed{prng.next()})),
      clients_(work.clients) {}

Duration Clients::timeout() {
  return work_.travel_time +
         milliseconds(finishing_ ? 1500 : prng_.between(5, work_.timeout_ms_max));
}

NodeId Clients::choose_node(Client& client, const World& world) {
  if (world.running(client.favourite) && prng_.chance(2, 3)) return client.favourite;
  const auto& nodes = world.nodes();
  const NodeId node = nodes[prng_.below(nodes.size())];
  if (!world.running(node)) return kNobody;
  return client.favourite = node;
}

void Clients::wake(std::size_t index, World& world) {
  if (index == 0 && !finishing_) bank_.wake(world);
  if (index == 0) {
    watchers_.wake(world, finishing_);
    workers_.wake(world, finishing_);
    queue_.wake(world, finishing_);
    topic_user_.wake(world, finishing_);
    if (auto wrong = queue_.take_violation(); !wrong.empty())
      violations_.push_back(std::move(wrong));
  }
  Client& client = clients_[index];
  const bool idle = client.operations.empty();
  const bool has_session =
      client.state == SessionState::open || client.state == SessionState::expired;
  if (!finishing_ && work_.close_permille > 0 && has_session && idle &&
      prng_.chance(work_.close_permille, 1000)) {
    close_session(client, world);
  }
  if (!finishing_ && client.last_done && prng_.chance(1, 20)) send_late_copies(client, world);
  if (client.state == SessionState::expired && client.operations.empty()) {
    client.next = 1;
    client.state = SessionState::none;
  }
  if (client.state == SessionState::none || client.state == SessionState::opening) {
    open_session(index, world);
  }
  std::vector<std::uint64_t> again;
  for (auto& [sequence, open] : client.operations) {
    if (open.asked && world.now() > open.asked_until + kNoAnswerAfter) open.asked = false;
    if (!open.asked) again.push_back(sequence);
  }
  for (const std::uint64_t sequence : again) {
    if (client.operations.contains(sequence)) attempt(index, sequence, world);
  }
  if (!finishing_ && client.state == SessionState::open &&
      client.operations.size() < work_.pipeline && client.begun < work_.operations) {
    begin(index, world);
  }
}

// --- sessions -------------------------------------------------------------------------------

void Clients::open_session(std::size_t index, World& world) {
  Client& client = clients_[index];
  if (client.state == SessionState::opening &&
      world.now() <= client.opening_until + kNoAnswerAfter) {
    return;
  }
  const NodeId node = choose_node(client, world);
  if (node == kNobody) return;
  client.opening_number = SessionId(++openings_);
  const Duration until = timeout();
  client.opening_until = world.now() + until;
  client.state = SessionState::opening;
  client.opening = world.next_request();
  requests_[client.opening] = {index, 0};
  (void)world.propose(node, opening(client.opening_number, work_.session_ms), until);
}

void Clients::session_answered(Client& client, const Answered& answered) {
  if (answered.request.key != client.opening) return;  // of an attempt given up
  const auto& result = std::get<kv::CommandResult>(answered.reply.what);
  client.state = result.code == ErrorCode::ok ? SessionState::open : SessionState::none;
  if (result.code != ErrorCode::ok) return;
  client.heard = answered.request.invoked;
  client.session = kv::decode_session_id(result.value.view());
}

// Whether the close arrives or not, the client continues with another session.
void Clients::close_session(Client& client, World& world) {
  const NodeId node = choose_node(client, world);
  if (node == kNobody) return;
  const kv::Command command{kv::CloseSession{}, client.session, Sequence(client.next)};
  client.state = SessionState::expired;
  (void)world.propose(node, command, timeout());
}

// Sends late copies of an open_session and of the last command. The command changes nothing any
// more.
void Clients::send_late_copies(const Client& client, World& world) {
  send_copy(opening(client.opening_number, work_.session_ms), world);
  send_copy(command_of(history_[*client.last_done]), world);
}

void Clients::send_copy(const kv::Command& command, World& world) {
  const auto& nodes = world.nodes();
  const NodeId node = nodes[prng_.below(nodes.size())];
  if (world.running(node)) (void)world.propose(node, command, timeout());
}

// --- operations -----------------------------------------------------------------------------

void Clients::begin(std::size_t index, World& world) {
  Client& client = clients_[index];
  client.begun += 1;
  Operation operation;
  operation.client = index;
  operation.key = "key" + std::to_string(prng_.below(work_.keys));
  operation.kind = draw_kind();
  operation.begun = world.now();
  if (operation.kind == Kind::compare_and_put) operation.expected = client.seen[operation.key];
  if (!operation.is_read() && operation.kind != Kind::remove) {
    operation.value = "v" + std::to_string(++values_);
  }
  if (work_.proofs_permille > 0 && prng_.chance(work_.proofs_permille, 1000)) {
    operation.receipt = !operation.value.empty();
    ask_for_proof(client, operation.key, world);
  }
  const bool is_command = operation.kind != Kind::get && operation.kind != Kind::get_local;
  const std::uint64_t sequence = is_command ? client.next++ : ++reads_;
  if (is_command) {
    operation.session = client.session;
    operation.sequence = Sequence(sequence);
  }
  client.operations[sequence] = {.place = history_.size(), .floor = done_};
  history_.push_back(std::move(operation));
  attempt(index, sequence, world);
}

// The world checks the answer.
void Clients::ask_for_proof(Client& client, const std::string& key, World& world) {
  const NodeId node = choose_node(client, world);
  if (node == kNobody) return;
  engine::Prove prove;
  prove.range = prng_.chance(2, 3) ? kv::KeyRange::of_key(key) : kv::KeyRange::of_prefix("key");
  prove.known = std::exchange(client.checkpoint, world.checkpoints().logged());
  prove.bytes_max = prng_.between(1, 500);
  (void)world.prove(node, prove, timeout());
}

Kind Clients::draw_kind() {
  if (prng_.below(100) < work_.reads_percent) {
    const std::uint64_t what = prng_.below(8);
    return what == 0 ? Kind::get_ledger : what < 7 ? Kind::get : Kind::get_local;
  }
  const std::uint64_t what = prng_.below(6);
  return what < 4 ? Kind::put : what == 4 ? Kind::remove : Kind::compare_and_put;
}

void Clients::attempt(std::size_t index, std::uint64_t sequence, World& world) {
  Client& client = clients_[index];
  const NodeId node = choose_node(client, world);
  if (node == kNobody) return;
  Open& open = client.operations.at(sequence);
  Operation& operation = history_[open.place];
  operation.attempts += 1;
  operation.node = node;
  const Duration until = timeout();
  open.asked = true;
  open.asked_until = world.now() + until;
  // The answer may come within the call, before that returns the request's name.
  open.request = world.next_request();
  requests_[open.request] = {index, sequence};
  if (operation.kind == Kind::get_local && prng_.chance(1, 4)) {
    (void)world.scan(node, "key", "", 1 + prng_.below(4), kv::Consistency::local, until);
  } else {
    send(operation, Sequence(client.operations.begin()->first - 1), until, world);
  }
}

void Clients::answered(const Answered& answered, World& world) {
  if (const auto manual = manual_.extract(answered.request.key); !manual.empty()) {
    return manual_answered(manual.mapped(), answered, world);
  }
  const auto request = requests_.extract(answered.request.key);
  if (request.empty()) {
    if (watchers_.answered(answered, world) || workers_.answered(answered, world) ||
        queue_.answered(answered, world) || topic_user_.answered(answered))
      return;
    if (auto wrong = bank_.answered(answered); !wrong.empty())
      violations_.push_back(std::move(wrong));
    return;
  }
  const auto [index, sequence] = request.mapped();
  answered_ += 1;
  Client& client = clients_[index];
  if (sequence == 0) return session_answered(client, answered);
  const auto open = client.operations.find(sequence);
  if (open == client.operations.end()) return;
  if (open->second.request != answered.request.key) return;  // of an attempt given up
  open->second.asked = false;
  Operation& operation = history_[open->second.place];
  take_answer(operation, answered, world.now());
  // Clocks may run wrong by a few per cent.
  if (operation.code == ErrorCode::session_expired && client.state != SessionState::expired &&
      world.now() < client.heard + milliseconds(work_.session_ms) * 9 / 10) {
    violations_.push_back("session: " + std::to_string(client.session.value()) +
                          " has expired though its client was heard in time");
  }
  operation.is_done() ? finish(client, sequence, world) : refused(client, sequence);
}

void Clients::finish(Client& client, std::uint64_t sequence, const World& world) {
  const Open open = client.operations.at(sequence);
  client.operations.erase(sequence);
  const Operation& operation = history_[open.place];
  if (operation.kind == Kind::get_local) return;
  check_floor(operation, open.floor, world);
  if (operation.kind != Kind::get) {
    client.heard = std::max(client.heard, operation.begun);
    client.last_done = open.place;
  }
  const bool succeeded = operation.code == ErrorCode::ok;
  if (succeeded || operation.kind != Kind::compare_and_put) {
    client.seen[operation.key] = operation.revision;
  }
}

void Clients::check_floor(const Operation& operation, Height floor, const World& world) {
  if (operation.kind == Kind::get) {
    if (operation.height < floor) {
      violations_.push_back("read: node " + name(operation.node) + " answers a read from height " +
                            std::to_string(operation.height.value()) +
                            " though a write at height " + std::to_string(floor.value()) +
                            " was done before");
    }
    return;
  }
  const auto* outcome = world.history().outcome(operation.session, operation.sequence);
  if (outcome == nullptr) return;  // reported by the world
  if (outcome->height <= floor) {
    violations_.push_back("order: " + operation.key + "=" + operation.value +
                          " is at a height that was decided before the operation began");
  }
  done_ = std::max(done_, outcome->height);
}

void Clients::refused(Client& client, std::uint64_t sequence) {
  const Operation& operation = history_[client.operations.at(sequence).place];
  if (operation.kind == Kind::get || operation.kind == Kind::get_local) {
    if (!finishing_ && prng_.chance(1, 3)) client.operations.erase(sequence);
  } else if (operation.code == ErrorCode::session_expired) {
    // An earlier attempt may have been applied before the session ended: the outcome is unknown.
    client.operations.erase(sequence);
    client.state = SessionState::expired;
  } else if (operation.code == ErrorCode::too_large || (!finishing_ && prng_.chance(1, 6))) {
    client.operations.erase(sequence);
  }
}

std::string Clients::unfinished() const {
  if (clients_.empty()) return {};
  const auto waits = [](const Client& client) { return !client.operations.empty(); };
  if (std::ranges::any_of(clients_, waits)) return "clients still wait";
  if (!topic_user_.is_done()) return "the user of topics has not cleaned up";
  if (!queue_.is_done()) return "a message is neither acknowledged nor dead";
  return watchers_.idle() ? workers_.unfinished() : "a watcher has not seen all changes";
}

// --- requests by hand -----------------------------------------------------------------------

std::size_t Clients::request(NodeId node, Kind kind, std::string key, std::string value,
                             Duration timeout, World& world) {
  const std::size_t place = history_.size();
  Operation operation;
  operation.kind = kind;
  operation.client = clients_.size();
  operation.key = std::move(key);
  operation.value = std::move(value);
  operation.node = node;
  operation.attempts = 1;
  operation.begun = world.now();
  history_.push_back(std::move(operation));
  send_manual({place, timeout}, world);
  return place;
}

void Clients::send_manual(ManualRequest request, World& world) {
  Operation& operation = history_[request.place];
  if (!world.running(operation.node)) return;
  const bool is_command = !operation.is_read();
  request.opens = is_command && manual_session_ == SessionId(0);
  manual_[world.next_request()] = request;
  if (request.opens) {
    (void)world.propose(operation.node, opening(kManualOpening, kv::kSessionMillisecondsMax),
                        request.timeout);
    return;
  }
  if (is_command) {
    operation.session = manual_session_;
    operation.sequence = Sequence(++manual_sequence_);
  }
  send(operation, manual_acknowledged(world), request.timeout, world);
}

// A session keeps a limited number of results. The older half of them may go, unless a request
// still waits.
Sequence Clients::manual_acknowledged(const World& world) const {
  std::uint64_t through = manual_sequence_ - std::min(manual_sequence_, kv::kSessionWindow / 2);
  if (through == 0) return {};
  for (const auto& [key, request] : manual_) {
    const Sequence sequence = history_[request.place].sequence;
    if (sequence == Sequence(0) || !world.is_open(key)) continue;
    through = std::min(through, sequence.value() - 1);
    break;
  }
  return Sequence(through);
}

void Clients::manual_answered(const ManualRequest& request, const Answered& answered,
                              const World& world) {
  const auto& result = std::get<kv::CommandResult>(answered.reply.what);
  if (request.opens && result.code == ErrorCode::ok) {
    manual_session_ = kv::decode_session_id(result.value.view());
    waiting_.push_back(request);
  } else {
    take_answer(history_[request.place], answered, world.now());
  }
}

void Clients::send_waiting(World& world) {
  for (const ManualRequest& request : std::exchange(waiting_, {})) send_manual(request, world);
}

// --- the verdict ----------------------------------------------------------------------------

std::string Clients::verdict(const AgreedHistory& agreed, bool duplicated) const {
  for (const Operation& operation : history_) {
    // A network that duplicates messages may hand over a refused Forward a second time; TCP does
    // not. Of a session that expired an earlier attempt may have been applied.
    const bool refused = operation.answered && !operation.is_done() && operation.attempts == 1 &&
                         operation.code != ErrorCode::timeout &&
                         operation.code != ErrorCode::session_expired;
    if (!refused || duplicated) continue;
    const auto* outcome = agreed.outcome(operation.session, operation.sequence);
    if (outcome == nullptr || !outcome->had_effect) continue;
    return "reply: session " + std::to_string(operation.session.value()) + " sequence " +
           std::to_string(operation.sequence.value()) + " took effect at height " +
           std::to_string(outcome->height.value()) + " although node " + name(operation.node) +
           " answered its only attempt with: " + std::string(to_string(operation.code));
  }
  return check_linearizable(history_, agreed);
}

}  // namespace paxledger::sim
