#include "sim/run/workers.hpp"

#include <algorithm>
#include <array>

#include "sim/run/topic_commands.hpp"

namespace paxledger::sim {
namespace {

// Far above the random numbers with which other clients open their sessions.
constexpr std::uint64_t kWorkerOpenings = std::uint64_t{1} << 42;

kv::GroupKeys group_of_workers() {
  return {kv::TopicKeys(kJobsTopic), "all"};
}

}  // namespace

Workers::Workers(const WorkProfile& work, Prng prng)
    : work_(work), prng_(prng), workers_(work.workers) {
  constexpr std::array kRoles{Role::consumer, Role::publisher, Role::holder,
                              Role::holder,   Role::lessee,    Role::consumer};
  for (std::size_t i = 0; i < workers_.size(); ++i) workers_[i].role = kRoles[i % kRoles.size()];
}

void Workers::wake(World& world, bool finishing) {
  unfinished_.clear();
  if (workers_.empty()) return;
  finishing_ = finishing;
  const bool has_messages = world.coordination().undelivered() > 0 && !lacks_room_;
  if (world.history().has_leases()) unfinished_ = "a lease has not ended";
  if (has_messages) unfinished_ = "a message was not delivered";
  for (Worker& worker : workers_) {
    if (world.now() <= worker.busy_until) continue;
    if (finishing && (worker.role != Role::consumer || !has_messages)) continue;
    if (worker.jobs.empty() &&
        (finishing || worker.role == Role::consumer || begun_ < work_.operations))
      begin(worker);
    if (!worker.jobs.empty()) ask(worker, world);
  }
}

void Workers::begin(Worker& worker) {
  begun_ += worker.role == Role::consumer ? 0 : 1;
  worker.lease = kNoLease;
  worker.ttl_ms = finishing_ ? 500 : prng_.between(kv::kLeaseMillisecondsMin, 600);
  const kv::GroupKeys group = group_of_workers();
  switch (worker.role) {
    case Role::holder:
      worker.recipe = std::make_unique<recipes::LockWaiter>("work/lock", "", worker.ttl_ms);
      return worker.jobs.push_back({Job::Kind::recipe, worker.recipe->begin()});
    case Role::publisher:
      return worker.jobs.push_back({Job::Kind::publish, std::to_string(begun_)});
    case Role::consumer: {
      const kv::ChangeQuery turn{kv::KeyRange::of_prefix(group.prefix),
                                 kv::PastPlace{Revision(1), {}}};
      worker.jobs.push_back({Job::Kind::join, kv::EditTopic::Edit().encode()});
      worker.jobs.push_back({Job::Kind::turn, {}, turn});
      return worker.jobs.push_back({Job::Kind::grant});
    }
    case Role::lessee:
      return worker.jobs.push_back({Job::Kind::grant});
  }
}

void Workers::ask(Worker& worker, World& world) {
  using enum Job::Kind;
  const auto& nodes = world.nodes();
  const NodeId node = nodes[prng_.below(nodes.size())];
  if (!world.running(node)) return;
  const Duration ttl = std::chrono::milliseconds(worker.ttl_ms);
  const Duration timeout =
      work_.travel_time +
      std::chrono::milliseconds(finishing_ ? 300 : prng_.between(5, work_.timeout_ms_max));
  worker.busy_until = world.now() + timeout;
  worker.request = world.next_request();  // the answer may come within the call
  if (worker.session == SessionId(0)) {
    (void)world.propose(
        node,
        {kv::OpenSession{work_.session_ms}, SessionId(kWorkerOpenings + worker.request.value())},
        timeout);
    return;
  }
  const bool is_between =
      worker.jobs.front().sequence == Sequence(0) && worker.jobs.front().kind != renew;
  if (is_between && worker.lease != kNoLease && world.now() > worker.renewed + ttl / 3 &&
      prng_.chance(1, 2)) {
    worker.jobs.push_front({renew});
  }
  send(worker, node, timeout, world);
}

// The answer may come within a call of the world, and remove the job.
void Workers::send(Worker& worker, NodeId node, Duration timeout, World& world) {
  using enum Job::Kind;
  Job& job = worker.jobs.front();
  if (job.kind == await || job.kind == turn) {
    const Duration wait = Duration(std::chrono::milliseconds(worker.ttl_ms)) / 3;
    (void)world.poll(node, {.query = job.query, .is_turn = job.kind == turn}, wait, timeout);
    return;
  }
  std::string body = job.body;
  if (job.kind == recipe && kv::only_reads(kv::Transaction{body})) {
    (void)world.view(node, {SharedBytes(body)}, timeout);
    return;
  }
  if (job.sequence == Sequence(0)) {
    job.sequence = worker.sequence = worker.sequence.next();
    job.sent = world.now();
    job.version = world.history().version();
  }
  const std::string lease = kv::encode_lease_ids({&worker.lease, 1});
  const std::string group = group_of_workers().prefix;
  const TopicCommands form(job.version);
  if (job.kind == publish) body = form.encode({{kJobsList, job.body}});
  kv::Command command{kv::Transaction{body}, worker.session, job.sequence,
                      Sequence(job.sequence.value() - 1)};
  if (job.kind == grant) command.operation = kv::GrantLease(worker.ttl_ms);
  if (job.kind == renew) command.operation = kv::RenewLeases(lease);
  if (job.kind == revoke) command.operation = kv::RevokeLease(worker.lease);
  if (job.kind == publish) command.operation = form.publish(body);
  if (job.kind == join) command.operation = kv::EditTopic{{group, body}};
  if (job.kind == Job::Kind::fetch) command.operation = form.take(group, body);
  if (job.kind == acknowledge) command.operation = kv::Append{body};
  (void)world.propose(node, command, timeout);
}

bool Workers::answered(const Answered& answered, World& world) {
  const auto worker = std::ranges::find(workers_, answered.request.key, &Worker::request);
  if (worker == workers_.end()) return false;
  worker->request = {};
  worker->busy_until = {};
  const auto* const result = std::get_if<kv::CommandResult>(&answered.reply.what);
  if (const auto* const page = std::get_if<kv::ChangePage>(&answered.reply.what)) {
    if (worker->jobs.front().kind == Job::Kind::await) worker->jobs.front().query.from = page->next;
    if (!page->changes.empty()) worker->jobs.pop_front();
  } else if (result->code == ErrorCode::session_expired) {
    *worker = {worker->role};
  } else if (worker->session == SessionId(0)) {
    if (result->code == ErrorCode::ok)
      worker->session = kv::decode_session_id(result->value.view());
  } else if (!is_refusal(result->code) && result->code != ErrorCode::timeout) {
    const Job job = std::move(worker->jobs.front());
    worker->jobs.pop_front();
    take(*worker, job, *result, world);
  }
  return true;
}

void Workers::confirm(Worker& worker, const Job& job, World& world) {
  worker.renewed = job.sent;
  world.lease_confirmed(worker.lease, job.sent, std::chrono::milliseconds(worker.ttl_ms));
}

void Workers::take(Worker& worker, const Job& job, const kv::CommandResult& result, World& world) {
  using enum Job::Kind;
  lacks_room_ = lacks_room_ || result.code == ErrorCode::too_large;
  if (result.code != ErrorCode::ok) {
    if (job.kind != await) worker.jobs.clear();
  } else if (job.kind == recipe) {
    take_move(worker, job, result, world);
  } else if (job.kind == grant) {
    worker.lease = kv::decode_lease_ids(result.value.view()).at(0);
    confirm(worker, job, world);
    if (worker.role == Role::lessee) return use(worker, world);
    worker.jobs.push_back({Job::Kind::fetch, kv::Take::Request{.lease = worker.lease}.encode()});
  } else if (job.kind == Job::Kind::fetch) {
    take_message(worker, job, result, world);
  } else if (job.kind == renew && result.value.empty()) {
    confirm(worker, job, world);
  } else if (job.kind == renew && prng_.chance(1, 2)) {
    worker.jobs.clear();
  }
}

void Workers::take_move(Worker& worker, const Job& job, const kv::CommandResult& result,
                        World& world) {
  const auto move = worker.recipe->take(result.value.view(), result.revision);
  if (!move) return;
  if (std::exchange(worker.lease, worker.recipe->claim().lease) != worker.lease)
    confirm(worker, job, world);
  if (move->awaited) {
    worker.jobs.push_back(
        {Job::Kind::await, {}, {*move->awaited, kv::PastPlace{result.revision.next(), {}}}});
  }
  if (!move->transaction.empty())
    return worker.jobs.push_back({Job::Kind::recipe, move->transaction});
  worker.claim = worker.recipe->claim();
  use(worker, world);
}

void Workers::take_message(Worker& worker, const Job& job, const kv::CommandResult& result,
                           const World& world) {
  const kv::Take::Taken taken = TopicCommands(job.version).taken(result);
  if (taken.given.empty()) return worker.jobs.push_back({Job::Kind::revoke});
  worker.message = {.message = taken.given.front().numbers.first,
                    .token = result.revision,
                    .lease = worker.lease};
  use(worker, world);
}

// The transaction also records that the message is done. In the form with keys, it acknowledges the
// message by deleting its keys.
Workers::Job Workers::acknowledgement(const kv::Settlement& message, Version version) {
  const kv::GroupKeys group = group_of_workers();
  kv::TransactionWriter writer;
  writer.then({kv::Step::Kind::put, {kv::with_number(kDonePrefix, message.message)}, "done"});
  if (version >= kv::kRunsVersion) {
    kv::AppendWriter append;
    append.acknowledge(group.prefix, message);
    return {Job::Kind::acknowledge, append.encode(writer.encode())};
  }
  const recipes::Claim claim{kv::with_number(group.held_prefix(), message.message), message.token,
                             message.lease};
  writer.when(claim.guard());
  for (const std::string& key : {claim.key, kv::with_number(group.open_prefix(), message.message)})
    writer.then({kv::Step::Kind::remove, {key}});
  return {Job::Kind::write, writer.encode()};
}

void Workers::use(Worker& worker, const World& world) {
  const auto write = [&worker](const kv::TransactionWriter& writer) {
    worker.jobs.push_back({Job::Kind::write, writer.encode()});
  };
  const bool fails = !finishing_ && prng_.chance(1, 5);
  if (!finishing_ && prng_.chance(1, 5)) {
    worker.busy_until = world.now() + std::chrono::milliseconds(prng_.below(3 * worker.ttl_ms));
  }
  for (std::uint64_t count = prng_.between(1, 3); count > 0; --count) {
    if (worker.role == Role::lessee)
      worker.jobs.push_back({Job::Kind::write, write_with_lease(worker.lease)});
    if (worker.role != Role::holder) continue;
    const recipes::Claim& claim = worker.claim;
    write(kv::TransactionWriter()
              .when(claim.guard())
              .then({kv::Step::Kind::put, {kGuardedKey}, std::to_string(claim.token.value())}));
  }
  if (worker.role == Role::consumer && !fails)
    return worker.jobs.push_back(acknowledgement(worker.message, world.history().version()));
  if (prng_.chance(fails ? 1 : 3, 4)) worker.jobs.push_back({Job::Kind::revoke});
}

std::string Workers::write_with_lease(LeaseId lease) {
  const std::string prefix = std::string(kWorkersPrefix) + "leased/";
  kv::TransactionWriter writer;
  if (prng_.chance(1, 6)) {
    const auto all = kv::KeyRange::of_prefix(prefix);
    return writer.then({kv::Step::Kind::remove, kv::Keys::of(all)}).encode();
  }
  for (std::uint64_t key = prng_.below(2); key < 4; key += prng_.between(1, 3)) {
    const std::string name = prefix + std::to_string(key);
    kv::Step put{kv::Step::Kind::put, {name}, "here"};
    const std::uint64_t how = prng_.below(6);
    if (how == 0) put.ttl_ms = prng_.between(kv::kLeaseMillisecondsMin, 600);
    if (how > 1) put.lease = lease;
    writer.then(put);
  }
  return writer.encode();
}

}  // namespace paxledger::sim
