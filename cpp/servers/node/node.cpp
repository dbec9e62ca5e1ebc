#include "servers/node/node.hpp"

#include <unistd.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "base/invariant.hpp"
#include "base/logging/log.hpp"
#include "base/os/wall_clock.hpp"
#include "disk/storage/disk/archive_disk.hpp"
#include "network/config/memory.hpp"
#include "network/config/shared_settings.hpp"
#include "servers/node/clock.hpp"
#include "servers/node/exit_codes.hpp"
#include "servers/node/storage/message_budget.hpp"
#include "servers/node/storage/private_data.hpp"

namespace paxledger::node {
namespace {

using std::chrono::milliseconds;

constexpr std::size_t kEventsMax = 4096;
constexpr Duration kReopeningPoll = milliseconds(20);
constexpr Duration kStopTimeout = milliseconds(500);
// Longer than a peer's longest pause between two attempts to connect
// (network/net/sockets/dialer.cpp).
constexpr Duration kReconnectTime = milliseconds(1000);
// After this time without a block, hashing has no writes to make way for.
constexpr Duration kIdleTime = milliseconds(200);
constexpr Duration kPeerLogPositionsInterval = milliseconds(100);
static_assert(storage::kDirectoryVersionMax == kv::kVersionMax);

logging::Level level_of(engine::Notice::Level level) {
  switch (level) {
    case engine::Notice::Level::info:
      return logging::Level::info;
    case engine::Notice::Level::warning:
      return logging::Level::warning;
    case engine::Notice::Level::error:
      break;
  }
  return logging::Level::error;
}

// Lowers the limits to what the memory of this machine allows.
void fit_into_memory(config::Configuration& configuration) {
  const config::MemoryLimits found = config::read_memory_limits();
  const config::MemoryShare share = config::memory_share(found, configuration.nodes_here().size());
  configuration.limits =
      config::fit_into(share.bytes, configuration.limits, configuration.service.data_bytes);
  const std::uint64_t data_bytes = configuration.limits.data_bytes_max;
  logging::info("may use {} MiB of memory ({}); the limit for the data is {} MiB",
                share.bytes >> 20, share.source, data_bytes >> 20);
  if (data_bytes > share.bytes / 2) {
    logging::warn("limits.data_bytes is more than half of the memory: the node may run out of it");
  }
  if (!configuration.is_incomplete()) return;
  // The old data may have been above the limit. A restore overwrites nothing, so it has the memory.
  const std::uint64_t by_default = config::fit_into(share.bytes, {}, 0).data_bytes_max;
  // Failed jobs can take it beyond twice the limit (core/engine/writes/draining.hpp).
  const std::uint64_t with_failures = std::min(2 * data_bytes + data_bytes / 2, 4 * by_default);
  configuration.limits.data_bytes_max =
      std::max({data_bytes + data_bytes / 4, 2 * by_default, with_failures});
  // Nor would snapshots shorten the next start: the blocks are no larger than the data.
  configuration.limits.checkpoint_bytes = configuration.limits.data_bytes_max;
}

// Precondition: the node's directory exists.
void set_message_budget(config::Configuration& configuration, NodeId self) {
  const SharedDisk disk = SharedDisk::measure(configuration, self);
  const std::uint64_t budget = message_budget(configuration, disk);
  configuration.limits.message_bytes_max = budget;
  logging::info("may use {} MiB of its disk; the budget for messages is {} MiB",
                (disk.usable_bytes / disk.nodes) >> 20, budget >> 20);
  if (configuration.service.message_bytes > disk.usable_bytes / disk.nodes / 2) {
    logging::warn(
        "limits.message_bytes is more than half of its disk space: one topic may stop all writes");
  }
}

std::unique_ptr<storage::Disk> archive_disk_for(const config::Configuration& configuration) {
  if (configuration.history.archive_dir.empty()) return nullptr;
  return std::make_unique<storage::ArchiveDisk>(std::make_shared<storage::PosixDisk>());
}

}  // namespace

// --- start -----------------------------------------------------------------------------------

std::variant<std::unique_ptr<Node>, StartFailure> Node::start(
    config::Configuration configuration, NodeId self, storage::OpenMode mode, int stop_descriptor,
    const std::vector<FaultRequest>& faults, TraceLog trace_log) {
  make_data_private(configuration.data_dir);
  std::string shared_settings = config::shared_settings(configuration);
  fit_into_memory(configuration);
  auto context = net::Context::create();
  if (!context.ok()) return StartFailure{kExitUnavailable, context.error().message};
  auto log_durable_event = net::Wakeup::create();
  if (!log_durable_event.ok())
    return StartFailure{kExitUnavailable, log_durable_event.error().message};
  auto events = EventMailbox::create(kEventsMax);
  if (!events.ok()) return StartFailure{kExitUnavailable, events.error().message};
  std::unique_ptr<Node> node(new Node(std::move(configuration), self, stop_descriptor,  // NOLINT
                                      std::move(*context), std::move(*log_durable_event),
                                      std::move(*events), trace_log));
  node->shared_settings_ = std::move(shared_settings);
  if (auto failure = node->open(mode)) return std::move(*failure);
  // Nothing is sent or taken in before run().
  for (const FaultRequest& fault : faults) {
    node->peers_->faults().set(fault.peer, fault.fault);
    logging::warn("injected a fault into the link to node {}", fault.peer.value());
  }
  return node;
}

Node::Node(config::Configuration configuration, NodeId self, int stop_descriptor,
           net::Context context, net::Wakeup log_durable_event,
           std::unique_ptr<EventMailbox> events, TraceLog trace_log)
    : configuration_(std::move(configuration)),
      self_(self),
      stop_descriptor_(stop_descriptor),
      started_(monotonic_now()),
      trace_(self, trace_log),
      disk_(storage::DirectoryPaths{configuration_.node_directory(self).string()}.log()),
      archive_disk_(archive_disk_for(configuration_)),
      context_(std::move(context)),
      log_durable_event_(std::move(log_durable_event)),
      events_(std::move(events)) {}

Node::~Node() {
  if (http_) http_->close();
}

std::optional<StartFailure> Node::open(storage::OpenMode mode) {
  // Check this first, because a second process of this node would only report a port in use.
  if (auto refusal = NodeStorage::find_other_process(disk_, configuration_, self_)) return refusal;
  // Create a new directory last, so that a start that fails at a port leaves nothing behind. Read
  // an existing one first: that may take long, and clients should fail over instead of waiting.
  const bool is_new = NodeStorage::is_empty(disk_, configuration_, self_);
  if (is_new) {
    if (auto failure = open_ports()) return failure;
  }
  auto opened = NodeStorage::open(
      disk_, configuration_, self_, mode, log_durable_event_, *events_, {},
      [this] { return failure_is_deletion(); }, archive_disk_.get());
  if (auto* failure = std::get_if<StartFailure>(&opened)) return std::move(*failure);
  if (!is_new) {
    if (auto failure = open_ports()) return failure;
  }
  auto signer = Signer::start(configuration_, self_);
  if (!signer) return StartFailure{kExitConfiguration, signer.error().message};
  signer_ = std::move(*signer);
  start_replica(std::move(std::get<NodeStorage::Opened>(opened)));
  service_.emplace(configuration_, *replica_, counters_, *clients_);
  now_ = applied_at_ = monotonic_now();
  service_->old_clients().listen(now_);
  update_nodes();
  const config::NodeEntry own = configuration_.listening(self_);
  logging::info("node {} of cluster \"{}\" listens: peers {}, clients {}, http {}", self_.value(),
                configuration_.cluster, own.peer.tcp(), own.client.tcp(), own.http.http());
  return std::nullopt;
}

void Node::start_replica(NodeStorage::Opened opened) {
  for (const storage::Notice& notice : opened.notices) log_notice(notice);
  repairs_.damage = opened.recovered.damage;
  if (!repairs_.damage.empty()) ++counters_.repairs;
  storage_ = std::move(opened.node_storage);
  log_writes_ = LogWrites();
  peer_log_positions_.on_disk = opened.recovered.sightings;
  room_.reported = {};
  is_version_held_ = false;
  repairs_.first_missing = opened.recovered.applied.height().next();
  const storage::Identity& identity = storage_->identity();
  peers_->set_incarnation(identity.incarnation);
  const Resources resources = read_resources(configuration_.node_directory(self_));
  room_.reserve = ReserveWatch(configuration_, resources.disk_bytes);
  if (replicas_started_ == 0) set_message_budget(configuration_, self_);
  engine::Settings settings{.self = self_,
                            .incarnation = identity.incarnation,
                            .cluster = configuration_.cluster_id,
                            .timing = configuration_.timing,
                            .limits = configuration_.limits,
                            .work_bits = configuration_.work_bits,
                            .program_version = kv::kVersionMax,
                            .reconnect_time = kReconnectTime,
                            .aligns_heartbeats = true};
  if (configuration_.cluster_version) settings.allowed_version = *configuration_.cluster_version;
  settings.history_bytes_max = configuration_.history.bytes_max.value_or(UINT64_MAX);
  settings.is_preferred = configuration_.preferred_leaders.contains(self_);
  const bool founds = !identity.founders.empty() && opened.recovered.applied.height() == Height(0);
  ++replicas_started_;
  replica_.emplace(founds ? paxos::Membership(identity.founders)
                          : paxos::Membership::unknown(configuration_.node_ids()),
                   settings, std::move(opened.recovered), Seed{random_number()}, monotonic_now());
  if (!repairs_.damage.empty() && replica_->status(monotonic_now()).repairing) {
    logging::warn("serves no reads until the missing blocks are restored from peers");
  }
  // No read may reach the upkeep before its first tick, which finds the holes.
  upkeep_link_ = {};
  now_ = monotonic_now();
  tick_upkeep();
}

// --- the loop --------------------------------------------------------------------------------

void Node::run() {
  admit_connections();
  while (!shutdown_ || (has_work() && now_ < shutdown_->deadline)) {
    poll_once();
    check_invariants();
  }
  stop();
}

void Node::check_invariants() const {
  invariant((storage_ == nullptr) == is_reopening(), "a node has a storage, or reopens it");
  invariant(!repairs_.wanted, "a repair begins in the poll that asks for it");
  invariant(admin_.voters_wanted.empty(), "the replica gets a change of voters in the same poll");
  invariant(admin_.leads_wanted.empty(), "the replica gets a wish for a leader in the same poll");
}

Node::Ready Node::wait() {
  Instant deadline = is_reopening() ? now_ + kReopeningPoll
                                    : std::min({replica_->next_deadline(), peers_->next_deadline(),
                                                upkeep_link_.ticks.next_tick()});
  if (shutdown_) deadline = std::min(deadline, shutdown_->deadline);
  deadline = std::min(deadline, service_->next_deadline(now_));
  std::optional<Duration> timeout;
  if (deadline != Instant::never()) timeout = deadline - monotonic_now();
  poller_.wait(timeout);
  warn_if_late(monotonic_now() - std::max(deadline, now_));
  // open_ports() has added the descriptors in this order.
  const bool is_told_to_stop = poller_.readable(4);
  if (is_told_to_stop) poller_.ignore(4);  // it stays readable, so the loop would never sleep again
  return {.peers = poller_.readable(0),
          .clients = poller_.readable(1),
          .log_durable = poller_.readable(2),
          .events = poller_.readable(3),
          .stop = is_told_to_stop,
          .dialers = poller_.readable(5),
          .connections = authenticator_ && poller_.readable(6)};
}

void Node::warn_if_late(Duration late) const {
  if (late < configuration_.timing.election_timeout) return;
  logging::warn("could not run for {} ms: the machine is overloaded, or the process was paused",
                std::chrono::duration_cast<milliseconds>(late).count());
}

void Node::poll_once() {
  const Ready ready = wait();
  now_ = std::max(now_, monotonic_now());
  ++counters_.wake_ups;
  admin_.reply_bytes = 0;
  trace_.expire(now_);
  engine::Output out;
  if (ready.stop) begin_to_stop(out);
  if (ready.connections) admit_connections();
  if (ready.dialers) maintain_connections(out);
  if (is_reopening()) return poll_while_reopening(ready);

  notice_deletion();
  report_old_clients(out);
  if (std::exchange(node_list_.has_changed, false)) {
    replica_->step(engine::NodesChanged{configuration_.node_ids()}, now_, out);
  }
  if (ready.log_durable) release_durable(out);
  if (ready.events) take_events(out);
  refuse_reads_if_stalled();
  report_disk_state(out);
  if (ready.peers) drain_peers(out);
  report_busy_links(out);
  if (ready.clients) drain_clients(out);
  begin_reads(out);
  if (replica_->next_deadline() <= now_) {
    replica_->step(engine::TimerFired{os::wall_now()}, now_, out);
  }
  carry_out(out);
  if (repairs_.wanted) repair(*std::exchange(repairs_.wanted, std::nullopt));
}

ClusterTime Node::cluster_time() const {
  const auto since = std::chrono::duration_cast<std::chrono::microseconds>(now_ - applied_at_);
  return replica_->applied().store().time().plus(static_cast<std::uint64_t>(since.count()));
}

void Node::release_durable(engine::Output& out) {
  log_durable_event_.clear();  // before durable(), so that no later ticket is missed
  const Ticket durable = storage_->durable();
  if (durable <= log_writes_.durable()) return;
  auto released = log_writes_.confirm(durable, storage_->log_position());
  counters_.peer_messages_out += released.size();
  trace_.durable(durable);
  post(std::move(released));
  replica_->step(engine::Persisted{durable, os::wall_now()}, now_, out);
}

void Node::report_disk_state(engine::Output& out) {
  engine::DiskChanged state = storage_->disk_state();
  if (is_deleted_) state.full = true;
  room_.reserve.update({.free_bytes = storage_->upkeep().last_free_bytes(),
                        .data_bytes = replica_->applied().store().memory_bytes(),
                        .block_bytes = storage_->upkeep().last_block_bytes(),
                        .queued_bytes = storage_->queued_block_bytes()});
  state.at_reserve = room_.reserve.is_reached() && !state.full;
  if (state == room_.reported) return;
  if (state.full && !room_.reported.full && !disk_.is_deleted()) {
    logging::error("disk full: {}; serves reads only until there is room",
                   configuration_.node_directory(self_).string());
  } else if (state.at_reserve && !room_.reported.at_reserve) {
    logging::error(
        "the disk of {} has reached its reserve of {} MiB; writes are refused until {} MiB are "
        "free. Free some space, or see `paxledger prune`",
        configuration_.node_directory(self_).string(), room_.reserve.limit().reserve_bytes >> 20,
        (room_.reserve.needed_bytes() >> 20) + 1);
  } else if (!state.lacks_room() && room_.reported.lacks_room()) {
    logging::info("the disk has room again; serves writes");
  }
  room_.reported = state;
  replica_->step(state, now_, out);
}

void Node::report_old_clients(engine::Output& out) {
  const bool is_held = service_->old_clients().holds_version(replica_->applied().store(), now_);
  if (std::exchange(is_version_held_, is_held) != is_held)
    replica_->step(engine::VersionHeld{is_held}, now_, out);
}

void Node::stop_for_version(Version unknown) {
  logging::critical("the cluster has version {}, and Paxledger " PAXLEDGER_VERSION
                    " knows versions up to {}; install the release that the other nodes run",
                    unknown.value(), kv::kVersionMax.value());
  storage_->stop();
  logging::flush();
  ::_exit(kExitDirectory);
}

void Node::store_peer_log_positions() {
  peer_log_positions_.next_look = now_ + kPeerLogPositionsInterval;
  if (replica_->sightings() == peer_log_positions_.on_disk) return;
  peer_log_positions_.on_disk = replica_->sightings();
  storage_->store_peer_log_positions(peer_log_positions_.on_disk);
}

void Node::carry_out(engine::Output& out) {
  if (out.unknown_version) stop_for_version(*out.unknown_version);
  peers_->set_log_position(log_writes_.position());
  counters_.peer_messages_out += out.send_now.size();
  trace_.has_role(replica_->role(), replica_->promised());
  trace_.applied(out.new_blocks);
  trace_.logged(out.persist);
  post(std::move(out.send_now));
  if (!out.new_blocks.empty()) applied_at_ = now_;
  const ClusterTime time = cluster_time();
  for (engine::Reply& reply : out.replies) service_->answer(std::move(reply), time);
  // Flush network output before waking the disk threads, which may take this thread's processor.
  // So the peers' disks work at the same time as this node's.
  flush_replies();
  peers_->flush(now_);
  if (!out.persist.empty()) {
    log_writes_.submit(out.persist.ticket, std::move(out.persist.send_after));
    storage_->submit(out.persist.ticket, std::move(out.persist.records));
  }
  if (out.raise_directory) storage_->raise_directory(*out.raise_directory);
  if (now_ >= peer_log_positions_.next_look) store_peer_log_positions();
  if (!out.new_blocks.empty()) {
    counters_.blocks_applied += out.new_blocks.size();
    for (const ledger::Block& block : out.new_blocks) {
      counters_.commands_applied += block.header.op_count;
    }
    storage_->append(std::move(out.new_blocks), std::move(out.records));
    update_nodes();
    upkeep_link_.receive_error.clear();
  }
  // The block thread works in order, so these reads see the blocks that were just appended.
  for (ClientBlockRead& read : service_->take_history_reads()) read_from_disk(std::move(read));
  signer_->set_slow(now_ - applied_at_ < kIdleTime && replica_->may_hash_slowly(now_));
  if (out.hash) sign(std::move(*out.hash));
  signer_->release(std::move(out.released));
  if (out.sync_blocks) storage_->sync_blocks(height() >= replica_->status(now_).repair_through);
  for (const engine::LoadBlocks& wanted : out.loads) {
    // If there is no room, drop the request: the peer repeats it.
    if (!block_reads_.begin_for_peer()) break;
    storage_->read_for_peer(wanted);
  }
  for (const engine::Notice& notice : out.notices) {
    logging::write(level_of(notice.level), notice.text);
  }
  carry_out_snapshots(out);
  if (out.outdated) {
    repairs_.wanted = {
        .reason =
            "comes back as a new incarnation, which votes once the leader has made it a voter",
        .kind = RepairRequest::Kind::outdated,
        .starts_over = true};
    return;
  }
  if (out.diverged_at) {
    const Height first =
        repairs_.divergence.next_attempt(std::min(*out.diverged_at, height()), now_);
    repairs_.wanted = {first, "its chain differs from the majority's at or below height " +
                                  std::to_string(out.diverged_at->value()) +
                                  "; quarantines its blocks from height " +
                                  std::to_string(first.value())};
  }
}

// --- stop ------------------------------------------------------------------------------------

void Node::begin_to_stop(engine::Output& out) {
  logging::info("stopping; {} requests are unanswered", service_->pending().size());
  shutdown_ = Shutdown{.deadline = now_ + kStopTimeout};
  service_->end_polls({ErrorCode::shutting_down, "the node is stopping; try another one"});
  if (is_reopening()) return;
  shutdown_->hands_over =
      replica_->role() == engine::Role::leader && configuration_.nodes.size() > 1;
  replica_->step(engine::HandOver{}, now_, out);
}

// A stopping node stays while requests wait for answers. A former leader also waits for its
// successor, which may need its blocks.
bool Node::has_work() const {
  if (service_->pending().size() > 0) return true;
  if (!shutdown_->hands_over || is_reopening()) return false;
  const NodeId leader = replica_->status(now_).leader;
  return leader == self_ || leader == kNobody;
}

void Node::flush_replies() {
  clients_->flush([this] { return replica_ ? replica_->status(now_).leader : kNobody; });
}

void Node::stop() {
  service_->fail_all(ErrorCode::timeout, ErrorCode::shutting_down,
                     "the node stopped before the result was known");
  flush_replies();
  if (is_reopening()) {
    logging::info("stopped during a repair");
    logging::flush();
    ::_exit(kExitStopped);  // everything is on disk; waiting for the repair may take long
  }
  // Sockets close without lingering, so give the last replies time to leave. Refuse new requests
  // meanwhile, and close before the slow steps: clients then go to another node at once.
  for (int waited_ms = 0; waited_ms < 20; ++waited_ms) {
    std::this_thread::sleep_for(milliseconds(1));
    engine::Output none;
    drain_clients(none);
    flush_replies();
  }
  authenticator_.reset();
  clients_.reset();
  // Stop answering the HTTP server, which would otherwise wait for this thread.
  report_requests_.close();
  static_cast<void>(events_->take_all());
  http_->close();
  store_peer_log_positions();
  storage_->stop();
  logging::info("stopped at height {}", height().value());
}

}  // namespace paxledger::node
