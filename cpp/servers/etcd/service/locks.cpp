#include "servers/etcd/service/locks.hpp"

#include <fmt/format.h>

#include "base/try.hpp"
#include "servers/etcd/service/calls.hpp"
#include "servers/etcd/service/keys.hpp"
#include "servers/etcd/service/parts.hpp"

namespace paxledger::etcd {
namespace {

constexpr std::int64_t kSessionSeconds = 60;
constexpr Duration kOutagePause = std::chrono::milliseconds(100);

// Wakes a stream when its keys change. Create it before reading the keys, so that no change is
// missed between the read and the wait.
class ChangeSignal final : public Feed::Follower {
 public:
  ChangeSignal(Context& context, Stream& stream, kv::KeyRange its_keys)
      : keys(std::move(its_keys)), front_(&context.front), stream_(&stream) {
    join();
  }
  ChangeSignal(const ChangeSignal&) = delete;
  ChangeSignal& operator=(const ChangeSignal&) = delete;
  ~ChangeSignal() {
    if (handle_) front_->feed.leave(*handle_);
  }

  Async<bool> wait() {
    const bool is_open = co_await stream_->await_flag(has_changed_);
    has_changed_ = false;
    if (handle_ || !is_open) co_return is_open;
    co_await pause_for(front_->backend.loop(), kOutagePause);
    join();
    co_return true;
  }

  void take(Feed::Changes /*changes*/, const kv::PastPlace& /*next*/) override {
    has_changed_ = true;
    stream_->wake();
  }
  void fall_behind() override {
    front_->feed.leave(*std::exchange(handle_, std::nullopt));
    take({}, {});
  }

  const kv::KeyRange keys;

 private:
  void join() { handle_ = front_->feed.join(*this, keys, {front_->backend.newest().next(), {}}); }

