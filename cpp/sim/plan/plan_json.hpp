// Plans, events and results as JSON: cases that are stored, traces, and what other languages see.
//
// A plan is an object; what it leaves out is as Profile::usual() has it, except that
// `network.closes` is false:
//
//   {"seed": 7, "random_faults": false, "nodes": 3, "safety_phase_ms": 2000,
//    "timing": {"heartbeat_us": 50000, "election_timeout_us": 400000, "resend_us": 150000,
//               "batch_wait_us": 2000},
//    "limits": {"window_slots": 64, …}, "network": {"latency_us_max": 600, …},
//    "disk_us_max": 2000, "segment_bytes": 16384, "block_file_bytes": 67108864,
//    "snapshot_piece_bytes": 262144, "history_bytes": 0, "history_ms": 0, "task_us_max": 1000,
//    "faults": {"every_ms": 100, "crashes": true, …}, "work": {"clients": 4, …},
//    "programs": {"count": 0, …},
//    "script": [{"at_ns": 1500000000, "kind": "cut", "links": [[1, 2], [2, 1]]}, …]}
#pragma once

#include <string>
#include <string_view>

#include "base/result.hpp"
#include "sim/faults/fault.hpp"
#include "sim/plan/run.hpp"
#include "sim/run/clients.hpp"
#include "sim/world/event.hpp"

namespace paxledger::sim {

// One line; equal plans give equal texts.
[[nodiscard]] std::string to_json(const Plan& plan);
// Errors: bad_request, with the member that is wrong and what was expected.
[[nodiscard]] Result<Plan> parse_plan(std::string_view json);

[[nodiscard]] std::string to_json(const Fault& fault);
// Errors: bad_request. Nodes are named 1 … `nodes`.
[[nodiscard]] Result<Fault> parse_fault(std::string_view json, std::uint32_t nodes);

// {"at_us": 1.5, "event": "message", "node": 1, "peer": 2, "id": 9, "name": "Accept",
//  "ballot": "1.2", "slot": 3, "text": "…"}; members without a meaning for the kind are left out.
// `at_us` counts from the beginning of the run.
[[nodiscard]] std::string to_json(const Event& event);

// One line.
[[nodiscard]] std::string to_json(const RunResult& result);
// Reads what to_json() wrote. Anything else becomes a result with the verdict `assertion`.
[[nodiscard]] RunResult parse_result(std::string_view json);

}  // namespace paxledger::sim
