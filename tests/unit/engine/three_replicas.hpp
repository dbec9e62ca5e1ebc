// A whole cluster for the tests of what a leader admits.
#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <string>

#include "core/engine/replica.hpp"
#include "core/ledger/signed_note.hpp"
#include "unit/engine/engine_fixture.hpp"

namespace paxledger::engine {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): only tests include
                                       // it

// Three replicas with instant disks and links. Time passes only in pass().
class ThreeReplicas : public testing::Test {
 protected:
  // Each node gets one of the data limits, and one of the budgets for messages.
  void start(const std::vector<std::uint64_t>& limits,
             const std::vector<std::uint64_t>& budgets = {0, 0, 0}) {
    const paxos::Membership voters({NodeId(1), NodeId(2), NodeId(3)});
    for (std::uint32_t id = 1; id <= 3; ++id) {
      Settings settings{.self = NodeId(id), .cluster = kCluster};
      settings.limits.data_bytes_max = limits[id - 1];
      settings.limits.message_bytes_max = budgets[id - 1];
      settings.program_version = kv::kVersionMax;
      settings.timing.batch_wait_max = {};
      replicas_.try_emplace(NodeId(id), voters, settings, Recovered(kCluster), Seed{id}, now_);
    }
    pass(2s);
    session_ = kv::decode_session_id(result(submit(leader(), {open_session()})).value.view());
  }

  void step(NodeId node, Input input) {
    Output out;
    Replica& replica = replicas_.at(node);
    replica.step(std::move(input), now_, out);
    replica.check_invariants();
    most_replies_ = std::max(most_replies_, out.replies.size());
    for (Reply& reply : out.replies) replies_.emplace(reply.request.value(), std::move(reply));
    for (const auto* sent : {&out.send_now, &out.persist.send_after}) {
      for (const auto& [to, message] : *sent) {
        if (to != cut_off_ && node != cut_off_) inputs_.emplace_back(to, Received{node, message});
      }
    }
    if (!out.persist.empty()) inputs_.emplace_back(node, Persisted{out.persist.ticket, {}});
    if (out.raise_directory) inputs_.emplace_back(node, DirectoryRaised{*out.raise_directory});
    if (out.hash) {
      ledger::Checkpoint checkpoint = out.hash->record.checkpoint;
      checkpoint.state = out.hash->tree.digest();
      inputs_.emplace_back(node, StateHashed{checkpoint, ledger::sign(checkpoint, node, {})});
    }
  }
  void deliver() {
    for (; !inputs_.empty(); inputs_.pop_front()) {
      step(inputs_.front().first, std::move(inputs_.front().second));
    }
  }
  void pass(Duration time) {
    for (const Instant end = now_ + time; now_ < end; now_ = now_ + 1ms) {
      deliver();
      for (const auto& [node, replica] : replicas_) {
        if (replica.next_deadline() <= now_) step(node, TimerFired{});
      }
    }
  }

  [[nodiscard]] Status status(NodeId node) const { return replicas_.at(node).status(now_); }
  [[nodiscard]] NodeId leader() const {
    return status(cut_off_ == NodeId(1) ? NodeId(2) : NodeId(1)).leader;
  }
  [[nodiscard]] NodeId follower() const { return NodeId(leader().value() % 3 + 1); }

  SharedBytes command(kv::CommandKind kind, std::string_view key, std::size_t value_bytes = 0) {
    sequence_ = sequence_.next();
    const Sequence acknowledged(sequence_.value() -
                                std::min<std::uint64_t>(sequence_.value(), 4000));
    const std::string value(value_bytes, 'v');
    return SharedBytes(kv::encode_layout({kind, session_, sequence_, acknowledged, 0, key, value}));
  }
  // Returns the last request.
  std::uint64_t submit(NodeId node, const std::vector<SharedBytes>& commands,
                       Duration timeout = 5s) {
    CommandsReceived input;
    for (const SharedBytes& each : commands) {
      input.commands.push_back({RequestKey(++requests_), each, now_ + timeout});
    }
    step(node, std::move(input));
    return requests_;
  }
  const Reply& reply(std::uint64_t request) {
    for (int ms = 0; ms < 6000 && !replies_.contains(request); ++ms) pass(1ms);
    return replies_.at(request);
  }
  kv::CommandResult result(std::uint64_t request) {
    return std::get<kv::CommandResult>(reply(request).what);
  }
  ErrorCode run(kv::CommandKind kind, std::string_view key, std::size_t value_bytes = 0) {
    return result(submit(leader(), {command(kind, key, value_bytes)})).code;
  }

  Instant now_{5s};
  std::map<NodeId, Replica> replicas_;
  std::deque<std::pair<NodeId, Input>> inputs_;
  std::map<std::uint64_t, Reply> replies_;
  std::size_t most_replies_ = 0;  // of one step
  NodeId cut_off_;
  SessionId session_;
  Sequence sequence_;
  std::uint64_t requests_ = 0;
};

}  // namespace paxledger::engine
