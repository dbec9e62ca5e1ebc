#include "sim/explore/small_node.hpp"

#include <algorithm>
#include <set>

#include "base/invariant.hpp"
#include "core/engine/membership/membership_change.hpp"
#include "core/engine/writes/batch.hpp"
#include "core/kv/commands/command.hpp"
#include "core/ledger/chain.hpp"
#include "core/paxos/hash_messages.hpp"
#include "network/wire/log/log_record.hpp"
#include "network/wire/peer/peer_messages.hpp"
#include "sim/world/describe.hpp"

namespace paxledger::sim {

namespace {

constexpr Slot kTrimmed{1};  // the log has forgotten the slot of the first block
constexpr std::uint64_t kWall = 1'000'000'000'000;
constexpr RequestKey kOperator{UINT64_MAX};

SessionId session_of(std::size_t command) {
  return SessionId(command + 1);
}

SharedBytes put_of(std::size_t index) {
  const std::string value = std::to_string(index + 1);
  return SharedBytes(kv::encode_command({kv::Put{"x", value}, session_of(index), Sequence(1)}));
}

SharedBytes opening_of(std::size_t index) {
  return SharedBytes(
      kv::encode_command({kv::OpenSession{kv::kSessionMillisecondsMax}, session_of(index)}));
}

}  // namespace

SmallWorldSettings::SmallWorldSettings(std::uint32_t nodes, std::uint32_t command_count,
                                       WorldBug planted)
    : cluster(ledger::cluster_id("small world")),
      membership(paxos::Membership::of(nodes)),
      bug(planted) {
  std::vector<SharedBytes> openings{engine::encode_change(membership),
                                    kv::leader_command(kv::RaiseVersion{kv::kVersionMax})};
  for (std::size_t i = 0; i < command_count; ++i) {
    commands.push_back(put_of(i));
    openings.push_back(opening_of(i));
  }
  const auto batch = engine::decode_batch(engine::encode_batch({Timestamp(kWall)}, 0, openings));
  invariant(batch.ok(), "what is encoded can be decoded");
  ledger::Chain chain(cluster);
  first_block = chain.extend(batch->ops, batch->commands, batch->proposal, 0, 0);
}

Timing SmallWorldSettings::timing() {
  Timing timing;
  timing.heartbeat_interval = std::chrono::milliseconds(10);
  timing.resend_interval = std::chrono::milliseconds(30);
  timing.election_timeout = std::chrono::seconds(1'000'000);
  // A wait would only hide states with many slots in flight.
  timing.batch_wait_max = Duration::zero();
  return timing;
}

SmallNode::SmallNode(std::shared_ptr<const SmallWorldSettings> settings, NodeId self)
    : settings_(std::move(settings)),
      self_(self),
      now_(Instant() + 2 * SmallWorldSettings::kTime.horizon),
      decided_{settings_->first_block},
      outcomes_(settings_->commands.size()),
      replica_(start()) {}

engine::Replica SmallNode::start() const {
  engine::Recovered recovered(settings_->cluster);
  for (std::size_t i = 0; i < held_; ++i) {
    invariant(recovered.applied.apply_block(decided_[i]).ok(), "decided blocks are a chain");
  }
  recovered.durable = durable_;
  recovered.log_complete_above = kTrimmed;
  recovered.directory_version = kv::kVersionMax;
  engine::Settings settings;
  settings.self = self_;
  settings.cluster = settings_->cluster;
  settings.timing = SmallWorldSettings::timing();
  settings.program_version = kv::kVersionMax;
  return {settings_->membership, settings, std::move(recovered),
          Seed{self_.value() * std::uint64_t{1000} + starts_}, now_};
}

// Each node has its own wall time, so that no-ops of two leaders differ.
Timestamp SmallNode::wall() const {
  return Timestamp(kWall + self_.value());
}

SmallNode::Effects SmallNode::receive(NodeId from, const paxos::Message& message) {
  Effects effects;
  step(engine::Received{from, message}, effects);
  return effects;
}

SmallNode::Effects SmallNode::propose(std::size_t command) {
  Effects effects;
  engine::CommandsReceived proposed;
  proposed.commands.push_back(
      {RequestKey(command + 1), settings_->commands[command], Instant::never()});
  proposed.wall = wall();
  step(std::move(proposed), effects);
  return effects;
}

SmallNode::Effects SmallNode::change_voters() {
  Effects effects;
  engine::VotersWanted wanted{kOperator, membership().epoch(), {}, Instant::never()};
  for (const auto& voter : settings_->membership.voters()) {
    if ((voter.node == NodeId(1)) == (self_ == NodeId(1))) wanted.nodes.push_back(voter.node);
  }
  step(std::move(wanted), effects);
  return effects;
}

SmallNode::Effects SmallNode::complete_sync() {
  Effects effects;
  synced_ = syncing_;
  step(engine::BlocksSynced{Height(synced_)}, effects);
  return effects;
}

SmallNode::Effects SmallNode::complete_write() {
  invariant(!writes_.empty(), "a write is completed only while one is under way");
  Effects effects;
  engine::Persist persist = std::move(writes_.front().persist);
  writes_.pop_front();
  make_durable(persist, effects);
  for (auto& envelope : persist.send_after) leave(std::move(envelope), effects);
  step(engine::Persisted{persist.ticket, wall()}, effects);
  return effects;
}

SmallNode::Effects SmallNode::tick() {
  now_ = now_ + SmallWorldSettings::kTime.tick;
  return fire_timer();
}

void SmallNode::fall_silent() {
  now_ = now_ + SmallWorldSettings::kTime.horizon;
}

SmallNode::Effects SmallNode::fire_timer() {
  Effects effects;
  step(engine::TimerFired{wall()}, effects);
  return effects;
}

SmallNode::Effects SmallNode::crash(std::size_t survivors, bool keeps_blocks) {
  invariant(survivors <= writes_.size(), "only a write that was begun survives");
  Effects effects;
  for (std::size_t i = 0; i < survivors; ++i) make_durable(writes_[i].persist, effects);
  writes_.clear();
  if (!keeps_blocks) held_ = synced_;
  synced_ = syncing_ = held_;  // a start makes all durable that it finds
  if (settings_->bug == WorldBug::forgotten_promise) {
    durable_.promised = {};
    for (const auto& [slot, accepted] : durable_.accepted) {
      durable_.promised = std::max(durable_.promised, accepted.ballot);
    }
  }
  recorded_ = durable_.promised;
  ++starts_;
  replica_ = start();
  return effects;
}

paxos::Ballot SmallNode::promised_durably() const {
  if (Height(synced_) < replica_.applied().epoch_began()) return durable_.promised;
  return std::max(durable_.promised, paxos::Ballot{membership().epoch(), {}, {}});
}

paxos::Heartbeat SmallNode::heartbeat() const {
  const engine::Status now = status();
  paxos::Heartbeat heartbeat;
  heartbeat.promised = now.promised;
  heartbeat.non_voting = now.non_voting;
  heartbeat.head = now.head;
  heartbeat.repairing = now.repairing;
  heartbeat.versions = now.versions;
  if (!now.repairing) heartbeat.confirmed = now.head.height;
  return heartbeat;
}

Fingerprint SmallNode::fingerprint() const {
  StateHasher hasher(now_);
  const Fingerprint replica = replica_.fingerprint(now_, SmallWorldSettings::kTime);
  hasher.add(self_, replica.high, replica.low, starts_, durable_, held_, synced_, syncing_,
             votes_.size(), proposed_.size(), recorded_, promised_, writes_.size(),
             decided_.size());
  for (const auto& write : writes_) hasher.add(write.fingerprint.high, write.fingerprint.low);
  for (const auto* values : {&votes_, &proposed_}) {
    for (const auto& [place, value] : *values) hasher.add(place.first, place.second, value);
  }
  for (const auto& block : decided_) hasher.add(block.hash);
  return hasher.fingerprint();
}

void SmallNode::step(engine::Input input, Effects& effects) {
  engine::Output out;
  replica_.step(std::move(input), now_, out);
  replica_.check_invariants();
  handle(std::move(out), effects);
}

void SmallNode::handle(engine::Output out, Effects& effects) {
  for (auto& envelope : out.send_now) leave(std::move(envelope), effects);
  hand_over(std::move(out.persist), effects);
  for (const auto& block : out.new_blocks) take_block(block, effects);
  const paxos::Head head = replica_.applied().head();
  if (head.height != Height(held_) || head.hash != decided_[held_ - 1].hash) {
    violated(effects, "chain", "the head is not the block that was decided last");
  }
  check_revision(effects);
  for (const auto& reply : out.replies) {
    const auto* result = std::get_if<kv::CommandResult>(&reply.what);
    if (result != nullptr && result->code == ErrorCode::ok && reply.request != kOperator) {
      effects.answers.push_back({reply.request.value() - 1, result->revision});
    }
  }
  for (const auto& notice : out.notices) {
    if (notice.level == engine::Notice::Level::error) violated(effects, "trust", notice.text);
  }
  if (out.diverged_at) violated(effects, "trust", "finds its chain to be a wrong one");
  if (out.sync_blocks) {
    syncing_ = held_;
    if (settings_->bug == WorldBug::unsynced_epoch) {
      step(engine::BlocksSynced{Height(syncing_)}, effects);
    }
  }
  // Block files answer at once. A slow answer is equivalent to a slow message.
  for (const auto& load : out.loads) {
    engine::BlocksLoaded loaded{load.to, load.first, {}};
    for (std::size_t i = std::max<std::uint64_t>(load.first.value(), 1); i <= held_; ++i) {
      loaded.blocks.emplace_back(ledger::encode_block(decided_[i - 1]));
    }
    step(std::move(loaded), effects);
  }
}

void SmallNode::hand_over(engine::Persist persist, Effects& effects) {
  if (persist.records.empty()) return;
  StateHasher hasher(now_);
  for (const auto& record : persist.records) {
    check_record(record, effects);
    std::string bytes;
    wire::append_log_record(bytes, record);
    hasher.add(bytes);
  }
  if (settings_->bug == WorldBug::early_message) {
    for (auto& envelope : persist.send_after) leave(std::move(envelope), effects);
    persist.send_after.clear();
  }
  for (const auto& [to, message] : persist.send_after) {
    hasher.add(wire::encode_packet({settings_->cluster, self_, to, {}}, {&message, 1}));
  }
  writes_.push_back({std::move(persist), hasher.fingerprint()});
}

void SmallNode::make_durable(const engine::Persist& persist, Effects& effects) {
  for (const auto& record : persist.records) {
    durable_.replay(record);
    if (const auto* accept = std::get_if<paxos::AcceptRecord>(&record)) {
      votes_.emplace(Place{accept->slot, accept->ballot}, accept->value);
      effects.voted = true;
    }
  }
}

}  // namespace paxledger::sim
