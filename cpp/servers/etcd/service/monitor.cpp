#include "servers/etcd/service/monitor.hpp"

#include <algorithm>
#include <sstream>
#include <vector>

#include "client/transport/background.hpp"
#include "client/transport/dispatch/distance.hpp"
#include "client/transport/node_status.hpp"
#include "core/ledger/block.hpp"
#include "servers/etcd/auth/registration.hpp"

namespace paxledger::etcd {
namespace {

// A ballot is "epoch.round.node". Rounds restart in each epoch, and a term must never fall.
std::uint64_t term_of(const std::string& ballot) {
  std::uint64_t epoch = 0;
  std::uint64_t round = 0;
  char dot = 0;
  std::istringstream(ballot) >> epoch >> dot >> round;
  return ((std::max<std::uint64_t>(epoch, 1) - 1) << 32) + round;
}

// Whether the cluster refuses writes for lack of room. Full disks of a minority do not count.
bool is_full(const client::NodeStatus& status) {
  const auto is_full_voter = [&status](const client::NodeBasics& node) {
    return node.has_full_disk() && status.has_voter(node.node);
  };
  const auto full =
      std::ranges::count_if(status.peers, is_full_voter) + (is_full_voter(status) ? 1 : 0);
  const auto holds_writes_back = [&status](const client::PeerView& peer) {
    return peer.disk_at_reserve && peer.is_heard() && status.has_voter(peer.node);
  };
  if (status.disk_at_reserve && status.has_voter(status.node)) return true;
  if (std::ranges::any_of(status.peers, holds_writes_back)) return true;
  return status.data_full || (full > 0 && 2 * full >= std::ssize(status.voters));
}

}  // namespace

Monitor::Monitor(Backend& backend, std::function<void(const Error&)> on_failure)
    : backend_(&backend), on_failure_(std::move(on_failure)) {
  backend.loop().post([this] {
    run();
    survey();
    if (backend_->has_keys()) register_front(*backend_);
  });
}

Async<bool> Monitor::ask(std::optional<std::size_t> endpoint) {
  const auto asked_at = client::Clock::now();
  const client::Outcome outcome = co_await backend_->status(endpoint);
  const auto status = client::NodeStatus::parse(outcome.value.view());
  if (endpoint) note_distance(*endpoint, status, asked_at);
  if (!outcome.ok() || !status.is_parsed) co_return false;
  facts_ = {std::max(facts_.height, status.height),
            static_cast<std::int64_t>(status.data_bytes),
            static_cast<std::int64_t>(status.data_bytes_max),
            is_full(status),
            status.has_leader(),
            status.keys,
            status.leader};
  std::uint64_t& term = backend_->identity.raft_term;
  term = std::max(term, term_of(status.ballot));
  backend_->identity.cluster_id = ledger::cluster_id(status.cluster).value();
  if (!status.is_ready_leader()) co_return false;
  if (std::exchange(last_leader_, status.node) != status.node) ++leader_changes_;
  co_return true;
}

Async<bool> Monitor::find_leader() {
  for (std::size_t asked = 0; asked < backend_->endpoints(); ++asked) {
    const bool leads = co_await ask(leader_);
    if (leads) {
      backend_->prefer(best_endpoint());
      co_return true;
    }
    leader_ = (leader_ + 1) % backend_->endpoints();
  }
  co_return false;
}

void Monitor::note_distance(std::size_t endpoint, const client::NodeStatus& status,
                            client::Clock::time_point asked_at) {
  if (!status.is_parsed || !status.is_ready() || !status.has_leader()) {
    distances_.erase(endpoint);
    return;
  }
  Duration& distance = distances_.try_emplace(endpoint, Duration::max()).first->second;
  distance = std::min<Duration>(distance, client::Clock::now() - asked_at);
}

std::size_t Monitor::best_endpoint() const {
  const auto leader = distances_.find(leader_);
  if (leader == distances_.end()) return leader_;
  const auto nearest =
      std::ranges::min_element(distances_, {}, [](const auto& entry) { return entry.second; });
  return client::is_no_further(leader->second, nearest->second) ? leader_ : nearest->first;
}

Detached Monitor::survey() {
  const Duration pause = std::chrono::seconds(1);
  // The first node of the order is asked first, so the front does not leave it for a far leader.
  for (std::size_t next = backend_->first_endpoint();; next = (next + 1) % backend_->endpoints()) {
    const auto asked_at = client::Clock::now();
    const client::Outcome outcome = co_await backend_->status(next);
    const auto status = client::NodeStatus::parse(outcome.value.view());
    note_distance(next, status, asked_at);
    if (outcome.ok() && status.log_sync) {
      syncs_[status.node] = {status.log_sync->buckets, status.counters.log_syncs,
                             status.log_sync->seconds};
    }
    co_await pause_for(backend_->loop(), pause);
  }
}

Detached Monitor::run() {
  for (;;) {
    const auto begun = co_await backend_->begin();
    serves_ = begun || begun.error().code == ErrorCode::overloaded;
    has_leader_ = serves_ || !client::is_retryable(begun.error().code);
    if (!begun) on_failure_(begun.error());
    if (begun) co_await find_leader();
    const Duration pause = std::chrono::milliseconds(has_leader_ ? 1000 : 100);
    co_await pause_for(backend_->loop(), pause);
  }
}

}  // namespace paxledger::etcd
