// Finds the bursts of changes in the history: who wrote how much, where and when.
//
// The nodes count the changes of each second from their index, so no value is read or sent. This
// file walks back through those tallies, and bursts.hpp joins them.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "client/transport/client.hpp"
#include "core/kv/changes/tally.hpp"

namespace paxledger::client {

struct ActivityQuery {
  std::string prefix;
  kv::Moment since;
  kv::Moment until;
  std::optional<std::string> user;
  std::uint8_t depth = 0;                  // as in kv::Grouping
  Duration gap = std::chrono::seconds(5);  // A longer pause ends a burst.
};

struct ActivityProgress {
  Revision since;
  Revision until;
  Revision reached;           // All changes above this revision are counted.
  std::uint64_t changes = 0;  // that were selected
  bool is_cut = false;        // The history begins later than the query, after `reached`.
};

// All run on the caller's thread, and may be empty.
struct ActivityVisitor {
  // Gets the changes of one second, user and group of keys, the newest second first. Returns
  // whether they count.
  std::function<bool(const kv::Tally&)> tally;
  // Gets each burst once its beginning is known, so mostly the latest first.
  std::function<void(const kv::Tally&)> burst;
  // Is called after each page. Returns whether to continue; if not, unfinished bursts are dropped.
  std::function<bool(const ActivityProgress&)> progress;
  // Sees the tallies of a page first. Once it returns true, that page and the later ones have a
  // tally for each folder, however deep. The bursts keep the groups of the query.
  std::function<bool(const kv::Tally&)> needs_all_folders;
};

// Blocks. The deadline is for each page, and memory does not depend on the number of changes.
// Errors: bad_request; pruned, only for `until`; those of the calls.
[[nodiscard]] Result<ActivityProgress> read_activity(Client& client, const ActivityQuery& query,
                                                     const ActivityVisitor& visit,
                                                     const CallOptions& call = {});

}  // namespace paxledger::client
