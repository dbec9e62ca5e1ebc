#include "core/engine/membership/membership_change.hpp"

#include <string>
#include <utility>
#include <vector>

namespace paxledger::engine {

SharedBytes encode_change(const paxos::Membership& next) {
  kv::ChangeMembers::Voters voters;
  for (const auto& [node, incarnation] : next.voters()) voters.emplace_back(node, incarnation);
  const std::string encoded = kv::ChangeMembers::encode(voters);
  return kv::leader_command(kv::ChangeMembers{next.epoch().value() - 1, encoded});
}

std::optional<paxos::Membership> apply_change(Epoch current, const kv::Command& command) {
  const auto* const change = command.as<kv::ChangeMembers>();
  if (change == nullptr || change->ends_epoch != current.value()) return std::nullopt;
  std::vector<paxos::Member> voters;
  for (const auto& [node, incarnation] : change->voters()) voters.push_back({node, incarnation});
  if (voters.empty()) return std::nullopt;
  return paxos::Membership(current.next(), std::move(voters));
}

std::optional<paxos::Membership> apply_change(Epoch current, std::string_view bytes) {
  const auto command = kv::parse_command(bytes);
  return command ? apply_change(current, *command) : std::nullopt;
}

}  // namespace paxledger::engine
