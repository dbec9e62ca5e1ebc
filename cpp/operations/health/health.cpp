#include "operations/health/health.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "operations/health/advice.hpp"
#include "operations/health/data_flow.hpp"
#include "operations/health/disk_health.hpp"
#include "operations/health/mirror_health.hpp"
#include "operations/health/node_report.hpp"
#include "operations/health/reserve.hpp"
#include "operations/health/upkeep_health.hpp"
#include "operations/health/version_health.hpp"

namespace paxledger::health {
namespace {

using client::PeerView;

// In blocks. Heights that a node knows from heartbeats are a little old.
constexpr std::uint64_t kHearsayLagMax = 1000;
constexpr double kDataNearLimit = 0.8;

// The witness is the node whose view of the others counts: the leader, or else a node that hears
// it or has a detour to it. Such a node vouches for a majority too, since a leader without one
// steps down (rule E3).
class Assessment {
 public:
  explicit Assessment(const std::vector<NodeReport>& reports) {
    for (const NodeReport& report : reports) {
      const std::uint32_t node = report.node;
      if (node == 0) {
        all_are_stopped_ = false;
        continue;
      }
      listed_[node] = report.process;
      if (report.is_joining) joining_.insert(node);
      all_are_stopped_ = all_are_stopped_ && listed_[node] == "stopped";
      const std::string& front = report.etcd_front;
      if (!front.empty() && front != "running") add("front_down", node, "etcd front " + front);
      if (report.is_front_locked) add("front_down", node, "etcd front locked");
      if (report.answers_only_small) {
        only_small_.insert(node);
        add("loses_data", node, "only large packets are lost on the way here, check the MTU");
      }
      if (!report.is_reachable) continue;
      answers_[node] = report;
      for (const PeerView& peer : report.peers) views_[{node, peer.node}] = peer;
    }
  }

  Health run(WallTime now) {
    if (answers_.empty()) return without_answers();
    choose_witness();
    for (const auto& [node, answer] : answers_) check_answer(node, answer);
    for (const std::uint32_t voter : health_.voters) check_voter(voter);
    for (const std::uint32_t node : joining_) {
      if (std::ranges::count(health_.voters, node) > 0) continue;
      add("non_voting", node, "new in the file and not voting yet, run `paxledger up`");
    }
    check_lone_voter();
    check_data_flow();
    check_data();
    assess_versions(answers_, health_);
    health_.upkeep = summarize_upkeep(answers_, now);
    assess_mirror(answer_of(witness_), now, health_);
    judge();
    advise(health_, !answers_.empty());
    return std::move(health_);
  }

 private:
  [[nodiscard]] const NodeReport& answer_of(std::uint32_t node) const {
    const auto found = answers_.find(node);
    return found == answers_.end() ? no_answer_ : found->second;
  }
  [[nodiscard]] const PeerView& view(std::uint32_t of, std::uint32_t by) const {
    const auto found = views_.find({by, of});
    return found == views_.end() ? no_view_ : found->second;
  }
  // "stopped" or "paused" if that is why the node does not answer; otherwise empty.
  [[nodiscard]] std::string halted(std::uint32_t node) const {
    const auto found = listed_.find(node);
    if (found == listed_.end() || answers_.contains(node)) return {};
    return found->second == "stopped" || found->second == "paused" ? found->second : "";
  }
  [[nodiscard]] std::vector<std::uint32_t> contradicted_by(std::uint32_t node) const {
    std::vector<std::uint32_t> others;
    for (const auto& [pair, seen] : views_) {
      if (pair.first == node && seen.conflicting) others.push_back(pair.second);
    }
    return others;
  }
  [[nodiscard]] bool is_disputed(std::uint32_t node) const {
    return answer_of(node).repairing && !contradicted_by(node).empty();
  }
  // The leader that a node vouches for; 0 if there is none.
  [[nodiscard]] std::uint32_t leader_of(std::uint32_t node) const {
    const NodeReport& answer = answer_of(node);
    if (answer.role == "leader") {
      return answer.hears_quorum ? node : 0;
    }
    const std::uint32_t leader = answer.leader;
    return answers_.contains(leader) || !halted(leader).empty() ? 0 : leader;
  }
  // Whether a node vouches for a leader that it cannot name. A detour that answers knows better.
  [[nodiscard]] bool has_hidden_leader(std::uint32_t node) const {
    const std::uint32_t detour = answer_of(node).detour;
    return detour != 0 && answer_of(node).leader == 0 && !answers_.contains(detour) &&
           halted(detour).empty();
  }
  [[nodiscard]] std::optional<bool> has_full_disk(std::uint32_t node) const {
    if (const auto own = answer_of(node).disk_full) return own;
    for (const auto& [pair, seen] : views_) {
      if (pair.second != node || !seen.is_heard()) continue;
      if (const auto full = seen.disk_full) return full;
    }
    return std::nullopt;
  }

