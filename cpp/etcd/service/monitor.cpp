#include "etcd/service/monitor.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <sstream>
#include <vector>

#include "client/transport/background.hpp"
#include "etcd/auth/registration.hpp"
#include "json/text.hpp"
#include "ledger/block.hpp"

namespace paxledger::etcd {
namespace {

// A ballot is "epoch.round.node". Rounds begin anew in each epoch, and a term must never fall.
std::uint64_t term_of(const std::string& ballot) {
  std::uint64_t epoch = 0;
  std::uint64_t round = 0;
  char dot = 0;
  std::istringstream(ballot) >> epoch >> dot >> round;
  return ((std::max<std::uint64_t>(epoch, 1) - 1) << 32) + round;
}

// Whether the cluster refuses writes for lack of room. Full disks of a minority do not count.
bool is_full(const nlohmann::json& status) {
  const auto voters = status.value("voters", std::vector<std::uint32_t>());
  const auto is_full_voter = [&voters](const nlohmann::json& node) {
    return node.value("disk_full", false) && std::ranges::count(voters, node.value("node", 0U)) > 0;
  };
  const auto peers = status.value("peers", nlohmann::json::array());
  const auto full = std::ranges::count_if(peers, is_full_voter) + (is_full_voter(status) ? 1 : 0);
  return status.value("data_full", false) || (full > 0 && 2 * full >= std::ssize(voters));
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
  const client::Outcome outcome = co_await backend_->status(endpoint);
  const auto status = json::parse<nlohmann::json>(outcome.value.view());
  if (!outcome.ok() || !status.is_object()) co_return false;
  facts_ = {std::max(facts_.height, status.value("height", std::uint64_t{0})),
            status.value("data_bytes", std::int64_t{0}),
            status.value("data_bytes_max", std::int64_t{0}),
            is_full(status),
            status.value("leader", 0U) != 0,
            status.value("keys", std::uint64_t{0})};
  std::uint64_t& term = backend_->identity.raft_term;
  term = std::max(term, term_of(status.value("ballot", "")));
  backend_->identity.cluster_id = ledger::cluster_id(status.value("cluster", "")).value();
  if (status.value("role", "") != "leader" || !status.value("ready", false)) co_return false;
  const std::uint32_t node = status.value("node", 0U);
  if (std::exchange(last_leader_, node) != node) ++leader_changes_;
  co_return true;
}

Async<bool> Monitor::find_leader() {
  for (std::size_t asked = 0; asked < backend_->endpoints(); ++asked) {
    const bool leads = co_await ask(leader_);
    if (leads) {
      backend_->prefer(leader_);
      co_return true;
    }
    leader_ = (leader_ + 1) % backend_->endpoints();
  }
  co_return false;
}

Detached Monitor::survey() {
  const Duration pause = std::chrono::seconds(1);
  for (std::size_t next = 0;; next = (next + 1) % backend_->endpoints()) {
    const client::Outcome outcome = co_await backend_->status(next);
    const auto status = json::parse<nlohmann::json>(outcome.value.view());
    if (outcome.ok() && status.contains("log_sync")) {
      Histogram& syncs = syncs_[status.value("node", 0U)];
      status.at("log_sync").at("buckets").get_to(syncs.buckets);
      status.at("log_sync").at("seconds").get_to(syncs.seconds);
      status.at("counters").at("log_syncs").get_to(syncs.count);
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
