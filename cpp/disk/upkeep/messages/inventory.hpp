// Finds out whether the node has all kept messages, and which ones no node has.
//
// Any hole from the pin on counts while a peer may fill it, because that needs no look at the run
// lists. For the other holes, a job counts the kept messages in them. So a hole without any does
// not count, and a purge ends the report of a loss.
#pragma once

#include <vector>

#include "disk/upkeep/peers/peers.hpp"

namespace paxledger::upkeep {

class Inventory {
 public:
  Inventory(Context& context, const Peers& peers) : context_(context), peers_(peers) {}

  Task<> run();
  // Fills in `Status::messages`. Call it after the holes were described.
  void describe();

 private:
  // The holes in the blocks from the pin on.
  struct Gaps {
    std::vector<HeightRange> lost;
    std::vector<HeightRange> awaited;  // of silent peers
    bool is_any_offered = false;       // by a peer that the node hears; those are not listed

    [[nodiscard]] bool need_count() const {
      return !is_any_offered && (!lost.empty() || !awaited.empty());
    }
    bool operator==(const Gaps&) const = default;
  };
  struct Count {
    Gaps gaps;
    std::uint64_t awaited = 0;
    std::uint64_t lost = 0;
    std::vector<KeptMessages::Loss> losses;
  };

  [[nodiscard]] Gaps find_gaps() const;
  [[nodiscard]] bool is_offered(HeightRange heights) const;
  [[nodiscard]] static Count count_in(const kv::Tree& pages, const Gaps& gaps);
  Task<> count(const Gaps& gaps);

  Context& context_;
  const Peers& peers_;
  std::optional<Count> count_;
};

}  // namespace paxledger::upkeep
