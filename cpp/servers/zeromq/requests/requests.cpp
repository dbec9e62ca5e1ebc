#include "servers/zeromq/requests/requests.hpp"

#include "servers/zeromq/requests/rep_worker.hpp"
#include "servers/zeromq/requests/requester.hpp"

namespace paxledger::zeromq {
namespace {

// A REP socket can fail on a request, as the command of `paxledger work` can.
constexpr std::uint32_t kRepAttemptsMax = 5;

}  // namespace

Requests::Requests(const EntryParts& parts, Publisher& publisher)
    : parts_(parts),
      publisher_(publisher),
      pool_(parts.services, parts.tally, parts.settings, kRepAttemptsMax) {
  const config::ZeromqEntry& entry = parts.settings;
  if (!entry.group.empty())
    replies_ = std::make_shared<client::Replies>(parts.services.client, entry.topic, entry.group);
}

std::unique_ptr<Role> Requests::make_requester(Connection& connection) {
  return std::make_unique<Requester>(connection, parts_.services, parts_.tally, publisher_,
                                     replies_);
}

std::unique_ptr<Role> Requests::make_worker(Connection& connection) {
  return std::make_unique<RepWorker>(connection, parts_.services, parts_.tally, pool_,
                                     parts_.settings.worker_timeout.value_or(Duration::max()));
}

void Requests::add_to(EntryReport& report) const {
  const std::string problem = pool_.problem();
  if (!problem.empty()) report.warnings.push_back("its workers get no messages: " + problem);
}

}  // namespace paxledger::zeromq
