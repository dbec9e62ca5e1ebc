#include "undo/period.hpp"

#include <algorithm>
#include <iterator>

#include "base/try.hpp"
#include "client/history/undo_start.hpp"
#include "undo/bursts.hpp"

namespace paxledger::undo {

void tell_bursts(client::Client& cluster, const client::Outage& outage, const Subject& subject,
                 const Dialog::Teller& tell) {
  const BurstRequest request{.query = {.prefix = subject.prefix},
                             .objects = {.namespace_name = subject.namespace_name}};
  const auto lines = describe_bursts(cluster, request, outage);
  if (!lines || lines->empty()) return;
  tell("the largest bursts without a time, the latest first:");
  for (const std::string& line : *lines) tell("  " + line);
}

Result<CheckedPeriod> check_period(client::Client& cluster, const kv::MirrorState& mirror,
                                   const kv::Moment& since, const kv::Moment& until,
                                   const Subject& subject, const Dialog& dialog) {
  ASSIGN_OR_RETURN(outages, client::find_outages(cluster, mirror, since, until));
  if (const client::Outage* untimed = outages.with_unusable_time()) {
    tell_bursts(cluster, *untimed, subject, dialog.tell);
    if (until.is_present()) {
      dialog.tell("--since " + std::to_string(untimed->until.value()) +
                  " takes back only what came after the mirror's start");
    }
  }
  RETURN_IF_ERROR(outages.check_times());
  RETURN_IF_ERROR(client::check_undo_period(mirror.gaps, since, until));
  CheckedPeriod period{client::known_period(mirror.gaps, since, until), std::move(outages)};
  std::ranges::move(period.outages.warnings(), std::back_inserter(period.warnings));
  return period;
}

Result<ReadBackup> mirror_as_backup(client::Client& cluster, const kv::MirrorState& mirror,
                                    const std::optional<kv::Moment>& since, const Subject& subject,
                                    const Dialog& dialog, Remarks& remarks) {
  if (!since) {
    return Error{ErrorCode::configuration,
                 "--force needs --backup, or --since with the moment whose state the mirror is to "
                 "write; `paxledger activity` helps to find it"};
  }
  ASSIGN_OR_RETURN(period, check_period(cluster, mirror, *since, {}, subject, dialog));
  const client::UndoStartQuery query{kv::KeyRange::of_prefix(subject.prefix), period.since};
  ASSIGN_OR_RETURN(start, client::await<Result<client::UndoStart>>([&](const auto& done) {
                     client::find_undo_start(cluster, query, {}, done);
                   }));
  remarks.has_moved_start = period.since != *since;
  remarks.saved_revision = start.revision;
  std::ranges::move(period.warnings, std::back_inserter(remarks.warnings));
  remarks.warnings.push_back("the mirror's revision " + std::to_string(start.revision.value()) +
                             " serves as a backup, so the plan also takes back what was written "
                             "into etcd since then");
  return state_as_backup(cluster, start.revision);
}

}  // namespace paxledger::undo
