#include "sim/plan/profile.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>

#include "base/invariant.hpp"
#include "core/kv/commands/command.hpp"

namespace paxledger::sim {

namespace {

using std::chrono::milliseconds;

void draw_settings(Prng& prng, Options& options) {
  static constexpr std::uint32_t kSizes[] = {1, 2, 3, 3, 3, 3, 3, 4, 5, 5, 5, 5, 6, 7, 8, 9};
  options.nodes = kSizes[prng.below(std::size(kSizes))];
  options.timing.heartbeat_interval = milliseconds(prng.between(3, 30));
  options.timing.election_timeout =
      options.timing.heartbeat_interval * static_cast<std::int64_t>(prng.between(4, 10));
  options.timing.resend_interval =
      options.timing.heartbeat_interval * static_cast<std::int64_t>(prng.between(1, 4));
  Limits& limits = options.limits;
  limits.window_slots = prng.chance(1, 3) ? prng.between(1, 3) : prng.between(4, 64);
  limits.batch_commands_max = prng.chance(1, 3) ? prng.between(1, 3) : prng.between(4, 100);
  if (prng.chance(1, 3)) limits.batch_bytes_max = prng.between(1, 300);
  if (prng.chance(1, 4)) limits.window_bytes = prng.between(1, 1000);
  if (prng.chance(1, 3)) limits.catch_up_bytes = prng.between(1, prng.chance(1, 2) ? 300 : 2000);
  if (prng.chance(1, 5)) limits.queue_commands_max = prng.between(1, 8);
  if (prng.chance(1, 8)) limits.queue_bytes_max = prng.between(200, 2000);
  if (prng.chance(1, 5)) limits.pending_requests_max = prng.between(4, 16);
  options.work_bits = prng.chance(1, 8) ? 3 : 0;
}

// Zero, the default, or up to half of the resend interval.
void draw_batch_wait(Prng& prng, Timing& timing) {
  if (prng.chance(1, 3)) {
    timing.batch_wait_max = Duration::zero();
  } else if (prng.chance(1, 2)) {
    timing.batch_wait_max =
        timing.resend_interval * static_cast<std::int64_t>(prng.between(1, 50)) / 100;
  }
  timing.batch_wait_max = std::min(timing.batch_wait_max, timing.resend_interval / 2);
}

void draw_network(Prng& prng, std::uint64_t heartbeat_us, NetworkProfile& network) {
  network.latency_us_max = prng.between(100, heartbeat_us * (prng.chance(1, 4) ? 3 : 1));
  if (prng.chance(2, 3)) network.drop_permille = prng.between(0, 200);
  if (prng.chance(1, 2)) network.duplicate_permille = prng.between(0, 200);
  if (prng.chance(1, 2)) network.slow_permille = prng.between(0, 100);
  network.in_order = prng.chance(1, 3);
}

void draw_faults(Prng& prng, FaultProfile& faults) {
  faults.every_ms = prng.between(20, 400);
  faults.crashes = prng.chance(2, 3);
  faults.kills = prng.chance(1, 2);
  faults.partitions = prng.chance(2, 3);
  faults.links = prng.chance(1, 3);
  faults.disks = prng.chance(1, 3);
  faults.pauses = prng.chance(1, 3);
  faults.slow_disks = prng.chance(1, 3);
  faults.clocks = prng.chance(1, 4);
  faults.forgery = prng.chance(1, 6);
}

void draw_work(Prng& prng, WorkProfile& work) {
  work.clients = prng.between(1, 5);
  work.pipeline = prng.chance(1, 2) ? 1 : prng.between(2, 12);
  work.operations = prng.between(10, 60);
  work.think_us_max = prng.between(100, 60'000);
  work.keys = prng.between(1, 6);
  work.session_ms =
      prng.chance(1, 5) ? kv::kSessionMillisecondsMin : std::uint64_t{kv::kSessionMillisecondsMax};
  work.timeout_ms_max = prng.between(20, 1500);
}

// Runs with lost disks have few other faults, so that nodes get far enough to vote again.
void draw_lost_disks(Prng& prng, Profile& profile) {
  static constexpr std::uint32_t kSizes[] = {3, 3, 3, 4, 5, 5};
  profile.options.nodes = kSizes[prng.below(std::size(kSizes))];
  if (prng.chance(1, 2)) {
    // A leader without a majority stays long enough to see a node lose its disk and vote again.
    auto& timing = profile.options.timing;
    timing.election_timeout =
        timing.heartbeat_interval * static_cast<std::int64_t>(prng.between(8, 20));
    timing.resend_interval = timing.heartbeat_interval;
    timing.batch_wait_max = std::min(timing.batch_wait_max, timing.resend_interval / 2);
  }
  profile.faults.disks = true;
  profile.faults.sequences_in_ten = 9;
  // A node's report of its votes takes several messages.
  if (prng.chance(1, 2)) {
    profile.options.limits.catch_up_bytes = prng.between(1, 300);
    profile.options.limits.batch_commands_max = prng.between(1, 3);
    profile.work.pipeline = prng.between(4, 12);
  }
  profile.faults.partitions = profile.faults.pauses = profile.faults.links = false;
  profile.network.drop_permille = prng.below(30);
  profile.faults.every_ms = prng.between(200, 900);
  profile.network.latency_us_max = prng.between(100, 3000);
  profile.disk_us_max = prng.between(50, 3000);
  // Enough work for most of the run.
  profile.work.think_us_max = prng.between(1000, 60'000);
  profile.work.operations = prng.between(100, 200);
}

// Runs with messages that are older than sessions: nodes are paused, and links delay messages, for
// longer than a session lives.
void draw_long_pauses(Prng& prng, Profile& profile) {
  profile.faults.pauses = true;
  profile.faults.links = prng.chance(1, 2);
  profile.faults.pause_ms_max = 5 * profile.work.session_ms;
  profile.faults.every_ms = prng.between(200, 900);
  profile.work.timeout_ms_max = prng.between(20, 300);
  profile.safety_phase = milliseconds(prng.between(4000, 9000));
}

// Runs with a checkpoint every few blocks. Most prune, so that nodes need snapshots of
// peers.
void draw_checkpoints(Prng& prng, std::uint64_t heartbeat_us, Profile& profile) {
  profile.options.limits.checkpoint_bytes = prng.between(1, 1200);
  DiskOptions& disk = profile.options.disk;
  disk.block_file_bytes = prng.between(500, 5000);
  disk.snapshot_piece_bytes = prng.between(100, 3000);
  if (prng.chance(2, 3)) {
    disk.history_bytes = prng.between(1, 5000);
  } else if (prng.chance(1, 2)) {
    disk.history_age = milliseconds(prng.between(1, 500));
  }
  profile.task_us_max = prng.between(50, heartbeat_us * (prng.chance(1, 4) ? 10 : 1));
  if (prng.chance(1, 2)) profile.work.proofs_permille = prng.between(10, 200);
  if (profile.faults.crashes && prng.chance(2, 3)) {
    profile.faults.interrupt_permille = prng.between(50, 500);
  }
}

// Runs that keep the upkeep busy. Most keep their history until the operator prunes it.
void draw_upkeep(Prng& prng, Profile& profile) {
  profile.options.nodes = std::min(profile.options.nodes, std::uint32_t{5});
  DiskOptions& disk = profile.options.disk;
  disk.index_changes = prng.between(2, 40);
  disk.repair_message_bytes = prng.between(100, 4000);
  if (prng.chance(1, 2)) disk.compressed_piece_bytes = prng.between(500, 4000);
  if (prng.chance(1, 2)) {
    disk.scrub_interval =
        profile.options.timing.election_timeout * static_cast<std::int64_t>(prng.between(5, 20));
  }
  if (prng.chance(2, 3)) {
    disk.history_bytes = prng.chance(1, 4) ? prng.between(5000, 30'000) : 0;
    disk.history_age = {};
  }
  profile.faults.rot = prng.chance(3, 4);
  profile.faults.replacements = !profile.faults.rot || prng.chance(1, 3);

  WorkProfile& work = profile.work;
  work.audits_permille = prng.between(10, 200);
  if (prng.chance(1, 3)) return;
  work.prunes_permille = prng.between(10, 100);
  // A prune drops the kept results, which these clients need when they retry.
  work.tellers = work.workers = work.members = 0;
}

// A run has only some of the activities. A quiet program finds other faults than a busy one, such
// as those of an expired session.
void draw_programs(Prng& prng, ProgramProfile& programs) {
  programs.think_ms_max = prng.between(50, 400);
  programs.faults_every_ms = prng.between(150, 900);
  programs.watches = prng.chance(1, 2);
  programs.locks = prng.chance(1, 2);
  programs.jobs = prng.chance(1, 2);
  programs.undo = prng.chance(1, 2);
  programs.administration = prng.chance(1, 2);
  programs.keys = prng.chance(1, 2) || !(programs.locks || programs.jobs || programs.undo);
}

// What tests that requests are served while faults last, and who leads.
void draw_leadership(Prng& prng, Profile& profile) {
  profile.faults.large_messages = prng.chance(1, 5);
  profile.work.timed = true;
  profile.work.lasting_faults = prng.chance(1, 3);
  profile.work.leader_trial = prng.chance(1, 4);
  if (!prng.chance(1, 5)) return;
  for (std::uint64_t node = 1; node <= profile.options.nodes; ++node) {
    if (prng.chance(1, 3)) profile.options.preferred.push_back(node);
  }
}

// Messages pin blocks, which matters most where nodes prune. Half of the runs with the fault
// `versions` begin in the form with keys, so that the cluster converts their topics.
void draw_topics(Prng& prng, bool has_checkpoints, Profile& profile) {
  const bool converts = profile.faults.versions && prng.chance(1, 2);
  if (converts) profile.options.program_version = kVersionMin;
  if (converts || prng.chance(has_checkpoints ? 3 : 1, 6))
    profile.work.topic_commands = prng.between(20, 120);
  // The imitated clients neither read from a disk nor give up a publish.
  const WorkProfile& work = profile.work;
  if (work.watchers + work.workers + work.members > 0) return;
  Limits& limits = profile.options.limits;
  if (prng.chance(1, 2)) limits.recent_bytes_max = prng.between(1, 3000);
  if (prng.chance(1, 3) && profile.programs.count == 0)
    limits.message_bytes_max = prng.between(500, 3000);
}

struct FaultName {
  std::string_view name;
  bool FaultProfile::*flag;
};
constexpr FaultName kFaultNames[] = {
    {"crashes", &FaultProfile::crashes},
    {"kills", &FaultProfile::kills},
    {"partitions", &FaultProfile::partitions},
    {"links", &FaultProfile::links},
    {"disks", &FaultProfile::disks},
    {"pauses", &FaultProfile::pauses},
    {"slow_disks", &FaultProfile::slow_disks},
    {"clocks", &FaultProfile::clocks},
    {"bit_flips", &FaultProfile::bit_flips},
    {"disk_errors", &FaultProfile::disk_errors},
    {"full_disks", &FaultProfile::full_disks},
    {"forgery", &FaultProfile::forgery},
    {"members", &FaultProfile::members},
    {"slow_links", &FaultProfile::slow_links},
    {"versions", &FaultProfile::versions},
    {"restores", &FaultProfile::restores},
    {"rot", &FaultProfile::rot},
    {"replacements", &FaultProfile::replacements},
    {"large_messages", &FaultProfile::large_messages},
};

}  // namespace

FaultProfile FaultProfile::all() {
  FaultProfile faults;
  for (const FaultName& each : kFaultNames) faults.*each.flag = true;
  return faults;
}

bool FaultProfile::set(std::string_view kind, bool on) {
  for (const FaultName& each : kFaultNames) {
    if (each.name != kind) continue;
    this->*each.flag = on;
    return true;
  }
  return false;
}

bool FaultProfile::has(std::string_view kind) const {
  for (const FaultName& each : kFaultNames) {
    if (each.name == kind) return this->*each.flag;
  }
  invariant(false, "fault kinds are asked for by their names");
  return false;
}

const std::vector<std::string_view>& FaultProfile::kinds() {
  static const std::vector<std::string_view> names = [] {
    std::vector<std::string_view> all;
    for (const FaultName& each : kFaultNames) all.push_back(each.name);
    return all;
  }();
  return names;
}

bool FaultProfile::any() const {
  return std::any_of(std::begin(kFaultNames), std::end(kFaultNames),
                     [this](const FaultName& each) { return this->*each.flag; });
}

Profile Profile::draw(Prng& prng) {
  Profile profile;
  Prng waits(Seed{Prng(prng).next()});  // of its own: the rest does not depend on it
  draw_settings(prng, profile.options);
  draw_batch_wait(waits, profile.options.timing);
  const std::uint64_t heartbeat_us = microseconds_of(profile.options.timing.heartbeat_interval);
  draw_network(prng, heartbeat_us, profile.network);
  profile.disk_us_max = prng.between(50, heartbeat_us * 2);
  draw_faults(prng, profile.faults);
  draw_work(prng, profile.work);
  const bool short_sessions = profile.work.session_ms == kv::kSessionMillisecondsMin;
  if (prng.chance(1, 5)) draw_lost_disks(prng, profile);
  profile.safety_phase = milliseconds(prng.between(500, 5000));
  if (prng.chance(1, 3)) profile.work.close_permille = prng.between(20, 300);
  if (short_sessions && prng.chance(1, 2)) draw_long_pauses(prng, profile);
  profile.options.disk.segment_bytes = prng.between(16, 128) * storage::kSectorBytes;
  profile.options.disk.block_file_bytes = prng.between(16'384, 262'144);
  profile.faults.bit_flips = prng.chance(1, 4);
  profile.faults.disk_errors = prng.chance(1, 4);
  profile.faults.full_disks = prng.chance(1, 6);
  profile.faults.members = prng.chance(1, 3);
  const bool has_checkpoints = prng.chance(1, 2);
  if (has_checkpoints) draw_checkpoints(prng, heartbeat_us, profile);
  profile.network.closes = prng.chance(1, 2);
  profile.faults.slow_links = prng.chance(1, 5);
  if (!profile.faults.forgery && !profile.faults.slow_links && prng.chance(1, 6)) {
    profile.options.limits.data_bytes_max = prng.between(200, 3000);
  }
  profile.faults.versions = prng.chance(1, 5);
  profile.faults.restores = prng.chance(1, 6);
  if (prng.chance(1, 3)) profile.work.tellers = prng.between(2, 4);
  if (prng.chance(1, 3)) profile.work.watchers = prng.between(1, 3);
  if (prng.chance(1, 4)) profile.work.workers = prng.between(5, 8);
  if (prng.chance(1, 5) && profile.options.limits.data_bytes_max == 0)
    profile.work.members = prng.between(1, 4);
  if (has_checkpoints && prng.chance(1, 2)) draw_upkeep(prng, profile);
  const bool has_programs = waits.chance(1, 5);
  draw_programs(waits, profile.programs);
  if (has_programs) profile.use_programs(waits.between(2, 3));
  profile.work.full_queue = waits.chance(1, 12);
  profile.work.distance = waits.chance(1, 25);
  draw_leadership(waits, profile);
  draw_topics(waits, has_checkpoints, profile);
  return profile;
}

void Profile::set_nodes(std::uint32_t count) {
  options.nodes = count;
  std::erase_if(options.preferred, [count](std::uint64_t node) { return node > count; });
}

void Profile::use_programs(std::uint64_t count) {
  programs.count = count;
  if (count == 0) return;
  work.tellers = work.watchers = work.workers = work.members = 0;
  if (programs.jobs) options.limits.data_bytes_max = 0;
  options.limits.message_bytes_max = 0;
  network.duplicate_permille = 0;  // See Programs::judge().
}

void Profile::use_bus() {
  programs.bus = true;
  options.limits.data_bytes_max = 0;
  use_programs(programs.count == 0 ? 2 : programs.count);
}

Profile Profile::usual() {
  Profile profile;
  profile.options.nodes = 3;
  profile.network.latency_us_min = 100;
  profile.network.latency_us_max = 600;
  profile.network.closes = true;
  profile.disk_us_max = 2000;
  profile.faults.every_ms = 1000;
  profile.work.clients = 4;
  profile.work.operations = UINT64_MAX;
  profile.work.think_us_max = 40'000;
  profile.work.keys = 100;
  profile.work.session_ms = std::uint64_t{10} * 60 * 1000;
  profile.work.timeout_ms_max = 2000;
  profile.safety_phase = std::chrono::seconds(10);
  return profile;
}

std::string Profile::describe() const {
  const auto ms = [](Duration d) {
    return std::to_string(std::chrono::duration_cast<milliseconds>(d).count()) + "ms";
  };
  std::string text =
      std::to_string(options.nodes) + " nodes, heartbeat " + ms(options.timing.heartbeat_interval) +
      ", election " + ms(options.timing.election_timeout) + ", window " +
      std::to_string(options.limits.window_slots) + ", batch " +
      std::to_string(options.limits.batch_commands_max) + ", " + std::to_string(work.clients) +
      " clients × " + std::to_string(work.pipeline) + ", latency " +
      std::to_string(network.latency_us_max) + "µs, disk " + std::to_string(disk_us_max) +
      "µs, drop " + std::to_string(network.drop_permille) + "‰, duplicate " +
      std::to_string(network.duplicate_permille) + "‰";
  if (network.in_order) text += ", links in order";
  if (network.closes) text += ", closed connections";
  if (network.bytes_per_second > 0) {
    text += ", " + std::to_string(network.bytes_per_second) + " bytes/s";
  }
  for (const FaultName& each : kFaultNames) {
    if (faults.*each.flag) text += ", " + std::string(each.name);
  }
  if (options.program_version != kv::kVersionMax)
    text += ", version " + std::to_string(options.program_version.value());
  if (!options.preferred.empty()) text += ", preferred leaders";
  if (work.lasting_faults) text += ", lasting faults";
  if (work.close_permille > 0) text += ", closed sessions";
  if (options.limits.checkpoint_bytes < Limits().checkpoint_bytes) text += ", snapshots";
  if (options.limits.data_bytes_max > 0) text += ", data limit";
  if (options.limits.message_bytes_max > 0) text += ", budget";
  if (options.disk.prunes()) text += ", pruning";
  if (work.prunes_permille > 0) text += ", prune commands";
  if (options.disk.compressed_piece_bytes > 0) text += ", compression";
  if (options.disk.scrub_interval > Duration(0)) text += ", scrub";
  if (work.proofs_permille > 0) text += ", proofs";
  if (work.tellers > 0) text += ", transfers";
  if (work.watchers > 0) text += ", watches";
  if (work.workers > 0) text += ", leases";
  if (work.members > 0) text += ", queue";
  if (work.topic_commands > 0) text += ", topics";
  if (programs.count > 0) text += ", " + std::to_string(programs.count) + " programs";
  return text;
}

}  // namespace paxledger::sim
