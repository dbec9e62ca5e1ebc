// What a fuzz target is (docs/internals/fuzzing.md).
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace paxledger::fuzz {

using Seeds = std::vector<std::string>;

struct Target {
  std::string name;
  // Passes any bytes to a parser, and returns whether it accepted them. A finding is a crash, an
  // exception, a broken invariant, or a report of a sanitizer.
  std::function<bool(std::string_view input)> run;
  // Returns the inputs that the fuzzer starts from. `run` must accept each of them, which shows
  // that the target gets past magic numbers and checksums.
  std::function<Seeds()> seeds;
  // The number of inputs that `scripts/fuzz --quick` runs. They should take a second or less.
  int quick_inputs = 1000;
};
using Targets = std::vector<Target>;

// Each of these is defined in the file NAME_fuzz.cpp.
Targets backup_targets();
Targets command_targets();
Targets topic_targets();
Targets configuration_targets();
Targets control_targets();
Targets curve_targets();
Targets etcd_answer_targets();
Targets etcd_codec_targets();
Targets etcd_connection_targets();
Targets etcd_snapshot_targets();
Targets history_targets();
Targets import_targets();
Targets journal_targets();
Targets json_targets();
Targets kube_targets();
Targets ledger_targets();
Targets proof_targets();
Targets readable_targets();
Targets storage_targets();
Targets wire_targets();
Targets zmtp_targets();

}  // namespace paxledger::fuzz
