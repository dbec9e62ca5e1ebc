// The members of a plan in JSON: their names, their fields and their ranges. Reading and writing
// use the same lists (sim/plan/plan_json.cpp).
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string_view>

#include "core/kv/commands/command.hpp"
#include "sim/plan/run.hpp"
#include "sim/world/event.hpp"

namespace paxledger::sim {

inline constexpr std::uint32_t kPlanNodesMax = 9;
inline constexpr std::uint64_t kAny = UINT64_MAX;
inline constexpr std::uint64_t kHourUs = 3'600'000'000;
// Limits all times, so that their sums cannot overflow.
inline constexpr std::uint64_t kDayMs = 86'400'000;
inline constexpr std::uint64_t kDayUs = kDayMs * 1000;

template <class In>
void visit(In& in, SiteProfile& site) {
  in.text("name", site.name);
  in.numbers("nodes", site.nodes, 1, kPlanNodesMax);
  in.numbers("round_trips_us", site.round_trips_us, 0, kHourUs);
}

template <class In>
void visit(In& in, NetworkProfile& network) {
  in.number("latency_us_min", network.latency_us_min, 1, kDayUs);
  in.number("latency_us_max", network.latency_us_max, 1, kDayUs);
  in.number("drop_permille", network.drop_permille, 0, 1000);
  in.number("duplicate_permille", network.duplicate_permille, 0, 1000);
  in.number("slow_permille", network.slow_permille, 0, 1000);
  in.flag("in_order", network.in_order);
  in.number("bytes_per_second", network.bytes_per_second, 0, kAny);
  in.flag("closes", network.closes);
  in.parts("sites", network.sites);
}

template <class In>
void visit(In& in, WorkProfile& work) {
  in.number("clients", work.clients, 0, 1000);
  in.number("pipeline", work.pipeline, 1, kAny);
  in.number("operations", work.operations, 0, kAny);
  in.number("think_us_max", work.think_us_max, 1, kDayUs);
  in.number("keys", work.keys, 1, kAny);
  in.number("reads_percent", work.reads_percent, 0, 100);
  in.number("proofs_permille", work.proofs_permille, 0, 1000);
  in.number("tellers", work.tellers, 0, 1000);
  in.number("watchers", work.watchers, 0, 1000);
  in.number("workers", work.workers, 0, 1000);
  in.number("members", work.members, 0, 8);
  in.number("topic_commands", work.topic_commands, 0, kAny);
  in.number("session_ms", work.session_ms, kv::kSessionMillisecondsMin,
            kv::kSessionMillisecondsMax);
  in.number("close_permille", work.close_permille, 0, 1000);
  in.number("timeout_ms_max", work.timeout_ms_max, 5, kDayMs);
  in.number("prunes_permille", work.prunes_permille, 0, 1000);
  in.number("audits_permille", work.audits_permille, 0, 1000);
  in.flag("full_queue", work.full_queue);
  in.flag("distance", work.distance);
  in.flag("timed", work.timed);
  in.flag("lasting_faults", work.lasting_faults);
  in.flag("leader_trial", work.leader_trial);
}

template <class In>
void visit(In& in, ProgramProfile& programs) {
  in.number("count", programs.count, 0, ProgramProfile::kCountMax);
  in.number("think_ms_max", programs.think_ms_max, 1, 5000);
  in.number("faults_every_ms", programs.faults_every_ms, 0, kDayMs);
  in.flag("keys", programs.keys);
  in.flag("watches", programs.watches);
  in.flag("locks", programs.locks);
  in.flag("jobs", programs.jobs);
  in.flag("undo", programs.undo);
  in.flag("administration", programs.administration);
  in.flag("bus", programs.bus);
}

template <class In>
void visit(In& in, Limits& limits) {
  in.number("batch_bytes_max", limits.batch_bytes_max, 1, kAny);
  in.number("batch_commands_max", limits.batch_commands_max, 1, kAny);
  in.number("window_slots", limits.window_slots, 1, kAny);
  in.number("window_bytes", limits.window_bytes, 1, kAny);
  in.number("queue_commands_max", limits.queue_commands_max, 1, kAny);
  in.number("queue_bytes_max", limits.queue_bytes_max, 1, kAny);
  in.number("pending_requests_max", limits.pending_requests_max, 1, kAny);
  in.number("pending_bytes_max", limits.pending_bytes_max, 1, kAny);
  in.number("catch_up_bytes", limits.catch_up_bytes, 1, kAny);
  in.number("checkpoint_bytes", limits.checkpoint_bytes, 1, 1 << 30);
  in.number("data_bytes_max", limits.data_bytes_max, 0, kAny);
  in.number("message_bytes_max", limits.message_bytes_max, 0, kAny);
  in.number("recent_bytes_max", limits.recent_bytes_max, 0, kAny);
}

template <class In>
void visit(In& in, Timing& timing) {
  in.time("heartbeat_us", timing.heartbeat_interval, std::chrono::microseconds(1), 100, kHourUs);
  in.time("election_timeout_us", timing.election_timeout, std::chrono::microseconds(1), 100,
          kHourUs);
  in.time("resend_us", timing.resend_interval, std::chrono::microseconds(1), 100, kHourUs);
  in.time("batch_wait_us", timing.batch_wait_max, std::chrono::microseconds(1), 0, kHourUs);
}

template <class In>
void visit(In& in, FaultProfile& faults) {
  in.number("every_ms", faults.every_ms, 1, kDayMs);
  in.number("pause_ms_max", faults.pause_ms_max, 1, kDayMs);
  in.number("interrupt_permille", faults.interrupt_permille, 0, 1000);
  in.number("sequences_in_ten", faults.sequences_in_ten, 0, 10);
  for (const std::string_view kind : FaultProfile::kinds()) {
    bool on = faults.has(kind);
    in.flag(kind, on);
    faults.set(kind, on);
  }
}

template <class In>
void visit(In& in, Fault& fault) {
  in.one_of("kind", fault.kind, FaultKind::heal);
  in.node("node", fault.node);
  in.links("links", fault.links);
  in.number("drop_permille", fault.effect.drop_permille, 0, 1000);
  in.number("duplicate_permille", fault.effect.duplicate_permille, 0, 1000);
  in.number("reorder_permille", fault.effect.reorder_permille, 0, 1000);
  in.time("delay_us", fault.effect.delay, std::chrono::microseconds(1), 0, kHourUs);
  in.time("jitter_us", fault.effect.jitter, std::chrono::microseconds(1), 0, kHourUs);
  in.number("bytes_per_second", fault.effect.bytes_per_second, 0, kAny);
  in.number("drop_large_permille", fault.effect.drop_large_permille, 0, 1000);
  in.number("above_bytes", fault.effect.above_bytes, 0, kAny);
  in.flag("stalls", fault.effect.stalls);
  in.time("duration_us", fault.duration, std::chrono::microseconds(1), 0, kHourUs);
  in.integer("amount", fault.amount);
  in.one_of("unsynced", fault.unsynced, SimulatedDisk::Unsynced::torn);
  in.number("draw", fault.draw, 0, kAny);
  in.text("label", fault.label);
}

template <class In>
void visit(In& in, TimedFault& timed) {
  Duration at = std::max(timed.at.since_origin() - kBegin, Duration::zero());
  in.time("at_ns", at, Duration(1), 0, 10'000'000'000'000'000);
  timed.at = Instant(kBegin + at);
  visit(in, timed.fault);
}

template <class In>
void visit(In& in, Plan& plan) {
  Profile& profile = plan.profile;
  Options& options = profile.options;
  in.number("seed", plan.seed, 0, kAny);
  in.flag("random_faults", plan.random_faults);
  in.number("nodes", options.nodes, 1, kPlanNodesMax);
  in.numbers("prefer_leader", options.preferred, 1, options.nodes);
  in.time("safety_phase_ms", profile.safety_phase, std::chrono::milliseconds(1), 1, kDayMs);
  in.number("work_bits", options.work_bits, 0, 16);
  std::uint32_t program = options.program_version.value();
  in.number("program_version", program, kVersionMin.value(), kNextVersion.value());
  options.program_version = Version(program);
  in.part("timing", options.timing);
  in.part("limits", options.limits);
  in.part("network", profile.network);
  in.number("disk_us_max", profile.disk_us_max, 1, kHourUs);
  in.number("segment_bytes", options.disk.segment_bytes, 8192, 1 << 30);
  in.number("block_file_bytes", options.disk.block_file_bytes, 1, 1 << 30);
  in.number("snapshot_piece_bytes", options.disk.snapshot_piece_bytes, 1, 1 << 20);
  in.number("history_bytes", options.disk.history_bytes, 0, kAny);
  in.time("history_ms", options.disk.history_age, std::chrono::milliseconds(1), 0, kDayMs);
  in.number("index_changes", options.disk.index_changes, 1, 1 << 20);
  in.number("repair_message_bytes", options.disk.repair_message_bytes, 16, 1 << 20);
  in.number("compressed_piece_bytes", options.disk.compressed_piece_bytes, 0, 1 << 20);
  in.time("scrub_ms", options.disk.scrub_interval, std::chrono::milliseconds(1), 0, kDayMs);
  in.number("task_us_max", profile.task_us_max, 1, kHourUs);
  in.part("faults", profile.faults);
  in.part("work", profile.work);
  in.part("programs", profile.programs);
  in.script("script", plan.script, options.nodes);
}

}  // namespace paxledger::sim
