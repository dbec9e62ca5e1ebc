#include "tools/cli/history/mirror_notes.hpp"

#include "client/keys/read_mirror.hpp"

namespace paxledger::cli {

Json ExplainedPeriod::added_to(Json members) const {
  if (is_of_mirror) members["mirror"] = true;
  if (!warnings.empty()) members["warnings"] = warnings;
  return members;
}

Result<ExplainedPeriod> explain_period(client::Client& client, const client::CallOptions& call,
                                       const kv::Moment& since, const kv::Moment& until) {
  ASSIGN_OR_RETURN(view, client::await<Result<client::MirrorView>>(
                             [&](const auto& done) { client::read_mirror(client, call, done); }));
  ExplainedPeriod period{client::known_period(view.gaps, since, until), view.gaps,
                         view.mark.has_value()};
  for (const std::string& warning : client::lag_warnings(view)) period.warnings.push_back(warning);
  if (period.is_of_mirror) say(client::kMirrorRemark);
  for (const std::string& warning : period.warnings) say("warning: " + warning);
  return period;
}

}  // namespace paxledger::cli
