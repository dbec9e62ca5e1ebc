// Reads the fields of a page's commands (docs/spec/console.md). It needs no cluster.
//
// All functions throw Json::exception or std::invalid_argument if a field is missing or wrong.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/history/undo.hpp"
#include "client/keys/likely_mistakes.hpp"
#include "operations/local_cluster/fault_record.hpp"
#include "tools/console/key_list.hpp"
#include "tools/console/undo/plan.hpp"

namespace paxledger::console {

[[nodiscard]] const Json& field_of(const Json& command, const char* name);
// Decodes a hexadecimal field. A missing field is empty.
[[nodiscard]] std::string bytes_of(const Json& command, const char* name);
[[nodiscard]] std::uint64_t number_of(const Json& command, const char* name);
// number_in() and revision_in() return nothing if the field is missing.
[[nodiscard]] std::optional<std::uint64_t> number_in(const Json& command, const char* name);
[[nodiscard]] std::optional<Revision> revision_in(const Json& command,
                                                  const char* name = "revision");

[[nodiscard]] NodeId node_of(const Json& command);
[[nodiscard]] std::vector<local_cluster::LinkFaultSetting> link_faults_of(const Json& command);

struct CommandWrites {
  std::string transaction;
  std::vector<client::RangeDeletion> deletions;  // for client::WriteTerms
};
// Each write may name the revision that its key must have.
[[nodiscard]] CommandWrites writes_of(const Json& command);

[[nodiscard]] KeyListQuery key_list_query(const Json& command);
[[nodiscard]] client::UndoQuery undo_query(const Json& command);
[[nodiscard]] PlanQuery plan_query(const Json& command);
[[nodiscard]] std::vector<std::size_t> rows_in(const Json& command);

}  // namespace paxledger::console
