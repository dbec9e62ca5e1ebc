#include "sim/programs/program.hpp"

#include <algorithm>

#include "client/transport/background.hpp"

namespace paxledger::sim {
namespace {

client::Options draw_client_options(Prng& prng, const std::vector<NodeServer*>& servers) {
  client::Options options;
  for (const NodeServer* const server : servers) {
    options.endpoints.push_back("tcp://node" + std::to_string(server->id().value()) + ":7101");
  }
  const std::uint64_t deadline_ms_max = prng.chance(1, 2) ? 400 : 4000;
  options.deadline = std::chrono::milliseconds(prng.between(100, deadline_ms_max));
  options.attempt_timeout = std::chrono::milliseconds(prng.between(20, 200));
  if (prng.chance(1, 2))
    options.session_ttl = std::chrono::milliseconds(kv::kSessionMillisecondsMin);
  if (prng.chance(1, 8)) options.outstanding_max = prng.between(4, 8);
  options.balance = prng.chance(3, 4);
  return options;
}

bool has_pruned_by_command(const World& world) {
  const CheckpointCheck& checkpoints = world.checkpoints();
  return checkpoints.prune_mark(checkpoints.replayed().height()).asked_at > Height(0);
}

}  // namespace

Program::Program(Environment& environment, Observations& observations, std::size_t number,
                 const std::vector<NodeServer*>& servers, const std::string& key)
    : environment_(environment),
      observations_(observations),
      number_(number),
      host_(environment, "program " + std::to_string(number)) {
  const client::Options options = draw_client_options(prng(), servers);
  auto made = std::make_unique<SimulatedDriver>(environment, host_, options, servers, key);
  driver_ = made.get();
  client_ = std::make_unique<client::Client>(options, host_, std::move(made));
  client_->prefer(prng().below(servers.size()));
}

// --- its life -----------------------------------------------------------------------------------

// No coroutine awaits the activity. The program owns it, and so can destroy it where it waits.
void Program::start(Async<void> activity, const std::string& name) {
  running_.insert(name);
  activities_.push_back(run(std::move(activity), name));
  tasks_.post(activities_.back().handle(), {});
}

Async<void> Program::run(Async<void> activity, std::string name) {
  co_await activity;
  running_.erase(running_.find(name));
}

void Program::end_activities() {
  tasks_.discard();
  while (!activities_.empty()) activities_.pop_back();
}

void Program::exit() {
  host_.run([this] {
    end_activities();
    client_->begin_close();
  });
}

// The client closes only in order to free its memory. Its driver sends nothing of that.
void Program::crash() {
  host_.run([this] {
    client_->close();
    end_activities();
  });
}

// --- for the activities -------------------------------------------------------------------------

Revision Program::draw_revision() {
  const std::uint64_t newest = model().revision();
  const std::uint64_t age_max = prng().chance(1, 2) ? newest : std::min<std::uint64_t>(newest, 20);
  return Revision(newest - prng().between(0, age_max));
}

client::Pending<client::Outcome> Program::execute(const kv::Operation& operation) {
  return call([this, operation](const auto& done) { client_->execute(operation, {}, done); });
}

client::Pending<bool> Program::sleep(std::uint64_t ms_max) {
  return client::Pending<bool>([this, ms_max](const std::function<void(bool)>& resume) {
    tasks_.post([resume] { resume(true); }, environment_.draw_time(1000 * ms_max));
  });
}

client::Pending<bool> Program::think() {
  return sleep(is_finishing() ? 10 : profile().programs.think_ms_max);
}

void Program::note_end(const std::string& operation, const Error& end) {
  environment_.world.note_program(host_.process_name() + " " + operation + ": " +
                                  std::string(to_string(end.code)));
  client_->background()->renewals().check_invariants();
}

bool Program::record(const std::string& operation, const Error& end) {
  note_end(operation, end);
  if (end.code == ErrorCode::ok) {
    ++observations_.successes[operation];
    return true;
  }
  if (!explain(end))
    report("error: " + operation + " ends with \"" + printable(end.message, 300) + "\"");
  return false;
}

bool Program::record_past(const std::string& operation, const Error& end, Revision oldest) {
  if (end.code != ErrorCode::pruned) return record(operation, end);
  note_end(operation, end);
  const Revision promised = world().first_promised_revision();
  if (oldest < promised) return false;
  report("error: " + operation + " needs the history from revision " +
         std::to_string(oldest.value()) + ", which is promised from " +
         std::to_string(promised.value()) + ", and ends with \"" + printable(end.message, 300) +
         "\"");
  return false;
}

bool Program::explain(const Error& error) {
  switch (error.code) {
    case ErrorCode::not_found:
    case ErrorCode::compare_failed:
      return true;
    case ErrorCode::too_large:
      return profile().options.limits.data_bytes_max > 0;
    case ErrorCode::pruned:
      // A prune drops the kept results of commands, which a retry would get.
      if (!has_pruned_by_command(world())) return false;
      count_excuse(Excuse::dropped_result);
      return true;
    default:
      return client::is_retryable(error.code) && error.reason != Reason::closed;
  }
}

void Program::report(const std::string& text) {
  if (!text.empty()) environment_.report(text + " (" + host_.process_name() + ")");
}

}  // namespace paxledger::sim
