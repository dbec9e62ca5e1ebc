// The part of ClientService for the bytes of messages (core/kv/runs/message_plan.hpp).
//
// A request for messages is a poll, as that of a watch is. The replica answers it from memory, or
// lets it wait. If the memory lacks the runs or their bytes, the block thread reads the page.
#include "core/kv/runs/published.hpp"
#include "core/kv/topics/commands.hpp"
#include "servers/node/service/client_service.hpp"

namespace paxledger::node {
namespace {

// Returns the keys whose change may be a new message.
kv::KeyRange keys_to_wait_for(const kv::MessageQuery& query) {
  if (query.is_prefix) return kv::KeyRange::of_prefix(query.topic);
  const kv::TopicKeys keys(query.topic);
  return kv::KeyRange::of_key(
      kv::published_key_of(query.of_parts ? keys.parts_prefix() : keys.prefix));
}

}  // namespace

void ClientService::take(const Call& call, wire::MessagesRequest& request) {
  ++counters_->message_reads;
  const kv::MessageQuery& query = request.query;
  const bool may_wait = !query.reads_kept() && query.count_max > 0;
  engine::Poll poll;
  poll.query.range = keys_to_wait_for(query);
  poll.query.from = kv::PastPlace{query.after.next(), {}};
  poll.messages = std::make_shared<const kv::MessageQuery>(query);
  const std::uint32_t wait_ms = may_wait ? request.wait_ms : 0;
  add_poll(call, std::move(request), std::move(poll), wait_ms);
}

HistoryRead ClientService::message_read(kv::MessageQuery query) {
  ++counters_->message_reads_from_disk;
  const kv::StateMachine& store = replica_->applied().store();
  const auto plan = std::make_shared<kv::MessagePlan>(std::move(query), store);
  std::uint64_t work = 0;
  const bool has_runs = kv::plan_from_lists(*plan, store, work);
  return {MessageRead{plan, has_runs}, replica_->applied().height(), store.revision()};
}

void ClientService::note_take(RequestKey request, const SharedBytes& command) {
  const Result<kv::Layout> layout = kv::read_layout(command.view());
  if (layout && layout->kind == kv::CommandKind::take)
    takes_.emplace(request, kv::topic_of(layout->key));
}

void ClientService::add_taken_messages(engine::Reply& reply) {
  const auto topic = takes_.extract(reply.request);
  auto* const result = topic ? std::get_if<kv::CommandResult>(&reply.what) : nullptr;
  if (result == nullptr || result->code != ErrorCode::ok) return;
  const kv::Take::Taken taken = kv::Take::Taken::of(result->value.view());
  if (taken.given.empty()) return;

  kv::MessageQuery query{.topic = std::move(topic.mapped()),
                         .after = kv::number_before(taken.given.front().numbers.first),
                         .kept_through = taken.given.back().numbers.last};
  for (const kv::Take::Given& each : taken.given) query.only.push_back(each.numbers);
  const kv::StateMachine& store = replica_->applied().store();
  kv::MessagePlan plan(std::move(query), store);
  std::uint64_t work = 0;
  if (!kv::plan_from_lists(plan, store, work) || plan.count() == 0) return;

  // A follower may not have applied the take yet. So it cannot tell whether a message that its
  // state lacks was dropped, or is still to be converted or restored.
  std::uint64_t given = 0;
  for (const kv::NumberRange range : plan.query.only)
    given += range.intersection({Revision(1), plan.head.through}).size();
  if (given != plan.count()) return;
  const auto whole = replica_->applied().recent_messages().load(plan, result->value.view());
  if (whole) result->value = *whole;
}

}  // namespace paxledger::node
