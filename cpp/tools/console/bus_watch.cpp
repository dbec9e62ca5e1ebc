#include "tools/console/bus_watch.hpp"
#include "operations/local_cluster/companions/zeromq_front.hpp"

#include <functional>
#include <utility>

namespace paxledger::console {
namespace {

using health::BusReport;

bool has_arrived(const std::future<BusReport>& answer) {
  return answer.valid() && answer.wait_for(Duration()) == std::future_status::ready;
}

std::future<BusReport> ask_in_background(std::function<BusReport()> ask) {
  return std::async(std::launch::async, std::move(ask));
}

}  // namespace

void BusWatch::refresh(const health::Health& health) {
  const auto now = Clock::now();
  if (has_arrived(fronts_)) report_.fronts = fronts_.get().fronts;
  if (has_arrived(topics_)) {
    BusReport newer = topics_.get();
    newer.fronts = std::move(report_.fronts);
    report_ = std::move(newer);
  }
  if (!fronts_.valid() && now >= fronts_due_) {
    fronts_due_ = now + kFrontInterval;
    fronts_ = ask_in_background(
        [this] { return BusReport{.fronts = local_cluster::ask_fronts(configuration_)}; });
  }
  // No node has answered before the Watcher's first round.
  if (!topics_.valid() && now >= topics_due_ && !health.voters.empty()) {
    topics_due_ = now + kTopicInterval;
    topics_ = ask_in_background([this, health] {
      return health::read_topics(db_, health, configuration_.history.age_max);
    });
  }
}

}  // namespace paxledger::console
