#include "servers/zeromq/requests/requests.hpp"

#include "servers/zeromq/requests/requester.hpp"

namespace paxledger::zeromq {

Requests::Requests(const EntryParts& parts, Publisher& publisher)
    : parts_(parts), callers_{parts, publisher}, routing_ids_(parts), workers_(parts) {
  const config::ZeromqEntry& entry = parts.settings;
  if (!entry.group.empty()) {
    callers_.replies = std::make_shared<client::Replies>(
        parts.services.client, entry.topic, entry.group, client::Replies::Large::manifest);
  }
  if (entry.serves_workers) parts.services.worker_topics.insert(entry.topic);
}

Requests::~Requests() {
  auto& topics = parts_.services.worker_topics;
  if (parts_.settings.serves_workers) topics.erase(topics.find(parts_.settings.topic));
}

std::unique_ptr<Role> Requests::make_requester(Connection& connection) {
  return std::make_unique<Requester>(connection, callers_, routing_ids_);
}

std::unique_ptr<Role> Requests::make_worker(Connection& connection) {
  return std::make_unique<RequestWorker>(connection, workers_);
}

void Requests::tick() {
  routing_ids_.tick();
  workers_.writer.tick();
  workers_.pool.tick();
  workers_.pool.fill();  // Stored replies, and the end of a trial, give workers room.
}

void Requests::add_to(EntryReport& report) const {
  if (const std::string problem = workers_.pool.problem(); !problem.empty())
    report.warnings.push_back("its workers get no messages: " + problem);
  if (const std::string& problem = workers_.writer.problem(); !problem.empty())
    report.warnings.push_back("the replies of its workers wait for the cluster: " + problem);
}

}  // namespace paxledger::zeromq
