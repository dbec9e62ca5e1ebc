// The programs of the nodes, and directories that are put back to an older state.
#include <algorithm>

#include "base/invariant.hpp"
#include "sim/world/describe.hpp"
#include "sim/world/world_node.hpp"

namespace paxledger::sim {

// --- versions -------------------------------------------------------------------------------

Version World::program(NodeId id) const {
  return node(id).program;
}

void World::install(NodeId id, Version program) {
  invariant(!running(id), "a program is installed while its node is down");
  node(id).program = program;
  newest_program_ = std::max(newest_program_, program);
}

void World::raise_directory(Node& n, Version version) {
  n.disk.want_version(version);
  add_task(n, [&n] {
    n.disk.raise_version();
    return std::nullopt;
  });
}

void World::tell_directory(Node& n) {
  if (!n.replica || n.disk.version() <= n.directory) return;
  n.directory = n.disk.version();
  versions_.has_directory({n.id, n.incarnation}, n.directory);
  step(n, {engine::DirectoryRaised{n.directory}});
}

void World::end_for_version(Node& n, const engine::Output& out) {
  if (!out.new_blocks.empty()) {
    safety_.violated("version", n.id, "applies a block that its program would misread");
  }
  note_fault(n.id, "too old", "node " + name(n.id) + " ends: its program is too old");
  go_down(n);
  n.disk.kill(nullptr);
}

// --- restored directories -------------------------------------------------------------------

void World::restore(NodeId id, std::unique_ptr<SimulatedDisk> copy) {
  invariant(!running(id), "a disk is put back while its node is down");
  node(id).disk.replace(std::move(copy));
  node(id).is_restored = true;
  note_fault(id, "restore", "the disk of node " + name(id) + " is put back to an older state");
}

void World::start_over(Node& n) {
  if (!std::exchange(n.is_restored, false)) {
    safety_.violated("restore", n.id, "gives up a directory that was not put back");
  }
  n.disk.sync_blocks();
  n.disk.start_over();
  if (end_if_failed(n)) return;
  note_fault(n.id, "kill", "node " + name(n.id) + " becomes a new incarnation");
  go_down(n);
  n.disk.kill(nullptr);
  start(n, {});
}

}  // namespace paxledger::sim
