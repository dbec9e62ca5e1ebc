#include "sim/checks/version_check.hpp"

#include <algorithm>
#include <iterator>

#include "core/kv/commands/command.hpp"
#include "sim/world/describe.hpp"

namespace paxledger::sim {

void VersionCheck::has_directory(paxos::Member member, Version version) {
  directories_[member] = std::max(directories_[member], version);
}

Version VersionCheck::at(Height height) const {
  return std::prev(raised_.upper_bound(height))->second;
}

std::string VersionCheck::follow(const AgreedHistory& history) {
  if (followed_ == history.height()) return {};
  followed_ = followed_.next();
  const ledger::Block& block = history.block(followed_);
  const auto commands = ledger::split_ops(block.ops.view(), block.header.op_count);
  if (!commands) return {};  // the history has reported it
  for (const std::string_view bytes : *commands) {
    const auto command = kv::parse_command(bytes);
    if (!command) continue;
    if (kv::need_of(command->operation).version > newest()) {
      return "version: decides " + describe_command(bytes) + " before the cluster has its version";
    }
    if (newest() < kVersionMin && kv::sender_of(command->operation) != kv::Sender::leader) {
      return "version: decides " + describe_command(bytes) + " below the lowest version";
    }
    const auto* const raise = command->as<kv::RaiseVersion>();
    if (raise != nullptr) raised_[followed_] = std::max(newest(), raise->version);
  }
  if (newest() == kFirstVersion) return {};
  for (const paxos::Member& voter : history.newest_epoch().membership.voters()) {
    if (directories_[voter] >= newest()) continue;
    // V0: the first block waits for no directory. stores() checks that a founder raises its own.
    if (newest() == at(Height(1)) && history.epoch(Epoch(1))->membership.contains(voter)) continue;
    return "version: decides " + describe_block(block) +
           ", although an older program could open the directory of voter " + name(voter.node);
  }
  return {};
}

std::string VersionCheck::stores(Height height, Version directory) const {
  if (at(height) <= directory) return {};
  return "version: stores height " + std::to_string(height.value()) +
         " in a directory that an older program would open";
}

}  // namespace paxledger::sim
