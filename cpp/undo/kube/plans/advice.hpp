// Writes the commands that a plan recommends, as lines for a shell.
//
// Names come from the store, so every word is quoted. A function returns no line if a shell could
// not pass one of the words on.
#pragma once

#include <string>
#include <vector>

#include "cmdline/terminal/shell_command.hpp"
#include "undo/kube/plans/plan.hpp"

namespace paxledger::kube {

using Commands = std::vector<std::string>;

[[nodiscard]] Commands shell_line(const char* program, const std::vector<std::string>& words);

// Both return the `paxledger kube` that makes this request. Precondition: its moments are
// revisions.
[[nodiscard]] terminal::ShellCommand shell_command_of(const Request& request);
[[nodiscard]] Commands command_of(const Request& request);

// Returns a request that differs from `model` in its verb, and selects only this object.
[[nodiscard]] Request request_for(const Request& model, Request::Verb verb, const ObjectName& name);
// Returns the `kube undo` that gives an object the content of `row.old`.
[[nodiscard]] Commands command_to_revert(const Request& model, const Row& row);

// Returns the `kubectl patch` that sets the reclaim policy of a volume to Retain.
[[nodiscard]] Commands command_to_retain(const std::string& volume);
// The same, with a command that asks kubectl for the name of the claim's volume.
[[nodiscard]] Commands command_to_retain_volume_of(const ObjectName& claim);

}  // namespace paxledger::kube
