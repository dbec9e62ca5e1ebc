// What the console and the commands for a local cluster read. No target acts on what it has read.

#include <stdexcept>

#include "base/invariant.hpp"
#include "base/json/text.hpp"
#include "client/transport/node_status.hpp"
#include "fuzz/memory_files.hpp"
#include "fuzz/target.hpp"
#include "operations/local_cluster/fault_record.hpp"
#include "operations/local_cluster/process.hpp"
#include "tools/console/command_fields.hpp"

namespace paxledger::fuzz {
namespace {

// Each reader gets each command. Only the exceptions that console::Commands catches may escape it.
bool fuzz_console_command(std::string_view input) {
  const auto command = json::parse<console::Json>(input);
  const auto accepts = [&command](auto read) {
    try {
      (void)read(command);
      return true;
    } catch (const console::Json::exception&) {
      return false;
    } catch (const std::invalid_argument&) {
      return false;
    }
  };
  bool is_accepted = accepts(console::key_list_query) && command.contains("limit");
  is_accepted |= accepts(console::node_of);
  is_accepted |= accepts(console::link_faults_of);
  is_accepted |= accepts(console::writes_of);
  is_accepted |= accepts(console::undo_query);
  is_accepted |= accepts(console::plan_query);
  is_accepted |= accepts(console::rows_in);
  return is_accepted;
}

Seeds console_command_seeds() {
  return {R"({"from": "61", "after": "", "limit": 2e1, "count": true, "fold": true})",
          R"({"node": 1})",
          R"({"links": [[1, 2], [2, 1]], "fault": {"block": true, "drop": 0.5, "delay_ms": 9}})",
          R"({"writes": [{"key": "61", "value": "31", "revision": 9}, {"prefix": "63ff"}]})",
          R"({"prefix": "", "all": true, "since": 900, "until": 1204})",
          R"({"since": 9, "kubernetes": "undelete", "namespace": "61", "user": "62"})",
          R"({"rows": [0, 3]})"};
}

bool fuzz_node_status(std::string_view input) {
  return client::NodeStatus::parse(input).is_parsed;
}

Seeds node_status_seeds() {
  return {R"({"node": 1, "height": 1e3, "role": "leader", "ready": true, "voters": [1, 2]})",
          R"({"peers": [{"node": 2, "sent": {"accept": 7}, "versions": {"program": 4}}]})",
          R"({"log_sync": {"buckets": [[0.001, 5]]}, "counters": {"log_syncs": 5}})",
          R"({"checkpoint": {"state": "9c", "signers": [1]}, "lost_writes": {"height": 3}})",
          R"({"holes": [{"part": "blocks", "first": 1}], "scrub": {"interval_s": 0.5}})"};
}

bool fuzz_fault_record(std::string_view input) {
  const auto record = local_cluster::read_fault_record(MemoryFile(input).path());
  if (!record) return false;
  const auto again =
      local_cluster::read_fault_record(MemoryFile(local_cluster::to_json(*record)).path());
  invariant(again && again->links == record->links && again->killed == record->killed,
            "a record of faults survives writing");
  return true;
}

Seeds fault_record_seeds() {
  local_cluster::FaultRecord record;
  record.set_link({.from = NodeId(1), .to = NodeId(2), .drop = 0.25, .delay_ms = 50});
  return {local_cluster::to_json(record), R"({"links": [], "killed": [3, 1e1]})"};
}

// The first @ stands for the id of this boot, so that a saved input works on any machine.
bool fuzz_pid_file(std::string_view input) {
  static const std::string boot = local_cluster::read_all("/proc/sys/kernel/random/boot_id");
  std::string text(input);
  if (const std::size_t at = text.find('@'); at != std::string::npos) text.replace(at, 1, boot);
  const auto process = local_cluster::read_pid_file(MemoryFile(text).path());
  invariant(!process || process->pid > 0, "a pid never names a group of processes");
  return process.has_value();
}

Seeds pid_file_seeds() {
  return {"4711 123456 @\n", "4711 123456 @ stopping\n"};
}

}  // namespace

Targets control_targets() {
  return {{"console_command", fuzz_console_command, console_command_seeds},
          {"node_status", fuzz_node_status, node_status_seeds},
          {"fault_record", fuzz_fault_record, fault_record_seeds},
          {"pid_file", fuzz_pid_file, pid_file_seeds}};
}

}  // namespace paxledger::fuzz
