// The parts of the dispatcher, each on its own. The tests of the dispatcher show them together.
#include <gtest/gtest.h>

#include <chrono>
#include <vector>

#include "client/transport/dispatch/cluster_check.hpp"
#include "client/transport/dispatch/leader_search.hpp"
#include "client/transport/dispatch/nearness_survey.hpp"
#include "client/transport/dispatch/reply_meaning.hpp"
#include "client/transport/dispatch/session_opener.hpp"
#include "client/transport/dispatch/watch_polls.hpp"

namespace paxledger::client {
namespace {

using namespace std::chrono_literals;

class DispatchParts : public testing::Test {
 protected:
  Request write() const {
    Request request;
    request.body = Write(kv::Put{"key", "value"});
    request.deadline = now_ + 5s;
    return request;
  }
  // Returns the id of the one request that a part has queued.
  static std::uint64_t take_unsent(auto& part) {
    wire::RequestWriter writer(wire::kAnyCluster);
    EXPECT_TRUE(part.add_unsent(writer));
    const auto packet = wire::decode_requests(SharedBytes(writer.finish()), ClusterId(1));
    return wire::id_of(packet->requests.at(0));
  }

  Options options_{.endpoints = {"tcp://a:1", "tcp://b:1", "tcp://c:1"}};
  Links links_{options_, false};
  RequestTable requests_;
  RequestIds ids_;
  Clock::time_point now_{1h};
};

TEST_F(DispatchParts, OnlyALinearizableReadRulesOutAnInstance) {
  const KnownCluster wanted{ClusterId(1), "old"};
  ClusterCheck check;
  check.heard_from(ClusterId(1));
  // The local read, and then the linearizable one, find no instance.
  for (int question = 0; question < 2; ++question) {
    ASSERT_TRUE(check.hold(7, wanted, now_));
    ASSERT_TRUE(check.hold(5, wanted, now_));
    const auto answer = check.take_answer({.id = take_unsent(check), .code = ErrorCode::not_found});
    EXPECT_EQ(answer.released, (ClusterCheck::Held{5, 7}));
    EXPECT_FALSE(answer.is_failure);
  }
  EXPECT_FALSE(check.hold(7, wanted, now_));
  EXPECT_FALSE(check.has_unsent());
}

TEST_F(DispatchParts, ACheckOfPollsThatTimesOutFailsOnlyIfNoBytesHaveCome) {
  for (const bool have_bytes_come : {false, true}) {
    WatchPolls polls(options_);
    Request poll;
    poll.body = wire::WatchRequest{};
    requests_.add(1, std::move(poll));
    polls.park(requests_.extract(1), now_);
    const Clock::time_point due = polls.next_tick();
    EXPECT_FALSE(polls.tick(2, due - 1ms));
    const std::optional<Request> check = polls.tick(2, due);
    ASSERT_TRUE(check);
    EXPECT_EQ(check->only_endpoint, 2u);
    EXPECT_LE(check->deadline, now_ + options_.watch_failover);
    EXPECT_FALSE(polls.tick(2, due + 1min)) << "one check at a time";

    if (have_bytes_come) polls.note_bytes();
    check->done({failure(ErrorCode::timeout, "")});
    EXPECT_EQ(polls.take_failure(), !have_bytes_come);
    EXPECT_FALSE(polls.take_failure());
  }
}

TEST_F(DispatchParts, ALaterWriteDoesNotPassOneThatWaitsForTheSession) {
  SessionOpener opener(options_, "", Host::real());
  EXPECT_FALSE(opener.admit(101, requests_.add(101, write()), now_));
  std::optional<Request> opening = opener.open(requests_, ids_, now_);
  ASSERT_TRUE(opening);
  EXPECT_FALSE(opener.open(requests_, ids_, now_)) << "one opening at a time";
  opening->first_sent = now_;
  opener.note_result(*opening, ErrorCode::ok);
  wire::ValueReply opened;
  opened.value = kv::encode_session_id(SessionId(9));
  EXPECT_FALSE(opener.end_opening({}, opened));

  EXPECT_FALSE(opener.admit(102, requests_.add(102, write()), now_));
  EXPECT_EQ(opener.release_next(requests_, now_), 101u);
  EXPECT_FALSE(opener.release_next(requests_, now_ + options_.session_ttl))
      << "it may have expired";
  EXPECT_EQ(opener.release_next(requests_, now_), 102u);
  EXPECT_EQ(std::get<Write>(requests_.at(102).body).sequence, Sequence(2));
}

TEST_F(DispatchParts, OnlyAFinalRefusalOfTheSessionEndsTheWritesThatWait) {
  SessionOpener opener(options_, "", Host::real());
  EXPECT_FALSE(opener.admit(101, requests_.add(101, write()), now_));
  ASSERT_TRUE(opener.open(requests_, ids_, now_));
  EXPECT_FALSE(opener.end_opening({}, failure(ErrorCode::no_quorum, "")));
  ASSERT_TRUE(opener.open(requests_, ids_, now_));
  const auto denial = opener.end_opening({}, failure(ErrorCode::unauthorized, "no such user"));
  ASSERT_TRUE(denial);
  EXPECT_EQ(denial->error.message, "no such user");
  EXPECT_EQ(denial->writes, std::deque<std::uint64_t>{101});
}

TEST_F(DispatchParts, AReplyToAnEarlierAttemptCausesNoFurtherOne) {
  using Kind = ReplyMeaning::Kind;
  struct Row {
    ErrorCode code;
    Kind from_newest;
    Kind from_earlier;
    std::uint32_t unanswered;
  };
  for (const Row& row : {Row{ErrorCode::ok, Kind::result, Kind::result, 2},
                         Row{ErrorCode::no_quorum, Kind::refusal, Kind::outdated, 1},
                         Row{ErrorCode::timeout, Kind::refusal, Kind::outdated, 2},
                         Row{ErrorCode::session_expired, Kind::expired_session, Kind::outdated, 1},
                         Row{ErrorCode::unauthorized, Kind::failure, Kind::failure, 1}}) {
    for (const std::size_t endpoint : {0u, 1u}) {
      Request request = write();
      request.phase = Phase::sent;
      request.endpoint = 1;
      request.attempts = request.unanswered = 2;
      wire::ValueReply reply = failure(row.code, "");
      EXPECT_EQ(interpret_reply(reply, request, endpoint, links_[endpoint]).kind,
                endpoint == 1 ? row.from_newest : row.from_earlier)
          << to_string(row.code);
      EXPECT_EQ(request.unanswered, row.unanswered) << to_string(row.code);
    }
  }
}

TEST_F(DispatchParts, TheLeaderMustBeNearAndOfTheSameClusterAndBeNamedByBothNodes) {
  const auto search_with = [](const DistanceSample& candidate, bool is_same_cluster) {
    LeaderSearch search;
    search.begin(0);
    SearchStep step = SearchStep::ask_present;
    while (step == SearchStep::ask_present) {
      EXPECT_EQ(search.take_present({NodeId(1), NodeId(2), 8ms}), SearchStep::ask_candidate);
      step = search.take_candidate(candidate, is_same_cluster);
    }
    return step;
  };
  EXPECT_EQ(search_with({NodeId(2), NodeId(2), 12ms}, true), SearchStep::move);
  EXPECT_EQ(search_with({NodeId(2), NodeId(2), 13ms}, true), SearchStep::give_up);
  EXPECT_EQ(search_with({NodeId(2), NodeId(2), 1ms}, false), SearchStep::give_up);
  EXPECT_EQ(search_with({NodeId(3), NodeId(3), 1ms}, true), SearchStep::next_candidate);
}

TEST_F(DispatchParts, ASurveyIsRepeatedOnlyIfItHasMissedANode) {
  for (const bool misses_one : {false, true}) {
    if (misses_one) links_[2].avoid(now_);
    Prng prng(Seed{1});
    NearnessSurvey survey;
    survey.plan_repeat(now_);
    survey.begin(0);
    EXPECT_EQ(survey.take_present({NodeId(1), NodeId(1), 50ms}), SearchStep::ask_present);
    int candidates = 0;
    for (; survey.next_candidate(links_, prng, now_); ++candidates) {
      while (survey.take_candidate({NodeId(2), NodeId(1), 50ms}, true) == SearchStep::ask_present) {
      }
    }
    EXPECT_EQ(candidates, misses_one ? 1 : 2);
    EXPECT_EQ(survey.due_at() != kNever, misses_one);
  }
}

}  // namespace
}  // namespace paxledger::client
