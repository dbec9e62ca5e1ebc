// What heartbeats say about programs and directories: core/engine/membership/version_gate.hpp and
// core/engine/membership/peer_log_positions.hpp have the rules.
#include <algorithm>
#include <string>
#include <vector>

#include "core/engine/replica_impl.hpp"

namespace paxledger::engine {

void Replica::Impl::hear_standing(paxos::Member from, const paxos::Heartbeat& heartbeat) {
  data_limit_.hear(from.node, heartbeat.data_bytes_max);
  gate_.hear(from, heartbeat.versions);
  // V6. It could not follow this leader.
  const bool leads = heartbeat.leading && heartbeat.promised >= acceptor_.promised();
  if (leads && heartbeat.versions.cluster > settings_.program_version) {
    out_->unknown_version = heartbeat.versions.cluster;
  }
  if (peer_log_positions_.hear(from.node, heartbeat.seen, membership())) {
    out_->outdated = true;
    notice(Notice::Level::warning,
           "its data directory is older than what " + node_name(from.node) +
               " has seen of it: it was restored or copied, and may have forgotten votes");
  }
  watch_versions();
}

void Replica::Impl::watch_versions() {
  peer_log_positions_.end_wait_if_due(membership(), election_, now_);
  if (version() > settings_.program_version) out_->unknown_version = version();
  if (const auto raised = gate_.raise_directory(version(), election_, now_)) {
    out_->raise_directory = raised;
  }
}

void Replica::Impl::on(DirectoryRaised& input) {
  gate_.on_directory_raised(input.version);
  notice(Notice::Level::info, "its directory is ready for cluster version " +
                                  std::to_string(input.version.value()) +
                                  "; older programs refuse it");
}

// V0. The base for ids comes with the version, so that no session is opened without one.
void Replica::Impl::add_lowest_version(std::vector<SharedBytes>& commands) const {
  commands.push_back(kv::leader_command(kv::RaiseVersion{kVersionMin}));
  commands.push_back(kv::leader_command(kv::RaiseIds{id_base_}));
}

// V0, V3, and the limit for results. The barrier stays a no-op, which cluster time needs.
// Precondition: this node leads, and plans no change of the voters.
void Replica::Impl::propose_version() {
  if (applied_slot() < std::max(leader_->barrier(), leader_->version_proposed)) return;
  std::vector<SharedBytes> commands;
  if (version() < kVersionMin) {
    add_lowest_version(commands);
  } else if (version() < settings_.program_version) {
    const Version next = gate_.agreed(membership(), election_);
    if (next > version()) commands.push_back(kv::leader_command(kv::RaiseVersion{next}));
  }
  const std::uint64_t results = data_limit_.lowest(voters_).for_results();
  if (results != applied_.store().kept_values().limit()) {
    commands.push_back(kv::leader_command(kv::LimitResults{results}));
  }
  if (commands.empty() || !window_has_room() || is_disputed()) return;
  leader_->version_proposed = leader_->next_slot();
  propose_batch(commands);
}

bool Replica::Impl::refuse_for_version(const Origin& origin, const kv::Command& command) {
  const kv::Need need = kv::need_of(command);
  if (need.version <= std::max(version(), kVersionMin)) return false;  // V0
  Error refusal = gate_.refusal(need, version(), election_, now_);
  // The peer that forwarded it has applied the version.
  if (std::holds_alternative<RemoteOrigin>(origin)) refusal.code = ErrorCode::no_quorum;
  refuse(origin, refusal.code, std::move(refusal.message));
  return true;
}

}  // namespace paxledger::engine
