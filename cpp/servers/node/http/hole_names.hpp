// The words for the parts and states of holes, and for the state of the kept messages, in /status
// and /metrics.
#pragma once

#include <string_view>

#include "disk/upkeep/status.hpp"

namespace paxledger::node {

[[nodiscard]] constexpr std::string_view hole_part_name(upkeep::Hole::Part part) {
  switch (part) {
    case upkeep::Hole::Part::blocks:
      return "blocks";
    case upkeep::Hole::Part::index:
      return "index";
    case upkeep::Hole::Part::base:
      break;
  }
  return "base";
}

[[nodiscard]] constexpr std::string_view hole_state_name(upkeep::Hole::State state) {
  switch (state) {
    case upkeep::Hole::State::filling:
      return "filling";
    case upkeep::Hole::State::waiting:
      return "waiting";
    case upkeep::Hole::State::lost:
      return "lost";
    case upkeep::Hole::State::unconfirmed:
      break;
  }
  return "unconfirmed";
}

[[nodiscard]] constexpr std::string_view kept_messages_state_name(
    upkeep::KeptMessages::State state) {
  switch (state) {
    case upkeep::KeptMessages::State::unknown:
      return "unknown";
    case upkeep::KeptMessages::State::complete:
      return "complete";
    case upkeep::KeptMessages::State::copying:
      return "copying";
    case upkeep::KeptMessages::State::waiting:
      return "waiting";
    case upkeep::KeptMessages::State::lost:
      break;
  }
  return "lost";
}

}  // namespace paxledger::node
