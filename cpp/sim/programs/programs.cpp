#include "sim/programs/programs.hpp"

#include <tuple>

#include "sim/activities/activities.hpp"
#include "sim/checks/broken_invariant.hpp"

namespace paxledger::sim {
namespace {

// A client whose invariant is broken cannot be closed, because a destructor might throw. Its
// memory is given up instead.
void dispose_of(std::unique_ptr<Program> program) {
  const CatchInvariants catching;
  try {
    if (!program->host().was_interrupted()) return program->crash();
  } catch (const BrokenInvariant&) {  // NOLINT(bugprone-empty-catch): the run is over
  }
  std::ignore = program.release();
}

// Some outages last longer than a short session, and a few longer than the poll of a watch.
Duration draw_outage(Prng& prng) {
  if (prng.chance(2, 3)) return std::chrono::milliseconds(prng.between(1, 300));
  const std::uint64_t ms_max = prng.chance(1, 8) ? 30'000 : 2000;
  return std::chrono::milliseconds(prng.between(1000, ms_max));
}

}  // namespace

Programs::Programs(World& world, EventQueue& events, const Profile& profile, Prng prng)
    : environment_{world, events, profile, prng} {
  configuration_.limits = profile.options.limits;
  if (profile.options.disk.prunes())
    configuration_.history.bytes_max = profile.options.disk.history_bytes;
  // The service uses this list only for its keys, which have the rights of an administrator.
  const bool is_secured = environment_.prng.chance(1, 2);
  for (std::uint32_t number = 0; number < profile.programs.count; ++number) {
    configuration_.nodes.push_back(
        {.id = NodeId(number + 1), .key = is_secured ? program_key(number) : ""});
  }

  for (const NodeId id : world.nodes()) servers_.emplace_back(environment_, configuration_, id);
  while (running_.size() < profile.programs.count) running_.push_back(launch(running_.size()));
  if (profile.faults.any() && profile.programs.faults_every_ms > 0) schedule_fault();
}

Programs::~Programs() {
  for (auto& program : running_) dispose_of(std::move(program));
  for (auto& program : ended_) dispose_of(std::move(program));
}

std::unique_ptr<Program> Programs::launch(std::size_t number) {
  std::vector<NodeServer*> all;
  all.reserve(servers_.size());
  for (NodeServer& each : servers_) all.push_back(&each);
  auto program = std::make_unique<Program>(environment_, observations_, number, all,
                                           configuration_.nodes[number].key);
  start_activities(*program);
  return program;
}

// --- faults -------------------------------------------------------------------------------------

void Programs::schedule_fault() {
  const Duration delay =
      environment_.draw_time(1000 * environment_.profile.programs.faults_every_ms);
  environment_.after(delay, [this] {
    if (!has_faults_) return;
    const std::size_t number = environment_.prng.below(running_.size());
    Program& program = *running_[number];
    const bool hits_network = program.host().is_paused() || environment_.prng.chance(2, 3);
    const std::string text =
        hits_network ? disturb_network(program.driver()) : disturb_process(number);
    environment_.world.note_program(program.host().process_name() + " " + text);
    schedule_fault();
  });
}

std::string Programs::disturb_network(SimulatedDriver& driver) {
  Prng& prng = environment_.prng;
  const bool hits_all = prng.chance(1, 2);
  const std::size_t first = hits_all ? 0 : prng.below(servers_.size());
  const std::size_t end = hits_all ? servers_.size() : first + 1;
  const Instant until = environment_.world.now() + draw_outage(prng);
  const bool stalls_requests = prng.chance(1, 2);
  const bool stalls_replies = prng.chance(1, 2);
  const bool breaks = (!stalls_requests && !stalls_replies) || prng.chance(1, 2);
  // Until the break, writes are applied whose replies then get lost.
  const Duration break_delay = environment_.draw_time(stalls_replies ? 200'000 : 1);
  for (std::size_t endpoint = first; endpoint < end; ++endpoint) {
    if (stalls_requests) driver.stall_requests(endpoint, until);
    if (stalls_replies) driver.stall_replies(endpoint, until);
    if (breaks)
      environment_.after(break_delay, [&driver, endpoint] { driver.break_connection(endpoint); });
  }

  std::string text = hits_all ? "to all nodes" : "to node " + std::to_string(end);
  if (stalls_requests) text += ", requests stall";
  if (stalls_replies) text += ", replies stall";
  if (breaks) text += ", the connection breaks";
  return text;
}

std::string Programs::disturb_process(std::size_t number) {
  Prng& prng = environment_.prng;
  Program& program = *running_[number];
  if (prng.chance(1, 3)) {
    program.host().pause(environment_.draw_time(800'000));
    return "is paused";
  }
  if (prng.chance(1, 2)) {
    program.host().suspend(environment_.draw_time(800'000));
    return "is suspended";
  }

  // For a while the single group has two members: a late take of the old one may still arrive.
  if (number == kSingleMember) observations_.jobs.allow_any_order();
  ended_.push_back(std::exchange(running_[number], launch(number)));
  if (prng.chance(1, 2)) {
    program.crash();
    return "crashes, and starts again";
  }
  program.exit();
  return "exits, and starts again";
}

// --- the end ------------------------------------------------------------------------------------

void Programs::hold_back() {
  has_faults_ = false;
  for (const auto& program : running_) {
    for (std::size_t endpoint = 0; endpoint < servers_.size(); ++endpoint) {
      program->driver().stall_requests(endpoint, Instant::never());
    }
  }
}

std::string Programs::finish() {
  environment_.is_calm = true;
  follow_model();
  if (observations_.jobs.is_done()) observations_.is_topic_drained = true;
  for (const auto& program : running_) {
    const std::string activity = program->unfinished();
    if (!activity.empty()) return program->host().process_name() + " still " + activity;
  }
  // The clients are still open, so this finds a lease that one of them renews by mistake.
  if (environment_.world.history().has_leases()) return "a lease has not ended";
  observations_.bus.check_no_reply_is_left(environment_.world.history().model());

  while (!running_.empty()) {
    ended_.push_back(std::move(running_.back()));
    running_.pop_back();
    ended_.back()->exit();
  }
  for (const auto& program : ended_) {
    if (!program->client().wait_closed({})) return "a client has not closed";
    program->crash();
  }
  return {};
}

void Programs::follow_model() {
  const AgreedHistory& history = environment_.world.history();
  environment_.report(observations_.writes.follow(history.model()));
  observations_.jobs.follow(history);
  environment_.report(observations_.jobs.take_violation());
  observations_.bus.follow(history);
  environment_.report(observations_.bus.take_violation());
}

void Programs::judge(bool duplicated) {
  follow_model();
  // Such a network may hand a refused Forward to the leader a second time. TCP does not.
  if (!duplicated) environment_.report(observations_.writes.check_refused());
}

std::uint64_t Programs::moves() const {
  std::uint64_t moves = 0;
  for (const auto* const programs : {&running_, &ended_}) {
    for (const auto& program : *programs) moves += program->driver().counters().moves;
  }
  return moves;
}

}  // namespace paxledger::sim
