// A topic with two groups. All programs publish, and share one group. The other has a single
// member.
//
// sim/checks/queue_check.hpp has the rules. The members stay until every job has ended, so a job
// that a member holds without knowing it fails the run.
//
// Some members keep their jobs in an outage. The rule `lease` (locks.cpp) also holds for a job that
// was in doubt, and no job is handed out in doubt. Some programs read two members through an inbox.
#include "client/bus/inbox.hpp"
#include "client/bus/member.hpp"
#include "sim/activities/activities.hpp"

namespace paxledger::sim {
namespace {

constexpr std::uint64_t kTtlMsMin = 200;

// Both groups must exist before the first job, because a job is deleted once all groups have it.
Async<void> prepare_topic(Program& program, const client::Topic& topic) {
  static constexpr std::string_view kGroups[] = {kSharedGroup, kSingleGroup};
  for (const std::string_view group : kGroups) {
    const auto add = [&](const auto& done) { topic.edit_group(program.client(), group, {}, done); };
    const client::Outcome added = co_await program.call(add);
    if (!program.record("add group", added)) co_return;
  }
  const auto retain = [&](const auto& done) {
    topic.retain(program.client(),
                 has_default_retentions(program) ? kv::Retention{.is_default = true}
                                                 : kv::Retention{.until_acked = true},
                 done);
  };
  const client::Outcome retained = co_await program.call(retain);
  if (program.record("retain", retained)) program.observations().is_topic_prepared = true;
}

client::MemberSettings draw_member_settings(Prng& prng, std::string_view group) {
  client::MemberSettings settings{.ttl_ms = prng.between(kTtlMsMin, 900)};
  settings.keeps_in_outage = prng.chance(1, 2);
  if (group == kSingleGroup) return settings;
  if (prng.chance(1, 2)) settings.attempts_max = 3;
  if (prng.chance(1, 3)) settings.ack_within_ms = prng.between(100, 400);
  if (prng.chance(1, 2)) settings.concurrency = 3;
  settings.backoff_ms = prng.chance(1, 3) ? kQueueDelayMs : 0;
  settings.backoff_ms_max = settings.backoff_ms;
  return settings;
}

// A job is still held after an acknowledgement without an answer, so it is sent again.
Async<void> acknowledge(Program& program, client::Message& job, const QueueCheck::Place& place) {
  const auto send = [&](const auto& done) {
    if (program.prng().chance(2, 3)) return job.settle({}, done);
    const auto attempt = std::make_shared<client::Attempt>(
        std::vector<client::Guard>(), program.client().now(), client::CallOptions());
    attempt->include(job.acknowledgement());
    attempt->commit(program.client(), done);
  };
  updated_queue_check(program).acknowledging(place);
  if (program.prng().chance(1, 4)) {
    co_return job.settle({.is_final = true, .is_batched = true}, client::ignore_outcome);
  }
  do {
    const client::Outcome outcome = co_await program.call(send);
    if (program.record("acknowledge", outcome))
      co_return updated_queue_check(program).acknowledged(place);
    co_await program.sleep(20);
  } while (!job.ending());
}

// Waits until the cluster has said whether the job is still held.
Async<void> outlast_doubt(Program& program, client::Message& job) {
  while (job.is_in_doubt()) co_await program.sleep(20);
  if (job.ending()) co_return;
  program.record("keep a job", client::Outcome());
  co_await keep_holding(program, job, 0);
}

void check_none_in_doubt(Program& program, const client::Messages& jobs) {
  for (const auto& job : jobs) {
    if (job->is_in_doubt()) program.report("queue: a job is handed out while it is in doubt");
  }
}

Async<void> work_on(Program& program, client::Message& job, std::string_view group) {
  Prng& prng = program.prng();
  const QueueCheck::Place place(group, job.number().value());
  job.see();
  updated_queue_check(program).delivered(place, std::string(job.value()));
  const bool is_slow = !program.is_finishing() && prng.chance(1, 5);
  const std::uint64_t work_ms = is_slow ? prng.below(600) : 0;
  co_await keep_holding(program, job, work_ms);
  if (job.is_in_doubt() && prng.chance(2, 3)) co_await outlast_doubt(program, job);
  if (program.is_finishing() || prng.chance(4, 5)) {
    co_await acknowledge(program, job, place);
    co_return;
  }

  using Verdict = client::Verdict::Kind;
  const Verdict verdict = prng.chance(1, 4) ? Verdict::dead : Verdict::failed;
  const auto settle = [&](const auto& done) { job.settle({.kind = verdict}, done); };
  const client::Outcome outcome = co_await program.call(settle);
  program.record("fail a job", outcome);
}

// Says how long a member stays. With a tiny window, one with a short lease gives up in the end.
class Stay {
 public:
  Stay(Program& program, std::uint64_t ttl_ms)
      : program_(program),
        may_give_up_(has_tiny_window(program) && ttl_ms < kLongLeaseMs),
        calm_since_(program.world().now()) {}

