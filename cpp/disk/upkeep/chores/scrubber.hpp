// Reads all files regularly, so that damage is repaired while other nodes still have good copies.
//
// A scrub is paced, and continues after a restart. `verify` is the same pass at full speed, and
// counts as a scrub. The log is not read but renewed, because another thread writes it.
#pragma once

#include <atomic>

#include "disk/upkeep/chores/file_checks.hpp"
#include "disk/upkeep/stamp.hpp"
#include "disk/upkeep/upkeep.hpp"

namespace paxledger::upkeep {

class Scrubber {
 public:
  explicit Scrubber(Context& context);

  void request(Upkeep::Verified verified);
  // Call it at each tick.
  void renew_log_if_due();
  Task<> run();
  // Fills in the fields on the scrub.
  void describe(Status& status) const;

 private:
  [[nodiscard]] bool is_due() const;
  [[nodiscard]] bool is_mending() const;
  Task<bool> check_all(FileChecks& checks, bool is_scrub);
  Result<void> pause_for(std::uint64_t bytes);
  Result<void> sleep(Duration time);
  void set_pace();
  void add_holes(storage::VerifyReport& report) const;

  Context& context_;
  Stamp completed_;  // the wall time of the last complete pass
  Stamp position_;   // A scrub has checked the blocks above this height.
  std::vector<Upkeep::Verified> requests_;
  Instant started_;
  Instant not_before_;
  Instant log_renewed_;
  std::optional<Height> log_mark_;  // of a renewal that is under way

  // Jobs use these.
  std::atomic<bool> hurries_ = false;
  std::atomic<std::uint64_t> bytes_read_;
  double bytes_per_second_ = 1;
  Duration lag_{0};  // time lost waiting for turns, which shorter pauses make up for
};

}  // namespace paxledger::upkeep
