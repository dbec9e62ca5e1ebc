// Chooses the faults of a random run. Simulation::apply() carries them out (apply_fault.cpp).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/prng.hpp"
#include "sim/faults/fault.hpp"
#include "sim/plan/profile.hpp"
#include "sim/world/world.hpp"

namespace paxledger::sim {

// Draws faults and hands them to `act`.
//
// Invariant: at most a minority of disks is lost or damaged at any time, known or not. All other
// faults may affect all nodes at once. So may rot, which leaves a good copy of each part.
class RandomFaults {
 public:
  // Runs something after a while, in the world's time.
  using After = std::function<void(Duration, std::function<void()>)>;
  using Act = std::function<void(const Fault&)>;

  RandomFaults(const World& world, Prng prng, const Profile& profile, After after, Act act);

  // Draws one fault, or begins a sequence of faults.
  void inject();
  // Draws no more faults and drops the planned ones.
  void stop() { stopped_ = true; }
  // Whether at most a minority of disks is lost or damaged after the fault. To be called before
  // every fault, random or not.
  [[nodiscard]] bool allows(const Fault& fault);

 private:
  // --- faults of links (random_link_faults.cpp)
  void cut_links();
  void disturb_link();
  void limit_links();
  void lose_large_messages();
  void reset_connections();

  // --- other single faults (random_faults.cpp)
  void crash_some();
  void restart_some();
  void lose_disk_for_a_while();
  bool disturb_disk(NodeId node);
  void flip_bits();
  void rot_files();
  void fill_disk(NodeId node);
  void disturb_clock(NodeId node);
  void change_members();
  void change_programs();
  void upgrade_all();
  void install(NodeId node, Version program);

  // --- sequences of faults (random_fault_sequences.cpp)
  void pause_leader();
  void restart_unheard();
  void lose_disks_after_decision();
  void forget_a_vote();
  void replace_disks_from(std::size_t index);
  void interrupt_an_election();
  void forget_a_report(NodeId runs, NodeId forgetful);
  void decide_and_go_down(NodeId leads, NodeId forgetful, NodeId runs);
  void when(std::function<bool()> condition, std::function<void()> what, int looks = 500);

  // --- their steps
  void act(FaultKind kind, NodeId node);
  void act_for(FaultKind kind, NodeId node, Duration duration);
  void cut(std::vector<Link> links, std::string label);
  void disturb(std::vector<Link> links, const LinkEffect& effect);
  void set_clock_rate(NodeId node, std::int64_t ppm);
  void lose_disk(NodeId chosen);
  void restart(NodeId node);

  // --- the state of the nodes
  NodeId choose_node();
  [[nodiscard]] NodeId leader() const;
  [[nodiscard]] bool has_role(NodeId node, engine::Role role) const;
  [[nodiscard]] bool votes(NodeId node) const;
  // Whether it votes, repairs nothing, and has no damage on its disk.
  [[nodiscard]] bool is_healthy(NodeId node) const;
  [[nodiscard]] bool may_lose(NodeId chosen) const;
  // Whether enough of these voters would keep their data without the disk of `lost`.
  [[nodiscard]] bool tolerates(const std::vector<NodeId>& voters, NodeId lost) const;
  [[nodiscard]] std::size_t accepted(NodeId node) const;
  [[nodiscard]] std::vector<NodeId> all_but(const std::vector<NodeId>& excluded) const;
  [[nodiscard]] static std::string partition_text(const std::vector<NodeId>& side,
                                                  const std::vector<NodeId>& rest);

  const World& world_;
  Prng prng_;
  const Profile& profile_;
  After after_;
  Act act_;
  bool stopped_ = false;
  // Voters that were asked for, and the epoch that this would end. Until it ends, any such set may
  // come.
  std::vector<std::pair<Epoch, std::vector<NodeId>>> wanted_;
};

}  // namespace paxledger::sim
