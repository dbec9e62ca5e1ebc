// The list of keys: of the present or of the past, and folded by prefixes.
#pragma once

#include <optional>
#include <string>

#include "client/transport/client.hpp"
#include "tools/console/event_log.hpp"

namespace paxledger::console {

inline constexpr std::size_t kValueBytesShown = 256;

struct KeyListQuery {
  std::string prefix;
  std::string from;
  std::size_t limit = 0;  // of rows
  std::optional<Revision> revision;
  bool counts = false;
  // If it is set, the keys of a lock or a topic share one row. If the list is longer than a page,
  // other keys share a row for each folder. A folder ends at the first "/" after the prefix that
  // all keys of the list have in common.
  bool folds = false;
};

// If the value is an object of Kubernetes or holds a Secret, adds the `summary` that the page shows
// instead of it, and `secret`.
void add_summary(Json& entry, std::string_view key, std::string_view value);

// {entries, more, next}; if it counts, also {count, counted_all}.
[[nodiscard]] Result<Json> list_keys(client::Client& db, KeyListQuery query);

}  // namespace paxledger::console
