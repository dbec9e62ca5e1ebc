// What the commands about the past share.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/os/input_file.hpp"
#include "client/history/verified_diff.hpp"
#include "tools/cli/commands.hpp"

namespace paxledger::cli {

// Parses the value of an option. Without one, the moment is the present. Errors: configuration.
[[nodiscard]] Result<kv::Moment> parse_moment_option(const char* option,
                                                     const std::optional<std::string>& text);
// Does the same, and warns of a time in the future.
[[nodiscard]] Result<kv::Moment> moment_of(const char* option,
                                           const std::optional<std::string>& text);

// Returns "14:07:10Z (12 minutes ago)" for a time, and otherwise "revision 9119".
[[nodiscard]] std::string moment_text(const kv::Moment& asked, Revision revision);

// Adds --only and --exclude.
void add_filter_options(Command& command, std::vector<std::string>& only,
                        std::vector<std::string>& exclude);

// Asks the cluster unless the moment is a revision. Errors: pruned, those of a read.
[[nodiscard]] Result<Revision> revision_at(client::Client& client, const client::CallOptions& call,
                                           const kv::Moment& moment);

// Asks on the terminal. Errors: bad_request (no), configuration (no answer).
[[nodiscard]] Result<void> confirm(const std::string& summary);

struct VerifyAnswerArguments {
  bool verify = false;
  std::string keys;    // a cluster.pub
  std::string save;    // the file for the proof
  std::string backup;  // a file of `backup --history`, to ask instead of a cluster

  [[nodiscard]] Result<void> check() const;
};
// Adds --verify, --keys, --save and --backup. Precondition: `command` has --node.
void add_verify_options(Command& command, VerifyAnswerArguments& arguments);

// Gets the signed answer and saves it. Says who signed, and who disagrees; also in `json`.
[[nodiscard]] Result<client::SignedAnswer> ask_verified(const CommonOptions& options,
                                                        const Connection& connection,
                                                        const VerifyAnswerArguments& arguments,
                                                        const kv::DiffQuery& question, Json& json);

// Runs `verify FILE` for a file of --save.
[[nodiscard]] Result<ExitCode> verify_answer_file(const CommonOptions& options, os::InputFile& file,
                                                  const std::string& keys_file);

}  // namespace paxledger::cli
