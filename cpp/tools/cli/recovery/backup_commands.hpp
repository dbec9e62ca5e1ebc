// What other commands share with `backup` and `restore`.
#pragma once

#include <cstdint>
#include <string>

#include "base/os/input_file.hpp"
#include "operations/backup/observer.hpp"
#include "operations/backup/replay/backup_replay.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {

inline constexpr const char* kLowerRevisionsHelp =
    "If the old revisions are too high to be exceeded, begin below them";
inline constexpr const char* kAcceptLossHelp = "Continue without the messages that cannot be read";

// Returns an observer that prints to standard error.
[[nodiscard]] backup::Observer backup_observer();

// Returns a text such as "12 keys and 3 messages".
[[nodiscard]] std::string amount_text(std::uint64_t keys, const backup::MessageCensus& messages);
// Adds the messages that a restore has given up to its result, if there are any.
void mention_missing_messages(const backup::MessageCensus& messages, Json& json, std::string& text);

// Adds the number of keys whose leases have ended to the result of a restore, unless it is 0.
void mention_leased_keys(std::uint64_t count, Json& json, std::string& text);

// Two functions run `verify FILE` for the two formats. `keys_file` may be empty.
[[nodiscard]] Result<ExitCode> verify_backup(const CommonOptions& options, os::InputFile& file,
                                             const std::string& keys_file);
[[nodiscard]] Result<ExitCode> verify_history_backup(const CommonOptions& options,
                                                     os::InputFile& file,
                                                     const std::string& keys_file);

// Answers `history` or `diff` from the file of --backup.
[[nodiscard]] Result<backup::BackupAnswer> ask_backup(const CommonOptions& options,
                                                      const std::string& path,
                                                      const std::string& keys_file,
                                                      const kv::DiffQuery& query);

}  // namespace paxledger::cli
