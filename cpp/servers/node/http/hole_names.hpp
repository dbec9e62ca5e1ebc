// The words for the parts and states of holes in /status and /metrics.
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

}  // namespace paxledger::node
