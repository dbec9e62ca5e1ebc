// The log files of nodes and their companions.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

namespace paxledger::local_cluster {

// A log file larger than this is renamed before its process is started.
inline constexpr std::uintmax_t kLogBytesMax = std::uintmax_t{64} << 20;

[[nodiscard]] std::filesystem::path log_file(std::filesystem::path pid_file);

// Prepares the log of a process that is about to start: renames a large one to NAME.1. Returns the
// offset at which the process will begin to write.
std::uintmax_t rotate_log(const std::filesystem::path& log);

// The end of a log, for the message about a process that failed.
[[nodiscard]] std::string quote_log(const std::filesystem::path& log, std::uintmax_t from);
// The last lines of a text file, from offset `from` on; empty if it cannot be read.
[[nodiscard]] std::string last_lines(const std::filesystem::path& file, std::size_t lines,
                                     std::uintmax_t from = 0);

}  // namespace paxledger::local_cluster