  Parts* front_;
  Stream* stream_;
  std::optional<Feed::Handle> handle_;
  bool has_changed_ = false;
};

// Runs a request of etcd's API with the rights of the caller.
template <class Answer, class Kind>
Async<Result<Answer>> ask(Context& context, const Kind& question) {
  Request request = question;
  CO_ASSIGN_OR_RETURN(response, co_await run_request(context, request));
  co_return std::get<Answer>(std::move(response));
}

// A waiting call outlasts an outage, as a watch does.
Async<Result<RangeResponse>> read_with_retry(Context& context, const RangeRequest& range) {
  for (;;) {
    auto found = co_await ask<RangeResponse>(context, range);
    if (found || !is_outage(found.error()) || !context.call.is_open()) co_return found;
    co_await pause_for(context.backend.loop(), kOutagePause);
  }
}

Compare was_created(const std::string& key, std::int64_t revision) {
  return {.target = Compare::CompareTarget::create, .key = key, .create_revision = revision};
}

RangeRequest oldest_of(const std::string& name) {
  return {.key = name + '/',
          .range_end = name + '0',
          .limit = 1,
          .sort_order = RangeRequest::SortOrder::ascend,
          .sort_target = RangeRequest::SortTarget::create};
}

// Puts the candidate's key, unless an earlier call with the same lease has done so.
Async<Result<CampaignResponse>> enqueue_candidate(Context& context,
                                                  const CampaignRequest& request) {
  LeaderKey own{.name = request.name, .lease = request.lease};
  if (own.lease == 0) {
    const LeaseGrantRequest grant{kSessionSeconds};
    CO_ASSIGN_OR_RETURN(granted, co_await ask<LeaseGrantResponse>(context, grant));
    own.lease = granted.id;
  }
  own.key = fmt::format("{}/{:x}", own.name, own.lease);
  const PutRequest put{own.key, request.value, own.lease};
  // The second compare always holds. It refuses a caller who could not see whose turn it is.
  const Compare sees_all{.result = Compare::CompareResult::greater,
                         .key = own.name + '/',
                         .version = -1,
                         .range_end = own.name + '0'};
  const TxnRequest once{{was_created(own.key, 0), sees_all}, {{put}}, {{RangeRequest{own.key}}}};
  CO_ASSIGN_OR_RETURN(ran, co_await ask<TxnResponse>(context, once));
  own.rev = ran.header.revision;
  if (ran.succeeded) co_return CampaignResponse{ran.header, own};
  const KeyValue& earlier = std::get<RangeResponse>(ran.responses.at(0).response).kvs.at(0);
  own.rev = earlier.create_revision;
  if (context.call.method() == Method::campaign && earlier.value != request.value) {
    const ProclaimRequest proclaim{own, request.value};
    CO_RETURN_IF_ERROR(co_await serve(context, proclaim));
  }
  co_return CampaignResponse{ran.header, own};
}

// Returns once no older key is left. If the call closes first, it takes its key back, but only
// while an older one exists: else a second call with the same lease may have been told that it
// holds.
Async<Result<ResponseHeader>> await_turn(Context& context, Stream& stream, const LeaderKey& own) {
  RangeRequest newest = oldest_of(own.name);
  newest.sort_order = RangeRequest::SortOrder::descend;
  newest.max_create_revision = own.rev;
  newest.keys_only = true;
  newest.limit = 2;
  for (std::optional<ChangeSignal> signal;;) {
    CO_ASSIGN_OR_RETURN(found, co_await read_with_retry(context, newest));
    const std::vector<KeyValue>& line = found.kvs;
    if (line.empty() || line[0].key != own.key) co_return refuse(Refusal::lock_lost);
    if (line.size() == 1) co_return found.header;
    if (!context.call.is_open()) {
      const TxnRequest leave{
          {was_created(own.key, own.rev), was_created(line[1].key, line[1].create_revision)},
          {{DeleteRangeRequest{own.key}}}};
      const auto left = co_await ask<TxnResponse>(context, leave);
      if (!left || left->succeeded) co_return refuse(Refusal::lock_lost);
    } else if (signal && signal->keys.from == line[1].key) {
      co_await signal->wait();
    } else {
      signal.emplace(context, stream, kv::KeyRange::of_key(line[1].key));
    }
  }
}

// Sends the leader and its later values. Returns when the election must be read again.
Async<bool> follow_leader(Context& context, Stream& stream, ChangeSignal& signal,
                          const RangeResponse& found) {
  std::string leader = found.kvs.empty() ? "" : found.kvs[0].key;
  if (!leader.empty()) context.call.send(LeaderResponse{found.header, found.kvs[0]});
  kv::ChangeQuery query{signal.keys, kv::PastPlace{revision_of(found.header.revision + 1), {}}};
  for (;;) {
    const bool is_open = co_await stream.await_room();
    if (!is_open) co_return false;
    const Revision known = context.backend.newest();
    const auto page = co_await context.backend.changes(query, Duration::zero());
    if (!page) co_return co_await pause_for(context.backend.loop(), kOutagePause);
    const auto changes = kv::decode_changes(page->changes.view());
    if (!changes) co_return co_await pause_for(context.backend.loop(), kOutagePause);
    for (const kv::WatchedChange& change : *changes) {
      if (leader.empty()) leader = change.entry.key;
      if (change.entry.key != leader) continue;
      if (change.deleted) co_return true;
      context.call.send(LeaderResponse{context.backend.header(change.entry.revision),
                                       key_value_of(change.entry)});
    }
    query.from = page->next;
    if (page->next.revision > known) co_await signal.wait();
  }
}

}  // namespace

Async<Result<void>> serve_candidate(Context& context, Stream& stream) {
  const bool is_asked = co_await stream.await_request();
  if (!is_asked) co_return {};
  const bool is_lock = context.call.method() == Method::lock;
  const LockRequest lock = is_lock ? stream.take<LockRequest>() : LockRequest();
  const CampaignRequest request =
      is_lock ? CampaignRequest{lock.name, lock.lease} : stream.take<CampaignRequest>();
  CO_ASSIGN_OR_RETURN(candidate, co_await enqueue_candidate(context, request));
  CO_ASSIGN_OR_RETURN(header, co_await await_turn(context, stream, candidate.leader));
  if (is_lock) {
    context.call.send(LockResponse{header, candidate.leader.key});
  } else {
    context.call.send(candidate);
  }
  co_return {};
}

Async<Result<void>> serve_observer(Context& context, Stream& stream) {
  const bool is_asked = co_await stream.await_request();
  if (!is_asked) co_return {};
  const RangeRequest oldest = oldest_of(stream.take<LeaderRequest>().name);
  for (std::optional<ChangeSignal> signal; context.call.is_open();) {
    CO_ASSIGN_OR_RETURN(found, co_await read_with_retry(context, oldest));
    // Subscribe only after the first read: the feed must not poll keys that the front may not read.
    if (!signal) signal.emplace(context, stream, kv::KeyRange{oldest.key, oldest.range_end});
    co_await follow_leader(context, stream, *signal, found);
  }
  co_return {};
}

Async<Result<HeaderResponse>> serve(Context& context, const UnlockRequest& request) {
  const DeleteRangeRequest remove{request.key};
  CO_ASSIGN_OR_RETURN(removed, co_await ask<DeleteRangeResponse>(context, remove));
  co_return HeaderResponse{removed.header};
}

Async<Result<HeaderResponse>> serve(Context& context, const ProclaimRequest& request) {
  if (!request.leader) co_return refuse(Refusal::leader_not_given);
  const LeaderKey& own = *request.leader;
  // Without a lease, the leader would stay for ever.
  const PutRequest put{
      .key = own.key, .value = request.value, .lease = own.lease, .ignore_lease = own.lease == 0};
  const TxnRequest guarded{{was_created(own.key, own.rev)}, {{put}}};
  CO_ASSIGN_OR_RETURN(ran, co_await ask<TxnResponse>(context, guarded));
  if (!ran.succeeded) co_return refuse(Refusal::not_elected);
  co_return HeaderResponse{ran.header};
}

Async<Result<HeaderResponse>> serve(Context& context, const ResignRequest& request) {
  if (!request.leader) co_return refuse(Refusal::leader_not_given);
  const LeaderKey& own = *request.leader;
  const TxnRequest guarded{{was_created(own.key, own.rev)}, {{DeleteRangeRequest{own.key}}}};
  CO_ASSIGN_OR_RETURN(ran, co_await ask<TxnResponse>(context, guarded));
  co_return HeaderResponse{ran.header};
}

Async<Result<LeaderResponse>> serve(Context& context, const LeaderRequest& request) {
  const RangeRequest oldest = oldest_of(request.name);
  CO_ASSIGN_OR_RETURN(found, co_await ask<RangeResponse>(context, oldest));
  if (found.kvs.empty()) co_return refuse(Refusal::nobody_elected);
  co_return LeaderResponse{found.header, std::move(found.kvs[0])};
}

}  // namespace paxledger::etcd
