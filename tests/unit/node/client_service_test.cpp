#include "servers/node/service/client_service.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <utility>

namespace paxledger::node {
namespace {

class ServiceOfClients : public testing::Test, public ReplySink {
 public:
  void reply(net::ConnectionId /*connection*/, wire::ClientReply reply) override {
    const auto& value = std::get<wire::ValueReply>(reply);
    EXPECT_TRUE(codes.emplace(value.id, value.code).second) << "a second reply";
  }
  [[nodiscard]] bool wants_more(net::ConnectionId /*connection*/) const override { return reads; }

 protected:
  using Phase = ClientService::Phase;

  bool take(wire::ClientRequest request, Phase phase = Phase::serving) {
    return service.take(net::ConnectionId(1), {}, request, {.phase = phase});
  }

  std::map<std::uint64_t, ErrorCode> codes;
  bool reads = true;
  config::Configuration configuration{.nodes = {{NodeId(1)}}, .service = {.client_outstanding = 2}};
  engine::Replica replica{paxos::Membership::of(1),
                          {.self = NodeId(1)},
                          engine::Recovered(ClusterId(1)),
                          Seed{1},
                          Instant()};
  Counters counters;
  ClientService service{configuration, replica, counters, *this};
};

TEST_F(ServiceOfClients, AnswersEachRequestOnce) {
  take(wire::ExecuteRequest{1});
  take(wire::GetRequest{.id = 2, .key = SharedBytes("k")});
  take(wire::ExecuteRequest{3});
  const auto commands = service.take_commands();
  ASSERT_EQ(commands.size(), 1U);
  service.fail_all(ErrorCode::timeout, ErrorCode::repairing, "it repairs");
  service.answer({commands.front().request, kv::CommandResult()});
  EXPECT_TRUE(service.take_reads(Instant()).empty());
  EXPECT_EQ(codes,
            (decltype(codes){
                {1, ErrorCode::timeout}, {2, ErrorCode::repairing}, {3, ErrorCode::overloaded}}));
}

TEST_F(ServiceOfClients, LeavesToTheNodeOnlyWhatItAdmits) {
  EXPECT_TRUE(take(wire::AdminRequest{.id = 1, .action = "status"}, Phase::reopening));
  EXPECT_FALSE(take(wire::ChainRequest{2}, Phase::reopening));
  EXPECT_FALSE(take(wire::ChainRequest{3}, Phase::stopping));
  reads = false;
  EXPECT_FALSE(take(wire::ChainRequest{4}));
  EXPECT_EQ(codes, (decltype(codes){{2, ErrorCode::repairing},
                                    {3, ErrorCode::shutting_down},
                                    {4, ErrorCode::overloaded}}));
}

TEST_F(ServiceOfClients, EndsLongWaitsTogetherAndShortOnesOnTime) {
  const auto end_ms = [this](std::uint32_t wait_ms) {
    take(wire::WatchRequest{.id = wait_ms, .budget_ms = 60'000, .wait_ms = wait_ms});
    const auto reads = service.take_reads(Instant());
    const Instant end = std::get<engine::Poll>(reads.at(0).what).waits_until;
    return end.since_origin() / std::chrono::milliseconds(1);
  };
  EXPECT_EQ(end_ms(20'010), 20'000);
  EXPECT_EQ(end_ms(20'090), 20'000);
  EXPECT_EQ(end_ms(190), 190);
}

}  // namespace
}  // namespace paxledger::node
