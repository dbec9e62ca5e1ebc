// Processes of nodes and their companions: start them, and find them again from another program.
//
// node-N.pid := pid start_time boot_id [ "stopping" ] LF
//
// Start time and boot id make sure that a pid that the system has given to another process is not
// taken for the node. "stopping" says that the process was told to end. A supervisor adds a second
// line (supervision/supervision.hpp).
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
  // The present path of its log, which follows a folder that is moved; or an empty one.
  [[nodiscard]] std::filesystem::path log() const;
  // How it ended, as end_text() says it, if it is a child that has ended.
  [[nodiscard]] std::optional<std::string> reap() const;
};

// Returns a text such as "exit code 3" or "signal 9 (Killed)" for a status from waitpid().
[[nodiscard]] std::string end_text(int status);

// The first line of a pid file, without its LF; and the process that such a text names in this
// boot.
[[nodiscard]] std::string pid_line(const Process& process);
[[nodiscard]] std::optional<Process> parse_pid_text(const std::string& text);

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

// Starts a daemon in a session of its own, with its output appended to `log`, or discarded if
// the disk has no room for that file. Errors: io.
[[nodiscard]] Result<pid_t> spawn(const DaemonArguments& arguments,
                                  const std::filesystem::path& log);

// Empty if it cannot be read.
[[nodiscard]] std::string read_all(const std::filesystem::path& file);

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
