// The fields of each message, with the numbers and names of etcd's API. The codecs for protobuf and
// JSON, and describe_api(), are written against these tables alone.
//
// fields(m, f) calls f(field, member) for each field of `m`, and returns the message's full name.
#pragma once

#include <array>
#include <string_view>

#include "etcd/api/auth_tables.hpp"
#include "etcd/api/field.hpp"
#include "etcd/api/messages.hpp"

namespace paxledger::etcd {

std::string_view fields(Is<KeyValue> auto& m, auto&& f) {
  f(Field{1, "key"}, m.key);
  f(Field{2, "create_revision"}, m.create_revision);
  f(Field{3, "mod_revision"}, m.mod_revision);
  f(Field{4, "version"}, m.version);
  f(Field{5, "value"}, m.value);
  f(Field{6, "lease"}, m.lease);
  return "mvccpb.KeyValue";
}
std::string_view fields(Is<Event> auto& m, auto&& f) {
  f(Field{1, "type"}, m.type);
  f(Field{2, "kv"}, m.kv);
  f(Field{3, "prev_kv"}, m.prev_kv);
  return "mvccpb.Event";
}
std::string_view fields(Is<RangeRequest> auto& m, auto&& f) {
  f(Field{1, "key"}, m.key);
  f(Field{2, "range_end"}, m.range_end);
  f(Field{3, "limit"}, m.limit);
  f(Field{4, "revision"}, m.revision);
  f(Field{5, "sort_order"}, m.sort_order);
  f(Field{6, "sort_target"}, m.sort_target);
  f(Field{7, "serializable"}, m.serializable);
  f(Field{8, "keys_only"}, m.keys_only);
  f(Field{9, "count_only"}, m.count_only);
  f(Field{10, "min_mod_revision"}, m.min_mod_revision);
  f(Field{11, "max_mod_revision"}, m.max_mod_revision);
  f(Field{12, "min_create_revision"}, m.min_create_revision);
  f(Field{13, "max_create_revision"}, m.max_create_revision);
  return "etcdserverpb.RangeRequest";
}
std::string_view fields(Is<RangeResponse> auto& m, auto&& f) {
  f(Field{1, "header", Field::unless_empty}, m.header);
  f(Field{2, "kvs"}, m.kvs);
  f(Field{3, "more"}, m.more);
  f(Field{4, "count"}, m.count);
  return "etcdserverpb.RangeResponse";
}
std::string_view fields(Is<RangeStreamResponse> auto& m, auto&& f) {
  f(Field{1, "range_response"}, m.range_response);
  return "etcdserverpb.RangeStreamResponse";
}
std::string_view fields(Is<PutRequest> auto& m, auto&& f) {
  f(Field{1, "key"}, m.key);
  f(Field{2, "value"}, m.value);
  f(Field{3, "lease"}, m.lease);
  f(Field{4, "prev_kv"}, m.prev_kv);
  f(Field{5, "ignore_value"}, m.ignore_value);
  f(Field{6, "ignore_lease"}, m.ignore_lease);
  return "etcdserverpb.PutRequest";
}
std::string_view fields(Is<PutResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "prev_kv"}, m.prev_kv);
  return "etcdserverpb.PutResponse";
}
std::string_view fields(Is<DeleteRangeRequest> auto& m, auto&& f) {
  f(Field{1, "key"}, m.key);
  f(Field{2, "range_end"}, m.range_end);
  f(Field{3, "prev_kv"}, m.prev_kv);
  return "etcdserverpb.DeleteRangeRequest";
}
std::string_view fields(Is<DeleteRangeResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "deleted"}, m.deleted);
  f(Field{3, "prev_kvs"}, m.prev_kvs);
  return "etcdserverpb.DeleteRangeResponse";
}
std::string_view fields(Is<Compare> auto& m, auto&& f) {
  f(Field{1, "result"}, m.result);
  f(Field{2, "target"}, m.target);
  f(Field{3, "key"}, m.key);
  f(Field{4, "version"}, m.version);
  f(Field{5, "create_revision"}, m.create_revision);
  f(Field{6, "mod_revision"}, m.mod_revision);
  f(Field{7, "value"}, m.value);
  f(Field{8, "lease"}, m.lease);
  f(Field{64, "range_end"}, m.range_end);
  return "etcdserverpb.Compare";
}
std::string_view fields(Is<RequestOp> auto& m, auto&& f) {
  f(Field{1, "request_range"}, choice<RangeRequest>(m.request));
  f(Field{2, "request_put"}, choice<PutRequest>(m.request));
  f(Field{3, "request_delete_range"}, choice<DeleteRangeRequest>(m.request));
  f(Field{4, "request_txn"}, choice<TxnRequest>(m.request));
  return "etcdserverpb.RequestOp";
}
std::string_view fields(Is<ResponseOp> auto& m, auto&& f) {
  f(Field{1, "response_range"}, choice<RangeResponse>(m.response));
  f(Field{2, "response_put"}, choice<PutResponse>(m.response));
  f(Field{3, "response_delete_range"}, choice<DeleteRangeResponse>(m.response));
  f(Field{4, "response_txn"}, choice<TxnResponse>(m.response));
  return "etcdserverpb.ResponseOp";
}
std::string_view fields(Is<TxnRequest> auto& m, auto&& f) {
  f(Field{1, "compare"}, m.compare);
  f(Field{2, "success"}, m.success);
  f(Field{3, "failure"}, m.failure);
  return "etcdserverpb.TxnRequest";
}
std::string_view fields(Is<TxnResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "succeeded"}, m.succeeded);
  f(Field{3, "responses"}, m.responses);
  return "etcdserverpb.TxnResponse";
}
std::string_view fields(Is<CompactionRequest> auto& m, auto&& f) {
  f(Field{1, "revision"}, m.revision);
  f(Field{2, "physical"}, m.physical);
  return "etcdserverpb.CompactionRequest";
}
std::string_view fields(Is<CompactionResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  return "etcdserverpb.CompactionResponse";
}
std::string_view fields(Is<WatchRequest> auto& m, auto&& f) {
  f(Field{1, "create_request"}, choice<WatchCreateRequest>(m.request));
  f(Field{2, "cancel_request"}, choice<WatchCancelRequest>(m.request));
  f(Field{3, "progress_request"}, choice<WatchProgressRequest>(m.request));
  return "etcdserverpb.WatchRequest";
}
std::string_view fields(Is<WatchCreateRequest> auto& m, auto&& f) {
  f(Field{1, "key"}, m.key);
  f(Field{2, "range_end"}, m.range_end);
  f(Field{3, "start_revision"}, m.start_revision);
  f(Field{4, "progress_notify"}, m.progress_notify);
  f(Field{5, "filters"}, m.filters);
  f(Field{6, "prev_kv"}, m.prev_kv);
  f(Field{7, "watch_id"}, m.watch_id);
  f(Field{8, "fragment"}, m.fragment);
  return "etcdserverpb.WatchCreateRequest";
}
std::string_view fields(Is<WatchCancelRequest> auto& m, auto&& f) {
  f(Field{1, "watch_id"}, m.watch_id);
  return "etcdserverpb.WatchCancelRequest";
}
std::string_view fields(Is<WatchProgressRequest> auto&, auto&&) {
  return "etcdserverpb.WatchProgressRequest";
}
std::string_view fields(Is<WatchResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "watch_id"}, m.watch_id);
  f(Field{3, "created"}, m.created);
  f(Field{4, "canceled"}, m.canceled);
  f(Field{5, "compact_revision"}, m.compact_revision);
  f(Field{6, "cancel_reason", Field::text}, m.cancel_reason);
  f(Field{7, "fragment"}, m.fragment);
  f(Field{11, "events"}, m.events);
  return "etcdserverpb.WatchResponse";
}
std::string_view fields(Is<LeaseGrantRequest> auto& m, auto&& f) {
  f(Field{1, "TTL"}, m.ttl);
  f(Field{2, "ID"}, m.id);
  return "etcdserverpb.LeaseGrantRequest";
}
std::string_view fields(Is<LeaseGrantResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "ID"}, m.id);
  f(Field{3, "TTL"}, m.ttl);
  f(Field{4, "error", Field::text}, m.error);
  return "etcdserverpb.LeaseGrantResponse";
}
std::string_view fields(Is<LeaseRevokeRequest> auto& m, auto&& f) {
  f(Field{1, "ID"}, m.id);
  return "etcdserverpb.LeaseRevokeRequest";
}
std::string_view fields(Is<LeaseRevokeResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  return "etcdserverpb.LeaseRevokeResponse";
}
std::string_view fields(Is<LeaseKeepAliveRequest> auto& m, auto&& f) {
  f(Field{1, "ID"}, m.id);
  return "etcdserverpb.LeaseKeepAliveRequest";
}
std::string_view fields(Is<LeaseKeepAliveResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "ID"}, m.id);
  f(Field{3, "TTL"}, m.ttl);
  return "etcdserverpb.LeaseKeepAliveResponse";
}
std::string_view fields(Is<LeaseTimeToLiveRequest> auto& m, auto&& f) {
  f(Field{1, "ID"}, m.id);
  f(Field{2, "keys"}, m.keys);
  return "etcdserverpb.LeaseTimeToLiveRequest";
}
std::string_view fields(Is<LeaseTimeToLiveResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "ID"}, m.id);
  f(Field{3, "TTL"}, m.ttl);
  f(Field{4, "grantedTTL"}, m.granted_ttl);
  f(Field{5, "keys"}, m.keys);
  return "etcdserverpb.LeaseTimeToLiveResponse";
}
std::string_view fields(Is<LeaseLeasesRequest> auto&, auto&&) {
  return "etcdserverpb.LeaseLeasesRequest";
}
std::string_view fields(Is<LeaseStatus> auto& m, auto&& f) {
  f(Field{1, "ID"}, m.id);
  return "etcdserverpb.LeaseStatus";
}
std::string_view fields(Is<LeaseLeasesResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "leases"}, m.leases);
  return "etcdserverpb.LeaseLeasesResponse";
}
std::string_view fields(Is<StatusRequest> auto&, auto&&) {
  return "etcdserverpb.StatusRequest";
}
std::string_view fields(Is<DowngradeInfo> auto& m, auto&& f) {
  f(Field{1, "enabled"}, m.enabled);
  f(Field{2, "targetVersion", Field::text}, m.target_version);
  return "etcdserverpb.DowngradeInfo";
}
std::string_view fields(Is<StatusResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "version", Field::text}, m.version);
  f(Field{3, "dbSize"}, m.db_size);
  f(Field{4, "leader"}, m.leader);
  f(Field{5, "raftIndex"}, m.raft_index);
  f(Field{6, "raftTerm"}, m.raft_term);
  f(Field{7, "raftAppliedIndex"}, m.raft_applied_index);
  f(Field{8, "errors", Field::text}, m.errors);
  f(Field{9, "dbSizeInUse"}, m.db_size_in_use);
  f(Field{10, "isLearner"}, m.is_learner);
  f(Field{11, "storageVersion", Field::text}, m.storage_version);
  f(Field{12, "dbSizeQuota"}, m.db_size_quota);
  f(Field{13, "downgradeInfo"}, m.downgrade_info);
  return "etcdserverpb.StatusResponse";
}
std::string_view fields(Is<DefragmentRequest> auto&, auto&&) {
  return "etcdserverpb.DefragmentRequest";
}
std::string_view fields(Is<DefragmentResponse> auto& m, auto&& f) {
  f(Field{1, "header", Field::unless_empty}, m.header);
  return "etcdserverpb.DefragmentResponse";
}
std::string_view fields(Is<MoveLeaderRequest> auto& m, auto&& f) {
  f(Field{1, "targetID"}, m.target_id);
  return "etcdserverpb.MoveLeaderRequest";
}
std::string_view fields(Is<MemberListRequest> auto& m, auto&& f) {
  f(Field{1, "linearizable"}, m.linearizable);
  return "etcdserverpb.MemberListRequest";
}
std::string_view fields(Is<Member> auto& m, auto&& f) {
  f(Field{1, "ID"}, m.id);
  f(Field{2, "name", Field::text}, m.name);
  f(Field{3, "peerURLs", Field::text}, m.peer_urls);
  f(Field{4, "clientURLs", Field::text}, m.client_urls);
  f(Field{5, "isLearner"}, m.is_learner);
  return "etcdserverpb.Member";
}
std::string_view fields(Is<MemberListResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "members"}, m.members);
  return "etcdserverpb.MemberListResponse";
}
std::string_view fields(Is<HashRequest> auto&, auto&&) {
  return "etcdserverpb.HashRequest";
}
std::string_view fields(Is<HashResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "hash"}, m.hash);
  return "etcdserverpb.HashResponse";
}
std::string_view fields(Is<HashKVRequest> auto& m, auto&& f) {
  f(Field{1, "revision"}, m.revision);
  return "etcdserverpb.HashKVRequest";
}
std::string_view fields(Is<HashKVResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "hash"}, m.hash);
  f(Field{3, "compact_revision"}, m.compact_revision);
  f(Field{4, "hash_revision"}, m.hash_revision);
  return "etcdserverpb.HashKVResponse";
}
std::string_view fields(Is<SnapshotRequest> auto&, auto&&) {
  return "etcdserverpb.SnapshotRequest";
}
std::string_view fields(Is<SnapshotResponse> auto& m, auto&& f) {
  f(Field{1, "header", Field::unless_empty}, m.header);
  f(Field{2, "remaining_bytes"}, m.remaining_bytes);
  f(Field{3, "blob"}, m.blob);
  f(Field{4, "version", Field::text}, m.version);
  return "etcdserverpb.SnapshotResponse";
}
std::string_view fields(Is<HealthCheckRequest> auto& m, auto&& f) {
  f(Field{1, "service", Field::text}, m.service);
  return "grpc.health.v1.HealthCheckRequest";
}
std::string_view fields(Is<HealthCheckResponse> auto& m, auto&& f) {
  f(Field{1, "status"}, m.status);
  return "grpc.health.v1.HealthCheckResponse";
}
std::string_view fields(Is<LockRequest> auto& m, auto&& f) {
  f(Field{1, "name"}, m.name);
  f(Field{2, "lease"}, m.lease);
  return "v3lockpb.LockRequest";
}
std::string_view fields(Is<LockResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "key"}, m.key);
  return "v3lockpb.LockResponse";
}
std::string_view fields(Is<UnlockRequest> auto& m, auto&& f) {
  f(Field{1, "key"}, m.key);
  return "v3lockpb.UnlockRequest";
}
std::string_view fields(Is<LeaderKey> auto& m, auto&& f) {
  f(Field{1, "name"}, m.name);
  f(Field{2, "key"}, m.key);
  f(Field{3, "rev"}, m.rev);
  f(Field{4, "lease"}, m.lease);
  return "v3electionpb.LeaderKey";
}
std::string_view fields(Is<CampaignRequest> auto& m, auto&& f) {
  f(Field{1, "name"}, m.name);
  f(Field{2, "lease"}, m.lease);
  f(Field{3, "value"}, m.value);
  return "v3electionpb.CampaignRequest";
}
std::string_view fields(Is<CampaignResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "leader"}, m.leader);
  return "v3electionpb.CampaignResponse";
}
std::string_view fields(Is<ProclaimRequest> auto& m, auto&& f) {
  f(Field{1, "leader"}, m.leader);
  f(Field{2, "value"}, m.value);
  return "v3electionpb.ProclaimRequest";
}
std::string_view fields(Is<LeaderRequest> auto& m, auto&& f) {
  f(Field{1, "name"}, m.name);
  return "v3electionpb.LeaderRequest";
}
std::string_view fields(Is<LeaderResponse> auto& m, auto&& f) {
  f(Field{1, "header"}, m.header);
  f(Field{2, "kv"}, m.kv);
  return "v3electionpb.LeaderResponse";
}
std::string_view fields(Is<ResignRequest> auto& m, auto&& f) {
  f(Field{1, "leader"}, m.leader);
  return "v3electionpb.ResignRequest";
}

// The names of the enumerators, in the order of their numbers.
constexpr auto enumerators(Event::EventType) {
  return std::array{"PUT", "DELETE"};
}
constexpr auto enumerators(RangeRequest::SortOrder) {
  return std::array{"NONE", "ASCEND", "DESCEND"};
}
constexpr auto enumerators(RangeRequest::SortTarget) {
  return std::array{"KEY", "VERSION", "CREATE", "MOD", "VALUE"};
}
constexpr auto enumerators(Compare::CompareResult) {
  return std::array{"EQUAL", "GREATER", "LESS", "NOT_EQUAL"};
}
constexpr auto enumerators(Compare::CompareTarget) {
  return std::array{"VERSION", "CREATE", "MOD", "VALUE", "LEASE"};
}
constexpr auto enumerators(WatchCreateRequest::FilterType) {
  return std::array{"NOPUT", "NODELETE"};
}
constexpr auto enumerators(HealthCheckResponse::Serving) {
  return std::array{"UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"};
}

}  // namespace paxledger::etcd
