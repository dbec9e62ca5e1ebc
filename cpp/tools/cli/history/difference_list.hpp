// Prints differences, for `diff`, `undo` and `verify`.
#pragma once

#include <string>
#include <utility>

#include "client/history/outages.hpp"
#include "core/kv/changes/diff.hpp"
#include "tools/cli/commands.hpp"
#include "undo/value_diff/value_diff.hpp"

namespace paxledger::cli {

struct DifferenceStyle {
  bool full = false;
  bool by_lines = false;
  value_diff::Options readable;
  bool is_backwards = false;    // shows what an undo does
  bool is_history = false;      // the values before are unknown
  bool is_from_backup = false;  // times and users are unknown
};
// Adds --full, --diff and --show-secrets.
void add_style_options(Command& command, DifferenceStyle& style);

// Returns a time such as "14:07:11Z", with the date unless it is today.
[[nodiscard]] std::string short_time(Timestamp time);

// What a list shows instead of a time that says only when a mirror copied the change.
inline constexpr const char* kUnknownTime = "unknown";
// Sets "time", and "time_unknown" if it is only that of the copy.
void set_time(Json& json, const kv::PastChange& change, const client::Outages& outages);

class DifferenceList {
 public:
  DifferenceList(const CommonOptions& options, Listing& listing, const DifferenceStyle& style,
                 client::Outages outages = {})
      : options_(options), listing_(listing), style_(style), outages_(std::move(outages)) {}

  // Errors: those of Listing::flush_if_large().
  [[nodiscard]] Result<void> add(const kv::Difference& difference) const;

 private:
  [[nodiscard]] std::string cell(std::string_view key, std::string_view value) const;

  const CommonOptions& options_;
  Listing& listing_;
  DifferenceStyle style_;
  client::Outages outages_;
};

}  // namespace paxledger::cli
