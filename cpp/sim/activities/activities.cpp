#include "sim/activities/activities.hpp"

namespace paxledger::sim {
namespace {

struct Activity {
  using Part = Async<void> (*)(Program&);

  const char* name;  // completes the message "the program still …"
  bool ProgramProfile::*is_wanted;
  std::uint32_t version;  // the cluster version from which the activity runs
  Part turn;              // repeated during the faults; may be null
  Part rest = nullptr;    // runs once after the turns; may be null
};

constexpr Activity kActivities[] = {
    {"writes", &ProgramProfile::keys, 1, write_a_key, write_until_it_succeeds},
    {"writes", &ProgramProfile::keys, 1, write_a_key},  // so that writes of one session overlap
    {"reads", &ProgramProfile::keys, 1, read_a_key},
    {"runs a transaction", &ProgramProfile::keys, 2, run_a_transaction},
    {"waits for changes", &ProgramProfile::watches, 2, follow_a_watch},
    {"keeps a quiet watch", &ProgramProfile::watches, 2, keep_a_quiet_watch},
    {"waits for a lock or a lease", &ProgramProfile::locks, 2, hold_the_lock, outlive_a_lease},
    {"publishes", &ProgramProfile::jobs, 3, publish_jobs},
    {"waits for the end of all jobs", &ProgramProfile::jobs, 3, nullptr, work_in_shared_group},
    {"waits for the end of all jobs", &ProgramProfile::jobs, 3, nullptr, work_in_single_group},
    {"reads the past", &ProgramProfile::undo, 3, read_the_past},
    {"undoes", &ProgramProfile::undo, 3, change_or_undo},
    {"administers", &ProgramProfile::administration, 3, administer},
    {"publishes news", &ProgramProfile::bus, 3, publish_news},
    {"replays", &ProgramProfile::bus, 3, replay_news},
    {"reads as a subscriber", &ProgramProfile::bus, 3, read_as_subscriber, catch_up_as_subscriber},
    {"waits for a reply", &ProgramProfile::bus, 3, send_requests, request_until_it_is_answered},
    {"serves requests", &ProgramProfile::bus, 3, nullptr, serve_requests},
};

Async<void> carry_out(Program& program, const Activity& activity) {
  // Activities wait for each other. So if one gives up on a version, all do, even if it comes soon.
  std::set<std::uint32_t>& given_up = program.observations().versions_given_up;
  while (program.world().history().version().value() < activity.version) {
    if (program.is_finishing()) {
      given_up.insert(activity.version);
      break;
    }
    co_await program.think();
  }
  if (given_up.contains(activity.version)) co_return;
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
