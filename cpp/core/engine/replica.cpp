#include "core/engine/replica.hpp"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "base/invariant.hpp"
#include "core/engine/consensus/validate.hpp"
#include "core/engine/replica_impl.hpp"

namespace paxledger::engine {

namespace {

// The most bytes that a log record takes besides its value.
constexpr std::size_t kRecordBytes = 32;

// Answers that count only if they come from a voter.
template <class Message>
constexpr bool kIsVote =
    std::is_same_v<Message, paxos::PreVoteReply> || std::is_same_v<Message, paxos::Promise> ||
    std::is_same_v<Message, paxos::Accepted> || std::is_same_v<Message, paxos::ReadProbeAck> ||
    std::is_same_v<Message, paxos::CheckpointVote>;

Seed derive(Seed seed, std::uint64_t purpose) {
  return Seed{Prng(Seed{seed.value + purpose * 0x9e3779b97f4a7c15}).next()};
}

}  // namespace

Replica::Replica(paxos::Membership first, Settings settings, Recovered recovered, Seed seed,
                 Instant now)
    : impl_(std::make_unique<Impl>(std::move(first), settings, std::move(recovered), seed, now)) {}
Replica::Replica(const Replica& other) : impl_(std::make_unique<Impl>(*other.impl_)) {}
Replica& Replica::operator=(const Replica& other) {
  if (this != &other) impl_ = std::make_unique<Impl>(*other.impl_);
  return *this;
}
Replica::Replica(Replica&&) noexcept = default;
Replica& Replica::operator=(Replica&&) noexcept = default;
Replica::~Replica() = default;

void Replica::step(Input input, Instant now, Output& out) {
  impl_->step(std::move(input), now, out);
}
Instant Replica::next_deadline() const {
  return impl_->next_deadline();
}
Role Replica::role() const {
  return impl_->role();
}
bool Replica::non_voting() const {
  return impl_->non_voting();
}
paxos::Ballot Replica::promised() const {
  return impl_->acceptor().promised();
}
const paxos::Membership& Replica::membership() const {
  return impl_->membership();
}
Status Replica::status(Instant now) const {
  return impl_->status(now);
}
std::vector<QueuedItem> Replica::queue(std::size_t count_max) const {
  return impl_->queue(count_max);
}
const AppliedState& Replica::applied() const {
  return impl_->applied();
}
bool Replica::may_hash_slowly(Instant now) const {
  return impl_->checkpoints().may_hash_slowly(applied(), now);
}
Retention Replica::retention(Instant now) const {
  return impl_->retention(now);
}
const std::map<NodeId, paxos::PeerLogPosition>& Replica::sightings() const {
  return impl_->sightings().all();
}
paxos::DurableState Replica::durable() const {
  return {.promised = promised(), .accepted = impl_->acceptor().accepted()};
}
Fingerprint Replica::fingerprint(Instant now, std::optional<TimeClasses> classes) const {
  StateHasher hasher(now, classes);
  impl_->hash_into(hasher);
  return hasher.fingerprint();
}
void Replica::check_invariants() const {
  impl_->check_invariants();
}

Replica::Impl::Impl(paxos::Membership first, Settings settings, Recovered recovered, Seed seed,
                    Instant now)
    : first_(std::move(first)),
      settings_(settings),
      links_(settings.timing),
      log_(settings.limits.undurable_bytes_max()),
      election_(settings.self, first_,
                {settings.timing.heartbeat_interval, settings.timing.election_timeout},
                derive(seed, 1), now),
      applied_(std::move(recovered.applied)),
      blocks_(applied_.height(), recovered),
      catch_up_(settings.timing.heartbeat_interval, 2 * settings.timing.resend_interval,
                derive(seed, 2), now),
      snapshot_catch_up_(settings.timing, recovered.has_first_block),
      history_votes_(first_.voters().size()),
      checkpoints_(settings, now),
      snapshots_(recovered.snapshot, applied_.restored_bytes(), settings.limits.checkpoint_bytes,
                 settings.history_bytes_max),
      transfer_(settings.timing),
      gate_(settings, recovered.directory_version, now),
      id_base_(settings.id_base.value_or(kv::RaiseIds::kBaseMin +
                                         derive(seed, 5).value % kv::RaiseIds::kBases)),
      peer_log_positions_(settings, recovered.log_position, std::move(recovered.sightings)),
      requests_(settings.limits, derive(seed, 3).value >> 1),
      reads_(settings, derive(seed, 4).value >> 1),
      heartbeat_at_(now),
      retry_at_(now),
      now_(now) {
  invariant(first_.contains(settings_.self), "a replica is one of the nodes that it knows");
  applied_.keep_recent_changes(settings.limits.recent_bytes_max);
  acceptor_ = paxos::Acceptor(std::move(recovered.durable));
  acceptor_.forget_through(applied_slot());
  acceptor_.begin_epoch(membership().epoch());
  election_.on_round(acceptor_.promised().round);
  if (membership() != first_) election_.begin_epoch(membership(), now);
  find_voters();
  // The snapshot of a peer is a copy of its whole history, and no second vote for it.
  if (applied_.is_unconfirmed()) {
    history_votes_.on_copied(Height(1));
    history_votes_.on_copied(applied_.height());
  }
}

void Replica::Impl::step(Input input, Instant now, Output& out) {
  invariant(now >= now_, "time never runs backwards");
  // Count at most one timeout per step, so that a pause of this process does not expire sessions.
  if (leader_ && applied_slot() >= leader_->barrier()) {
    leader_->led_for += std::min(now - now_, settings_.timing.election_timeout);
  }
  now_ = now;
  out_ = &out;
  if (applied_.wrong_at()) act_on(checkpoints_.set_wrong(*applied_.wrong_at()));
  if (!diverged_) {
    std::visit([this](auto& alternative) { on(alternative); }, input);
    advance();
  } else if (auto* received = std::get_if<CommandsReceived>(&input)) {
    for (const auto& command : received->commands) {
      refuse(command.request, ErrorCode::repairing, "this node's history diverged");
    }
  } else if (auto* reads = std::get_if<ReadsRequested>(&input)) {
    for (const auto& read : reads->reads) {
      this_step().refuse(read, ErrorCode::repairing, "this node's history diverged");
    }
  } else if (auto* wanted = std::get_if<VotersWanted>(&input)) {
    refuse(wanted->request, ErrorCode::repairing, "this node's history diverged");
  } else if (auto* lead = std::get_if<LeadWanted>(&input)) {
    refuse(lead->request, ErrorCode::repairing, "this node's history diverged");
  }
  out_ = nullptr;
}

void Replica::Impl::on(Received& input) {
  wall_ = input.wall.value_or(wall_);
  if (!election_.peers().contains(input.from)) return;
  const paxos::Member sender{input.from, input.incarnation};
  election_.on_heard(sender, now_);
  if (!is_valid(input.message, input.from, election_.highest_round())) {
    if (invalid_senders_.insert(input.from).second) {
      notice(Notice::Level::error, node_name(input.from) + " sent a " +
                                       paxos::name_of(input.message) +
                                       " with invalid values; ignoring such messages");
    }
    return;
  }
  const bool is_voter = membership().contains(sender);
  if (is_voter) peer_log_positions_.see(sender, input.log_position, membership().epoch());
  if (const auto* heartbeat = std::get_if<paxos::Heartbeat>(&input.message)) {
    hear_standing(sender, *heartbeat);
  }
  const auto handle = [&]<class Message>(const Message& message) {
    if (is_voter || !kIsVote<Message>) on(input.from, message);
  };
  std::visit(handle, input.message);
}

void Replica::Impl::on(Persisted& input) {
  wall_ = input.wall;
  log_.on_durable(input.ticket, now_);
  if (leader_) leader_->count_own_votes(log_, membership(), now_);
  if (candidate_ && candidate_->own_promise && log_.is_durable(*candidate_->own_promise)) {
    candidate_->own_promise.reset();
    candidate_->progressed_at = now_;
    // Not split into parts: no other node asks for the next one.
    candidate_->on_promise(
        settings_.self,
        acceptor_.report(candidate_->ballot(), candidate_->first(), SIZE_MAX, SIZE_MAX));
  }
}

std::size_t Replica::Impl::full_disks() const {
  std::size_t full = log_.disk().full ? 1 : 0;
  for (const NodeId voter : voters_) {
    full += election_.peers().at(voter).last.disk_full ? 1 : 0;
  }
  return membership().voters().size() - full < membership().quorum_size() ? full : 0;
}

bool Replica::Impl::counts_silent_full_disk() const {
  return full_disks() > 0 && std::ranges::any_of(voters_, [this](NodeId voter) {
           return election_.peers().at(voter).last.disk_full && !election_.hears(voter, now_);
         });
}

std::string Replica::Impl::describe_full_disks() const {
  return "the disks of " + std::to_string(full_disks()) + " of " +
         std::to_string(membership().voters().size()) +
         " nodes are full; nothing can be written before there is room. A node whose directory was "
         "deleted or moved counts as full too";
}

void Replica::Impl::on(TimerFired& input) {
  wall_ = input.wall;
  // E3.
  if (leader_ && !election_.hears_quorum(now_, !is_non_voting())) {
    step_down("it hears too few nodes that vote");
  }
  if (leader_ && !election_.is_followed_by_quorum(now_, !is_non_voting())) {
    step_down("no majority hears it");
  }
  // A leader with a backpressured log proposes nothing, so a node with a faster disk must lead.
  if (leader_ && log_.is_backpressured_for(settings_.timing.election_timeout, now_)) {
    step_down("its disk does not keep up");
  }
  if (log_.disk().full && leader_ && full_disks() == 0) step_down("its disk is full");
  if (now_ >= heartbeat_at_) {
    watch_versions();
    watch_health();
    send_to_peers(own_heartbeat());
    heartbeat_at_ = settings_.next_heartbeat(now_);
    catch_up(false);
    if (auto fetch = links_.take_fetch_to_repeat(applied_.height(), now_)) {
      out_->send_now.push_back(std::move(*fetch));
    }
    change_.note_height(this_step());
    watch_preferred();
    if (leader_ && !is_changing_voters()) change_.replace_lost_members(gate_, this_step());
    tell_leader_of_checkpoint();
    if (const auto urge = checkpoints_.urge(applied_)) send_to_voters(*urge);
    applied_.sweep_leases();
    data_limit_.report(voters_, this_step());
    answers_.release_unused(this_step());
  }
  watch_election();
  for (ClientRead& quiet : answers_.watches().take_due(now_, applied_.store().revision())) {
    route_read(std::move(quiet), true);
  }
  expire();
  if (now_ >= retry_at_ && is_busy()) {
    retry_at_ = now_ + settings_.timing.heartbeat_interval / 2;
    resend_unanswered();
  }
}

bool Replica::Impl::is_busy() const {
  return !requests_.empty() || !reads_.empty() || candidate_ || blocks_.is_repairing() ||
         !is_member() || catch_up_.fetch() || transfer_.is_fetching() ||
         election_.awaits_answers() || (leader_ && !leader_->window().empty());
}

void Replica::Impl::resend_unanswered() {
  if (leader_) resend_accepts();
  if (candidate_) resend_prepares();
  resend_pre_votes();
  forward_waiting();
  check_forwards();
  resend_read_round();
  catch_up(blocks_.is_repairing() || !is_member());
}

void Replica::Impl::advance() {
  apply_chosen();
  compare_reached_heads();
  if (diverged_) return;
  watch_repair();
  watch_checkpoints();
  vote_in_new_epoch();
  lead_if_elected();
  end_change();
  if (succession_.is_under_way()) hand_over();
  if (leader_) propose_queued();
  drive_reads();
  for (const auto& read : reads_.take_ready(applied_slot())) answer_read(read);
  answer_watches();
}

Instant Replica::Impl::next_deadline() const {
  if (diverged_) return Instant::never();
  Instant due = heartbeat_at_;
  if (!leader_ && !candidate_) due = std::min(due, election_.deadline());
  if (leader_) due = std::min(due, leader_->batch_leaves_at);
  if (is_busy()) due = std::min(due, retry_at_);
  return std::min({due, requests_.next_expiry(), reads_.next_deadline(), answers_.next_deadline(),
                   change_.expires(), succession_.next_deadline()});
}

void Replica::Impl::check_invariants() const {
  invariant(!(leader_ && candidate_), "a node is not leader and candidate at once");
  if (leader_) {
    invariant(leader_->ballot() == acceptor_.promised(),
              "a leader has promised its own ballot and nothing above");
    invariant(leader_->ballot().node == settings_.self, "a leader uses its own ballot");
    invariant(leader_->next_slot().value() == applied_slot().value() + 1 + leader_->window().size(),
              "the window reaches from the applied slot to the next one");
    invariant(leader_->window().size() <= settings_.limits.window_slots,
              "the slots in flight are bounded");
    invariant(!is_non_voting(), "a leader votes");
  }
  if (candidate_) {
    invariant(candidate_->ballot() == acceptor_.promised(),
              "a candidate has promised its own ballot and nothing above");
  }
  for (const auto& [slot, accepted] : acceptor_.accepted()) {
    invariant(accepted.ballot <= acceptor_.promised(), "no acceptance is above the promise");
    invariant(slot > applied_slot(), "acceptances of applied slots are deleted");
  }
  invariant(requests_.size() <= settings_.limits.pending_requests_max,
            "pending requests are bounded");
}

void Replica::Impl::send(NodeId to, paxos::Message message) {
  if (auto* heartbeat = std::get_if<paxos::Heartbeat>(&message)) {
    heartbeat->seen = peer_log_positions_.of(to);
    heartbeat->health = health_.told_to(to, election_, now_);
    heartbeat->health->is_at_reserve = log_.disk().at_reserve;
  }
  if (links_.admit(to, message, now_)) out_->send_now.push_back({to, std::move(message)});
}

void Replica::Impl::send_to_peers(const paxos::Message& message) {
  for (const auto& [node, peer] : election_.peers()) send(node, message);
}

void Replica::Impl::send_to_voters(const paxos::Message& message) {
  for (const NodeId voter : voters_) send(voter, message);
}

Ticket Replica::Impl::persist(paxos::DurableRecord record) {
  peer_log_positions_.on_vote();
  if (out_->persist.records.empty()) {
    out_->persist.ticket = log_.begin(now_);
  }
  const auto* accept = std::get_if<paxos::AcceptRecord>(&record);
  log_.add(kRecordBytes + (accept == nullptr ? 0 : accept->value.size()), now_);
  out_->persist.records.push_back(std::move(record));
  return out_->persist.ticket;
}

void Replica::Impl::send_once_durable(NodeId to, paxos::Message message) {
  invariant(!out_->persist.records.empty(), "a promise is sent with the record that stores it");
  if (links_.admit(to, message, now_)) out_->persist.send_after.push_back({to, std::move(message)});
}

}  // namespace paxledger::engine
