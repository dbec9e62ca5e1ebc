#include "engine/membership_change.hpp"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "kv/command.hpp"

namespace paxledger::engine {

namespace {

constexpr std::size_t kMemberBytes = 12;

}  // namespace

SharedBytes encode_change(const paxos::Membership& next) {
  std::string voters;
  for (const auto& [node, incarnation] : next.voters()) {
    append_le(voters, node.value());
    append_le(voters, incarnation.value());
  }
  return kv::leader_command(kv::CommandKind::change_members, voters, next.epoch().value() - 1);
}

std::optional<paxos::Membership> apply_change(Epoch current, std::string_view bytes) {
  if (!kv::has_kind(bytes, kv::CommandKind::change_members)) return std::nullopt;
  const auto command = kv::parse_command(bytes);
  if (!command || command->argument != current.value()) return std::nullopt;
  const std::string_view value = command->value;
  if (value.empty() || value.size() % kMemberBytes != 0) return std::nullopt;
  std::vector<paxos::Member> voters;
  for (std::size_t at = 0; at < value.size(); at += kMemberBytes) {
    const paxos::Member voter{NodeId(read_le<std::uint32_t>(value, at)),
                              Incarnation(read_le<std::uint64_t>(value, at + 4))};
    if (voter.node <= (voters.empty() ? kNobody : voters.back().node)) return std::nullopt;
    voters.push_back(voter);
  }
  return paxos::Membership(current.next(), std::move(voters));
}

}  // namespace paxledger::engine
