// Requests, replies, and the checks of replies.
#include <algorithm>
#include <utility>

#include "base/invariant.hpp"
#include "sim/checks/message_pages.hpp"
#include "sim/world/describe.hpp"
#include "sim/world/world_node.hpp"

namespace paxledger::sim {

Request& World::open_request(Node& n) {
  const RequestKey key(++next_request_);
  Request& request = open_[key];
  request.key = key;
  request.node = n.id;
  request.start = n.starts;
  request.invoked = now_;
  request.deadline = Instant::never();
  return request;
}

// The node has the request now. Its timeout starts.
Instant World::begin_wait(Node& n, RequestKey key, Duration max_wait) {
  Request& request = open_.at(key);
  request.wait_ends = local_now(n) + max_wait;
  request.deadline = n.to_world(request.wait_ends);
  first_deadline_ = std::min(first_deadline_, request.deadline);
  return request.wait_ends;
}

void World::hand_in(Node& n, std::function<engine::Input()> input) {
  if (n.paused) {
    n.waiting.push_back(std::move(input));
  } else {
    step(n, {input()});
  }
}

void World::set_paused(NodeId id, bool paused) {
  Node& n = node(id);
  if (n.paused && !paused) n.resumed_at = now_;
  n.paused = paused;
  while (!n.paused && n.replica && !n.waiting.empty()) {
    const auto input = std::move(n.waiting.front());
    n.waiting.pop_front();
    step(n, {input()});
  }
}

RequestKey World::propose(NodeId id, const kv::Command& command, Duration max_wait) {
  return propose(id, std::vector<kv::Command>{command}, max_wait).front();
}

std::vector<RequestKey> World::propose(NodeId id, const std::vector<kv::Command>& commands,
                                       Duration max_wait) {
  Node& n = node(id);
  invariant(n.replica.has_value(), "requests go to a node that runs");
  std::vector<RequestKey> keys;
  std::vector<SharedBytes> encoded;
  for (const auto& command : commands) {
    Request& request = open_request(n);
    request.session = command.session;
    request.sequence = command.sequence;
    request.is_take = command.as<kv::Take>() != nullptr;
    encoded.emplace_back(kv::encode_command(command));
    keys.push_back(request.key);
  }
  hand_in(n, [this, &n, keys, encoded = std::move(encoded), max_wait]() -> engine::Input {
    engine::CommandsReceived proposed;
    proposed.wall = wall(n);
    for (std::size_t i = 0; i < keys.size(); ++i) {
      proposed.commands.push_back({keys[i], encoded[i], begin_wait(n, keys[i], max_wait)});
    }
    return proposed;
  });
  return keys;
}

RequestKey World::read(NodeId id, const std::string& key, kv::Consistency consistency,
                       Duration max_wait) {
  Node& n = node(id);
  invariant(n.replica.has_value(), "requests go to a node that runs");
  Request& request = open_request(n);
  const RequestKey name = request.key;
  request.read_key = key;
  request.linearizable = consistency == kv::Consistency::linearizable;
  hand_in(n, [this, &n, name, key, consistency, max_wait]() -> engine::Input {
    const Instant ends = begin_wait(n, name, max_wait);
    return engine::ReadsRequested{{{name, consistency, engine::Lookup{SharedBytes(key)}, ends}}};
  });
  return name;
}

RequestKey World::scan(NodeId id, const std::string& prefix, const std::string& after,
                       std::size_t count_max, kv::Consistency consistency, Duration max_wait,
                       Height at) {
  Node& n = node(id);
  invariant(n.replica.has_value(), "requests go to a node that runs");
  Request& request = open_request(n);
  const RequestKey name = request.key;
  request.read_key = prefix;
  request.scan = true;
  request.scan_after = after;
  request.scan_max = count_max;
  request.linearizable = consistency == kv::Consistency::linearizable;
  hand_in(n,
          [this, &n, name, prefix, after, count_max, consistency, max_wait, at]() -> engine::Input {
            const Instant ends = begin_wait(n, name, max_wait);
            engine::Scan scan{SharedBytes(prefix), SharedBytes(after), count_max,
                              std::size_t{1} << 20, at};
            return engine::ReadsRequested{{{name, consistency, std::move(scan), ends}}};
          });
  return name;
}

RequestKey World::view(NodeId id, const engine::View& what, Duration max_wait) {
  Node& n = node(id);
  invariant(n.replica.has_value(), "requests go to a node that runs");
  Request& request = open_request(n);
  const RequestKey name = request.key;
  request.view = what;
  request.linearizable = !what.revision;
  hand_in(n, [this, &n, name, what, max_wait]() -> engine::Input {
    const Instant ends = begin_wait(n, name, max_wait);
    return engine::ReadsRequested{{{name, kv::Consistency::linearizable, what, ends}}};
  });
  return name;
}

RequestKey World::poll(NodeId id, engine::Poll what, Duration wait, Duration max_wait) {
  Node& n = node(id);
  invariant(n.replica.has_value(), "requests go to a node that runs");
  Request& request = open_request(n);
  const RequestKey name = request.key;
  request.poll = what.query;
  request.is_turn = what.is_turn;
  request.newest = Revision(history().model().revision());
  hand_in(n, [this, &n, name, what = std::move(what), wait, max_wait]() mutable -> engine::Input {
    what.waits_until = local_now(n) + wait;
    return engine::ReadsRequested{
        {{name, kv::Consistency::linearizable, what, begin_wait(n, name, max_wait)}}};
  });
  return name;
}

void World::lease_confirmed(LeaseId lease, Instant sent, Duration ttl) {
  coordination_.confirmed(lease, sent, ttl);
  report_violation(node(NodeId(1)), coordination_.violation());
}

RequestKey World::prove(NodeId id, const engine::Prove& what, Duration max_wait) {
  Node& n = node(id);
  invariant(n.replica.has_value(), "requests go to a node that runs");
  Request& request = open_request(n);
  const RequestKey name = request.key;
  request.proof = what;
  request.floor = history().height();
  hand_in(n, [this, &n, name, what, max_wait]() -> engine::Input {
    const Instant ends = begin_wait(n, name, max_wait);
    return engine::ReadsRequested{{{name, kv::Consistency::linearizable, what, ends}}};
  });
  return name;
}

RequestKey World::change_voters(NodeId id, std::vector<NodeId> voters, Duration max_wait) {
  Node& n = node(id);
  invariant(n.replica.has_value(), "requests go to a node that runs");
  Request& request = open_request(n);
  const RequestKey name = request.key;
  request.voters = true;
  hand_in(n, [this, &n, name, voters = std::move(voters), max_wait]() -> engine::Input {
    const Epoch epoch = n.replica->applied().membership().epoch();
    return engine::VotersWanted{name, epoch, voters, begin_wait(n, name, max_wait)};
  });
  return name;
}

RequestKey World::lead(NodeId id, NodeId wanted, Duration max_wait) {
  Node& n = node(id);
  invariant(n.replica.has_value(), "requests go to a node that runs");
  Request& request = open_request(n);
  const RequestKey name = request.key;
  request.leader = wanted;
  request.ballot = n.replica->promised();
  hand_in(n, [this, &n, name, wanted, max_wait]() -> engine::Input {
    return engine::LeadWanted{name, wanted, begin_wait(n, name, max_wait)};
  });
  return name;
}

void World::hand_over(NodeId id) {
  Node& n = node(id);
  if (n.replica && !n.paused) step(n, {engine::HandOver{}});
}

void World::answer(Node& n, engine::Reply reply) {
  auto taken = open_.extract(reply.request);
  if (taken.empty() || taken.mapped().node != n.id || taken.mapped().start != n.starts) {
    safety_.violated("reply", n.id,
                     "answers request " + std::to_string(reply.request.value()) +
                         " that is not open here: " + describe(reply));
    return;
  }
  const Answered answered{std::move(taken.mapped()), std::move(reply)};
  note({.kind = Event::Kind::reply, .node = n.id, .id = answered.request.key.value()}, [&] {
    return name(n.id) + " answers #" + std::to_string(answered.request.key.value()) + ": " +
           (answered.request.proof ? describe_proof(answered.reply) : describe(answered.reply));
  });
  if (n.forged) {
    check_forged_reply(n, answered);
  } else {
    check_reply(answered);
  }
  if (listeners_.answered) listeners_.answered(answered);
}

void World::check_reply(const Answered& answered) {
  const Request& request = answered.request;
  const engine::Reply& reply = answered.reply;
  const auto* result = std::get_if<kv::CommandResult>(&reply.what);
  const auto* page = std::get_if<kv::ScanPage>(&reply.what);
  if (!request.is_modelled) return;
  if (request.voters) {
    if (result != nullptr && result->code == ErrorCode::ok) check_change_is_safe(request.node);
    return;
  }
  if (request.leader != kNobody) {
    const bool is_claimed = result != nullptr && result->code == ErrorCode::ok;
    if (is_claimed && node(request.leader).led_with < request.ballot) {
      safety_.violated("lead", request.node, "says that a node leads which has not won");
    }
    return;
  }
  if (request.session) {
    if (result == nullptr) {
      safety_.violated("reply", request.node, "answers a command with a page");
    } else {
      check_result(request, *result);
    }
    return;
  }
  if (request.poll) {
    if (!request.is_turn) safety_.poll_answered(request.node, *request.poll, request.newest, reply);
  } else if (request.proof) {
    report_violation(node(request.node),
                     checkpoints_.proves(*request.proof, request.floor, reply, history()));
  } else if (result != nullptr && request.view) {
    safety_.view_answered(request.node, *request.view, *result);
  } else if (page != nullptr && request.scan) {
    safety_.scan_answered(request.node, request.read_key, request.scan_after, request.scan_max,
                          reply.height, *page);
  } else if (result != nullptr && !request.scan) {
    safety_.read_answered(request.node, request.read_key, reply.height, *result);
  } else if (result == nullptr || result->code == ErrorCode::ok) {
    safety_.violated("reply", request.node, "answers a scan without a page, or a lookup with one");
  }
}

void World::check_result(const Request& request, kv::CommandResult result) {
  if (request.is_take && result.code == ErrorCode::ok) {
    const std::string_view value = result.value.view();
    const auto taken = kv::Take::Taken::of(value);
    const std::string wrong = compare_taken(history().messages(), taken);
    if (!wrong.empty()) safety_.violated("delivery", request.node, wrong);
    result.value = SharedBytes::copy_of(value.substr(0, value.size() - taken.page.size()));
  }
  safety_.result_given(request.node, *request.session, request.sequence, result);
}

// The operator may now destroy the nodes that vote no more.
void World::check_change_is_safe(NodeId answered) {
  const paxos::Membership& membership = replica(answered).membership();
  const auto ignorant = std::count_if(
      membership.voters().begin(), membership.voters().end(), [&](const paxos::Member& voter) {
        // One that repairs may have known it before its disk was damaged.
        return running(voter.node) && !status(voter.node).repairing &&
               replica(voter.node).membership().epoch() < membership.epoch();
      });
  if (membership.voters().size() - static_cast<std::size_t>(ignorant) >= membership.quorum_size()) {
    return;
  }
  safety_.violated("members", answered, "says that a change is done, which too few voters know");
}

// No peer can have confirmed a forged history. Reads are excused only until the node has heard of
// another one.
void World::check_forged_reply(const Node& n, const Answered& answered) {
  const auto* result = std::get_if<kv::CommandResult>(&answered.reply.what);
  const bool served =
      result == nullptr || result->code == ErrorCode::ok || result->code == ErrorCode::not_found;
  if (answered.request.session || answered.request.voters || !served) return;
  const auto peers = n.replica->status(local_now(n)).peers;
  for (const engine::PeerStatus& peer : peers) {
    if (!peer.conflicting) continue;
    safety_.violated("read", n.id,
                     "serves a read though node " + name(peer.node) +
                         " has another history and no peer confirms its own");
    return;
  }
}

void World::check_overdue(Duration slack) {
  if (now_ <= first_deadline_) return;
  first_deadline_ = Instant::never();
  for (const auto& [key, request] : open_) {
    first_deadline_ = std::min(first_deadline_, request.deadline);
    const Node& n = node(request.node);
    if (n.paused || now_ <= std::max(request.deadline, n.resumed_at) + slack) continue;
    safety_.violated("reply", request.node,
                     "has not answered request " + std::to_string(key.value()) +
                         " though its deadline has passed");
  }
}

}  // namespace paxledger::sim
