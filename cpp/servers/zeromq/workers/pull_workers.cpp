#include "servers/zeromq/workers/pull_workers.hpp"

#include "servers/zeromq/workers/pull_pool.hpp"

namespace paxledger::zeromq {

PullWorkers::PullWorkers(const EntryParts& parts)
    : parts_(parts), pool_(std::make_unique<PullPool>(parts)) {}

PullWorkers::~PullWorkers() = default;

void PullWorkers::start() {
  pool_->start();
}

std::unique_ptr<Role> PullWorkers::make_role(Connection& connection) {
  return std::make_unique<PullWorker>(connection, parts_, *pool_);
}

void PullWorkers::tick() {
  pool_->tick();
}

void PullWorkers::add_to(EntryReport& report) const {
  pool_->add_to(report);
}

void PullWorkers::close() {
  pool_->close();
}

}  // namespace paxledger::zeromq
