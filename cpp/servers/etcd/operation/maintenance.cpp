#include "servers/etcd/operation/maintenance.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "core/ledger/sha256.hpp"
#include "network/net/addresses/address.hpp"
#include "servers/etcd/auth/accounts.hpp"
#include "servers/etcd/service/parts.hpp"

namespace paxledger::etcd {
namespace {

Member member_at(const std::string& url, std::uint64_t id) {
  return {.id = id, .name = url.substr(url.rfind('/') + 1), .client_urls = {url}};
}

// Returns the URL by which the client has reached the front, or `own_url` if that is unknown.
std::string url_as_used(const std::string& own_url, std::string_view authority) {
  const std::size_t host_at = own_url.rfind('/') + 1;
  const auto own = net::parse_address(own_url.substr(host_at));
  if (!own) return own_url;
  const auto used = net::parse_address(authority, own->port);
  if (!used) return own_url;
  return own_url.substr(0, host_at) + used->text();
}

}  // namespace

std::uint64_t member_id_of(std::string_view url) {
  const Digest digest = ledger::sha256({url});
  return read_le<std::uint64_t>(digest.view(), 0) | 1U;
}

std::uint64_t leading_member(const Parts& front) {
  if (!front.monitor.has_leader() || !front.monitor.facts().knows_leader) return 0;
  for (const auto& [url, node] : front.options.member_nodes) {
    if (node == front.monitor.facts().leader) return member_id_of(url);
  }
  const auto& urls = front.options.advertised_urls;
  return member_id_of(urls.empty() ? front.options.own_url : urls.front());
}

std::vector<AlarmMember> active_alarms(const Parts& front) {
  const auto& rules = front.backend.rules();
  auto alarms = rules ? rules->settings().alarms : Settings().alarms;
  if (front.monitor.facts().is_full)
    alarms.emplace(AlarmType::nospace, front.backend.identity.member_id);
  std::vector<AlarmMember> members;
  members.reserve(alarms.size());
  for (const auto& [type, member] : alarms) members.push_back({member, type});
  return members;
}

std::string name_of(AlarmType alarm) {
  if (alarm == AlarmType::nospace) return "NOSPACE";
  return alarm == AlarmType::corrupt ? "CORRUPT" : "UNKNOWN";
}

Async<Result<StatusResponse>> serve(Context& context, const StatusRequest& /*request*/) {
  Backend& backend = context.backend;
  co_await context.front.monitor.refresh();
  CO_ASSIGN_OR_RETURN(present, co_await backend.present(true));
  const Monitor::Facts& facts = context.front.monitor.facts();
  StatusResponse response{.header = backend.header(present.revision),
                          .version = std::string(kEtcdVersion),
                          .db_size = facts.data_bytes,
                          .leader = leading_member(context.front),
                          .raft_index = facts.height,
                          .raft_term = backend.identity.raft_term,
                          .raft_applied_index = facts.height,
                          .db_size_in_use = facts.data_bytes,
                          .storage_version = std::string(kEtcdVersion),
                          .db_size_quota = facts.data_bytes_max};
  if (response.leader == 0) response.errors.push_back(refuse(Refusal::no_leader).message);
  for (const auto& [member, alarm] : active_alarms(context.front)) {
    response.errors.push_back((member == 0 ? "" : "memberID:" + std::to_string(member) + ' ') +
                              "alarm:" + name_of(alarm));
  }
  co_return response;
}

Async<Result<AlarmResponse>> serve(Context& context, const AlarmRequest& request) {
  using Action = AlarmRequest::AlarmAction;
  Monitor& monitor = context.front.monitor;
  co_await monitor.refresh();
  Settings settings = context.settings();
  const std::pair named{request.alarm, request.member_id};
  AlarmResponse response;
  if (request.action == Action::get) {
    response.alarms = active_alarms(context.front);
    std::erase_if(response.alarms, [&request](const AlarmMember& each) {
      return request.alarm != AlarmType::none && each.alarm != request.alarm;
    });
  } else if (request.action == Action::activate && request.alarm != AlarmType::none) {
    settings.alarms.insert(named);
    response.alarms.push_back({request.member_id, request.alarm});
  } else if (request.action == Action::deactivate && settings.alarms.erase(named) != 0) {
    response.alarms.push_back({request.member_id, request.alarm});
  } else if (monitor.facts().is_full && request.alarm != AlarmType::corrupt) {
    co_return refuse(Refusal::alarm_raised);
  }
  CO_ASSIGN_OR_RETURN(header, co_await save_settings(context, settings));
  response.header = header;
  co_return response;
}

Async<Result<DefragmentResponse>> serve(Context& /*context*/,
                                        const DefragmentRequest& /*request*/) {
  co_return DefragmentResponse{};
}

Async<Result<MemberListResponse>> serve(Context& context, const MemberListRequest& request) {
  // A client must be able to find the other fronts, even if this one reaches no node.
  context.is_confirmed = !request.linearizable;
  const FrontOptions& options = context.front.options;
  MemberListResponse response{context.backend.header(Revision(0))};
  for (const std::string& url : options.advertised_urls) {
    response.members.push_back(member_at(url, member_id_of(url)));
  }
  if (response.members.empty()) {
    response.members.push_back(member_at(url_as_used(options.own_url, context.call.authority()),
                                         response.header.member_id));
  }
  co_return response;
}

}  // namespace paxledger::etcd
