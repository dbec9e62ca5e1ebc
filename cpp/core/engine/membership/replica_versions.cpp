// What heartbeats say about programs and directories, and what follows from the cluster version.
// version_gate.hpp, topic_gate.hpp and peer_log_positions.hpp have the rules.
#include <algorithm>
#include <string>
#include <vector>

#include "core/engine/membership/topic_gate.hpp"
#include "core/engine/replica_impl.hpp"
#include "core/kv/topics_as_keys/conversion.hpp"

namespace paxledger::engine {

void Replica::Impl::hear_standing(paxos::Member from, const paxos::Heartbeat& heartbeat) {
  data_limit_.hear(from.node, heartbeat.data_bytes_max);
  message_limit_.hear(from.node, heartbeat.message_bytes_max);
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
void Replica::Impl::add_first_version(Version first, std::vector<SharedBytes>& commands) const {
  commands.push_back(kv::leader_command(kv::RaiseVersion{first}));
  commands.push_back(kv::leader_command(kv::RaiseIds{id_base_}));
}

// V0, V3, and the limit for results. The barrier stays a no-op, which cluster time needs.
// Precondition: this node leads, and plans no change of the voters.
void Replica::Impl::propose_version() {
  if (applied_slot() < std::max(leader_->barrier(), leader_->version_proposed)) return;
  std::vector<SharedBytes> commands;
  if (version() < kVersionMin) {
    add_first_version(kVersionMin, commands);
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

// Precondition: this node leads, and plans no change of the voters.
void Replica::Impl::propose_conversion() {
  constexpr std::size_t kBytesGoal = std::size_t{256} << 10;
  if (leader_->is_converted || version() < kv::kRunsVersion) return;
  if (applied_slot() < std::max(leader_->barrier(), leader_->conversion_proposed)) return;
  if (!window_has_room() || is_disputed()) return;
  // Commands of clients that wait get the slot between two steps.
  if (requests_.queued() > 0 && leader_->next_slot() == leader_->conversion_proposed.next()) return;
  const kv::StateMachine& store = applied_.store();
  const std::vector<SharedBytes> commands = kv::ConvertTopic::next_commands(
      store.tree(), store.topic_index(), applied_.time_of(leader_->next_proposal(wall_)),
      std::min<std::size_t>(kBytesGoal, settings_.limits.batch_bytes_max));
  leader_->is_converted = commands.empty();
  if (commands.empty()) return;
  leader_->conversion_proposed = leader_->next_slot();
  propose_batch(commands);
}

bool Replica::Impl::refuse_for_topics(const Origin& origin, const kv::Command& command) {
  const Result<void> allowed = check_topic_use(command, applied_.store());
  if (allowed) return false;
  const Error& error = allowed.error();
  kv::CommandResult result{.code = error.code, .reason = error.reason};
  // A ForwardReply has no message, so it carries a final refusal in its value.
  if (std::holds_alternative<RemoteOrigin>(origin) && !is_refusal(error.code))
    result.value = SharedBytes::copy_of(error.message);
  answer(origin, result, error.message);
  return true;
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
