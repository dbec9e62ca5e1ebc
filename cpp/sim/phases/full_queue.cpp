#include "sim/phases/full_queue.hpp"

#include <algorithm>

namespace paxledger::sim {

void Simulation::FullQueue::run() {
  open_session();
  groups_.emplace_back(topic_, "a");
  if (prng().chance(1, 3)) groups_.emplace_back(topic_, "b");
  // A single group may also come when the cluster is full.
  if (groups_.size() > 1 || prng().chance(1, 2)) {
    for (const kv::GroupKeys& group : groups_) join(group);
  }
  must("a delayed job", kv::Append{publication("later", kHourMs)});
  publish_until_full();
  kv::AppendWriter other;
  other.add({kv::TopicKeys("mail").prefix, "small"});
  must("a message for another topic", kv::Append{other.encode()});
  must("a put beside the full topic", kv::Put{"other/0", "0"});
  if (prng().chance(1, 2)) put_until_full();
  for (const kv::GroupKeys& group : groups_) drain(group);

  const kv::Step clear{kv::Step::Kind::remove, {"other/", "other0"}};
  must("a delete", kv::Transaction{kv::TransactionWriter().then(clear).encode()});
  if (!failed()) publish_until_full();
  if (!failed()) purge();
  if (!failed()) restore_delays();
  report_to(old_);
}

kv::CommandResult Simulation::FullQueue::must(const std::string& what,
                                              const kv::Operation& operation) {
  kv::CommandResult result = expect(ErrorCode::ok, what, in_session(operation));
  if (store().memory_bytes() > kLimit + kLimit / 2)
    violated("the data has " + std::to_string(store().memory_bytes()) + " bytes after " + what);
  return result;
}

std::optional<kv::CommandResult> Simulation::FullQueue::may(Reason limit, const std::string& what,
                                                            const kv::Operation& operation) {
  kv::CommandResult result = expect(std::nullopt, what, in_session(operation));
  if (result.code != ErrorCode::ok && result.reason != limit)
    violated("answers " + what + " with " + std::string(to_string(result.code)));
  if (failed() || result.code != ErrorCode::ok) return std::nullopt;
  return result;
}

std::string Simulation::FullQueue::publication(std::string_view value,
                                               std::uint64_t delay_ms) const {
  kv::AppendWriter writer;
  writer.add({topic_.prefix, value, delay_ms});
  return writer.encode();
}

void Simulation::FullQueue::join(const kv::GroupKeys& group) {
  must("a member that joins", kv::EditTopic{{group.prefix, Edit().encode()}});
}

void Simulation::FullQueue::publish_until_full() {
  constexpr std::uint64_t kLengthBytes = 2;  // that a command stores with each job
  const std::string job(job_bytes_, 'j');
  const auto kept_bytes = [&] {
    return messages().kept(topic_.prefix).size() * (job_bytes_ + kLengthBytes);
  };
  for (bool has_room = true; has_room;) {
    const bool is_over = kept_bytes() > kBudget / 2;
    kv::AppendWriter batch;
    for (std::uint64_t left = prng().between(1, 5); left > 0; --left)
      batch.add({topic_.prefix, job});
    const std::uint64_t dropped = messages().dropped("finished");
    has_room = may(Reason::message_limit, "a job", kv::Append{batch.encode()}).has_value();
    if (has_room && is_over && messages().dropped("finished") == dropped)
      return violated("a topic grows beyond half of the budget");
  }
  if (kept_bytes() < kBudget / 2 - kBudget / 16)
    violated("a topic is full with only " + std::to_string(kept_bytes()) + " bytes");
  for (const std::uint64_t number : messages().kept(topic_.prefix)) {
    const auto has_finished = [&](const kv::GroupKeys& group) {
      return messages().groups().contains(group.prefix) && model_of(group).has_finished(number);
    };
    if (std::ranges::all_of(groups_, has_finished))
      violated("the finished job " + std::to_string(number) + " stops a publish");
  }
}

void Simulation::FullQueue::put_until_full() {
  is_memory_full_ = true;
  int count = 0;
  for (const std::size_t bytes : {2000U, 200U}) {
    const std::string value(bytes, 'o');
    while (may(Reason::data_limit, "a put", kv::Put{"other/" + std::to_string(count), value}))
      ++count;
  }
}

// MessageList checks that the jobs come in their order, and each once.
void Simulation::FullQueue::drain(const kv::GroupKeys& group) {
  const auto has_ended = [&](std::uint64_t job) {
    return model_of(group).has_finished(job) || model_of(group).is_dead(job);
  };
  LeaseId lease = restart_member(group, kNoLease);
  while (!failed() && !std::ranges::all_of(messages().kept(topic_.prefix), has_ended)) {
    if (prng().chance(1, 4)) lease = restart_member(group, lease);
    const bool is_blocked = kv::has_too_many_failures(store().tree(), group);
    if (work(group, lease)) continue;
    if (!is_blocked && !kv::has_too_many_failures(store().tree(), group))
      return violated("a take gives nothing, although jobs wait");
    must("the end of the dead letters",
         kv::EditTopic{{group.prefix, Edit{Action::drop_dead, 0, UINT64_MAX}.encode()}});
  }
  must("a member that leaves", kv::Settle{{group.prefix, {}}, lease});
}

bool Simulation::FullQueue::work(const kv::GroupKeys& group, LeaseId lease) {
  const auto count = static_cast<std::uint32_t>(prng().between(1, 6));
  auto result = may(Reason::data_limit, "a take",
                    kv::Take{{group.prefix, kv::Take::Request{lease, count}.encode()}});
  if (!result)
    result = must("a take of one job", kv::Take{{group.prefix, kv::Take::Request{lease}.encode()}});
  if (prng().chance(1, 20)) crash_all();
  const auto taken = kv::Take::Taken::of(result->value.view());
  for (const kv::Take::Given& given : taken.given) {
    const kv::Settlement jobs{.message = given.numbers.first,
                              .token = result->revision,
                              .lease = lease,
                              .further = static_cast<std::uint32_t>(given.numbers.size() - 1)};
    prng().chance(failures_in_four_, 4) ? fail_jobs(group, jobs) : finish_jobs(group, jobs);
  }
  return !taken.given.empty();
}

LeaseId Simulation::FullQueue::restart_member(const kv::GroupKeys& group, LeaseId lease) {
  if (lease != kNoLease) must("a member that leaves", kv::Settle{{group.prefix, {}}, lease});
  join(group);
  const kv::CommandResult granted = must(
      "a member's lease", kv::EditTopic{{group.prefix, Edit{Action::grant, kHourMs}.encode()}});
  return LeaseId(kv::EditTopic::Edited::of(granted.value.view()).count);
}

void Simulation::FullQueue::fail_jobs(const kv::GroupKeys& group, kv::Settlement jobs) {
  const std::string error = '"' + std::string(kv::kLabelBytesMax - 2, 'e') + '"';
  jobs.verdict = kv::Settlement::Verdict::dead;
  jobs.error = error;
  std::string list;
  jobs.append_to(list);
  must("the report of a failure", kv::Settle{{group.prefix, list}});
}

// Only the first group publishes further jobs, so that the other one gets them too.
void Simulation::FullQueue::finish_jobs(const kv::GroupKeys& group, const kv::Settlement& jobs) {
  kv::AppendWriter writer;
  writer.acknowledge(group.prefix, jobs);
  const bool has_room = store().runs().totals().bytes < kBudget * 2 / 3 && !is_memory_full_;
  if (has_room && &group == groups_.data() && further_jobs_-- > 0)
    writer.add({topic_.prefix, std::string(job_bytes_, 'j')});
  must("an acknowledgement", kv::Append{writer.encode()});
}

void Simulation::FullQueue::purge() {
  MessageList::Numbers dead = messages().kept(topic_.prefix);
  const std::size_t living = std::erase_if(dead, [this](std::uint64_t job) {
    return std::ranges::none_of(groups_,
                                [&](const auto& group) { return model_of(group).is_dead(job); });
  });
  const kv::CommandResult result =
      must("a purge", kv::EditTopic{{topic_.prefix, Edit{Action::purge, 0, UINT64_MAX}.encode()}});
  const std::uint64_t count = kv::EditTopic::Edited::of(result.value.view()).count;
  const std::uint64_t delayed = 1;
  if (count != living + delayed) violated("a purge counts " + std::to_string(count) + " jobs");
  if (messages().kept(topic_.prefix) != dead)
    violated("a purge leaves other jobs than the dead ones");
}

void Simulation::FullQueue::restore_delays() {
  using std::chrono::milliseconds;
  const kv::Step clear{kv::Step::Kind::remove, {"a", "z"}};
  must("a delete", kv::Transaction{kv::TransactionWriter().then(clear).encode()});
  must("a delayed job", kv::Append{publication("old", 1200)});
  pass(milliseconds(800));
  must("a delayed job", kv::Append{publication("new", 500)});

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
