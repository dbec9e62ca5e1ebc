#include "sim/faults/fault.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>

namespace paxledger::sim {

namespace {

std::string milliseconds_text(Duration duration) {
  const auto us = std::chrono::duration_cast<std::chrono::microseconds>(duration).count();
  return std::to_string(us / 1000) + "." + std::to_string(us % 1000 / 100) + "ms";
}

std::string links_text(const std::vector<Link>& links) {
  std::string text;
  for (const Link& link : links) {
    text += " " + std::to_string(link.from.value()) + "→" + std::to_string(link.to.value());
  }
  return text;
}

}  // namespace

std::string describe(const LinkEffect& effect) {
  std::string text;
  if (effect.drop_permille > 0) text += " drop " + std::to_string(effect.drop_permille) + "‰";
  if (effect.drop_large_permille > 0) {
    text += (effect.stalls ? " stall " : " drop ") + std::to_string(effect.drop_large_permille) +
            "‰ above " + std::to_string(effect.above_bytes) + " bytes";
  }
  if (effect.duplicate_permille > 0) {
    text += " duplicate " + std::to_string(effect.duplicate_permille) + "‰";
  }
  if (effect.reorder_permille > 0) {
    text += " reorder " + std::to_string(effect.reorder_permille) + "‰";
  }
  if (effect.delay > Duration::zero()) text += " delay " + milliseconds_text(effect.delay);
  if (effect.jitter > Duration::zero()) text += " jitter " + milliseconds_text(effect.jitter);
  if (effect.bytes_per_second > 0) {
    text += " limit " + std::to_string(effect.bytes_per_second) + " bytes/s";
  }
  return text.empty() ? "nothing" : text.substr(1);
}

std::string_view to_string(FaultKind kind) {
  static constexpr std::string_view kNames[] = {
      "cut",         "mend",       "disturb",    "reset",      "crash",      "kill",
      "start",       "pause",      "resume",     "lose_disk",  "damage",     "flip_bit",
      "rot",         "fail_sync",  "fail_write", "fail_reads", "full_disk",  "slow_disk",
      "clock_jump",  "clock_rate", "hand_over",  "lead",       "set_voters", "install",
      "write_large", "deliver",    "delay",      "drop",       "heal"};
  static_assert(std::size(kNames) == static_cast<std::size_t>(FaultKind::heal) + 1);
  return kNames[static_cast<std::size_t>(kind)];
}

std::string_view to_string(SimulatedDisk::Unsynced unsynced) {
  static constexpr std::string_view kNames[] = {"lost", "kept", "random", "torn"};
  return kNames[static_cast<std::size_t>(unsynced)];
}

std::string describe(const Fault& fault) {
  if (!fault.label.empty()) return fault.label;
  std::string text(to_string(fault.kind));
  if (fault.node != kNobody) text += " node " + std::to_string(fault.node.value());
  text += links_text(fault.links);
  switch (fault.kind) {
    case FaultKind::disturb:
      text += " " + describe(fault.effect);
      break;
    case FaultKind::full_disk:
      text += " with " + std::to_string(fault.amount) + " bytes left";
      [[fallthrough]];
    case FaultKind::fail_reads:
    case FaultKind::pause:
    case FaultKind::slow_disk:
      if (fault.duration > Duration::zero()) text += " for " + milliseconds_text(fault.duration);
      break;
    case FaultKind::clock_jump:
      text += " by " + std::to_string(fault.amount / 1000) + "ms";
      break;
    case FaultKind::clock_rate:
      text += " by " + std::to_string(fault.amount) + "ppm";
      break;
    case FaultKind::install:
      text += " version " + std::to_string(fault.amount);
      break;
    case FaultKind::set_voters:
      text += " to";
      for (const NodeId voter : voters_of(fault)) text += " " + std::to_string(voter.value());
      break;
    case FaultKind::deliver:
    case FaultKind::delay:
    case FaultKind::drop:
      text += " message " + std::to_string(fault.amount);
      break;
    default:
      break;
  }
  return text;
}

std::vector<NodeId> voters_of(const Fault& fault) {
  std::vector<NodeId> voters;
  for (std::uint32_t node = 1; node <= 32; ++node) {
    if ((fault.amount >> (node - 1) & 1) != 0) voters.emplace_back(node);
  }
  return voters;
}

bool names_above(const Fault& fault, std::uint32_t nodes) {
  const bool asks_above = fault.kind == FaultKind::set_voters && fault.amount >> nodes != 0;
  return fault.node.value() > nodes || asks_above ||
         std::any_of(fault.links.begin(), fault.links.end(), [nodes](const Link& link) {
           return link.from.value() > nodes || link.to.value() > nodes;
         });
}

}  // namespace paxledger::sim
