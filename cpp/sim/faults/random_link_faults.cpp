// Random faults of the links between nodes.
#include <utility>

#include "sim/faults/random_faults.hpp"

namespace paxledger::sim {

using std::chrono::milliseconds;

namespace {

std::string list_of(const std::vector<NodeId>& nodes) {
  std::string text;
  for (const NodeId node : nodes) text += (text.empty() ? "" : " ") + std::to_string(node.value());
  return text;
}

void add_both(std::vector<Link>& links, NodeId a, NodeId b) {
  links.push_back({a, b});
  links.push_back({b, a});
}

}  // namespace

std::string RandomFaults::partition_text(const std::vector<NodeId>& side,
                                         const std::vector<NodeId>& rest) {
  return "partition " + list_of(side) + " | " + list_of(rest);
}

void RandomFaults::disturb(std::vector<Link> links, const LinkEffect& effect) {
  act_({.kind = FaultKind::disturb, .links = std::move(links), .effect = effect});
}

void RandomFaults::disturb_link() {
  const auto& nodes = world_.nodes();
  const NodeId a = choose_node();
  const NodeId b = nodes[prng_.below(nodes.size())];
  if (a == b) return;
  std::vector<Link> links{{a, b}};
  if (prng_.chance(1, 2)) links.push_back({b, a});
  LinkEffect effect;
  if (prng_.chance(1, 2)) effect.drop_permille = static_cast<std::uint32_t>(prng_.below(900));
  if (prng_.chance(1, 3)) effect.duplicate_permille = static_cast<std::uint32_t>(prng_.below(500));
  if (prng_.chance(1, 3)) effect.reorder_permille = static_cast<std::uint32_t>(prng_.below(500));
  if (prng_.chance(1, 2)) {
    effect.delay =
        milliseconds(prng_.below(prng_.chance(1, 4) ? profile_.faults.pause_ms_max : 200));
  }
  if (prng_.chance(1, 2)) effect.jitter = milliseconds(prng_.below(100));
  disturb(links, effect);
  after_(milliseconds(prng_.between(50, 2000)), [this, links] { disturb(links, {}); });
}

// Messages are small here, so these links are very slow.
void RandomFaults::limit_links() {
  const NodeId slow = choose_node();
  std::vector<Link> links;
  for (const NodeId other : world_.nodes()) {
    if (other != slow && prng_.chance(3, 4)) add_both(links, slow, other);
  }
  if (links.empty()) return;
  disturb(links, {.bytes_per_second = prng_.between(500, 50'000)});
  after_(milliseconds(prng_.between(50, 2000)), [this, links] { disturb(links, {}); });
}

// Messages are small here, so the limit is far below that of a real network.
void RandomFaults::lose_large_messages() {
  const NodeId chosen = choose_node();
  const bool is_one_way = prng_.chance(1, 3);
  std::vector<Link> links;
  for (const NodeId other : world_.nodes()) {
    if (other == chosen || prng_.chance(1, 5)) continue;
    links.push_back({chosen, other});
    if (!is_one_way) links.push_back({other, chosen});
  }
  if (links.empty()) return;
  LinkEffect effect{.drop_large_permille = 1000, .above_bytes = prng_.between(60, 300)};
  effect.stalls = prng_.chance(1, 2);
  if (!effect.stalls && prng_.chance(1, 3)) {
    effect.drop_large_permille = static_cast<std::uint32_t>(prng_.between(100, 999));
  }
  disturb(links, effect);
  after_(milliseconds(prng_.between(50, 3000)), [this, links] { disturb(links, {}); });
}

// Some peers wrongly believe that a process has ended.
void RandomFaults::reset_connections() {
  const NodeId chosen = choose_node();
  Fault fault{.kind = FaultKind::reset};
  for (const NodeId other : world_.nodes()) {
    if (other != chosen && prng_.chance(1, 2)) fault.links.push_back({other, chosen});
  }
  if (!fault.links.empty()) act_(fault);
}

void RandomFaults::cut(std::vector<Link> links, std::string label) {
  if (links.empty()) return;
  act_({.kind = FaultKind::cut, .links = std::move(links), .label = std::move(label)});
}

void RandomFaults::cut_links() {
  const auto& nodes = world_.nodes();
  std::vector<Link> links;
  switch (prng_.below(5)) {
    case 0: {  // one link, one way
      const NodeId a = nodes[prng_.below(nodes.size())];
      const NodeId b = nodes[prng_.below(nodes.size())];
      if (a != b) cut({{a, b}}, "");
      break;
    }
    case 1: {  // one node, fully or one way
      const NodeId alone = choose_node();
      const std::uint64_t how = prng_.below(3);
      static constexpr const char* kHow[] = {"", " from hearing others", " from being heard"};
      for (const NodeId other : nodes) {
        if (other == alone) continue;
        if (how != 1) links.push_back({alone, other});
        if (how != 2) links.push_back({other, alone});
      }
      cut(std::move(links), "isolate " + std::to_string(alone.value()) + kHow[how]);
      break;
    }
    case 2: {  // two sides
      std::vector<NodeId> side;
      std::vector<NodeId> rest;
      for (const NodeId n : nodes) (prng_.chance(1, 2) ? side : rest).push_back(n);
      for (const NodeId a : side) {
        for (const NodeId b : rest) add_both(links, a, b);
      }
      cut(std::move(links), partition_text(side, rest));
      break;
    }
    case 3: {  // a chain: only neighbours hear each other
      for (std::size_t i = 0; i < nodes.size(); ++i) {
        for (std::size_t j = i + 2; j < nodes.size(); ++j) add_both(links, nodes[i], nodes[j]);
      }
      cut(std::move(links), "chain of all nodes");
      break;
    }
    default: {  // all nodes hear only one node
      const NodeId hub = nodes[prng_.below(nodes.size())];
      for (const NodeId a : nodes) {
        for (const NodeId b : nodes) {
          if (a < b && a != hub && b != hub) add_both(links, a, b);
        }
      }
      cut(std::move(links), "star around " + std::to_string(hub.value()));
      break;
    }
  }
}

}  // namespace paxledger::sim
