#include "core/engine/consensus/loss_watch.hpp"

#include <algorithm>

namespace paxledger::engine {

void LossWatch::watch(NodeId peer, const Step& step) {
  watches_.try_emplace(peer, Watch{.first_call = step.now}).first->second.last_call = step.now;
}

void LossWatch::on_ack(NodeId peer, const paxos::LinkProbeAck& ack) {
  const auto found = watches_.find(peer);
  if (found == watches_.end()) return;
  Watch& watch = found->second;
  const auto probe = std::ranges::find(watch.probes, ack.id, &Probe::id);
  if (probe == watch.probes.end()) return;
  probe->is_answered = true;
  watch.newest_answered = std::max(watch.newest_answered, ack.id);
}

void LossWatch::judge(NodeId peer, Watch& watch, const Links& links, const Step& step) {
  constexpr int kLostMin = 3;
  constexpr int kCleanAnswersMin = 4;
  constexpr int kMendedAnswers = 12;
  const Duration stall_timeout = step.settings.stall_timeout();
  std::erase_if(watch.probes,
                [&](const Probe& probe) { return step.now - probe.sent_at > 2 * stall_timeout; });
  int answered = 0;
  int answered_in_a_row = 0;
  int lost = 0;
  int outages = 0;
  bool is_out = false;  // the last probe with a known fate was lost
  for (const Probe& probe : watch.probes) {
    const Duration age = step.now - probe.sent_at;
    const bool is_overtaken =
        probe.id < watch.newest_answered && age >= step.settings.timing.resend_interval;
    const bool is_overdue =
        age >= stall_timeout / 2 && !links.carries(peer, probe.sent_at, step.now);
    if (probe.is_answered) {
      answered += 1;
      answered_in_a_row += 1;
      is_out = false;
    } else if (is_overtaken || is_overdue) {
      lost += 1;
      answered_in_a_row = 0;
      outages += is_out ? 0 : 1;
      is_out = true;
    }
  }
  const int one_in = watch.is_lossy ? 5 : 3;
  watch.is_lossy = lost >= kLostMin && lost * one_in >= lost + answered &&
                   (outages > 1 || is_out) && answered_in_a_row < kMendedAnswers;
  watch.is_clean = lost == 0 && answered >= kCleanAnswersMin;
}

std::vector<paxos::Envelope> LossWatch::take_due(const Links& links, const Step& step) {
  std::erase_if(watches_, [&](const auto& entry) {
    const auto& [peer, watch] = entry;
    // The idle limit outlasts the longest back-off between two resends.
    const bool is_over = step.now - watch.last_call > step.settings.stall_timeout() * 2 / 3;
    return !step.election.peers().contains(peer) || (is_over && !watch.is_lossy);
  });
  std::vector<paxos::Envelope> probes;
  for (auto& [peer, watch] : watches_) {
    if (watch.last_call == watch.first_call) continue;
    judge(peer, watch, links, step);
    const bool can_answer =
        step.election.hears(peer, step.now) && step.election.peers().at(peer).last.health;
    if (!can_answer || links.is_sending(peer, step.now) || links.is_stuck(peer, step.now)) continue;
    watch.probes.push_back({next_id_, step.now});
    probes.push_back({peer, paxos::LinkProbe{next_id_++, {}}});
  }
  return probes;
}

bool LossWatch::is_lossy(NodeId peer) const {
  const auto found = watches_.find(peer);
  return found != watches_.end() && found->second.is_lossy;
}

bool LossWatch::is_clean(NodeId peer) const {
  const auto found = watches_.find(peer);
  return found != watches_.end() && found->second.is_clean;
}

}  // namespace paxledger::engine
