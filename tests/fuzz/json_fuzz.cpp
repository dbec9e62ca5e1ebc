// The readers that give a meaning to JSON. A library parses the text, but it throws if our code
// expects the wrong type.

#include "base/invariant.hpp"
#include "fuzz/samples.hpp"
#include "fuzz/target.hpp"
#include "old_data/sim_case.hpp"
#include "servers/node/clients/admin.hpp"
#include "servers/node/service/prove_argument.hpp"
#include "sim/plan/plan_json.hpp"
#include "tools/cli/keys/transaction_json.hpp"

namespace paxledger::fuzz {
namespace {

bool fuzz_transaction_json(std::string_view input) {
  const auto transaction = cli::transaction_from_json(terminal::parse(input));
  return transaction && kv::check_transaction(transaction->bytes).ok();
}

Seeds transaction_json_seeds() {
  return {
      R"({"when": [{"key": "t", "value": "v"}], "otherwise": [{"op": "delete", "key": "k"}]})",
      R"({"then": [{"op": "put", "key": "l/", "value": "v", "numbered": true, "ttl_ms": 500}]})",
      R"({"then": [{"op": "transaction", "then": [{"op": "scan", "prefix": "t", "limit": 2}]}]})"};
}

bool fuzz_admin_argument(std::string_view input) {
  const bool is_fault = node::parse_fault_request(input, {NodeId(2), NodeId(3)}).ok();
  const bool is_voters = node::parse_voters(input).ok();
  const bool is_prove = node::parse_prove_argument(input).ok();
  return is_fault || is_voters || is_prove;
}

Seeds admin_argument_seeds() {
  return {R"({"peer": 2, "block": false, "drop": 0.5, "delay_ms": 10})",
          R"({"epoch": 1, "voters": [1, 2, 3]})",
          R"({"from": "61", "to": "62", "known": 1, "at": 2, "local": true})"};
}

bool fuzz_simulator_case(std::string_view input) {
  const auto saved = old_data::plan_of_case(input);
  return saved && sim::parse_plan(saved->plan).ok();
}

}  // namespace

Targets json_targets() {
  return {{"transaction_json", fuzz_transaction_json, transaction_json_seeds},
          {"admin_argument", fuzz_admin_argument, admin_argument_seeds},
          {"simulator_case", fuzz_simulator_case,
           sample_files({"85e0529/sim-case/case.json", "6ae62e5/sim-case/case.json"})}};
}

}  // namespace paxledger::fuzz
