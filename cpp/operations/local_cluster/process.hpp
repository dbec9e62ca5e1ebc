// Processes of nodes and their companions: start them, and find them again from another program.
//
// node-N.pid := pid start_time boot_id [ "stopping" ] LF
//
// Start time and boot id make sure that a pid that the system has given to another process is not
// taken for the node. "stopping" says that the process was told to end.
//
// On a full disk there may be no such file. A node also writes its pid over the one in its lock
// file, which needs no room, and its environment shows that it was started for this pid file.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/os/descriptor.hpp"
#include "base/result.hpp"

namespace paxledger::local_cluster {

// A log file larger than this is renamed before a node is started.
inline constexpr std::uintmax_t kLogBytesMax = std::uintmax_t{64} << 20;

enum class ProcessState { stopped, running, paused };
[[nodiscard]] std::string_view to_string(ProcessState state);

struct Process {
  pid_t pid = 0;
  std::uint64_t start_time = 0;  // in clock ticks since the boot; 0 if it has ended
  bool stopping = false;

  // The process that has this pid now.
  [[nodiscard]] static Process find(pid_t pid);
  [[nodiscard]] ProcessState state() const;
  // Whether it was told to end, or is ending without that.
  [[nodiscard]] bool is_stopping() const;
  // Whether it has a socket that listens on this TCP port.
  [[nodiscard]] bool listens_on(std::uint16_t port) const;
  // The value of an option on its command line, such as "--config".
  [[nodiscard]] std::optional<std::string> option(std::string_view name) const;
  // How it ended, e.g. "exit code 3" or "signal 9 (Killed)", if it is a child that has ended.
  [[nodiscard]] std::optional<std::string> reap() const;
};

// Returns nothing if there is no valid file of this boot, or if it came with a copy of the folder
// in which the process runs.
[[nodiscard]] std::optional<Process> read_pid_file(const std::filesystem::path& file);
// Returns the files PREFIX*.pid of a folder.
[[nodiscard]] std::vector<std::filesystem::path> find_pid_files(const std::filesystem::path& folder,
                                                                std::string_view prefix);
// The process that `lock_file` names, if spawn() has started it for `pid_file`.
[[nodiscard]] std::optional<Process> find_lock_holder(const std::filesystem::path& lock_file,
                                                      const std::filesystem::path& pid_file);
// Returns the processes that spawn() has started on this machine, each with its pid file.
[[nodiscard]] std::vector<std::pair<Process, std::filesystem::path>> find_spawned();
// The processes that spawn() has started for `data_dir`, and whose log and pid file were deleted.
[[nodiscard]] std::vector<std::pair<Process, std::filesystem::path>> find_orphans(
    const std::filesystem::path& data_dir);
// Replaces the file as a whole. Errors: io.
[[nodiscard]] Result<void> write_pid_file(const std::filesystem::path& file,
                                          const Process& process);

// The program of this name next to the running executable, or on PATH. Errors: io.
[[nodiscard]] Result<std::filesystem::path> find_program(const std::string& name);

struct DaemonArguments {
  std::filesystem::path daemon;  // the program to run
  std::vector<std::string> flags;
  bool die_with_parent = false;    // killed when this process ends, however it does
  std::filesystem::path pid_file;  // for find_lock_holder()
};

// Prepares the log of a process that is about to start: renames a large one to NAME.1. Returns the
// offset at which the process will begin to write.
std::uintmax_t rotate_log(const std::filesystem::path& log);

// Starts a daemon in a session of its own, with its output appended to `log`, or discarded if
// the disk has no room for that file. Errors: io.
[[nodiscard]] Result<pid_t> spawn(const DaemonArguments& arguments,
                                  const std::filesystem::path& log);

// Empty if it cannot be read.
[[nodiscard]] std::string read_all(const std::filesystem::path& file);
// The end of a log, for the message about a process that failed.
[[nodiscard]] std::string quote_log(const std::filesystem::path& log, std::uintmax_t from);
// The last lines of a text file, from offset `from` on; empty if it cannot be read.
[[nodiscard]] std::string last_lines(const std::filesystem::path& file, std::size_t lines,
                                     std::uintmax_t from = 0);

// Allows one command at a time to start and stop nodes, or to change the recorded faults. The file
// stays; the lock ends with the object, or with the process.
class ControlLock {
 public:
  // Errors: io; without `wait`, bad_request if another command holds the lock.
  static Result<ControlLock> acquire(const std::filesystem::path& file, bool wait = false);
  ControlLock(ControlLock&& other) noexcept = default;
  ControlLock(const ControlLock&) = delete;
  ControlLock& operator=(const ControlLock&) = delete;
  ~ControlLock();

 private:
  explicit ControlLock(os::Descriptor descriptor) : descriptor_(std::move(descriptor)) {}
  os::Descriptor descriptor_;
};

}  // namespace paxledger::local_cluster
