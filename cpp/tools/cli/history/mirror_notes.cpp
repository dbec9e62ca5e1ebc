#include "tools/cli/history/mirror_notes.hpp"

#include <thread>

#include "client/history/read_mirror.hpp"

namespace paxledger::cli {

Json ExplainedPeriod::added_to(Json members) const {
  if (is_of_mirror) members["mirror"] = true;
  if (!warnings.empty()) members["warnings"] = warnings;
  return members;
}

Result<ExplainedPeriod> explain_period(client::Client& client, const client::CallOptions& call,
                                       const kv::Moment& since, const kv::Moment& until,
                                       Listed listed) {
  ASSIGN_OR_RETURN(view, client::await<Result<client::MirrorView>>(
                             [&](const auto& done) { client::read_mirror(client, call, done); }));
  ExplainedPeriod period{client::known_period(view.gaps, since, until), view.gaps,
                         view.mark.has_value()};
  if (since.time || until.time || listed == Listed::bursts) {
    // A user who may not read blocks still gets the warning that the mirror began later.
    auto found = client::find_outages(client, view, since, until, call);
    if (!found && found.error().code != ErrorCode::unauthorized) return found.error();
    period.outages = found ? std::move(*found) : client::Outages{.gaps = view.gaps};
  } else {
    period.outages = client::try_to_find_outages(client, view, since, until, call);
  }
  if (listed == Listed::changes) {
    for (const std::string& each : period.outages.named_time_warnings())
      period.warnings.push_back(each);
  }
  for (const std::string& warning : client::lag_warnings(view)) period.warnings.push_back(warning);
  if (period.is_of_mirror) say(client::kMirrorRemark);
  for (const std::string& warning : period.warnings) say("warning: " + warning);
  return period;
}

// Compares only durations, since this machine's clock may differ from the leader's.
bool await_current_mirror(client::Client& client) {
  if (!status_in(client.admin("status").get()).mirror) return true;
  const auto began = std::chrono::steady_clock::now();
  auto last = client::read_mirror(client);
  // The earliest time, counted from `began`, of a report that `last` lacks.
  Duration last_asked{0};
  while (last && last->progress.problem.empty() && last_asked < 4 * kv::MirrorProgress::kInterval) {
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    const Duration asked = std::chrono::steady_clock::now() - began;
    auto view = client::read_mirror(client);
    const bool is_new = view && view->progress.time != last->progress.time;
    if (is_new && view->progress.lag(view->progress.time) < last_asked) return true;
    last = std::move(view);
    last_asked = asked;
  }
  return false;
}

}  // namespace paxledger::cli
