// Commands: of this node's clients, and forwarded by peers.

#include <algorithm>
#include <utility>

#include "core/engine/replica_impl.hpp"
#include "core/engine/writes/disk_reserve.hpp"

namespace paxledger::engine {

namespace {

// Explains a failure that has no message of its own.
std::string explain(ErrorCode code) {
  switch (code) {
    case ErrorCode::session_expired:
      return "no such session: it expired, was closed or was replaced; an earlier copy of the "
             "command may have been applied";
    case ErrorCode::overloaded:
      return "the leader's queue is full, or the session has too many unacknowledged results; "
             "acknowledge results and send the command again later";
    case ErrorCode::bad_request:
      return "the session has already acknowledged the result of this command or of a later one";
    case ErrorCode::pruned:
      return "the transaction ran, but what it read is no longer kept for a repeated request";
    default:
      return {};
  }
}

}  // namespace

void Replica::Impl::on(CommandsReceived& input) {
  wall_ = input.wall;
  for (auto& command : input.commands) {
    answer_or_add(command.request, std::move(command.command), expiry(command.deadline, now_));
  }
}

void Replica::Impl::answer_or_add(Origin origin, SharedBytes bytes, Instant expires) {
  const auto command = kv::parse_command(bytes.view());
  if (!command) {
    const Error& error = command.error();
    return answer(origin, {.code = error.code, .reason = error.reason}, error.message);
  }
  if (kv::sender_of(command->operation) == kv::Sender::leader) {
    return refuse(origin, ErrorCode::bad_request, "only the leader writes this command");
  }
  if (checkpoints_.wrong_at() || applied_.is_unconfirmed()) {
    return refuse(origin, ErrorCode::repairing, repair_reason());
  }
  if (const auto result = applied_.store().known_result(command->session, command->sequence)) {
    return answer(origin, *result, {});
  }
  if (refuse_for_version(origin, *command) || refuse_for_topics(origin, *command)) return;
  if (leader_ && is_disputed()) return refuse(origin, ErrorCode::repairing, repair_reason());
  if (full_disks() > 0) return refuse(origin, ErrorCode::overloaded, describe_full_disks());
  if (requests_.is_full() || (leader_ && requests_.queue_is_full())) {
    return refuse(origin, ErrorCode::overloaded, "too many requests wait at this node");
  }
  const std::uint64_t id = requests_.add(origin, std::move(bytes), *command, expires);
  if (leader_) {
    requests_.enqueue(id);
  } else {
    forward(id);
  }
}

// Precondition: this node leads.
void Replica::Impl::propose_queued() {
  leader_->batch_leaves_at = Instant::never();
  propose_recovered();
  if (full_disks() > 0) return;  // the remaining space is for elections
  if (succession_.pauses_proposals()) return;
  if (change_.next()) return propose_change();
  propose_checkpoint();
  propose_version();
  propose_conversion();
  propose_for_leases();
  if (applied_.store().may_have_topics()) propose_failure_limit();
  if (!applied_.store().runs().empty() || requests_.has_postponed()) propose_drops();
  propose_cleanup();
  if (requests_.queued() == 0) leader_->batch_wait.on_empty(!leader_->window().empty());
  while (leader_->is_past_barrier() && requests_.queued() > 0 && !is_disputed()) {
    const auto& limits = settings_.limits;
    const auto& window = leader_->window();
    if (!window_has_room() || version() < kVersionMin) return;  // V0
    // Collect commands while the log writes the previous batch, so that one write covers more of
    // them. Do not wait if a full batch is queued, if the queue is full, or if the followers were a
    // majority without this node's disk.
    const bool full = requests_.queued() >= limits.batch_commands_max ||
                      requests_.queued_bytes() >= limits.batch_bytes_max ||
                      requests_.queue_is_full();
    if (!log_.is_idle() && !window.empty() && !full) return;
    if (!full) {
      const Instant leaves_at = leader_->batch_wait.leaves_at(
          requests_.queued(), requests_.queued_bytes(), !window.empty(), now_);
      if (leaves_at > now_) {
        leader_->batch_leaves_at = std::min(leader_->batch_leaves_at, leaves_at);
        return;
      }
    }
    refuse_late();
    const auto commands = cut_batch();
    if (commands.empty()) return;
    propose_batch(commands);
  }
}

NodeId Replica::Impl::voter_at_reserve() const {
  if (log_.disk().at_reserve) return settings_.self;
  for (const auto& [node, peer] : election_.peers()) {
    if (!peer.last.health || !peer.last.health->is_at_reserve) continue;
    if (election_.hears(node, now_) && std::ranges::count(voters_, node) > 0) return node;
  }
  return kNobody;
}

std::vector<SharedBytes> Replica::Impl::cut_batch() {
  const NodeId at_reserve = voter_at_reserve();
  const TopicRoom room = topic_room();
  Admission::Cut cut = admission_.cut_batch(
      requests_, settings_.limits,
      {.store = &applied_.store(),
       .applied = applied_slot(),
       .slot = leader_->next_slot(),
       .unknown_through = std::max(leader_->barrier(), requests_.expired_through()),
       .data_bytes_max = room.data_limit.bytes,
       .now = now_,
       .data_bytes = applied_.store().memory_bytes(),
       .is_at_disk_reserve = at_reserve != kNobody,
       .message_bytes_max = room.budget.bytes,
       .swept_below = leader_->finished_sweep.swept_below()});
  for (std::size_t i = 0; i < cut.refused.size(); ++i) {
    const Requests::Request& request = cut.refused[i];
    const Shortage shortage = cut.shortages.at(i);
    if (shortage.is_of_topic()) {
      refuse_messages(request.origin, !request.is_exposed(),
                      room.explain(shortage, request.operation));
    } else {
      refuse_growth(request.origin, !request.is_exposed(),
                    needs_disk_room(request.operation) ? at_reserve : kNobody);
    }
  }
  if (requests_.has_postponed()) plan_next_drops();
  return std::move(cut.commands);
}

// A copy that an earlier leader proposed may still be chosen, however the present one decides.
void Replica::Impl::refuse_growth(const Origin& origin, bool is_only_copy, NodeId at_reserve) {
  kv::CommandResult refused{.code = ErrorCode::too_large, .reason = Reason::data_limit};
  // A ForwardReply has no message, so its unused revision names the node.
  if (std::holds_alternative<RemoteOrigin>(origin)) refused.revision = Revision(at_reserve.value());
  answer(origin, is_only_copy ? refused : kv::CommandResult{ErrorCode::timeout},
         at_reserve == kNobody ? data_limit_.lowest(voters_).explain()
                               : explain_disk_reserve(at_reserve));
}

void Replica::Impl::refuse_messages(const Origin& origin, bool is_only_copy, std::string why) {
  if (!is_only_copy) return refuse(origin, ErrorCode::timeout, std::move(why));
  kv::CommandResult refused{.code = ErrorCode::too_large, .reason = Reason::message_limit};
  // A ForwardReply has no message, so its value carries the sentence.
  if (std::holds_alternative<RemoteOrigin>(origin)) refused.value = SharedBytes(std::string(why));
  answer(origin, refused, std::move(why));
}

// Refuse commands that would be applied after their clients gave up: they have had no effect yet,
// and would delay commands that can still be answered in time.
void Replica::Impl::refuse_late() {
  const auto& window = leader_->window();
  if (window.empty()) return;
  const Duration wait = now_ - window.begin()->second.proposed_at;
  for (const auto& request : requests_.take_late(now_ + wait)) answer_late(request);
}

void Replica::Impl::answer_late(const Requests::Request& request) {
  if (request.is_exposed()) {
    refuse(request.origin, ErrorCode::timeout,
           "the command was proposed or forwarded, but no result came back in time");
  } else if (leader_) {
    refuse(request.origin, ErrorCode::overloaded,
           "too many commands wait for this one to be applied in time");
  } else {
    refuse(request.origin, ErrorCode::no_quorum, "no leader could be reached in time");
  }
}

void Replica::Impl::resolve(CommandKey key, const kv::CommandResult& result) {
  while (const auto request = requests_.take_copy(key)) answer(request->origin, result, {});
}

void Replica::Impl::answer(const Origin& origin, const kv::CommandResult& result,
                           std::string message) {
  if (const auto* remote = std::get_if<RemoteOrigin>(&origin)) {
    // A refusal has no revision, so that field carries its reason (docs/decisions/0057).
    const Revision revision =
        result.has_refusal() ? Revision(static_cast<std::uint8_t>(result.reason)) : result.revision;
    send(remote->node, paxos::ForwardReply{remote->id, result.code, revision, result.value});
    return;
  }
  if (result.code == ErrorCode::overloaded && health_.own().stuck_bytes > 0 && full_disks() == 0) {
    message = "writes are stuck on their way to or from the leader; `paxledger status` says why";
  }
  if (message.empty()) message = result.has_refusal() ? result.value.view() : explain(result.code);
  out_->replies.push_back(
      {std::get<RequestKey>(origin), result, applied_.height(), std::move(message)});
}

// --- endings ---------------------------------------------------------------------------------

void Replica::Impl::refuse(const Origin& origin, ErrorCode code, std::string message) {
  answer(origin, {code, {}, {}}, std::move(message));
}

void Replica::Impl::expire() {
  for (const auto& request : requests_.take_expired(now_)) answer_late(request);
  for (const auto& reader : reads_.take_expired(now_)) {
    refuse_read(reader, ErrorCode::no_quorum, "no majority confirmed the read in time");
  }
  for (const auto& read : answers_.take_expired(now_)) {
    this_step().refuse(read, ErrorCode::overloaded, "the node was busy with other reads");
  }
  answers_.refuse_proofs(now_, ErrorCode::no_quorum, "no majority signed a checkpoint in time",
                         this_step());
  if (change_.expires() <= now_) {
    change_.answer(ErrorCode::timeout,
                   "the new voters have no leader yet; `paxledger member list` shows who votes",
                   this_step());
  }
}

void Replica::Impl::stop_serving(const std::string& reason) {
  if (leader_) step_down(reason);
  if (candidate_) abandon_candidacy();
  const std::string message = repair_reason();
  succession_.end(ErrorCode::timeout, message, this_step());
  answers_.refuse_proofs(Instant::never(), ErrorCode::repairing, message, this_step());
  for (const auto& request : requests_.take_expired(Instant::never())) {
    refuse(request.origin, request.is_exposed() ? ErrorCode::timeout : ErrorCode::repairing,
           message);
  }
  for (const auto& reader : reads_.take_expired(Instant::never())) {
    refuse_read(reader, ErrorCode::repairing, message);
  }
  Watches& watches = answers_.watches();
  for (const auto& reads : {watches.take_woken(), watches.take_due(Instant::never(), {}),
                            answers_.take_expired(Instant::never())}) {
    for (const ClientRead& read : reads) this_step().refuse(read, ErrorCode::repairing, message);
  }
}

}  // namespace paxledger::engine
