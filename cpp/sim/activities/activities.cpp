#include "sim/activities/activities.hpp"

namespace paxledger::sim {
namespace {

struct Activity {
  using Part = Async<void> (*)(Program&);

  const char* name;  // completes the message "the program still …"
  bool ProgramProfile::*is_wanted;
  Part turn;            // repeated during the faults; may be null
  Part rest = nullptr;  // runs once after the turns; may be null
};

constexpr Activity kActivities[] = {
    {"writes", &ProgramProfile::keys, write_a_key, write_until_it_succeeds},
    {"writes", &ProgramProfile::keys, write_a_key},  // so that writes of one session overlap
    {"reads", &ProgramProfile::keys, read_a_key},
    {"runs a transaction", &ProgramProfile::keys, run_a_transaction},
    {"waits for changes", &ProgramProfile::watches, follow_a_watch},
    {"keeps a quiet watch", &ProgramProfile::watches, keep_a_quiet_watch},
    {"waits for a lock or a lease", &ProgramProfile::locks, hold_the_lock, outlive_a_lease},
    {"publishes", &ProgramProfile::jobs, publish_jobs},
    {"waits for the end of all jobs", &ProgramProfile::jobs, nullptr, work_in_shared_group},
    {"waits for the end of all jobs", &ProgramProfile::jobs, nullptr, work_in_single_group},
    {"reads the past", &ProgramProfile::undo, read_the_past},
    {"undoes", &ProgramProfile::undo, change_or_undo},
    {"administers", &ProgramProfile::administration, administer},
    {"publishes news", &ProgramProfile::bus, publish_news},
    {"replays", &ProgramProfile::bus, replay_news},
    {"reads as a subscriber", &ProgramProfile::bus, read_as_subscriber, catch_up_as_subscriber},
    {"waits for a reply", &ProgramProfile::bus, send_requests, request_until_it_is_answered},
    {"serves requests", &ProgramProfile::bus, nullptr, serve_requests},
};

Async<void> carry_out(Program& program, const Activity& activity) {
  while (activity.turn != nullptr && !program.is_finishing()) {
    co_await activity.turn(program);
    co_await program.think();
  }
  if (activity.rest != nullptr) co_await activity.rest(program);
}

}  // namespace

void start_activities(Program& program) {
  for (const Activity& activity : kActivities) {
    if (program.profile().programs.*activity.is_wanted)
      program.start(carry_out(program, activity), activity.name);
  }
}

}  // namespace paxledger::sim
