// What the simulated programs do with their clients. Each file of this folder has one subject, and
// opens with the rules that it checks.
//
// An activity compares what the client tells it with the model (sim/checks/model.hpp), which has
// run every decided command. The rules for co_await in base/async.hpp apply.
#pragma once

#include <string>

#include "client/bus/topics.hpp"
#include "client/coordination/hold.hpp"
#include "sim/programs/program.hpp"

namespace paxledger::sim {

// The number of the program that is the only member of the group kSingleGroup.
inline constexpr std::size_t kSingleMember = 0;

// Returns the public key that a program has in a secured cluster.
[[nodiscard]] inline std::string program_key(std::uint64_t number) {
  return "program" + std::to_string(number);
}

// Where the window has only a few bytes, many writes wait for a resend, even without faults. A
// short lease cannot last there, so it may grow to kLongLeaseMs.
[[nodiscard]] inline bool has_tiny_window(const Program& program) {
  return program.profile().options.limits.window_bytes <= 1000;
}
inline constexpr std::uint64_t kLongLeaseMs = 1200;

// Tells whether the jobs and the subscriber's topic keep the default retention in this run.
[[nodiscard]] inline bool has_default_retentions(const Program& program) {
  return program.profile().options.seed.value % 3 == 0;
}

// Starts those that the plan asks for.
void start_activities(Program& program);

// Each of these is one turn, which is repeated until the faults have ended.
Async<void> write_a_key(Program& program);
Async<void> run_a_transaction(Program& program);
Async<void> read_a_key(Program& program);
Async<void> read_the_past(Program& program);
Async<void> follow_a_watch(Program& program);
Async<void> keep_a_quiet_watch(Program& program);
Async<void> hold_the_lock(Program& program);
Async<void> publish_jobs(Program& program);
Async<void> publish_news(Program& program);
Async<void> replay_news(Program& program);
Async<void> read_as_subscriber(Program& program);
Async<void> send_requests(Program& program);
Async<void> change_or_undo(Program& program);
Async<void> administer(Program& program);

// The activities below end only when they have shown progress after the faults.
Async<void> write_until_it_succeeds(Program& program);
Async<void> outlive_a_lease(Program& program);
Async<void> work_in_shared_group(Program& program);
Async<void> work_in_single_group(Program& program);
Async<void> catch_up_as_subscriber(Program& program);
Async<void> request_until_it_is_answered(Program& program);
Async<void> serve_requests(Program& program);

// Publishes a small message as a part and a manifest. Returns whether that has succeeded.
Async<bool> publish_large(Program& program, const client::Topic& topic, std::string value);
Async<void> publish_some_jobs(Program& program, const client::Topic& topic);

// Both return the check, after it has followed the model and reported what it has found.
QueueCheck& updated_queue_check(Program& program);
BusCheck& updated_bus_check(Program& program);

// Keeps a lease, a lock or a message for a while, and checks that it is as certain as it says.
Async<void> keep_holding(Program& program, const client::Hold& hold, std::uint64_t ms);

// Returns the value of a key, or nothing if it is absent.
[[nodiscard]] inline std::optional<std::string> value_in(const Model::State& state,
                                                         const std::string& key) {
  const auto found = state.find(key);
  if (found == state.end()) return std::nullopt;
  return found->second.value;
}

}  // namespace paxledger::sim
