// The services Maintenance and Cluster. To etcd's clients, the fronts are the members.
#pragma once

#include "servers/etcd/service/context.hpp"
#include "servers/etcd/service/stream.hpp"

namespace paxledger::etcd {

inline constexpr std::string_view kEtcdVersion = "3.7.0";

[[nodiscard]] std::uint64_t member_id_of(std::string_view url);
// Returns the member that is reported as the leader, or 0: that beside the leading node, or else
// the first. Any front serves as well as another.
[[nodiscard]] std::uint64_t leading_member(const Parts& front);
// Returns the alarms that were set, and NOSPACE while the nodes have no room.
[[nodiscard]] std::vector<AlarmMember> active_alarms(const Parts& front);
// Returns etcd's name of an alarm, such as "NOSPACE".
[[nodiscard]] std::string name_of(AlarmType alarm);

Async<Result<StatusResponse>> serve(Context& context, const StatusRequest& request);
Async<Result<AlarmResponse>> serve(Context& context, const AlarmRequest& request);
Async<Result<DefragmentResponse>> serve(Context& context, const DefragmentRequest& request);
Async<Result<MemberListResponse>> serve(Context& context, const MemberListRequest& request);

// Lets the node beside a member lead (move_leader.cpp).
Async<Result<HeaderResponse>> serve(Context& context, const MoveLeaderRequest& request);

// The calls below read all keys (whole_store.cpp).
Async<Result<HashResponse>> serve(Context& context, const HashRequest& request);
Async<Result<HashKVResponse>> serve(Context& context, const HashKVRequest& request);
Async<Result<void>> serve_snapshot(Context& context, Stream& stream);

}  // namespace paxledger::etcd