  [[nodiscard]] bool goes_on() {
    constexpr Duration kPatience = std::chrono::seconds(8);
    if (program_.observations().is_topic_drained) return false;
    if (!program_.is_finishing()) calm_since_ = program_.world().now();
    return !may_give_up_ || program_.world().now() - calm_since_ < kPatience;
  }

 private:
  Program& program_;
  const bool may_give_up_;
  Instant calm_since_;
};

Async<void> work_in(Program& program, std::string_view group, client::MemberSettings settings) {
  Prng& prng = program.prng();
  const auto member = client::Member::open(program.client(), kProgramsTopic, group, settings);
  for (Stay stay(program, settings.ttl_ms); stay.goes_on();) {
    const auto wanted = std::make_shared<client::Fetch>();
    wanted->count = group == kSingleGroup ? 1 : prng.between(1, 6);
    const Duration max_wait =
        std::chrono::milliseconds(prng.below(program.is_finishing() ? 100 : 500));
    const auto fetch = [&](const auto& done) {
      member->fetch(wanted, max_wait, [&program, wanted, done](const client::Outcome& outcome) {
        check_none_in_doubt(program, wanted->messages);
        done(outcome);
      });
    };
    if (!program.is_finishing() && prng.chance(1, 10)) {
      fetch([](const client::Outcome&) {});
      co_await program.sleep(30);
      member->cancel(wanted, [](const client::Outcome&) {});
      continue;
    }

    const client::Outcome outcome = co_await program.call(fetch);
    if (outcome.code == ErrorCode::not_found)
      program.report("queue: a fetch fails with \"not found\", although its group exists");
    if (!program.record("fetch", outcome)) co_await program.think();
    for (const auto& job : wanted->messages) co_await work_on(program, *job, group);
  }
  const auto close = [&](const auto& done) { member->close(done); };
  co_await program.call(close);
}

Async<void> work_through_inbox(Program& program) {
  Prng& prng = program.prng();
  const std::size_t prefetch = prng.between(1, 6);
  const auto inbox = client::Inbox::open(program.client());
  inbox->set_prefetch(prefetch);
  std::vector<std::shared_ptr<client::Member>> members;
  for (client::Inbox::SourceId id = 0; id < 2; ++id) {
    members.push_back(client::Member::open(program.client(), kProgramsTopic, kSharedGroup,
                                           draw_member_settings(prng, kSharedGroup)));
    inbox->add(id, *members.back(), prng.chance(1, 2) ? 1 : 0);
  }

  for (Stay stay(program, kTtlMsMin); stay.goes_on();) {
    co_await program.sleep(20);
    if (!program.is_finishing() && prng.chance(1, 30)) {
      inbox->remove(0);
      inbox->add(0, *members.front(), 0);
    }
    const client::Inbox::Arrivals arrivals = inbox->take(SIZE_MAX);
    for (const auto& [id, error] : arrivals.failures) {
      program.record("inbox", error);
      inbox->add(id, *members.at(id), 0);
    }
    client::Messages jobs;
    jobs.reserve(arrivals.messages.size());
    for (const auto& [id, job] : arrivals.messages) jobs.push_back(job);
    if (jobs.size() > prefetch) program.report("queue: an inbox exceeds its prefetch limit");
    check_none_in_doubt(program, jobs);
    if (!jobs.empty()) program.record("inbox", client::Outcome());
    for (const auto& job : jobs) co_await work_on(program, *job, kSharedGroup);
  }
}

// Takes the place of a member that has given up.
Async<void> finish_with_long_lease(Program& program, std::string_view group) {
  if (program.observations().is_topic_drained) co_return;
  program.count_excuse(Excuse::tiny_window);
  const client::MemberSettings settings{.ttl_ms = kLongLeaseMs};
  co_await work_in(program, group, settings);
}

}  // namespace

QueueCheck& updated_queue_check(Program& program) {
  QueueCheck& check = program.observations().jobs;
  check.follow(program.world().history());
  program.report(check.take_violation());
  return check;
}

Async<void> publish_jobs(Program& program) {
  constexpr std::size_t kBacklogMax = 12;  // The model is slow with many keys.
  const client::Topic topic(kProgramsTopic);
  if (!program.observations().is_topic_prepared) {
    co_await prepare_topic(program, topic);
    co_return;
  }
  if (updated_queue_check(program).backlog() < kBacklogMax)
    co_await publish_some_jobs(program, topic);
}

Async<void> work_in_shared_group(Program& program) {
  if (program.prng().chance(1, 3)) {
    co_await work_through_inbox(program);
  } else {
    const client::MemberSettings settings = draw_member_settings(program.prng(), kSharedGroup);
    co_await work_in(program, kSharedGroup, settings);
  }
  co_await finish_with_long_lease(program, kSharedGroup);
}

Async<void> work_in_single_group(Program& program) {
  if (program.number() != kSingleMember) co_return;
  const client::MemberSettings settings = draw_member_settings(program.prng(), kSingleGroup);
  co_await work_in(program, kSingleGroup, settings);
  co_await finish_with_long_lease(program, kSingleGroup);
}

}  // namespace paxledger::sim
