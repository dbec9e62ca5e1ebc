// What the commands for keys share.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/keys/writes.hpp"
#include "core/kv/entry.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"

namespace paxledger::cli {

struct ReadArguments {
  std::string consistency = "linearizable";
  std::optional<std::uint32_t> node;
  std::optional<std::uint64_t> revision;
  std::optional<std::string> at;
  bool verify = false;
  std::string keys;  // a cluster.pub

  [[nodiscard]] kv::Consistency mode() const;
  // Errors: configuration.
  [[nodiscard]] Result<kv::Moment> moment() const;
};
// Adds --node, --revision, --at, --verify and --keys. Precondition: `command` has --consistency.
void add_read_options(Command& command, ReadArguments& arguments, const char* revision_help);
void say_verified(const CommonOptions& options, Json& json, Height height, const std::string& note);

// Adds `revision`; and `created`, `version` and `lease`, if it has them.
void add_revisions(Json& json, Revision revision, Revision created, std::uint64_t version,
                   LeaseId lease);

// Returns the argument, or standard input if the argument is "-". Errors: io, too_large.
[[nodiscard]] Result<std::string> value_or_input(const std::string& argument,
                                                 std::size_t bytes_max = kv::kValueBytesMax);

// Adds --guard, which takes the key of a lock as `paxledger lock` gives it.
void add_guard_option(Command& command, std::string& key);
// Returns the guard of that option. Without it, a command under `paxledger lock` has that lock's.
[[nodiscard]] std::vector<client::Guard> guards_of(const std::string& option);
// Checks that the lock of an enclosing `paxledger lock` is still held, for a write that cannot
// carry a guard. It connects if `connection` has no client. Errors: compare_failed; those of the
// call.
[[nodiscard]] Result<void> check_enclosing_lock(const CommonOptions& options,
                                                const Connection& connection);

struct ReceiptArguments {
  std::string file;  // empty: no receipt
  std::string keys;
};
void add_receipt_options(Command& command, ReceiptArguments& arguments);
// Runs a write under its guard, and saves its receipt if one is wanted.
using StartWrite = std::function<void(const client::WriteTerms&, const client::Written&)>;
[[nodiscard]] Result<client::ReceiptOutcome> run_write(const Connection& connection,
                                                       const ReceiptArguments& receipt,
                                                       const std::string& guard,
                                                       const StartWrite& start);
// Prints the result of a write that succeeded, and what became of its receipt.
ExitCode print_write(const CommonOptions& options, const ReceiptArguments& receipt,
                     const client::ReceiptOutcome& outcome, Json json, std::string text);

}  // namespace paxledger::cli
