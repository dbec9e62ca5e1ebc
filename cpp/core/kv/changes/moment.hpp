// A point in the history.
#pragma once

#include <optional>

#include "base/ids.hpp"
#include "base/time.hpp"

namespace paxledger::kv {

// With neither, the present.
struct Moment {
  std::optional<Revision> revision;
  // After the last block that is not younger. With both, the earlier one counts.
  std::optional<Timestamp> time;

  [[nodiscard]] bool is_present() const { return !revision && !time; }
  bool operator==(const Moment&) const = default;
};

}  // namespace paxledger::kv
