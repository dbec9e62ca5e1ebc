// The part of Front for the services Maintenance, Cluster and Auth. To etcd's clients, the fronts
// are the members.
#include <algorithm>

#include "etcd/service/errors.hpp"
#include "etcd/service/front.hpp"
#include "ledger/sha256.hpp"

namespace paxledger::etcd {
namespace {

constexpr std::string_view kEtcdVersion = "3.7.0";

std::uint64_t member_id_of(std::string_view url) {
  const Digest digest = ledger::sha256({url});
  return read_le<std::uint64_t>(digest.view(), 0) | 1U;
}

Member member_at(const std::string& url, std::uint64_t id) {
  return {.id = id, .name = url.substr(url.rfind('/') + 1), .client_urls = {url}};
}

}  // namespace

std::uint64_t Front::own_member_id() const {
  const auto& urls = options_.advertised_urls;
  return member_id_of(urls.size() == 1 ? urls.front() : options_.own_url);
}

Async<Result<StatusResponse>> Front::inform(const Call& /*call*/,
                                            const StatusRequest& /*request*/) {
  const bool has_leader = monitor_.has_leader();
  const auto present = co_await backend_.present(!has_leader);
  if (!present) co_return present.error();
  co_await monitor_.refresh();
  const Monitor::Facts& facts = monitor_.facts();
  // Clients look for the leader in the member list. Every front is as good as another.
  const auto& urls = options_.advertised_urls;
  const std::uint64_t first_member = urls.empty() ? own_member_id() : member_id_of(urls.front());
  StatusResponse response{.header = backend_.header(present->revision),
                          .version = std::string(kEtcdVersion),
                          .db_size = facts.data_bytes,
                          .leader = has_leader ? first_member : 0,
                          .raft_index = facts.height,
                          .raft_term = backend_.identity.raft_term,
                          .raft_applied_index = facts.height,
                          .db_size_in_use = facts.data_bytes,
                          .storage_version = std::string(kEtcdVersion),
                          .db_size_quota = facts.data_bytes_max};
  if (!has_leader) response.errors.push_back(refuse(Refusal::no_leader).message);
  if (facts.is_full) response.errors.emplace_back("alarm:NOSPACE");
  co_return response;
}

Async<Result<AlarmResponse>> Front::inform(const Call& /*call*/, const AlarmRequest& request) {
  if (request.action == AlarmRequest::AlarmAction::activate)
    co_return refuse(Refusal::alarm_raised);
  const auto present = co_await backend_.present();
  if (!present) co_return present.error();
  co_await monitor_.refresh();
  AlarmResponse response{backend_.header(present->revision)};
  if (monitor_.facts().is_full && request.alarm != AlarmType::corrupt) {
    if (request.action != AlarmRequest::AlarmAction::get) co_return refuse(Refusal::alarm_raised);
    response.alarms.push_back({backend_.identity.member_id, AlarmType::nospace});
  }
  co_return response;
}

Async<Result<DefragmentResponse>> Front::inform(const Call& /*call*/,
                                                const DefragmentRequest& /*request*/) {
  co_return DefragmentResponse{};
}

Async<Result<MemberListResponse>> Front::inform(const Call& call,
                                                const MemberListRequest& /*request*/) {
  MemberListResponse response{backend_.header(Revision(0))};
  for (const std::string& url : options_.advertised_urls) {
    response.members.push_back(member_at(url, member_id_of(url)));
  }
  if (response.members.empty()) {
    std::string url = options_.own_url;
    if (!call.authority().empty())
      url.replace(url.rfind('/') + 1, std::string::npos, call.authority());
    response.members.push_back(member_at(url, backend_.identity.member_id));
  }
  co_return response;
}

Async<Result<AuthStatusResponse>> Front::inform(const Call& /*call*/,
                                                const AuthStatusRequest& /*request*/) {
  co_return AuthStatusResponse{backend_.header(backend_.newest()), false, 1};
}

}  // namespace paxledger::etcd
