// Reads and the polls of watches, until the applied state may answer them.
//
// A poll is answered from the applied state at once, for changes are the same at every node. But
// "nothing has changed" is said only after a majority has confirmed that this node is up to date.
// So a node that is cut off refuses its polls, and their clients go to another one.
#include <algorithm>
#include <utility>

#include "core/engine/replica_impl.hpp"

namespace paxledger::engine {

void Replica::Impl::on(ReadsRequested& input) {
  const Revision newest = applied_.store().revision();
  // The state at an applied revision is the same at every node, so no majority must confirm it.
  const auto is_of_the_past = [newest](const ClientRead& read) {
    const auto* const view = std::get_if<View>(&read.what);
    return view != nullptr && view->revision && *view->revision <= newest;
  };
  for (auto& read : input.reads) {
    auto* const poll = std::get_if<Poll>(&read.what);
    if (poll != nullptr && answers_.watches().begin_poll(*poll, read.deadline, newest, now_))
      read.consistency = kv::Consistency::local;
    const bool needs_round = read.consistency != kv::Consistency::local && !is_of_the_past(read);
    route_read(std::move(read), needs_round);
  }
}

void Replica::Impl::route_read(ClientRead&& read, bool needs_round) {
  if (is_incomplete()) {
    this_step().refuse(read, ErrorCode::repairing, repair_reason());
  } else if (!needs_round && version() >= kVersionMin) {  // V0
    answer_read(read);
  } else if (reads_.is_full()) {
    this_step().refuse(read, ErrorCode::overloaded, "too many reads wait at this node");
  } else {
    const Instant expires = expiry(read.deadline, now_);
    reads_.add({std::move(read), expires});
  }
}

void Replica::Impl::refuse_read(const Reader& reader, ErrorCode code, std::string message) {
  if (const auto* remote = std::get_if<RemoteOrigin>(&reader.who)) {
    send(remote->node, paxos::ReadIndexReply{remote->id, false, {}});
    return;
  }
  this_step().refuse(std::get<ClientRead>(reader.who), code, std::move(message));
}

void Replica::Impl::drive_reads() {
  while (const auto next = answers_.next_postponed(now_)) {
    const auto& [read, expires, has_checkpoint] = *next;
    if (is_disputed()) {
      this_step().refuse(read, ErrorCode::repairing, repair_reason());
    } else if (const auto missing = answers_.answer_now(read, has_checkpoint, this_step())) {
      await_checkpoint(read, *missing);
    }
  }
  if (leader_ && reads_.widen_if_late(now_)) send_probe();
  if (!reads_.needs_round(leader_.has_value(), now_)) return;
  if (leader_) {
    // Until the barrier is applied, this node may lack writes that earlier leaders answered. Once a
    // membership change is proposed, others may decide without this node.
    if (applied_slot() < leader_->barrier() || leader_->is_ending()) return;
    if (version() < kVersionMin || !reads_.is_due(now_)) return;  // V0
    const auto& round = reads_.begin_probe(applied_slot(), now_);
    send_probe();
    return count_ack(round.id, settings_.self);
  }
  if (way_to_leader() == kNobody || !reads_.may_ask(now_)) return;
  if (reads_.is_late(now_)) health_.watch(way_to_leader(), this_step());
  const auto& round = reads_.begin_question(way_to_leader(), now_);
  send(round.asked, paxos::ReadIndexRequest{round.id});
}

void Replica::Impl::resend_read_round() {
  if (!reads_.take_resend(now_)) return;
  const Reads::Round& late = reads_.newest_round();
  if (late.is_probe) return send_probe();
  health_.watch(late.asked, this_step());
  send(late.asked, paxos::ReadIndexRequest{late.id});
}

void Replica::Impl::send_probe() {
  const paxos::ReadProbe probe{leader_->ballot(), reads_.newest_round().id};
  for (const NodeId voter : voters_) {
    if (reads_.awaits(voter)) send(voter, probe);
  }
}

void Replica::Impl::count_ack(std::uint64_t probe, NodeId from) {
  if (const auto* round = reads_.on_ack(probe, from, membership())) {
    confirm_reads(round->id, round->index);
  }
}

void Replica::Impl::confirm_reads(std::uint64_t round, Slot index) {
  for (const auto& origin : reads_.finish_round(round, index, now_)) {
    // The heartbeat tells the peer at once that the index is applied.
    send(origin.node, own_heartbeat());
    send(origin.node, paxos::ReadIndexReply{origin.id, true, index});
  }
}

void Replica::Impl::on(NodeId from, const paxos::ReadIndexRequest& message) {
  // The question may wait for a resend interval, and then for a round trip to a distant majority.
  const Duration max_wait =
      settings_.timing.resend_interval + 2 * settings_.timing.election_timeout;
  Reader reader{RemoteOrigin{from, message.id}, now_ + max_wait};
  if (!serves(from) || reads_.is_full()) return refuse_read(reader, ErrorCode::no_quorum, {});
  reads_.add(std::move(reader));
}

void Replica::Impl::on(NodeId from, const paxos::ReadIndexReply& message) {
  if (!reads_.is_open_question(message.id, from)) return;
  if (message.confirmed) {
    confirm_reads(message.id, message.index);
  } else {
    reads_.ask_again_at(now_ + settings_.timing.heartbeat_interval / 2);
  }
}

void Replica::Impl::on(NodeId from, const paxos::ReadProbe& message) {
  if (message.ballot.node != from || refuses(from, message.ballot)) return;
  if (!votes_on(message.ballot)) return;
  const bool is_news = message.ballot > acceptor_.promised();
  acceptor_.promise(message.ballot);
  step_down_for(message.ballot);
  const paxos::ReadProbeAck ack{message.ballot, message.probe};
  if (!is_news) return send(from, ack);
  // A node that caught up by blocks alone may not have promised the leader's ballot yet.
  persist(paxos::PromiseRecord{message.ballot});
  send_once_durable(from, ack);
}

void Replica::Impl::on(NodeId from, const paxos::ReadProbeAck& message) {
  if (!leader_ || message.ballot != leader_->ballot()) return;
  count_ack(message.probe, from);
}

void Replica::Impl::answer_read(const ClientRead& read) {
  if (is_disputed()) return this_step().refuse(read, ErrorCode::repairing, repair_reason());
  if (const auto missing = answers_.answer(read, this_step())) await_checkpoint(read, *missing);
}

void Replica::Impl::await_checkpoint(const ClientRead& read, Height needed) {
  if (std::get<Prove>(read.what).is_unlogged) {
    // One full disk stops the writes if another node is down.
    const auto is_full = [this](NodeId node) { return election_.peers().at(node).last.disk_full; };
    if (!log_.disk().full && std::ranges::none_of(voters_, is_full)) {
      return this_step().refuse(read, ErrorCode::compare_failed,
                                "the disks have room: ask for a logged checkpoint");
    }
    checkpoints_.hash_unlogged(applied_, *out_);
    return this_step().refuse(read, ErrorCode::overloaded, "the node is still hashing its state");
  }
  if (full_disks() > 0) {
    return this_step().refuse(read, ErrorCode::overloaded,
                              "a proof needs a new checkpoint, but " + describe_full_disks());
  }
  if (answers_.await_checkpoint(read, needed, this_step())) want_checkpoint(needed);
}

void Replica::Impl::answer_watches() {
  std::vector<ClientRead> woken = answers_.watches().take_woken();
  answers_.watches().idle_members.call(applied_.store().tree(), now_, woken);
  for (ClientRead& read : woken) route_read(std::move(read), false);
  if (!leader_ || std::exchange(told_applied_, applied_slot()) == applied_slot()) return;
  // Else they would hear of it only with the next Accept or heartbeat.
  for (const auto& [node, peer] : election_.peers()) {
    if (peer.last.is_watched && election_.hears(node, now_)) send(node, own_heartbeat());
  }
}

}  // namespace paxledger::engine
