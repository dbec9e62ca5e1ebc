// The kinds of events in a trace, real or simulated.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace paxledger::trace {

// The simulator hashes these numbers, and nodes send them. So a new kind goes to the end.
enum class EventKind : std::uint8_t {
  message,  // leaves `node` for `peer`
  arrived,  // at `node`, from `peer`
  lost,     // does not even leave `node` for `peer`: the link is cut
  dropped,  // on its way from `node` to `peer`: by chance, a cut link, or a receiver that is down
  log,      // a record was handed to the log of `node`
  durable,  // the log of `node` covers ticket `id`
  block,    // `node` applied the block at height `slot`
  reply,    // `node` answered request `id`
  role,     // `node` became what `name` says
  notice,   // a remark for people
  fault,    // something was done to the cluster
  gap,      // the trace lacks events of `node`; `id` says how many, if that is known
};

inline constexpr std::array<std::string_view, 12> kEventKindNames = {
    "message", "arrived", "lost", "dropped", "log",   "durable",
    "block",   "reply",   "role", "notice",  "fault", "gap"};

[[nodiscard]] inline std::string_view to_string(EventKind kind) {
  return kEventKindNames.at(static_cast<std::size_t>(kind));
}

}  // namespace paxledger::trace
