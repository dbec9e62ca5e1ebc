// What the real service of clients needs of a simulated node (sim/programs/node_server.hpp).
#include <utility>

#include "core/kv/user.hpp"
#include "sim/world/world_node.hpp"

namespace paxledger::sim {
namespace {

// Notes what check_reply() needs to know of a read.
void note_question(Request& request, const engine::ClientRead& read) {
  request.linearizable = read.consistency == kv::Consistency::linearizable;
  if (const auto* const lookup = std::get_if<engine::Lookup>(&read.what)) {
    request.read_key = lookup->key.view();
    request.is_modelled = !kv::is_system_key(request.read_key);
  } else if (const auto* const view = std::get_if<engine::View>(&read.what)) {
    request.view = *view;
  } else if (const auto* const poll = std::get_if<engine::Poll>(&read.what)) {
    request.poll = poll->query;
    request.is_turn = poll->is_turn;
    request.is_modelled = !poll->messages;  // NodeServer checks the page that the client gets.
  } else {
    request.is_modelled = false;
  }
}

}  // namespace

bool World::paused(NodeId id) const {
  return node(id).paused;
}

Instant World::clock(NodeId id) const {
  return local_now(node(id));
}

void World::submit(NodeId id, std::vector<engine::ClientCommand> commands) {
  Node& n = node(id);
  for (engine::ClientCommand& command : commands) {
    const kv::Layout layout = *kv::read_layout(command.command.view());
    Request& request = open_request(n);
    request.session = layout.session;
    request.sequence = layout.sequence;
    request.is_take = layout.kind == kv::CommandKind::take;
    command.request = request.key;
    begin_wait(n, request.key, command.deadline - local_now(n));
  }
  step(n, {engine::CommandsReceived{std::move(commands), wall(n)}});
}

void World::submit(NodeId id, std::vector<engine::ClientRead> reads) {
  Node& n = node(id);
  for (engine::ClientRead& read : reads) {
    Request& request = open_request(n);
    note_question(request, read);
    request.newest = Revision(history().model().revision());
    read.request = request.key;
    begin_wait(n, request.key, read.deadline - local_now(n));
  }
  step(n, {engine::ReadsRequested{std::move(reads)}});
}

void World::use_upkeep(NodeId id, const std::function<void(upkeep::Upkeep&)>& work) {
  Node& n = node(id);
  if (n.disk.flush_blocks()) work(n.disk.upkeep());
  follow_upkeep(n);
}

void World::note_program(const std::string& text) {
  hash_.add(text);
  note({.kind = Event::Kind::notice, .name = "program"}, [&] { return text; });
}

}  // namespace paxledger::sim
