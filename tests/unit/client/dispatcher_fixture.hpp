// What tests of the dispatcher share.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/transport/dispatcher.hpp"
#include "network/wire/client/client_codec.hpp"

namespace paxledger::client {

// A dispatcher with endpoints A, B, C, a clock that the test moves, and a list of what ended.
class DispatcherTest : public testing::Test {
 protected:
  using milliseconds = std::chrono::milliseconds;

  struct Call {
    std::optional<wire::ValueReply> end;
    bool outcome_unknown = false;
  };
  struct Sent {
    std::uint64_t id = 0;
    std::string bytes;
    kv::Layout command;  // views into `bytes`
  };

  void SetUp() override { start({"tcp://a:1", "tcp://b:1", "tcp://c:1"}); }

  void start(std::vector<std::string> endpoints) {
    Options options;
    options.endpoints = std::move(endpoints);
    options.deadline = milliseconds(5000);
    options.attempt_timeout = milliseconds(500);
    dispatcher_.emplace(options, "", Seed{1});
  }

  std::shared_ptr<Call> put(const std::string& key, milliseconds deadline = milliseconds(5000),
                            std::size_t value_bytes = 1) {
    return submit(Write(kv::Put{key, std::string(value_bytes, 'v')}), deadline, std::nullopt);
  }
  std::shared_ptr<Call> get(const std::string& key,
                            std::optional<std::size_t> endpoint = std::nullopt,
                            milliseconds deadline = milliseconds(5000)) {
    wire::GetRequest body;
    body.key = SharedBytes::copy_of(key);
    return submit(std::move(body), deadline, endpoint);
  }
  std::shared_ptr<Call> submit(Body body, milliseconds deadline,
                               std::optional<std::size_t> endpoint) {
    auto call = std::make_shared<Call>();
    Request request;
    request.body = std::move(body);
    request.deadline = now_ + deadline;
    request.only_endpoint = endpoint;
    request.tie = tie_;
    request.stop = stop_.get_token();
    request.done = [call](Ended ended) {
      ASSERT_FALSE(call->end) << "a call ends once";
      call->end = std::get<wire::ValueReply>(std::move(ended.reply));
      call->outcome_unknown = ended.outcome_unknown;
    };
    dispatcher_->submit(std::move(request), now_);
    return call;
  }

  // The requests of the next packet to an endpoint.
  std::vector<wire::ClientRequest> packet(std::size_t endpoint) {
    wire::RequestWriter writer(wire::kAnyCluster);
    dispatcher_->fill_packet(endpoint, writer, now_);
    return wire::decode_requests(SharedBytes(writer.finish()), ClusterId(1))->requests;
  }
  // The commands of the next packet.
  std::vector<Sent> sent(std::size_t endpoint) {
    std::vector<Sent> commands;
    for (const auto& request : packet(endpoint)) {
      const auto& execute = std::get<wire::ExecuteRequest>(request);
      Sent one{execute.id, std::string(execute.command.view()), {}};
      commands.push_back(std::move(one));
      commands.back().command = *kv::read_layout(commands.back().bytes);
    }
    return commands;
  }
  std::vector<std::uint64_t> ids(std::size_t endpoint) {
    std::vector<std::uint64_t> found;
    for (const auto& request : packet(endpoint)) {
      found.push_back(wire::id_of(request));
    }
    return found;
  }

  // Of all packets that may leave now.
  std::vector<std::uint64_t> all_ids(std::size_t endpoint) {
    std::vector<std::uint64_t> found;
    while (dispatcher_->has_queued(endpoint)) {
      for (const std::uint64_t id : ids(endpoint)) found.push_back(id);
    }
    return found;
  }

  void reply(std::size_t endpoint, std::uint64_t id, ErrorCode code, std::string message = {}) {
    wire::ValueReply reply;
    reply.id = id;
    reply.code = code;
    reply.message = std::move(message);
    if (code != ErrorCode::ok) reply.leader = NodeId(2);
    dispatcher_->replied(endpoint, std::move(reply), now_);
  }
  void pass(milliseconds time) {
    for (milliseconds done{0}; done < time; done += milliseconds(10)) {
      now_ += milliseconds(10);
      dispatcher_->tick(now_);
    }
  }
  // From now on every node in `refusing` says that there is no quorum, and the others say nothing,
  // until the call ends or `time` has passed.
  void refuse(const Call& call, const std::vector<std::size_t>& refusing, milliseconds time) {
    for (milliseconds done{0}; done < time && !call.end; done += milliseconds(10)) {
      for (std::size_t endpoint = 0; endpoint < 3; ++endpoint) {
        const bool refuses =
            std::find(refusing.begin(), refusing.end(), endpoint) != refusing.end();
        for (const auto id : ids(endpoint)) {
          if (refuses) reply(endpoint, id, ErrorCode::no_quorum);
        }
      }
      pass(milliseconds(10));
    }
  }
  void open_session() {
    const auto opening = sent(0);
    ASSERT_EQ(opening.size(), 1u);
    ASSERT_EQ(opening[0].command.kind, kv::CommandKind::open_session);
    session_ = session_.next();
    wire::ValueReply reply;
    reply.id = opening[0].id;
    reply.value = kv::encode_session_id(session_);
    dispatcher_->replied(0, std::move(reply), now_);
  }

  Clock::time_point now_ = Clock::time_point(std::chrono::hours(1));
  std::optional<Dispatcher> dispatcher_;
  SessionId session_;
  std::shared_ptr<ClusterTie> tie_;  // of the next calls
  std::stop_source stop_;
};

}  // namespace paxledger::client
