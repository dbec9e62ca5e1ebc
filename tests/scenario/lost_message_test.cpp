// A lost message costs one resend, whatever traffic follows it.
//
// Each story is played once without loss, and then once for each of its messages, which is dropped.
// Writes and reads follow all the while. No request may take longer than it did without the loss,
// plus one resend interval and one tick of the retry timer.
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenario/play.hpp"
#include "sim/world/describe.hpp"

namespace paxledger::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kTrafficInterval = milliseconds(40);
constexpr Duration kTravel = milliseconds(10);  // of the messages that repair the loss
constexpr Duration kLossCost = Timing().resend_interval + Timing().heartbeat_interval / 2 + kTravel;
constexpr Duration kPatience = seconds(3);

// Node 1 leads, and one client writes and reads.
class Cast : public Serving {
 public:
  using Serving::Serving;

  RequestKey write(NodeId node) { return put(node, ++sequence_, "value"); }
  RequestKey read(NodeId node) {
    return world().read(node, "key", kv::Consistency::linearizable, seconds(10));
  }
  void write_slowly(int count) {
    for (; count > 0; --count) {
      ASSERT_TRUE(done(write(kOne)));
      run(milliseconds(10));
    }
  }

 private:
  std::uint64_t sequence_ = 0;
};

// A story has ended once its goal holds.
using Goal = std::function<bool()>;

struct Story {
  std::string name;
  std::function<void(Cast&)> prepare;
  std::function<Goal(Cast&)> begin;
  std::vector<NodeId> busy = {kOne, kTwo};  // the nodes that get the other traffic
  Options options = nodes(3);
};

struct Performance {
  std::vector<std::string> messages;  // that were sent until the story ended
  Duration length = kPatience;
  std::vector<Duration> latencies;  // of the other traffic; kPatience for a request that failed
};

Goal success_of(Cast& cast, RequestKey request) {
  return [&cast, request] { return cast.code_of(request) == ErrorCode::ok; };
}

// Plays the story without its message number `lost`, with other traffic for `traffic_time`.
Performance perform(const Story& story, std::optional<std::size_t> lost, Duration traffic_time) {
  Cast cast(story.options);
  cast.write_slowly(1);
  story.prepare(cast);
  const World& world = cast.world();
  const Instant begin = world.now();

  Performance result;
  std::uint64_t lost_id = 0;
  std::map<std::uint64_t, Instant> answered_at;
  cast.on_sent = [&](const InFlight& flight) {
    if (result.length < kPatience || !world.running(flight.to)) return;
    if (lost == result.messages.size()) lost_id = flight.id;
    result.messages.push_back(
        lost ? "" : name(flight.from) + "→" + name(flight.to) + " " + describe(flight.message));
  };
  cast.loses = [&](const InFlight& flight) { return flight.id == lost_id; };
  cast.on_event = [&](const Event& event) {
    if (event.kind == Event::Kind::reply) answered_at[event.id] = event.at;
  };

  const Goal goal = story.begin(cast);
  std::vector<std::pair<RequestKey, Instant>> traffic;
  const auto is_waiting = [&] { return result.length == kPatience || world.open_requests() > 0; };
  for (Instant next = begin;
       next < begin + kPatience && (next < begin + traffic_time || is_waiting());) {
    next = next + kTrafficInterval;
    if (result.length == kPatience && cast.reach(goal, next - world.now())) {
      result.length = world.now() - begin;
    }
    cast.run(next - world.now());
    if (next > begin + traffic_time) continue;
    const NodeId node = story.busy[traffic.size() / 2 % story.busy.size()];
    traffic.emplace_back(cast.write(node), next);
    traffic.emplace_back(cast.read(node), next);
  }
  for (const auto& [request, sent] : traffic) {
    const bool is_done = cast.code_of(request) == ErrorCode::ok;
    result.latencies.push_back(is_done ? answered_at.at(request.value()) - sent : kPatience);
  }
  cast.expect_no_violations();
  return result;
}

void nothing(Cast& /*cast*/) {}
void lose_node_three(Cast& cast) {
  cast.world().crash(kThree, nullptr);
}

// The story lasts for two more requests of the other traffic, so that their messages are lost too.
std::function<Goal(Cast&)> request_at(NodeId node, RequestKey (Cast::*ask)(NodeId)) {
  return [=](Cast& cast) -> Goal {
    const Instant end = cast.world().now() + 2 * kTrafficInterval;
    return [&cast, end, is_done = success_of(cast, (cast.*ask)(node))] {
      return is_done() && cast.world().now() > end;
    };
  };
}

