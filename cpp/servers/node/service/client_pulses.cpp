// The part of ClientService that sends pulses (pulses.hpp).
//
// A pulse follows a linearizable read, so a node that is cut off or lags sends none. No failure is
// reported: a client that misses a pulse sends a request, and learns the reason from that.
#include <charconv>

#include "core/kv/state_keys.hpp"
#include "servers/node/service/access.hpp"
#include "servers/node/service/client_service.hpp"

namespace paxledger::node {

void ClientService::subscribe_to_pulses(const Call& call, std::string_view argument) {
  constexpr std::uint32_t kIntervalMsMin = 1000;
  constexpr std::uint32_t kIntervalMsMax = 600'000;
  std::uint32_t interval_ms = 0;
  const char* const end = argument.data() + argument.size();
  const bool is_number = std::from_chars(argument.data(), end, interval_ms).ptr == end;
  if (!is_number || interval_ms < kIntervalMsMin || interval_ms > kIntervalMsMax) {
    return refuse(call.connection, call.id,
                  {ErrorCode::bad_request, "invalid interval \"" + printable(argument) +
                                               "\": expected 1000 to 600000 milliseconds"});
  }
  const std::chrono::milliseconds interval(interval_ms);
  if (!pulses_.subscribe({call.connection, call.id, std::string(call.key), interval, call.deadline},
                         call.now)) {
    refuse(call.connection, call.id, {ErrorCode::overloaded, "too many clients want pulses"});
  }
}

void ClientService::begin_pulses(Instant now, std::vector<engine::ClientRead>& reads) {
  constexpr Duration kConfirmTimeout = std::chrono::seconds(2);
  std::vector<Pulses::Subscription> due = pulses_.take_due(now);
  if (due.empty()) return;
  const RequestKey name = pending_.draw_key();
  reads.push_back({name, kv::Consistency::linearizable,
                   engine::Lookup{SharedBytes::copy_of(kv::kIdBaseKey)}, now + kConfirmTimeout});
  unconfirmed_pulses_.emplace(name, std::move(due));
}

void ClientService::send_pulses(const std::vector<Pulses::Subscription>& due,
                                const engine::Reply& read, ClusterTime now) {
  const ErrorCode code = std::get<kv::CommandResult>(read.what).code;
  if (code != ErrorCode::ok && code != ErrorCode::not_found) return;
  for (const Pulses::Subscription& each : due) {
    const bool is_admitted = !configuration_->has_keys() ||
                             find_user(each.key, *configuration_, replica_->applied().store(), now);
    if (is_admitted && sink_->wants_more(each.connection)) {
      ++counters_->pulses;
      sink_->reply(each.connection, wire::ValueReply{.id = each.id, .height = read.height});
    } else {
      pulses_.cancel(each.connection);
    }
  }
}

}  // namespace paxledger::node
