#include "disk/upkeep/peers/peers.hpp"

#include <algorithm>

namespace paxledger::upkeep {
namespace {

constexpr int kDoublingsMax = 4;
constexpr int kTicksBetweenHoldings = 16;

}  // namespace

std::vector<NodeId> Peers::reachable() const {
  std::vector<NodeId> nodes;
  for (const auto& [node, peer] : peers_) {
    if (peer.can_answer()) nodes.push_back(node);
  }
  std::ranges::stable_sort(nodes, {}, [this](NodeId node) {
    const bool was_wrong = std::ranges::count(context_.status.wrong_peers, node) > 0;
    const Peer& peer = peers_.at(node);
    return std::tuple(was_wrong, peer.missed_answers, peer.seen.leads);
  });
  return nodes;
}

void Peers::accuse(NodeId node, const std::string& what) {
  std::vector<NodeId>& wrong = context_.status.wrong_peers;
  if (std::ranges::count(wrong, node) > 0) return;
  wrong.insert(std::ranges::upper_bound(wrong, node), node);
  context_.error("does not believe node " + std::to_string(node.value()) + ": " + what);
}

// --- holdings ------------------------------------------------------------------------------------

// Without this, a hole would disappear with its last holder, and pass for pruned.
void Peers::note_vanished(const Peer& peer) {
  if (!peer.holdings) return;
  const Height first = std::max(
      {peer.holdings->first_block, peer.holdings->first_indexed, context_.first_to_keep()});
  if (first < std::min(context_.history.first(), first_vanished()))
    (void)vanished_.set(first.value());
}

// The first block alone would not do, since a peer may have lost blocks, or keep fewer. The mark
// alone would not do either: a peer that has not pruned yet may need our blocks for its base.
Height Peers::pruned_by_mark() const {
  Height first;
  for (const auto& [node, peer] : peers_) {
    const bool was_wrong = std::ranges::count(context_.status.wrong_peers, node) > 0;
    if (!peer.can_answer() || !peer.is_current || was_wrong) continue;
    first = std::max(first, std::min(peer.holdings->marked_first, peer.holdings->first_block));
  }
  return first;
}

bool Peers::have_all_pruned(const Hole& hole) const {
  // A base belongs to the history that begins with the next block.
  const Height needed = hole.part == Hole::Part::base ? hole.last.next() : hole.last;
  const auto has_pruned = [needed](const auto& each) {
    const std::optional<Holdings>& held = each.second.holdings;
    if (!held || held->is_catching_up || held->first_block <= needed) return false;
    return std::ranges::none_of(
        held->gaps, [needed](const Holdings::Gap& gap) { return gap.heights.first <= needed; });
  };
  return !peers_.empty() && std::ranges::all_of(peers_, has_pruned);
}

void Peers::follow_situation() {
  const bool has_it_all =
      context_.history.first() <= std::max(first_vanished(), context_.first_to_keep());
  if (vanished_.value() && has_it_all) (void)vanished_.clear();

  const std::vector<Situation::Peer>& seen = context_.situation.peers;
  const auto has_left = [&seen](NodeId node) {
    return std::ranges::count(seen, node, &Situation::Peer::node) == 0;
  };
  for (const auto& [node, peer] : peers_) {
    if (has_left(node)) note_vanished(peer);
  }
  changes_ += std::erase_if(peers_, [&](const auto& each) { return has_left(each.first); });
  std::erase_if(context_.status.wrong_peers, has_left);
  for (const Situation::Peer& each : seen) {
    Peer& peer = peers_[each.node];
    const bool could_answer = peer.can_answer();
    peer.seen = each;
    if (could_answer == peer.can_answer()) continue;
    peer = {.seen = each, .holdings = peer.holdings, .tell_at = context_.host.now()};
    if (peer.can_answer()) ++changes_;
  }
}

void Peers::announce(Holdings own) {
  const bool has_changed = own != own_;
  if (has_changed) {
    own_ = std::move(own);
    own_id_ = next_id_++;
  }
  for (auto& [node, peer] : peers_) {
    const bool is_news = has_changed && std::exchange(peer.knows_ours, false);
    if (!peer.can_answer() || (!is_news && context_.host.now() < peer.tell_at)) continue;
    context_.host.send(node, {own_id_, false, encode_message(own_)});
    peer.told_id = own_id_;
    peer.tell_at = context_.host.now() + (1 << peer.missed_holdings) * context_.options.tick / 2;
    peer.missed_holdings = std::min(peer.missed_holdings + 1, kDoublingsMax);
  }
}

void Peers::on_holdings(NodeId from, const paxos::UpkeepMessage& message, Holdings holdings) {
  Peer& peer = peers_.at(from);
  if (holdings.gaps.size() > Status::kHolesMax) holdings.gaps.resize(Status::kHolesMax);
  if (peer.holdings != holdings) ++changes_;
  // A peer whose history begins later than before has pruned, unless it is in trouble.
  const bool has_less = peer.holdings && holdings.first_indexed > peer.holdings->first_indexed;
  if (has_less && (holdings.is_catching_up || !holdings.gaps.empty())) note_vanished(peer);
  peer.holdings = std::move(holdings);
  peer.is_current = true;
  if (!message.is_answer) return context_.host.send(from, {message.id, true, encode_message(own_)});

  peer.missed_holdings = 0;
  // If each late copy caused a question, they would multiply for as long as our holdings change.
  if (message.id != peer.told_id) return;
  peer.knows_ours = message.id == own_id_;
  peer.tell_at = context_.after_ticks(peer.knows_ours ? kTicksBetweenHoldings : 0);
}

// --- questions -----------------------------------------------------------------------------------

void Peers::send_question(const std::vector<NodeId>& nodes, const Message& question) {
  invariant(deadlines_.empty() && answers_.empty(), "one question is open at a time");
  question_id_ = next_id_++;
  const SharedBytes bytes = encode_message(question);
  for (const NodeId node : nodes) {
    const auto peer = peers_.find(node);
    if (peer == peers_.end() || !peer->second.can_answer()) continue;
    deadlines_[node] = context_.after_ticks(2 << peer->second.missed_answers);
    context_.host.send(node, {question_id_, false, bytes});
  }
}

void Peers::on_answer(NodeId from, const paxos::UpkeepMessage& message, Message answer) {
  context_.status.counters.bytes_fetched += message.bytes.size();
  const auto deadline = deadlines_.find(from);
  if (message.id != question_id_ || deadline == deadlines_.end()) return;
  // Halve the wait only if that would have been enough, or a slow link would lose every other
  // answer.
  int& missed = peers_.at(from).missed_answers;
  if (missed > 0 && context_.after_ticks(1 << missed) < deadline->second) --missed;
  deadlines_.erase(deadline);
  answers_.emplace(from, std::move(answer));
}

bool Peers::awaits_answers() const {
  return std::ranges::any_of(deadlines_, [this](const auto& awaited) {
    const auto peer = peers_.find(awaited.first);
    return peer != peers_.end() && peer->second.can_answer() &&
           context_.host.now() < awaited.second;
  });
}

std::map<NodeId, Message> Peers::take_answers() {
  for (auto& [node, peer] : peers_) {
    if (deadlines_.contains(node))
      peer.missed_answers = std::min(peer.missed_answers + 1, kDoublingsMax);
  }
  deadlines_.clear();
  return std::exchange(answers_, {});
}

}  // namespace paxledger::upkeep
