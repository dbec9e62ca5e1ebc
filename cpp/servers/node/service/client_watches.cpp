// The part of ClientService for watches and for the lists of leases and topics.
#include <algorithm>

#include "core/kv/topics_as_keys/old_uses.hpp"
#include "network/wire/client/client_codec.hpp"
#include "servers/node/service/access.hpp"
#include "servers/node/service/client_service.hpp"

namespace paxledger::node {
namespace {

// Long waits end at the moments of the pulses, so that one round with a majority confirms many.
Instant end_of_wait(Instant now, Duration wait) {
  const Instant end = now + wait;
  return wait < 20 * Pulses::kStep ? end : end - end.since_origin() % Pulses::kStep;
}

// Estimates the memory that a waiting poll takes, here and in the replica.
std::size_t bytes_of(const engine::Poll& poll) {
  constexpr std::size_t kPollBytes = 640;
  const kv::ChangeQuery& query = poll.query;
  const std::size_t key = query.from ? query.from->key.size() : 0;
  const std::size_t numbers = poll.messages ? poll.messages->only.size() : 0;
  return kPollBytes + 3 * (query.range.from.size() + query.range.to.size() + key) +
         2 * numbers * sizeof(kv::NumberRange);
}

}  // namespace

void ClientService::take(const Call& call, wire::WatchRequest& request) {
  ++counters_->polls;
  const bool is_old_member = request.is_turn && !request.knows_runs;
  if (is_old_member && replica_->applied().store().version() >= kv::kRunsVersion) {
    return refuse(call.connection, call.id,
                  kv::as_keys::too_old_for(kv::topic_of(request.query.range.from)));
  }
  engine::Poll poll{.query = request.query, .is_turn = request.is_turn};
  const std::uint32_t wait_ms = request.wait_ms;
  add_poll(call, std::move(request), std::move(poll), wait_ms);
}

void ClientService::add_poll(const Call& call, wire::ClientRequest request, engine::Poll poll,
                             std::uint32_t wait_ms) {
  if (refuse_unread(call.connection, call.id)) return;
  const std::size_t bytes = bytes_of(poll);
  if (poll_bytes_ + bytes > kPollBytesMax) {
    return refuse(call.connection, call.id,
                  {ErrorCode::overloaded, "the node has no room for more than its " +
                                              std::to_string(polls_.size()) + " watches"});
  }
  // The place of a quiet watch must not be pruned before its client hears how far it has moved.
  const config::HistorySettings& history = configuration_->history;
  const bool prunes = history.bytes_max || history.age_max;
  const std::chrono::milliseconds wait(std::min(wait_ms, prunes ? 2'000U : 60'000U));
  poll.waits_until = end_of_wait(call.now, wait);
  const RequestKey name = pending_.draw_key();
  poll_bytes_ += bytes;
  new_polls_.push_back({name, kv::Consistency::linearizable, std::move(poll), call.deadline});
  polls_.emplace(name, PendingPoll{call.connection, std::string(call.key), std::move(request),
                                   bytes, call.deadline});
}

void ClientService::answer_poll(PendingPoll poll, engine::Reply reply, ClusterTime now) {
  const net::ConnectionId connection = poll.connection;
  const std::uint64_t id = wire::id_of(poll.request);
  poll_bytes_ -= poll.bytes;
  // The user may have been removed while the poll waited.
  if (configuration_->has_keys()) {
    const auto allowed =
        check_access(poll.key, *configuration_, replica_->applied().store(), now, poll.request);
    if (!allowed) return refuse(connection, id, allowed.error());
  }
  if (refuse_unread(connection, id)) return;
  auto* const watch = std::get_if<wire::WatchRequest>(&poll.request);
  const bool is_old = watch != nullptr && !watch->knows_runs;
  if (const auto* const page = std::get_if<kv::ChangePage>(&reply.what);
      is_old && page != nullptr) {
    const auto readable = check_old_watch(*page, replica_->applied().store());
    if (!readable) return refuse(connection, id, readable.error());
  }
  const auto* const result = std::get_if<kv::CommandResult>(&reply.what);
  // The replica names its newest revision if the disk may have what its memory lacks.
  if (result == nullptr || result->code != ErrorCode::pruned || result->revision == Revision(0)) {
    return sink_->reply(connection, to_client_reply(id, std::move(reply)));
  }
  const auto name = add_pending({.connection = connection, .id = id, .is_old_watch = is_old});
  if (!name) return;
  HistoryRead read =
      watch != nullptr
          ? HistoryRead{std::move(watch->query), reply.height, result->revision}
          : message_read(std::move(std::get<wire::MessagesRequest>(poll.request).query));
  history_reads_.push_back({.request = *name,
                            .history = std::move(read),
                            .connection = connection,
                            .deadline = poll.deadline});
}

void ClientService::end_polls(const Error& error) {
  new_polls_.clear();
  poll_bytes_ = 0;
  pulses_ = {};
  unconfirmed_pulses_.clear();
  for (const auto& [name, poll] : std::exchange(polls_, {})) {
    refuse(poll.connection, wire::id_of(poll.request), error);
  }
}

void ClientService::take(const Call& call, wire::LeasesRequest& request) {
  constexpr std::size_t kLeaseBytes = 256;  // a guess
  count_read(kv::Consistency::linearizable);
  const auto name = add_read(call, kLeaseBytes * request.query.count_max,
                             kv::Consistency::linearizable, request.query);
  if (name) lease_reads_.emplace(*name, LeaseRead{std::string(call.key), request.query});
}

void ClientService::take(const Call& call, wire::TopicsRequest& request) {
  constexpr std::size_t kRowBytes = 64;  // a guess
  count_read(kv::Consistency::linearizable);
  std::ignore =
      add_read(call, kRowBytes * kv::kTopicRowsMax, kv::Consistency::linearizable, request.query);
}

// Users see their own leases. Of another one that they name, they learn only its times: members of
// a group must know whether the others live.
SharedBytes ClientService::lease_page_for(const LeaseRead& read, const SharedBytes& all,
                                          ClusterTime now) const {
  const kv::StateMachine& state = replica_->applied().store();
  const auto user = [&](std::string_view key) {
    return find_user(key, *configuration_, state, ClusterTime(0));
  };
  const kv::User reader = user(read.key).value_or(kv::User());
  const auto sees = [&](const kv::LeaseInfo& lease) {
    return !configuration_->has_keys() || reader.role == kv::Role::admin ||
           owns_lease(reader, read.key, lease.owner);
  };
  kv::LeasePage page = *kv::decode_lease_page(all.view());
  std::erase_if(page.leases, [&](const kv::LeaseInfo& lease) {
    return !sees(lease) && lease.id != read.query.first;
  });
  for (kv::LeaseInfo& lease : page.leases) {
    if (!sees(lease)) lease = {lease.id, lease.ttl_ms, lease.deadline};
    lease.left_ms = (lease.deadline.value() - std::min(lease.deadline, now).value()) / 1000;
    if (const auto owner = lease.owner.empty() ? std::nullopt : user(lease.owner))
      lease.owner = owner->name;
  }
  return SharedBytes(kv::encode_lease_page(page));
}

}  // namespace paxledger::node
