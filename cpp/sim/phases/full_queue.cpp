#include "sim/phases/full_queue.hpp"

namespace paxledger::sim {

void Simulation::FullQueue::run() {
  open_session();
  groups_.emplace_back(topic_, "a");
  if (prng().chance(1, 3)) groups_.emplace_back(topic_, "b");
  // A single group may also come when the cluster is full.
  const bool has_groups = groups_.size() > 1 || prng().chance(1, 2);
  for (const kv::GroupKeys& group : has_groups ? groups_ : Groups()) join(group);
  must("a delayed job", kv::Publish{publication("later", kHourMs), 0});
  publish_until_full();
  if (has_groups) {
    const std::string prefix = kv::GroupKeys(topic_, "further").prefix;
    expect(ErrorCode::too_large, "a further group",
           in_session(kv::EditTopic{{prefix, Edit().encode()}}));
  }
  must("a put beside the reserve", kv::Put{"other/0", "0"});
  if (prng().chance(1, 2)) put_until_full();
  must("the retention", kv::EditTopic{{topic_.prefix, Edit{Action::retain_until_acked}.encode()}});
  for (const kv::GroupKeys& group : groups_) drain(group);
  purge();
  if (!failed()) restore_delays();
  report_to(old_);
}

kv::CommandResult Simulation::FullQueue::must(const std::string& what,
                                              const kv::Operation& operation) {
  kv::CommandResult result = expect(ErrorCode::ok, what, in_session(operation));
  if (store().memory_bytes() > bound_)
    violated("the data has " + std::to_string(store().memory_bytes()) + " bytes after " + what);
  return result;
}

std::optional<kv::CommandResult> Simulation::FullQueue::may(const std::string& what,
                                                            const kv::Operation& operation) {
  kv::CommandResult result = expect(std::nullopt, what, in_session(operation));
  if (result.code != ErrorCode::ok && result.reason != Reason::data_limit)
    violated("answers " + what + " with " + std::string(to_string(result.code)));
  if (failed() || result.code != ErrorCode::ok) return std::nullopt;
  return result;
}

std::string Simulation::FullQueue::publication(std::string_view value,
                                               std::uint64_t delay_ms) const {
  std::string list;
  kv::Publication{topic_.prefix, value, delay_ms}.append_to(list);
  return list;
}

void Simulation::FullQueue::join(const kv::GroupKeys& group) {
  must("a member that joins", kv::EditTopic{{group.prefix, Edit().encode()}});
}

void Simulation::FullQueue::publish_until_full() {
  const std::string list = publication(std::string(job_bytes_, 'j'));
  while (const auto published = may("a job", kv::Publish{list, 0}))
    jobs_.push_back(published->revision);
  const std::uint64_t bytes_each = job_bytes_ + 200 + 550 * groups_.size();
  if ((jobs_.size() + 1) * bytes_each < kLimit * 3 / 4)
    violated("it is full with only " + std::to_string(jobs_.size()) + " jobs");
}

void Simulation::FullQueue::put_until_full() {
  bound_ += kLimit;  // The puts take the place of the reserve.
  int count = 0;
  for (const std::size_t bytes : {2000U, 200U}) {
    const std::string value(bytes, 'o');
    while (may("a put", kv::Put{"other/" + std::to_string(count), value})) ++count;
  }
}

void Simulation::FullQueue::drain(const kv::GroupKeys& group) {
  std::deque<Revision> expected = jobs_;
  LeaseId lease;
  while (!expected.empty() && !failed()) {
    if (lease == kNoLease || prng().chance(1, 4)) lease = restart_member(group, lease);
    const auto count = static_cast<std::uint32_t>(prng().between(1, 3));
    auto result = may("a take", kv::Take{{group.prefix, kv::Take::Request{lease, count}.encode()}});
    if (!result)
      result =
          must("a take of one job", kv::Take{{group.prefix, kv::Take::Request{lease}.encode()}});
    if (prng().chance(1, 20)) crash_all();
    const auto taken = kv::Take::Taken::of(result->value.view());
    if (taken.messages.empty()) violated("a take gives nothing, although jobs wait");
    for (const auto& job : taken.messages) {
      if (expected.empty() || job.number != expected.front())
        return violated("job " + std::to_string(job.number.value()) + " comes out of turn");
      expected.pop_front();
      const kv::Settlement held{.message = job.number, .token = result->revision, .lease = lease};
      prng().chance(failures_in_four_, 4) ? fail_job(group, held) : finish_job(group, job.number);
    }
  }
  must("a member that leaves", kv::Settle{{group.prefix, {}}, lease});
}

LeaseId Simulation::FullQueue::restart_member(const kv::GroupKeys& group, LeaseId lease) {
  if (lease != kNoLease) must("a member that leaves", kv::Settle{{group.prefix, {}}, lease});
  join(group);
  const kv::CommandResult granted = must(
      "a member's lease", kv::EditTopic{{group.prefix, Edit{Action::grant, kHourMs}.encode()}});
  return LeaseId(kv::EditTopic::Edited::of(granted.value.view()).count);
}

void Simulation::FullQueue::fail_job(const kv::GroupKeys& group, kv::Settlement job) {
  const std::string error = '"' + std::string(kv::kLabelBytesMax - 2, 'e') + '"';
  const bool is_dead = prng().chance(1, 2);
  job.verdict = is_dead ? kv::Settlement::Verdict::dead : kv::Settlement::Verdict::failed;
  job.delay_ms = kHourMs;
  job.error = error;
  std::string list;
  job.append_to(list);
  must("the report of a failure", kv::Settle{{group.prefix, list}});
  failed_jobs_.insert(job.message);
  if (is_dead) dead_jobs_.insert(job.message);
}

void Simulation::FullQueue::finish_job(const kv::GroupKeys& group, Revision job) {
  using Kind = kv::Step::Kind;
  constexpr std::size_t kKeysBytes = 350;  // of the result and the counter
  const std::size_t share = (job_bytes_ + 180) / groups_.size();
  kv::TransactionWriter writer;
  for (const std::string& prefix : {group.held_prefix(), group.open_prefix()})
    writer.then({Kind::remove, {kv::with_number(prefix, job)}});
  if (share >= kKeysBytes) {
    const std::string key = "result/" + std::to_string(++results_);
    writer.then({Kind::put, {key}, std::string(share - kKeysBytes, 'r')});
    writer.then({.kind = Kind::put, .keys = {"results"}, .value = "1", .increments = true});
    if (groups_.size() > 1) bound_ += share;  // Another group may keep the job.
  }
  must("a transaction that acknowledges", kv::Transaction{writer.encode()});
  if (kv::decimal_in(store().find("results").value_or(kv::Entry()).value) != results_)
    violated("the counter differs from the " + std::to_string(results_) + " results");
}

void Simulation::FullQueue::purge() {
  const kv::CommandResult result =
      must("a purge", kv::EditTopic{{topic_.prefix, Edit{Action::purge, 0, UINT64_MAX}.encode()}});
  const std::uint64_t count = kv::EditTopic::Edited::of(result.value.view()).count;
  const std::uint64_t delayed = 1;
  if (count != failed_jobs_.size() - dead_jobs_.size() + delayed)
    violated("a purge counts " + std::to_string(count) + " jobs");
  std::set<Revision> left;
  for (kv::NumberedWalk job(store().tree(), topic_.message_prefix()); job; job.advance())
    left.insert(job.number);
  if (left != dead_jobs_) violated("a purge leaves other jobs than the dead ones");
}

void Simulation::FullQueue::restore_delays() {
  using std::chrono::milliseconds;
  const kv::Step clear{kv::Step::Kind::remove, {"a", "z"}};
  must("a delete", kv::Transaction{kv::TransactionWriter().then(clear).encode()});
  must("a delayed job", kv::Publish{publication("old", 1200), 0});
  pass(milliseconds(800));
  must("a delayed job", kv::Publish{publication("new", 500), 0});

  ScriptedCluster next(old_, "queue");
  next.open_session();
  for (auto cursor = store().tree().walk(kv::KeyRange::of_prefix(topic_.prefix));
       const auto entry = cursor.next();) {
    kv::Step put{kv::Step::Kind::put, {entry->key}, entry->value};
    if (const auto lease = kv::Leases::find(store().tree(), entry->lease))
      put.ttl_ms = kv::restored_ttl_ms(entry->key, *lease, store().time());
    const std::string body = kv::TransactionWriter().then(put).encode();
    next.expect(ErrorCode::ok, "the restore", next.in_session(kv::Transaction{body}));
  }
  const auto waits = [&] {
    return kv::first_due(next.world().history().store().tree(), topic_).has_value();
  };
  next.pass(milliseconds(450));
  if (!waits()) next.violated("a delay of 500 ms is over 450 ms after a restore");
  next.pass(milliseconds(550));
  if (waits()) next.violated("a delay of 500 ms is not over 1 s after a restore");
  next.report_to(old_);
}

}  // namespace paxledger::sim
