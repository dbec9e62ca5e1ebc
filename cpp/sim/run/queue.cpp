#include "sim/run/queue.hpp"

#include <algorithm>

#include "core/kv/topics/ranges.hpp"
#include "sim/run/topic_commands.hpp"

namespace paxledger::sim {
namespace {

constexpr std::uint64_t kQueueOpenings = std::uint64_t{1} << 43;  // as kWorkerOpenings
constexpr std::uint64_t kQueueMessagesMax = 20;
constexpr int kQueuePreparations = 3;
constexpr auto kStarvedAfter = std::chrono::milliseconds(300);

}  // namespace

Queue::Queue(const WorkProfile& work, Prng prng)
    : work_(work), prng_(prng), actors_(work.members == 0 ? 0 : work.members + 2) {
  for (std::size_t i = 0; i < std::min<std::size_t>(actors_.size(), 3); ++i)
    actors_[i].role = static_cast<Role>(i);
}

void Queue::Actor::send(const kv::Operation& operation) {
  const Sequence last = std::exchange(sequence, sequence.next());
  command = kv::encode_command({operation, session, sequence, last});
}

void Queue::wake(World& world, bool finishing) {
  if (actors_.empty()) return;
  finishing_ = finishing;
  check_.follow(world.history());
  is_done_ = has_published_last_ && actors_.front().command.empty() && check_.is_done();
  for (Actor& actor : actors_) {
    check_starvation(actor, world);
    if (!is_done_ && world.now() > actor.busy_until) ask(actor, world);
  }
}

void Queue::check_starvation(Actor& actor, const World& world) {
  if (actor.waits_at == kNobody || !world.is_open(actor.request)) return;
  const auto ready =
      kv::ready_messages(world.replica(actor.waits_at).applied().store().tree(), actor.keys(), 1);
  const Revision first = ready.empty() ? Revision(0) : ready.front();
  if (std::exchange(actor.ready, first) != first || ready.empty()) actor.ready_since = world.now();
  if (world.now() > actor.ready_since + kStarvedAfter &&
      world.now() + kStarvedAfter < actor.busy_until)
    check_.violated("a member starves while message " + std::to_string(first.value()) + " waits");
}

void Queue::ask(Actor& actor, World& world) {
  const auto& nodes = world.nodes();
  const NodeId node = nodes[prng_.below(nodes.size())];
  if (!world.running(node)) return;
  if (actor.session != SessionId(0) && actor.command.empty()) {
    actor.version = world.history().version();
    actor.role == Role::publisher ? plan_publisher(actor) : plan_member(actor);
    if (actor.command.empty() && actor.role == Role::publisher) return;
  }
  const bool waits = actor.session != SessionId(0) && actor.command.empty();
  const Duration timeout =
      !finishing_
          ? work_.travel_time + std::chrono::milliseconds(prng_.between(5, work_.timeout_ms_max))
      : waits ? 3 * kStarvedAfter
              : kStarvedAfter;
  actor.busy_until = world.now() + timeout;
  actor.request = world.next_request();  // the answer may come within the call
  actor.waits_at = waits && finishing_ ? node : kNobody;
  actor.ready = {};
  if (waits) {
    const kv::ChangeQuery group{kv::KeyRange::of_prefix(actor.keys().prefix),
                                kv::PastPlace{Revision(1), {}}};
    (void)world.poll(node, {.query = group, .is_turn = true}, timeout, timeout);
  } else if (actor.session == SessionId(0)) {
    (void)world.propose(
        node,
        {kv::OpenSession{work_.session_ms}, SessionId(kQueueOpenings + actor.request.value())},
        timeout);
  } else {
    const std::string bytes = actor.command;
    (void)world.propose(node, *kv::parse_command(bytes), timeout);
  }
}

// --- what they do next --------------------------------------------------------------------------

void Queue::plan_publisher(Actor& actor) {
  using Edit = kv::EditTopic::Edit;
  const kv::TopicKeys topic(kQueueTopic);
  // Some topics keep the default retention.
  if (prepared_ == kQueuePreparations - 1 && prng_.chance(1, 3)) ++prepared_;
  if (prepared_ == kQueuePreparations - 1)
    return actor.send(
        kv::EditTopic{{topic.prefix, Edit{kv::EditTopic::Action::retain_until_acked}.encode()}});
  if (prepared_ < kQueuePreparations)
    return actor.send(
        kv::EditTopic{{kv::GroupKeys(topic, prepared_ == 0 ? kSharedGroup : kSingleGroup).prefix,
                       Edit().encode()}});
  // The last one finds the members idle.
  if (finishing_ ? std::exchange(has_published_last_, true)
                 : published_ >= kQueueMessagesMax || prng_.chance(3, 4))
    return;
  std::vector<std::string> values(finishing_ ? 1 : prng_.between(1, 6));
  const bool is_plain = values.size() >= kv::kRangeMessagesMin;  // so that it may become a range
  std::vector<kv::Publication> messages;
  for (std::string& value : values) {
    value = std::to_string(++published_);
    const bool is_delayed = finishing_ || (!is_plain && prng_.chance(1, 3));
    kv::Publication message{topic.prefix, value, is_delayed ? kQueueDelayMs : 0};
    if (prng_.chance(1, is_plain ? 12 : 4)) {
      message.id = value;
      message.id_ms = kQueueDelayMs;
      messages.push_back(message);
    }
    messages.push_back(message);
  }
  const TopicCommands form(actor.version);
  actor.send(form.publish(form.encode(messages)));
}

void Queue::plan_member(Actor& actor) {
  Actor::Memory& its = actor.its;
  if (!finishing_ && prng_.chance(1, its.held.empty() ? 30 : 6)) its = {};
  if (!its.held.empty()) return plan_settlement(actor);
  const std::string prefix = actor.keys().prefix;
  if (!its.joined) return actor.send(kv::EditTopic{{prefix, kv::EditTopic::Edit().encode()}});
  if (!its.has_turn) return;
  if (its.lease == kNoLease)
    return actor.send(kv::GrantLease(finishing_ ? 1000 : prng_.between(100, 600)));
  if (!finishing_ && prng_.chance(1, 4))
    return actor.send(kv::RenewLeases(kv::encode_lease_ids({&its.lease, 1})));
  const bool is_single = actor.role == Role::single;
  const kv::Take::Request wish{
      .lease = its.lease,
      .count = is_single ? 1 : static_cast<std::uint32_t>(prng_.between(1, 8)),
      .attempts_max = is_single ? 0U : 2U,
      .joined = *its.joined};
  actor.send(TopicCommands(actor.version).take(prefix, wish.encode()));
}

void Queue::plan_settlement(Actor& actor) {
  using Verdict = kv::Settlement::Verdict;
  Actor::Memory& its = actor.its;
  const std::string prefix = actor.keys().prefix;
  if (!finishing_ && prng_.chance(1, 8)) {  // As a member does after a take without an answer.
    its.held.clear();
    return actor.send(kv::Settle{{prefix, {}}, its.lease});
  }
  // It may leave some for later, which splits a range.
  const bool settles_all = finishing_ || prng_.chance(1, 2);
  std::string list;
  for (kv::Settlement each : std::exchange(its.held, {})) {
    if (!settles_all && prng_.chance(1, 2)) {
      its.held.push_back(each);
      continue;
    }
    if (!finishing_ && prng_.chance(1, 2))
      each.verdict =
          prng_.chance(1, 2) ? Verdict::failed : static_cast<Verdict>(prng_.between(2, 5));
    if (actor.role == Role::shared && prng_.chance(2, 3)) each.delay_ms = kQueueDelayMs;
    if (each.verdict == Verdict::done) check_.acknowledging({actor.group(), each.message.value()});
    each.append_to(list);
    its.settling.push_back(each);
  }
  actor.send(kv::Settle{{prefix, list}});
}

// --- answers ------------------------------------------------------------------------------------

bool Queue::answered(const Answered& answered, World& world) {
  const auto actor = std::ranges::find(actors_, answered.request.key, &Actor::request);
  if (actor == actors_.end()) return false;
  actor->request = {};
  actor->busy_until = {};
  actor->waits_at = kNobody;
  check_.follow(world.history());
  const auto* const result = std::get_if<kv::CommandResult>(&answered.reply.what);
  if (result == nullptr) {
    actor->its.has_turn = !std::get<kv::ChangePage>(answered.reply.what).changes.empty();
  } else if (result->code == ErrorCode::session_expired) {
    *actor = {actor->role};
  } else if (actor->session == SessionId(0)) {
    if (result->code == ErrorCode::ok) actor->session = kv::decode_session_id(result->value.view());
  } else if (!actor->command.empty() && !is_refusal(result->code) &&
             result->code != ErrorCode::timeout) {
    take(*actor, *kv::parse_command(std::exchange(actor->command, {})), *result);
    if (!finishing_ && !actor->its.held.empty() && prng_.chance(1, 5))
      actor->busy_until = world.now() + std::chrono::milliseconds(prng_.below(1000));
  }
  return true;
}

void Queue::take(Actor& actor, const kv::Command& command, const kv::CommandResult& result) {
  Actor::Memory& its = actor.its;
  const std::string_view value = result.value.view();
  if (result.code == ErrorCode::not_found) {
    its.lease = kNoLease;
  } else if (result.code != ErrorCode::ok) {
    its = {};
  } else if (command.as<kv::EditTopic>() != nullptr) {
    prepared_ += actor.role == Role::publisher ? 1 : 0;
    its.joined = kv::EditTopic::Edited::of(value).time;
  } else if (command.as<kv::GrantLease>() != nullptr) {
    its.lease = kv::decode_lease_ids(value).at(0);
  } else if (command.as<kv::Take>() != nullptr || command.as<kv::TakeKeys>() != nullptr) {
    hold(actor, result);
  } else {
    // The messages of a batch share a lease, so they are lost together.
    const bool were_held = value.empty();
    for (const kv::Settlement& each : std::exchange(its.settling, {})) {
      if (were_held && each.verdict == kv::Settlement::Verdict::done)
        check_.acknowledged({actor.group(), each.message.value()});
    }
  }
}

// These members have no use for the bytes. SafetyCheck compares those that a reply has.
void Queue::hold(Actor& actor, const kv::CommandResult& result) {
  Actor::Memory& its = actor.its;
  const kv::Take::Taken taken = TopicCommands(actor.version).taken(result);
  its.has_turn = taken.has_more;
  for (const kv::Take::Given& given : taken.given) {
    for (Revision number = given.numbers.first; number <= given.numbers.last;
         number = number.next()) {
      check_.handed_out({actor.group(), number.value()});
      its.held.push_back({.message = number, .token = result.revision, .lease = its.lease});
      its.joined = ClusterTime(0);
    }
  }
}

}  // namespace paxledger::sim