Goal prove(Cast& cast) {
  return success_of(cast, cast.world().prove(kTwo, {.bytes_max = 1000}, seconds(10)));
}

void leave_behind(Cast& cast) {
  lose_node_three(cast);
  cast.write_slowly(24);
}

Goal catch_up(Cast& cast) {
  const Height height = cast.world().history().height();
  cast.world().restart(kThree);
  return [&cast, height] { return cast.world().replica(kThree).applied().height() >= height; };
}

Options small_answers() {
  Options options = nodes(3);
  options.limits.catch_up_bytes = 1000;
  return options;
}

Options pruning() {
  Options options = nodes(3);
  options.limits.checkpoint_bytes = 1000;
  options.disk = {.block_file_bytes = 1000, .snapshot_piece_bytes = 500, .history_bytes = 1};
  return options;
}

std::vector<Story> stories() {
  const std::vector<NodeId> followers{kTwo, kThree};
  return {
      {"WriteAtTheLeader", nothing, request_at(kOne, &Cast::write)},
      {"WriteAtAFollower", nothing, request_at(kThree, &Cast::write)},
      {"WriteAtTheLeaderOfABareMajority", lose_node_three, request_at(kOne, &Cast::write)},
      {"WriteAtAFollowerOfABareMajority", lose_node_three, request_at(kTwo, &Cast::write)},
      {"ReadAtTheLeader", lose_node_three, request_at(kOne, &Cast::read)},
      {"ReadAtAFollower", lose_node_three, request_at(kTwo, &Cast::read)},
      {"Checkpoint", lose_node_three, prove},
      {"ElectionAfterACrash", nothing,
       [](Cast& cast) {
         cast.world().crash(kOne, nullptr);
         return success_of(cast, cast.write(kTwo));
       },
       followers},
      {"ElectionAfterAKill", nothing,
       [](Cast& cast) {
         cast.world().kill(kOne, nullptr);
         for (const NodeId node : {kTwo, kThree}) cast.world().close_connection(node, kOne);
         return success_of(cast, cast.write(kTwo));
       },
       followers},
      {"CatchingUpByBlocks", leave_behind, catch_up, {kOne, kTwo}, small_answers()},
      {"CatchingUpByASnapshot",
       [](Cast& cast) {
         leave_behind(cast);
         cast.write_slowly(16);
         cast.run(seconds(1));
         ASSERT_GT(cast.world().disk(kOne).first_block(), Height(4));
       },
       catch_up,
       {kOne, kTwo},
       pruning()},
      {"ChangeOfVoters", nothing,
       [](Cast& cast) {
         return success_of(cast, cast.world().change_voters(kOne, {kOne, kTwo}, seconds(10)));
       }},
      {"RemovalOfTheLeader", nothing,
       [=](Cast& cast) {
         return success_of(cast, cast.world().change_voters(kOne, followers, seconds(10)));
       },
       followers},
      {"HandOver", nothing,
       [](Cast& cast) {
         cast.world().hand_over(kOne);
         return success_of(cast, cast.write(kTwo));
       },
       followers},
      {"ChosenLeader", lose_node_three,
       [](Cast& cast) { return success_of(cast, cast.world().lead(kOne, kTwo, seconds(10))); }},
  };
}

class EachLostMessage : public testing::TestWithParam<std::size_t> {};

TEST_P(EachLostMessage, CostsOneResend) {
  const Story story = stories()[GetParam()];
  const Duration traffic_time = perform(story, {}, {}).length + 2 * kLossCost;
  const Performance usual = perform(story, {}, traffic_time);
  ASSERT_LT(usual.length, seconds(2));
  ASSERT_GE(usual.messages.size(), 4u);
  for (const Duration latency : usual.latencies) ASSERT_LT(latency, seconds(2));

  for (std::size_t lost = 0; lost < usual.messages.size(); ++lost) {
    const Performance lossy = perform(story, lost, traffic_time);
    Duration cost = lossy.length - usual.length;
    for (std::size_t i = 0; i < usual.latencies.size(); ++i) {
      cost = std::max(cost, lossy.latencies.at(i) - usual.latencies[i]);
    }
    EXPECT_LE(cost / milliseconds(1), kLossCost / milliseconds(1))
        << "milliseconds for the loss of message " << lost << ": " << usual.messages[lost];
  }
}

INSTANTIATE_TEST_SUITE_P(Stories, EachLostMessage, testing::Range<std::size_t>(0, stories().size()),
                         [](const auto& each) { return stories()[each.param].name; });

}  // namespace
}  // namespace paxledger::sim
