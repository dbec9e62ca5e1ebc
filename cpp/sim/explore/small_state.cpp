#include "sim/explore/small_state.hpp"

namespace paxledger::sim {

std::string SmallWorldBounds::complaint() const {
  if (nodes < 1 || nodes > 7) return "the nodes of a small world are 1 to 7";
  if (leaders < 1 || leaders > nodes) return "the leaders are 1 to as many as there are nodes";
  for (const std::uint32_t count :
       {candidacies, commands, strays, retries, changes, losses, duplicates, crashes, timers}) {
    if (count > 7) return "nothing happens more than 7 times in a small world";
  }
  return {};
}

Fingerprint SmallState::fingerprint() const {
  StateHasher hasher{Instant()};
  hasher.add(nodes, messages, commands, strays, retries, changes, candidacies, losses, duplicates,
             crashes, timers);
  return hasher.fingerprint();
}

void SmallState::pack(std::vector<std::uint32_t>& words) const {
  words.insert(words.end(), nodes.begin(), nodes.end());
  std::uint32_t counts = 0;
  for (const std::uint8_t count :
       {commands, strays, retries, changes, candidacies, losses, duplicates, crashes, timers}) {
    counts = counts << 3 | count;
  }
  words.push_back(counts);
  words.push_back(static_cast<std::uint32_t>(messages.size()));
  words.insert(words.end(), messages.begin(), messages.end());
}

std::size_t SmallState::unpack(const std::vector<std::uint32_t>& words, std::size_t at,
                               std::size_t count) {
  const auto from = [&](std::size_t offset) {
    return words.begin() + static_cast<std::ptrdiff_t>(offset);
  };
  nodes.assign(from(at), from(at + count));
  at += count;
  std::uint32_t counts = words[at];
  for (std::uint8_t* each : {&timers, &crashes, &duplicates, &losses, &candidacies, &changes,
                             &retries, &strays, &commands}) {
    *each = static_cast<std::uint8_t>(counts & 7);
    counts >>= 3;
  }
  const std::size_t in_flight = words[at + 1];
  at += 2;
  messages.assign(from(at), from(at + in_flight));
  return at + in_flight;
}

}  // namespace paxledger::sim
