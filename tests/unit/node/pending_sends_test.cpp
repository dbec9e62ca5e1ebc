#include "servers/node/peers/pending_sends.hpp"

#include <gtest/gtest.h>

namespace paxledger::node {
namespace {

paxos::Envelope accepted(std::uint64_t slot) {
  paxos::Accepted message;
  message.slot = Slot(slot);
  return {NodeId(1), message};
}

std::vector<std::uint64_t> slots_of(const std::vector<paxos::Envelope>& envelopes) {
  std::vector<std::uint64_t> slots;
  for (const auto& each : envelopes) {
    slots.push_back(std::get<paxos::Accepted>(each.message).slot.value());
  }
  return slots;
}

TEST(PendingSends, LeaveOnceAndOnlyAfterTheirTicketIsDurable) {
  PendingSends sends;
  sends.add(Ticket(3), {accepted(11)});
  sends.add(Ticket(5), {accepted(12), accepted(13)});
  sends.add(Ticket(9), {accepted(14)});
  EXPECT_TRUE(sends.release(Ticket(2)).empty());
  EXPECT_EQ(slots_of(sends.release(Ticket(7))), (std::vector<std::uint64_t>{11, 12, 13}));
  EXPECT_TRUE(sends.release(Ticket(7)).empty());
  EXPECT_EQ(sends.tickets(), 1u);
}

}  // namespace
}  // namespace paxledger::node
