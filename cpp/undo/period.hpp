// Holds the period of an undo against what a mirror knows: its gaps, and its unknown times.
#pragma once

#include <string>

#include "client/history/known_period.hpp"
#include "client/history/outages.hpp"
#include "undo/requests.hpp"

namespace paxledger::undo {

// The changes that an undo is about.
struct Subject {
  std::string prefix;
  std::string namespace_name;  // of Kubernetes; empty: all keys of the prefix
};

struct CheckedPeriod : client::KnownPeriod {
  client::Outages outages;
};

// Tells the largest bursts of an outage, each with its revision for --since. It ignores a failure,
// since the warning about the outage names a command that shows them too.
void tell_bursts(client::Client& cluster, const client::Outage& outage, const Subject& subject,
                 const Dialog::Teller& tell);

// Returns client::known_period(), with the warnings about outages too. If the period names a time
// before the mirror's start, it tells the bursts from which to choose a revision.
// Errors: those of client::Outages::check_times(), client::check_undo_period() and
// client::find_outages().
[[nodiscard]] Result<CheckedPeriod> check_period(client::Client& cluster,
                                                 const kv::MirrorState& mirror,
                                                 const kv::Moment& since, const kv::Moment& until,
                                                 const Subject& subject, const Dialog& dialog);

// Returns the reader of the mirror's state at `since`, for an etcd that was restored. It adds the
// remarks about that moment. Errors: configuration (no moment); bad_request (a future one); those
// of check_period() and of a read.
[[nodiscard]] Result<ReadBackup> mirror_as_backup(client::Client& cluster,
                                                  const kv::MirrorState& mirror,
                                                  const std::optional<kv::Moment>& since,
                                                  const Subject& subject, const Dialog& dialog,
                                                  Remarks& remarks);

}  // namespace paxledger::undo