  // Whether large packets are lost between a node and the leader, or between that node and here.
  [[nodiscard]] bool has_lossy_link(std::uint32_t node) const {
    return view(node, leader_).has_lossy_link() || view(leader_, node).has_lossy_link() ||
           only_small_.contains(node);
  }

  void add(const char* kind, std::uint32_t node, std::string text) {
    health_.attention.push_back({kind, node, std::move(text)});
  }

  Health without_answers() {
    for (const auto& [node, process] : listed_) {
      if (only_small_.contains(node)) continue;
      add("down", node, halted(node).empty() ? "no answer" : process);
    }
    health_.verdict = "No node answers, so it is unknown whether the cluster takes writes.";
    if (all_are_stopped_ && !listed_.empty()) refuse("no node runs");
    advise(health_, !answers_.empty());
    return std::move(health_);
  }

  void choose_witness() {
    const auto rank = [this](std::uint32_t node) {
      const NodeReport& answer = answer_of(node);
      return std::tuple(leader_of(node) != 0, has_hidden_leader(node), answer.epoch,
                        leader_of(node) == node, answer.height);
    };
    witness_ = answers_.begin()->first;
    for (const auto& [node, answer] : answers_) {
      if (rank(node) > rank(witness_)) witness_ = node;
    }
    leader_ = leader_of(witness_);
    health_.voters = answer_of(witness_).voters;
  }

  // What matters of any node, voter or not.
  void check_answer(std::uint32_t node, const NodeReport& answer) {
    if (answer.lost_writes) {
      add("lost_writes", node, "writes may have been lost, see `paxledger lost show`");
    }
    if (const auto others = contradicted_by(node); !others.empty()) {
      add("history_differs", node, "another history than " + node_list(others));
    }
    for (const auto& thread : answer.stalled_threads) {
      if (thread.stalls_disk()) continue;
      add("thread_stalled", node, fmt::format("thread `{}` stalled", thread.name));
    }
    if (answer.directory_deleted) {
      // All else that the node says about its disk follows from this.
      return add("directory_deleted", node,
                 "data directory or log deleted, run `paxledger backup` before any restart");
    }
    std::ranges::move(upkeep_problems(node, answer), std::back_inserter(health_.attention));
    if (answer.has_full_disk()) add("disk_full", node, "disk full");
    if (const auto warning = disk_warning(answer)) add("disk_fills", node, *warning);
    if (answer.disk_stalled) add("disk_stalled", node, "disk stalled");
  }

  // Whether a voter is in touch with the leader, or with the witness if there is no leader.
  bool check_contact(std::uint32_t node) {
    const PeerView& seen = view(node, witness_);
    if (!answers_.contains(node)) {
      const bool heard = seen.is_heard() && halted(node).empty();
      if (!listed_.contains(node)) {
        health_.unlisted.push_back({node, node == leader_, heard, seen.height, seen.head});
      } else if (heard && !only_small_.contains(node)) {
        add("unreachable", node, fmt::format("no answer here, but node {} hears it", witness_));
      }
      if (!heard && halted(node).empty() && has_hidden_leader(witness_)) {
        add("unheard", witness_, fmt::format("no messages from node {}", node));
      } else if (!heard) {
        add("down", node, halted(node).empty() ? "down or cut off" : halted(node));
      }
      return heard;
    }
    const bool follows = node == leader_ || answer_of(node).leader == leader_;
    // A node that reads its directory again ignores its peers.
    if (has_hidden_leader(node) || (leader_ != 0 && !(follows && seen.heard.value_or(true)))) {
      check_cut_off(node);
      return false;
    }
    for (const std::uint32_t other : health_.voters) {
      if (!answers_.contains(other) || view(other, node).heard != false) continue;
      if (leader_ != 0 && !view(other, witness_).is_heard()) continue;  // it is cut off
      add("unheard", node, fmt::format("no messages from node {}", other));
    }
    return true;
  }

