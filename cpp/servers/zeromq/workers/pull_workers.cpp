#include "servers/zeromq/workers/pull_workers.hpp"

#include "servers/zeromq/workers/pull_worker.hpp"

namespace paxledger::zeromq {
namespace {

// A group gives out at most 50,000 messages at a time. `resend` may keep this many of them held.
constexpr std::uint64_t kHeldForResendMax = 40'000;

}  // namespace

PullWorkers::PullWorkers(const EntryParts& parts)
    : parts_(parts), pool_(parts.services, parts.tally, parts.settings, 0) {}

std::unique_ptr<Role> PullWorkers::make_role(Connection& connection) {
  if ((pool_.size() + 1) * parts_.settings.resend > kHeldForResendMax) {
    connection.refuse(PeerRefusal::too_many_connections,
                      "the PULL sockets times `resend` may be at most 40000; lower `resend`");
    return nullptr;
  }
  return std::make_unique<PullWorker>(connection, pool_, parts_.settings.resend);
}

void PullWorkers::add_to(EntryReport& report) const {
  const std::string problem = pool_.problem();
  if (!problem.empty()) report.warnings.push_back("its workers get no messages: " + problem);
}

}  // namespace paxledger::zeromq
