#include "servers/mirror/service.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <thread>

#include "base/os/wall_clock.hpp"
#include "servers/mirror/comparison.hpp"
#include "servers/mirror/source.hpp"

namespace paxledger::mirror {
namespace {

constexpr Duration kPauseMin = std::chrono::milliseconds(100);
constexpr Duration kLookInterval = std::chrono::seconds(1);

class Service {
 public:
  Service(const config::MirrorSettings& settings, client::Client& ledger, const Log& log,
          std::stop_token stop)
      : settings_(settings), ledger_(ledger), log_(log), stop_(std::move(stop)) {}

  Result<void> run(std::uint32_t name) {
    auto mirror = await_cluster();
    if (!mirror) return {};
    std::optional<std::uint64_t> cluster_id;
    if (mirror->mark) cluster_id = mirror->mark->cluster_id;
    etcd::Client etcd(settings_.etcd, cluster_id, stop_);
    Replicator replicator(etcd, ledger_, settings_, name, log_);
    const std::jthread comparer(
        [&](const std::stop_token& stop) { compare_regularly(replicator, stop); });

    for (; mirror && !mirror->is_promoted(); mirror = await_cluster()) {
      if (replicator.is_redundant(*mirror)) {
        log_once("another process follows etcd; standing by");
        pause(kLookInterval, stop_);
        continue;
      }
      const auto began = SteadyClock::now();
      const Error error = replicator.follow(Replicator::Until::failure).error();
      if (error.code == ErrorCode::unverified) return error;
      mirror = await_cluster();
      if (!mirror || mirror->is_promoted()) break;
      if (!mirror->mark) return error;
      back_off(error, SteadyClock::now() - began);
    }
    if (mirror) log_("the mirror was promoted, so there is nothing to follow");
    return {};
  }

 private:
  void log_once(const std::string& line) {
    if (std::exchange(last_line_, line) != line) log_(line);
  }

  // Returns nothing after a stop.
  std::optional<client::MirrorView> await_cluster() {
    while (!stop_.stop_requested()) {
      auto mirror = client::read_mirror(ledger_);
      if (mirror) return std::move(*mirror);
      log_once("waiting for the cluster: " + mirror.error().message);
      pause(kLookInterval, stop_);
    }
    return std::nullopt;
  }

  // A new connection costs etcd little. Any other attempt may have listed all its keys in vain.
  void back_off(const Error& error, Duration attempt_took) {
    const bool was_cheap = error.reason == Reason::cannot_connect ||
                           error.code == ErrorCode::configuration ||
                           error.code == ErrorCode::compare_failed;
    Duration longest = was_cheap ? kLookInterval : std::chrono::minutes(1);
    // At the reserve, an attempt ends before it asks etcd.
    if (error.code == ErrorCode::unauthorized || error.code == ErrorCode::disk_full) {
      longest = 5 * kLookInterval;
    }
    if (attempt_took > std::chrono::minutes(10)) {
      pause_ = kPauseMin;
      last_line_.clear();
    }
    log_once(error.message);
    pause(std::min(pause_, longest), stop_);
    pause_ = std::min(2 * pause_, longest);
  }

  [[nodiscard]] bool is_comparison_due(const kv::MirrorState& mirror) const {
    if (mirror.gaps.has_open() || mirror.progress.lag(os::wall_now()) > std::chrono::seconds(10)) {
      return false;
    }
    if (lacks_comparison(mirror)) return true;
    const auto interval = settings_.verify_interval / std::chrono::microseconds(1);
    return os::wall_now().microseconds() >=
           mirror.comparison->time.microseconds() + static_cast<std::uint64_t>(interval);
  }

  void compare_regularly(const Replicator& replicator, const std::stop_token& stop) {
    for (Duration wait = kPauseMin; pause(wait, stop);) {
      const Duration last_wait = std::exchange(wait, kLookInterval);
      const auto mirror = client::read_mirror(ledger_);
      if (!mirror || !mirror->mark || !mirror->progress.problem.empty()) continue;
      if (replicator.is_redundant(*mirror) || !is_comparison_due(*mirror)) continue;
      etcd::Client etcd(settings_.etcd, mirror->mark->cluster_id, stop);
      const auto result = compare_all(etcd, ledger_, settings_.reserve);
      if (result) {
        log_(fmt::format("compared {} keys at revision {}: {} differ", result->keys,
                         result->revision.value(), result->differences));
      } else {
        log_("cannot compare all keys: " + result.error().message);
        wait = std::min(4 * last_wait, settings_.verify_interval);
      }
    }
  }

  const config::MirrorSettings& settings_;
  client::Client& ledger_;
  const Log& log_;
  std::stop_token stop_;
  Duration pause_ = kPauseMin;
  std::string last_line_;
};

}  // namespace

Result<void> serve(const config::MirrorSettings& settings, client::Client& ledger,
                   std::uint32_t name, const Log& log, const std::stop_token& stop) {
  return Service(settings, ledger, log, stop).run(name);
}

}  // namespace paxledger::mirror