  // A voter with a detour keeps up, so it can still be part of the majority of another leader.
  void check_cut_off(std::uint32_t node) {
    const NodeReport& own = answer_of(node);
    if (own.repairing) return add("repairing", node, "repairing");
    if (own.detour == 0) return add("cut_off", node, "cut off");
    add("cut_off", node,
        fmt::format("cut off from the leader, with a detour through node {}", own.detour));
    const bool has_disk = !own.has_full_disk() && !own.disk_stalled;
    if (own.is_serving() && !own.non_voting && has_disk && contradicted_by(node).empty()) {
      health_.working.push_back(node);
    }
  }

  void check_voter(std::uint32_t node) {
    if (!check_contact(node)) return;
    const PeerView& seen = view(node, witness_);
    const NodeReport& own = answer_of(node);
    // What a node says of itself is newer than what the witness has heard.
    const client::NodeBasics* best = &seen;
    if (answers_.contains(node)) best = &own;
    const std::uint64_t top = answer_of(witness_).height;
    const std::uint64_t lag = top - std::min(top, best->height);
    const auto full = has_full_disk(node);
    const bool votes = !best->non_voting;
    const bool differs = seen.conflicting || view(witness_, node).conflicting;
    const bool stalls = own.disk_stalled;
    const bool is_starved = view(node, leader_).loses_data();
    bool works = false;
    if (own.repairing) {
      if (!is_disputed(node)) add("repairing", node, "repairing");
    } else if (!votes) {
      add("non_voting", node, "not voting yet");
    } else if (has_lossy_link(node)) {
      // check_data_flow() reports it.
    } else if (lag > kHearsayLagMax || (leader_ != 0 && own.ready == false && !own.serving)) {
      add("behind", node, fmt::format("{} blocks behind", lag));
    } else {
      works = !differs && full != true && !stalls;
    }
    if (leader_ != 0 && differs && !own.lost_writes) {
      add("lost_writes", node, "blocks that the leader lacks, so writes may have been lost");
    }
    if (full == true && !own.has_full_disk()) add("disk_full", node, "disk full");
    // A mirror says itself that it has stopped.
    if (best->disk_at_reserve && !answer_of(witness_).mirror_disk) {
      add("disk_at_reserve", node, describe_disk_at_reserve(own));
      is_at_disk_reserve_ = true;
    }
    voting_ += votes ? 1 : 0;
    stalled_ += votes && stalls ? 1 : 0;
    starved_ += is_starved ? 1 : 0;
    accepting_ += votes && !is_starved && !stalls && full != true ? 1 : 0;
    full_ += full == true ? 1 : 0;
    deleted_ += own.directory_deleted ? 1 : 0;
    with_room_ += votes && full != true ? 1 : 0;
    with_known_room_ += votes && full == false ? 1 : 0;
    if (works) health_.working.push_back(node);
  }

  // A second node looks like a reserve, but cannot take over without a vote.
  void check_lone_voter() {
    if (health_.voters.size() != 1) return;
    const std::uint32_t voter = health_.voters.front();
    for (const auto& [node, answer] : answers_) {
      if (node == voter || joining_.contains(node)) continue;
      add("non_voting", node,
          fmt::format("no vote, so the cluster stops with node {}, and needs three voters", voter));
    }
  }

  void check_data_flow() {
    for (auto& [node, text] : lossy_links(answers_)) add("loses_data", node, std::move(text));
    if (why_writes_wait(answer_of(leader_)))
      add("writes_stalled", leader_, "leads, but cannot commit");
  }

  void check_data() {
    const NodeReport& answer = answer_of(witness_);
    health_.data_bytes_max = answer.data_bytes_max;
    health_.message_bytes = answer.message_bytes;
    health_.message_bytes_max = answer.message_bytes_max;
    const auto limit = static_cast<double>(answer.data_bytes_max);
    const auto used = static_cast<double>(answer.data_bytes);
    const std::uint32_t node = answer.data_limit_node.value_or(witness_);
    const std::string size = fmt::format("{:.0f} MiB", limit / (1 << 20));
    if (answer.data_full) {
      add("data_full", node,
          "data at the limit of " + size +
              ", delete keys or add memory (`paxledger topic` shows delayed messages and dead "
              "letters)");
    } else if (limit > 0 && used > kDataNearLimit * limit) {
      add("data_near_limit", node,
          fmt::format("data at {:.0f} % of the limit of {}", 100 * used / limit, size));
    }
  }

  void refuse(const std::string& reason) {
    health_.takes_writes = false;
    health_.verdict = "The cluster takes NO writes: " + reason + ".";
  }

