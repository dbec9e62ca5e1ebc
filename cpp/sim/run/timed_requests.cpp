#include "sim/run/timed_requests.hpp"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "sim/checks/linearizability.hpp"
#include "sim/world/describe.hpp"

namespace paxledger::sim {

namespace {

// The bound in steps: for the request itself, for each request that may be ahead of it, and for
// each block or piece of a snapshot that a node of the majority lacks.
constexpr std::int64_t kOwnSteps = 12;
constexpr std::int64_t kStepsPerRequest = 3;
constexpr std::int64_t kStepsPerBlock = 4;

// A storm has more elections than these within kStormTimeouts election timeouts.
constexpr std::int64_t kCalmElections = 3;
constexpr std::int64_t kCalmElectionsPerOutsider = 2;
constexpr std::int64_t kStormTimeouts = 50;

// A link or a disk is healthy if this many of its steps fit into an election timeout.
constexpr std::int64_t kHealthyStepsPerTimeout = 4;
constexpr std::int64_t kHealthyClockPpmMax = 50'000;

constexpr Duration kTimedTimeout = std::chrono::hours(1);  // The bound ends a request earlier.
constexpr Duration kTimedSessionIdleMax = std::chrono::minutes(1);
constexpr std::size_t kTimedOpenMax = 32;
constexpr std::uint64_t kFirstTimedOpening = std::uint64_t{1} << 41;  // above those of Clients

// Returns the block since which the member is a voter; nothing if it is none.
std::optional<Height> joining_of(const paxos::Member& member, const AgreedHistory& history) {
  std::optional<Height> joined;
  for (const AgreedHistory::Epoch* epoch = &history.newest_epoch();
       epoch != nullptr && epoch->membership.contains(member);
       epoch = history.epoch(Epoch(epoch->membership.epoch().value() - 1))) {
    joined = epoch->began;
  }
  return joined;
}

std::string whole_ms(Duration duration) {
  return std::to_string(microseconds_of(duration) / 1000) + " ms";
}

}  // namespace

TimedRequests::TimedRequests(World& world, const Network& network, const Profile& profile,
                             Prng prng, std::function<bool(NodeId)> is_slowed)
    : world_(world),
      network_(network),
      options_(profile.options),
      prng_(prng),
      is_slowed_(std::move(is_slowed)),
      connectivity_(world.now()),
      epoch_(world.history().newest_epoch().membership.epoch()),
      interval_(options_.timing.election_timeout / 2) {}

Duration TimedRequests::patience_of(const Timing& timing) {
  return std::max(3 * timing.election_timeout, 8 * timing.resend_interval);
}

void TimedRequests::tick() {
  note_standing_faults();
  count_elections();
  judge_open();
  if (interval_ && world_.now() >= sends_at_) begin_one();
}

void TimedRequests::stop() {
  is_stopped_ = true;
  for (auto& [key, timed] : open_) timed.is_judged = false;
}

bool TimedRequests::waits() const {
  return std::ranges::any_of(open_, [](const auto& entry) { return entry.second.is_judged; });
}

// --- who is healthy -------------------------------------------------------------------------

bool TimedRequests::could_serve(NodeId node) const {
  if (!world_.running(node)) return false;
  const NodeDisk& disk = world_.disk(node);
  const paxos::Member member{node, disk.identity().incarnation};
  const std::optional<Height> joined = joining_of(member, world_.history());
  return joined && disk.block_count() >= joined->value() && !disk.is_damaged() &&
         !world_.lacks_lost_blocks(node) && world_.program(node) >= world_.history().version();
}

void TimedRequests::note_standing_faults() {
  const Instant now = world_.now();
  const Epoch epoch = world_.history().newest_epoch().membership.epoch();
  if (std::exchange(epoch_, epoch) != epoch) connectivity_.disturb_all(now);
  for (const NodeId node : world_.nodes()) {
    const bool works = could_serve(node) && !world_.paused(node) && !is_slowed_(node) &&
                       !world_.disk(node).full() && !world_.disk(node).disk().fails_reads() &&
                       std::abs(world_.clock_rate(node)) <= kHealthyClockPpmMax;
    if (!works) connectivity_.disturb(node, now);
    for (const NodeId peer : world_.nodes()) {
      const Link link{node, peer};
      if (world_.is_cut(node, peer) || network_.effect_on(link) != LinkEffect{}) {
        connectivity_.disturb(link, now);
      }
    }
  }
}

void TimedRequests::on_fault(const Fault& fault) {
  counts_since_ = world_.now();
  elections_before_ = elections_;
  for (const Link& link : fault.links) connectivity_.disturb(link, world_.now());
  const FaultKind kind = fault.kind;
  // A message that is moved by hand may be on any link.
  if (kind == FaultKind::delay || kind == FaultKind::drop) connectivity_.disturb_all(world_.now());
  const bool is_harmless = kind == FaultKind::hand_over || kind == FaultKind::lead ||
                           kind == FaultKind::set_voters || kind == FaultKind::clock_jump ||
                           kind == FaultKind::start || kind == FaultKind::write_large;
  if (fault.node != kNobody && !is_harmless) connectivity_.disturb(fault.node, world_.now());
}

void TimedRequests::on_message(const Link& link, std::optional<Duration> takes) {
  if (takes) note_step(*takes);
  if (!takes || *takes * kHealthyStepsPerTimeout > options_.timing.election_timeout) {
    connectivity_.disturb(link, world_.now() + takes.value_or(Duration::zero()));
  }
}

void TimedRequests::on_work(NodeId node, Duration takes) {
  note_step(takes);
  if (takes * kHealthyStepsPerTimeout > options_.timing.election_timeout) {
    connectivity_.disturb(node, world_.now() + takes);
  }
}

void TimedRequests::note_step(Duration takes) {
  for (auto& [key, timed] : open_) timed.slowest_step = std::max(timed.slowest_step, takes);
}

std::vector<NodeId> TimedRequests::majority_of(NodeId node, Instant at) const {
  const auto& [membership, began] = world_.history().newest_epoch();
  if (membership.epoch() != epoch_) return {};
  std::vector<NodeId> voters;
  for (const paxos::Member& voter : membership.voters()) voters.push_back(voter.node);
  const Instant since = at - kSettleTimeouts * options_.timing.election_timeout;
  std::vector<NodeId> group = connectivity_.group_of(node, voters, membership.quorum_size(), since);
  // New voters cannot know that they vote, unless one of them has the block that says so.
  const auto knows = [this, first = began](NodeId each) {
    return world_.disk(each).block_count() >= first.value();
  };
  if (std::ranges::none_of(group, knows)) return {};
  return group;
}

std::int64_t TimedRequests::minority_size() const {
  const paxos::Membership& membership = world_.history().newest_epoch().membership;
  return static_cast<std::int64_t>(membership.voters().size() - membership.quorum_size());
}

// --- elections ------------------------------------------------------------------------------

void TimedRequests::count_elections() {
  const Instant now = world_.now();
  const std::uint64_t before = elections_;
  for (const NodeId node : world_.nodes()) {
    if (!world_.running(node)) continue;
    const paxos::Ballot ballot = world_.replica(node).promised();
    if (ballot.node == node && std::exchange(ballots_[node], ballot) != ballot) elections_ += 1;
  }
  if (elections_ == before) return;
  const bool has_stayed = std::ranges::any_of(
      world_.nodes(), [this](NodeId node) { return !majority_of(node, counts_since_).empty(); });
  if (!has_stayed || now - counts_since_ > kStormTimeouts * options_.timing.election_timeout) {
    counts_since_ = now;
    elections_before_ = elections_;
  }
  const auto count = static_cast<std::int64_t>(elections_ - elections_before_);
  if (count <= kCalmElections + kCalmElectionsPerOutsider * minority_size()) return;
  violation_ = "storm: too many elections, " + std::to_string(count) + " in " +
               whole_ms(now - counts_since_) + ", with a healthy majority and no new fault";
}

// --- sending --------------------------------------------------------------------------------

void TimedRequests::begin_one() {
  // The requests must leave room for those of the other clients.
  if (open_.size() >=
      std::clamp<std::size_t>(options_.limits.pending_requests_max / 4, 1, kTimedOpenMax)) {
    return;
  }
  const Instant now = world_.now();
  Timed timed{.node = world_.nodes()[prng_.below(world_.nodes().size())], .sent = now};
  const std::vector<NodeId> majority = majority_of(timed.node, now);
  if (demanded_ ? !world_.running(timed.node) : majority.empty()) return;
  sends_at_ = now + *interval_;
  timed.steps = steps_for(majority);
  for (const auto& [id, flight] : world_.in_flight()) {
    if (flight.due == Instant::never() || flight.due < now) continue;
    timed.slowest_step = std::max(timed.slowest_step, flight.due - flight.sent);
  }

  if (now - written_at_ > kTimedSessionIdleMax) session_ = {};
  if (prng_.chance(1, 4)) {
    timed.kind = Timed::Kind::read;
  } else if (session_ == SessionId(0)) {
    timed.kind = Timed::Kind::opening;
    timed.session = SessionId(kFirstTimedOpening + ++openings_);
  } else {
    timed.kind = prng_.chance(1, 3) ? Timed::Kind::large_write : Timed::Kind::write;
    timed.session = session_;
    timed.sequence = sequence_ = sequence_.next();
  }
  send(timed);
}

std::int64_t TimedRequests::steps_for(const std::vector<NodeId>& majority) const {
  const AgreedHistory& history = world_.history();
  std::uint64_t lowest = history.height().value();
  for (const NodeId node : majority) {
    lowest = std::min<std::uint64_t>(lowest, world_.disk(node).block_count());
  }
  std::uint64_t missing = history.height().value() - lowest;
  if (lowest + 1 < world_.first_kept().value()) {
    missing += history.store().tree().encoded_bytes() / options_.disk.snapshot_piece_bytes;
  }
  return kOwnSteps + kStepsPerRequest * static_cast<std::int64_t>(world_.open_requests()) +
         kStepsPerBlock * static_cast<std::int64_t>(missing);
}

kv::Command TimedRequests::command_of(const Timed& timed) const {
  static const std::string large_value(kLargeValueBytes, 'x');
  if (timed.kind == Timed::Kind::opening) {
    return {kv::OpenSession{kv::kSessionMillisecondsMax}, timed.session};
  }
  Sequence oldest = timed.sequence;
  for (const auto& [key, other] : open_) {
    if (other.session == timed.session) oldest = std::min(oldest, other.sequence);
  }
  kv::Command command{kv::Remove{kTimedKey}, timed.session, timed.sequence,
                      Sequence(oldest.value() - 1)};
  // The data limit never refuses a delete.
  if (options_.limits.data_bytes_max > 0) return command;
  const bool is_large = timed.kind == Timed::Kind::large_write;
  command.operation =
      kv::Put{kTimedKey, std::string_view(large_value).substr(0, is_large ? kLargeValueBytes : 1)};
  return command;
}

void TimedRequests::send(const Timed& timed) {
  open_[world_.next_request()] = timed;
  if (timed.kind == Timed::Kind::read) {
    world_.read(timed.node, std::string(kTimedKey), kv::Consistency::linearizable, kTimedTimeout);
  } else {
    world_.propose(timed.node, command_of(timed), kTimedTimeout);
  }
}

// --- judging --------------------------------------------------------------------------------

Duration TimedRequests::bound_of(const Timed& timed) const {
  // A leader is found out and replaced, and each voter outside the majority may cost another turn.
  const std::int64_t turns = 2 + minority_size();
  return demanded_.value_or(turns * patience_of(options_.timing) +
                            timed.steps * timed.slowest_step);
}

void TimedRequests::judge_open() {
  std::vector<RequestKey> forgotten;
  for (auto& [key, timed] : open_) {
    timed.is_judged =
        timed.is_judged && (demanded_ || !majority_of(timed.node, timed.sent).empty());
    if (timed.is_judged && world_.now() - timed.sent > bound_of(timed)) {
      blame(timed, "has no answer after " + whole_ms(world_.now() - timed.sent));
    }
    if (!world_.is_open(key)) forgotten.push_back(key);
  }
  // A node that installs a snapshot tells its clients to ask again. Their time keeps running.
  for (const RequestKey key : forgotten) {
    const Timed timed = open_.extract(key).mapped();
    if (timed.is_judged && world_.running(timed.node)) send(timed);
  }
}

// A full queue may refuse a request. If an earlier copy may be applied, the code is `timeout`.
bool TimedRequests::is_overload(ErrorCode code) const {
  const Limits& limits = options_.limits;
  const bool has_small_queues = limits.queue_commands_max < Limits().queue_commands_max ||
                                limits.queue_bytes_max < Limits().queue_bytes_max ||
                                limits.pending_requests_max < Limits().pending_requests_max;
  return has_small_queues && (code == ErrorCode::overloaded || code == ErrorCode::timeout);
}

bool TimedRequests::answered(const Answered& answered) {
  const auto entry = open_.find(answered.request.key);
  if (entry == open_.end()) return false;
  const Timed timed = entry->second;
  const auto& result = std::get<kv::CommandResult>(answered.reply.what);
  const bool has_reopened = world_.restarted_at(timed.node) > connectivity_.sound_since(timed.node);
  if (result.code == ErrorCode::repairing && has_reopened) return true;  // See judge_open().
  open_.erase(entry);
  if (result.code != ErrorCode::ok && result.code != ErrorCode::not_found) {
    if (!is_overload(result.code)) {
      blame(timed, "ends with " + std::string(to_string(result.code)) + " (" +
                       answered.reply.message + ")");
    }
    return true;
  }

  const Duration taken = world_.now() - timed.sent;
  if (taken > bound_of(timed)) blame(timed, "takes " + whole_ms(taken));
  if (timed.is_judged) succeeded_ += 1;
  if (timed.kind == Timed::Kind::opening && session_ == SessionId(0)) {
    session_ = kv::decode_session_id(result.value.view());
    sequence_ = {};
  }
  if (timed.kind != Timed::Kind::read) written_at_ = world_.now();
  return true;
}

void TimedRequests::blame(const Timed& timed, const std::string& what) {
  if (!timed.is_judged || !violation_.empty()) return;
  const std::vector<NodeId> majority = majority_of(timed.node, timed.sent);
  if (majority.empty() && !demanded_) return;
  static constexpr const char* kKinds[] = {"a new session", "a write", "a large write", "a read"};
  violation_ = "availability: a request is not served in time, " +
               std::string(kKinds[static_cast<std::size_t>(timed.kind)]) + " at node " +
               name(timed.node) + " " + what + "; the bound is " + whole_ms(bound_of(timed));
  if (demanded_) return;
  violation_ += ", and the healthy majority is";
  for (const NodeId node : majority) violation_ += " " + name(node);
}

}  // namespace paxledger::sim
