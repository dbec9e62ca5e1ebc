// The verdict on one chain. Start here for this module.
//
// A running cluster is checked in three steps (running_nodes.hpp). Each node checks its own files.
// Then the intact chains are compared by their hashes (divergence.hpp). Last come the files that
// are derived from the blocks (history_check.hpp). Data directories get the first two steps, in
// this process (directories.hpp).
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "cmdline/terminal/json.hpp"

namespace paxledger::verify {

using terminal::Json;

inline constexpr std::string_view kOutcomesUnchecked =
    "the outcomes are NOT checked: that needs all blocks from the first on";

// The chain of a node, a data directory or an export.
struct VerifiedChain {
  std::string name;
  std::string verdict = "intact";  // "repairing", "damaged", "diverged" or "not read"
  std::string error;               // why it is repairing or not read
  std::uint64_t blocks = 0;        // the intact ones
  std::uint64_t bytes = 0;
  std::uint64_t first = 1;  // the blocks below it are pruned
  std::uint64_t height = 0;
  std::string head;
  Json problems = Json::array();
  Json repair;
  std::vector<std::string> notes;  // what was not checked, and what happens next

  void add_problem(const char* kind, std::uint64_t at, const std::string& text) {
    verdict = kind;
    problems.push_back({{"file", ""}, {"offset", 0}, {"height", at}, {"text", text}});
  }
  void set_not_read(const Error& reason) {
    verdict = reason.code == ErrorCode::repairing ? "repairing" : "not read";
    error = reason.message;
  }
};

[[nodiscard]] VerifiedChain not_read(const std::string& name, const Error& error);

// Gets an index into the chains, and a height.
using HashAt = std::function<Result<std::string>(std::size_t chain, std::uint64_t height)>;
// Adds a problem to every intact chain that tells another history than the majority.
// Errors: those of `hash_at`.
[[nodiscard]] Result<void> compare_chains(std::vector<VerifiedChain>& chains,
                                          const HashAt& hash_at);

}  // namespace paxledger::verify