  void judge() {
    const std::size_t voters = health_.voters.size();
    const std::size_t quorum = voters / 2 + 1;
    const bool has_leader = leader_ != 0 || has_hidden_leader(witness_);
    health_.serves_reads = has_leader && std::ranges::any_of(answers_, [](const auto& each) {
                             return each.second.is_serving();
                           });
    if (voting_ < quorum && (!has_leader || leader_ == witness_)) {
      return refuse(
          fmt::format("{} of {} voters can vote, and it needs {}", voting_, voters, quorum));
    }
    if (deleted_ > 0 && with_room_ < quorum) {
      return refuse(fmt::format("the files of {} of {} voters were deleted", deleted_, voters));
    }
    if (full_ > 0 && voters - full_ < quorum) {
      return refuse(fmt::format("the disks of {} of {} voters are full", full_, voters));
    }
    if (stalled_ > 0 && voting_ - stalled_ < quorum) {
      return refuse("the majority needs a voter with a stalled disk");
    }
    if (is_disputed(witness_)) return refuse("no majority confirms one history");
    if (!has_leader) return refuse("it has no leader");
    const auto wait = why_writes_wait(answer_of(leader_));
    if (starved_ > 0 && accepting_ < quorum) {
      const std::string reason =
          fmt::format("the data of node {}, the leader, reaches too few voters", leader_);
      if (wait) return refuse(reason);
      health_.takes_writes = false;
      health_.verdict = "A large write will stall ALL writes: " + reason + ".";
      return;
    }
    if (wait) return refuse(*wait);
    const bool is_leader_lossy =
        only_small_.contains(leader_) || view(leader_, witness_).has_lossy_link();
    if (!answers_.contains(leader_) && is_leader_lossy) {
      health_.verdict = "Only the leader could tell whether the cluster takes writes.";
      return;
    }
    if (full_ > 0 && with_room_ < quorum) {
      health_.verdict = "Writes can stop at any time: the majority needs a voter with a full disk.";
      return;
    }
    state_reserve(quorum);
  }

  void state_reserve(std::size_t quorum) {
    health_.survives = count_reserve(health_.working, quorum, answers_);
    const std::string reserve = health_.survives == 0
                                    ? "survives no further failure"
                                    : fmt::format("survives {} more failure{}", health_.survives,
                                                  health_.survives == 1 ? "" : "s");
    if (is_at_disk_reserve_) {
      health_.takes_writes = false;
      health_.verdict = "The cluster takes NO writes that store values, and " + reserve + ".";
    } else if (answer_of(witness_).data_full) {
      health_.takes_writes = false;
      health_.verdict = "The cluster takes NO writes that grow the data, and " + reserve + ".";
    } else if (with_known_room_ < std::min(quorum, with_room_)) {
      health_.verdict = "The cluster takes writes and " + reserve +
                        ", unless disks are full, which the nodes do not report.";
    } else {
      health_.takes_writes = true;
      const std::string whose = answer_of(witness_).mirror ? " only from its mirror," : "";
      health_.verdict = "The cluster takes writes" + whose + " and " + reserve + ".";
    }
  }

  const NodeReport no_answer_{};
  const PeerView no_view_{};
  std::map<std::uint32_t, std::string> listed_;  // with the state of the process, if known
  NodeReports answers_;
  std::set<std::uint32_t> joining_;
  // Nodes that answer small requests, but whose status is lost.
  std::set<std::uint32_t> only_small_;
  std::map<std::pair<std::uint32_t, std::uint32_t>, PeerView> views_;  // of a node on a peer
  bool all_are_stopped_ = true;
  bool is_at_disk_reserve_ = false;  // of a voter that is in touch
  std::uint32_t witness_ = 0;
  std::uint32_t leader_ = 0;
  // Numbers of voters that are in touch.
  std::size_t voting_ = 0;
  std::size_t stalled_ = 0;    // of the voting ones
  std::size_t starved_ = 0;    // get heartbeats of the leader, but not its data
  std::size_t accepting_ = 0;  // voting, and neither starved, stalled nor full
  std::size_t full_ = 0;
  std::size_t deleted_ = 0;          // of the full ones
  std::size_t with_room_ = 0;        // voting, and not known to be full
  std::size_t with_known_room_ = 0;  // voting, and known not to be
  Health health_;
};

}  // namespace

Health assess(const std::vector<NodeReport>& reports, WallTime now) {
  return Assessment(reports).run(now);
}

}  // namespace paxledger::health
