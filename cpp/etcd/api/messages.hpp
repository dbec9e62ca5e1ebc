// The messages of etcd's API that the front serves, named as in etcd 3.7.
//
// An enum holds the number that the client sent, which may be none of its enumerators.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "etcd/api/auth_messages.hpp"

namespace paxledger::etcd {

struct KeyValue {
  std::string key;
  std::int64_t create_revision = 0;
  std::int64_t mod_revision = 0;
  std::int64_t version = 0;
  std::string value;
  std::int64_t lease = 0;
};

struct Event {
  enum class EventType : std::int32_t { put, delete_ };
  EventType type = EventType::put;
  KeyValue kv;
  std::optional<KeyValue> prev_kv;
};

// An event in protobuf form. Copies share the bytes, so one encoding serves many responses.
class EncodedEvent {
 public:
  explicit EncodedEvent(const Event& event);

  [[nodiscard]] std::string_view bytes() const { return bytes_.view(); }
  [[nodiscard]] Event decode() const;

 private:
  SharedBytes bytes_;
};

// The size in protobuf form, without the tag and length that an enclosing message adds.
[[nodiscard]] std::size_t encoded_size(const KeyValue& message);

// KV

struct RangeRequest {
  enum class SortOrder : std::int32_t { none, ascend, descend };
  enum class SortTarget : std::int32_t { key, version, create, mod, value };
  std::string key;
  std::string range_end;
  std::int64_t limit = 0;
  std::int64_t revision = 0;
  SortOrder sort_order = SortOrder::none;
  SortTarget sort_target = SortTarget::key;
  bool serializable = false;
  bool keys_only = false;
  bool count_only = false;
  std::int64_t min_mod_revision = 0;
  std::int64_t max_mod_revision = 0;
  std::int64_t min_create_revision = 0;
  std::int64_t max_create_revision = 0;
};
struct RangeResponse {
  ResponseHeader header;  // left out if empty, as in all but the last message of a RangeStream
  std::vector<KeyValue> kvs;
  bool more = false;
  std::int64_t count = 0;
};
struct RangeStreamResponse {
  RangeResponse range_response;
};

struct PutRequest {
  std::string key;
  std::string value;
  std::int64_t lease = 0;
  bool prev_kv = false;
  bool ignore_value = false;
  bool ignore_lease = false;
};
struct PutResponse {
  ResponseHeader header;
  std::optional<KeyValue> prev_kv;
};

struct DeleteRangeRequest {
  std::string key;
  std::string range_end;
  bool prev_kv = false;
};
struct DeleteRangeResponse {
  ResponseHeader header;
  std::int64_t deleted = 0;
  std::vector<KeyValue> prev_kvs;
};

struct Compare {
  enum class CompareResult : std::int32_t { equal, greater, less, not_equal };
  enum class CompareTarget : std::int32_t { version, create, mod, value, lease };
  CompareResult result = CompareResult::equal;
  CompareTarget target = CompareTarget::version;
  std::string key;
  std::int64_t version = 0;
  std::int64_t create_revision = 0;
  std::int64_t mod_revision = 0;
  std::string value;
  std::int64_t lease = 0;
  std::string range_end;
};

struct RequestOp;
struct TxnRequest {
  std::vector<Compare> compare;
  std::vector<RequestOp> success;
  std::vector<RequestOp> failure;
};
struct RequestOp {
  std::variant<std::monostate, RangeRequest, PutRequest, DeleteRangeRequest, TxnRequest> request;
};

struct ResponseOp;
struct TxnResponse {
  ResponseHeader header;
  bool succeeded = false;
  std::vector<ResponseOp> responses;
};
struct ResponseOp {
  std::variant<std::monostate, RangeResponse, PutResponse, DeleteRangeResponse, TxnResponse>
      response;
};

struct CompactionRequest {
  std::int64_t revision = 0;
  bool physical = false;
};
struct CompactionResponse {
  ResponseHeader header;
};

// Watch

struct WatchCreateRequest {
  enum class FilterType : std::int32_t { noput, nodelete };
  std::string key;
  std::string range_end;
  std::int64_t start_revision = 0;
  bool progress_notify = false;
  std::vector<FilterType> filters;
  bool prev_kv = false;
  std::int64_t watch_id = 0;
  bool fragment = false;
};
struct WatchCancelRequest {
  std::int64_t watch_id = 0;
};
struct WatchProgressRequest {};
struct WatchRequest {
  std::variant<std::monostate, WatchCreateRequest, WatchCancelRequest, WatchProgressRequest>
      request;
};
struct WatchResponse {
  ResponseHeader header;
  std::int64_t watch_id = 0;
  bool created = false;
  bool canceled = false;
  std::int64_t compact_revision = 0;
  std::string cancel_reason;
  bool fragment = false;
  std::vector<EncodedEvent> events;
};

// Lease

struct LeaseGrantRequest {
  std::int64_t ttl = 0;
  std::int64_t id = 0;
};
struct LeaseGrantResponse {
  ResponseHeader header;
  std::int64_t id = 0;
  std::int64_t ttl = 0;
  std::string error;
};

struct LeaseRevokeRequest {
  std::int64_t id = 0;
};
struct LeaseRevokeResponse {
  ResponseHeader header;
};

struct LeaseKeepAliveRequest {
  std::int64_t id = 0;
};
struct LeaseKeepAliveResponse {
  ResponseHeader header;
  std::int64_t id = 0;
  std::int64_t ttl = 0;
};

struct LeaseTimeToLiveRequest {
  std::int64_t id = 0;
  bool keys = false;
};
struct LeaseTimeToLiveResponse {
  ResponseHeader header;
  std::int64_t id = 0;
  std::int64_t ttl = 0;
  std::int64_t granted_ttl = 0;
  std::vector<std::string> keys;
};

struct LeaseLeasesRequest {};
struct LeaseStatus {
  std::int64_t id = 0;
};
struct LeaseLeasesResponse {
  ResponseHeader header;
  std::vector<LeaseStatus> leases;
};

// Maintenance

struct StatusRequest {};
struct DowngradeInfo {
  bool enabled = false;
  std::string target_version;
};
struct StatusResponse {
  ResponseHeader header;
  std::string version;
  std::int64_t db_size = 0;
  std::uint64_t leader = 0;
  std::uint64_t raft_index = 0;
  std::uint64_t raft_term = 0;
  std::uint64_t raft_applied_index = 0;
  std::vector<std::string> errors;
  std::int64_t db_size_in_use = 0;
  bool is_learner = false;
  std::string storage_version;
  std::int64_t db_size_quota = 0;
  DowngradeInfo downgrade_info;
};

struct HashRequest {};
struct HashResponse {
  ResponseHeader header;
  std::uint32_t hash = 0;
};
struct HashKVRequest {
  std::int64_t revision = 0;
};
struct HashKVResponse {
  ResponseHeader header;
  std::uint32_t hash = 0;
  std::int64_t compact_revision = 0;
  std::int64_t hash_revision = 0;
};

struct SnapshotRequest {};
struct SnapshotResponse {
  ResponseHeader header;
  std::uint64_t remaining_bytes = 0;
  std::string blob;
  std::string version;
};

struct HealthCheckRequest {
  std::string service;
};
struct HealthCheckResponse {
  enum class Serving : std::int32_t { unknown, serving, not_serving, service_unknown };
  Serving status = Serving::unknown;
};

struct DefragmentRequest {};
struct DefragmentResponse {
  ResponseHeader header;
};

struct MoveLeaderRequest {
  std::uint64_t target_id = 0;
};

// Cluster

struct MemberListRequest {
  bool linearizable = false;
};
struct Member {
  std::uint64_t id = 0;
  std::string name;
  std::vector<std::string> peer_urls;
  std::vector<std::string> client_urls;
  bool is_learner = false;
};
struct MemberListResponse {
  ResponseHeader header;
  std::vector<Member> members;
};

// Lock and Election

struct LockRequest {
  std::string name;
  std::int64_t lease = 0;
};
struct LockResponse {
  ResponseHeader header;
  std::string key;
};
struct UnlockRequest {
  std::string key;
};

struct LeaderKey {
  std::string name;
  std::string key;
  std::int64_t rev = 0;
  std::int64_t lease = 0;
};
struct CampaignRequest {
  std::string name;
  std::int64_t lease = 0;
  std::string value;
};
struct CampaignResponse {
  ResponseHeader header;
  LeaderKey leader;
};
struct ProclaimRequest {
  std::optional<LeaderKey> leader;
  std::string value;
};
struct LeaderRequest {
  std::string name;
};
struct LeaderResponse {
  ResponseHeader header;
  KeyValue kv;
};
struct ResignRequest {
  std::optional<LeaderKey> leader;
};

using Request =
    std::variant<RangeRequest, PutRequest, DeleteRangeRequest, TxnRequest, CompactionRequest,
                 WatchRequest, LeaseGrantRequest, LeaseRevokeRequest, LeaseKeepAliveRequest,
                 LeaseTimeToLiveRequest, LeaseLeasesRequest, StatusRequest, AlarmRequest,
                 DefragmentRequest, MemberListRequest, AuthStatusRequest, AuthenticateRequest,
                 AuthEnableRequest, AuthDisableRequest, AuthUserAddRequest, AuthUserGetRequest,
                 AuthUserListRequest, AuthUserDeleteRequest, AuthUserChangePasswordRequest,
                 AuthUserGrantRoleRequest, AuthUserRevokeRoleRequest, AuthRoleAddRequest,
                 AuthRoleGetRequest, AuthRoleListRequest, AuthRoleDeleteRequest,
                 AuthRoleGrantPermissionRequest, AuthRoleRevokePermissionRequest, HashRequest,
                 HashKVRequest, SnapshotRequest, HealthCheckRequest, LockRequest, UnlockRequest,
                 CampaignRequest, ProclaimRequest, LeaderRequest, ResignRequest, MoveLeaderRequest>;

using Response =
    std::variant<RangeResponse, RangeStreamResponse, PutResponse, DeleteRangeResponse, TxnResponse,
                 CompactionResponse, WatchResponse, LeaseGrantResponse, LeaseRevokeResponse,
                 LeaseKeepAliveResponse, LeaseTimeToLiveResponse, LeaseLeasesResponse,
                 StatusResponse, AlarmResponse, DefragmentResponse, MemberListResponse,
                 AuthStatusResponse, AuthenticateResponse, HeaderResponse, AuthUserGetResponse,
                 AuthUserListResponse, AuthRoleGetResponse, AuthRoleListResponse, HashResponse,
                 HashKVResponse, SnapshotResponse, HealthCheckResponse, LockResponse,
                 CampaignResponse, LeaderResponse>;

}  // namespace paxledger::etcd
