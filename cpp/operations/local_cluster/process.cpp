#include "operations/local_cluster/process.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <spawn.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <future>
#include <iterator>
#include <sstream>
#include <system_error>
#include <thread>

#include "base/os/open_files.hpp"
#include "base/os/replace_file.hpp"

extern char** environ;  // NOLINT: of POSIX

namespace paxledger::local_cluster {
namespace {

Error io_error(const std::string& what, int number) {
  return {ErrorCode::io, what + ": " + std::strerror(number)};
}

std::string boot_id() {
  std::string id = read_all("/proc/sys/kernel/random/boot_id");
  id.erase(std::min(id.find('\n'), id.size()));
  return id;
}

constexpr std::string_view kPidFileVariable = "PAXLEDGER_PID_FILE=";

std::string pid_file_entry(const std::filesystem::path& pid_file) {
  std::error_code error;
  const auto canonical = std::filesystem::weakly_canonical(pid_file, error);
  return std::string(kPidFileVariable) + (error ? pid_file : canonical).string();
}

std::string first_variable(pid_t pid) {
  std::ifstream variables(fmt::format("/proc/{}/environ", pid), std::ios::binary);
  std::string first;
  std::getline(variables, first, '\0');
  return first;
}

bool is_out_of_room(int number) {
  return number == ENOSPC || number == EDQUOT;
}

// /proc/PID/stat; state 'X' if there is no such process.
struct ProcessStat {
  char state = 'X';
  bool exiting = false;
  std::uint64_t threads = 0;
  std::uint64_t start_time = 0;

  explicit ProcessStat(pid_t pid) {
    // `pid (name) state …`: the name may contain anything, so the last ')' counts.
    const std::string text = read_all(fmt::format("/proc/{}/stat", pid));
    std::istringstream in(text.substr(std::min(text.rfind(')'), text.size() - 1) + 1));
    const std::vector<std::string> words{std::istream_iterator<std::string>(in), {}};
    if (words.size() < 20) return;
    constexpr unsigned long kExiting = 0x4;  // PF_EXITING
    state = words[0][0];
    exiting = (std::stoul(words[6]) & kExiting) != 0;
    threads = std::stoull(words[17]);
    start_time = std::stoull(words[19]);
  }
};

// Whether the process has its log, and a pid file, in another folder than this one.
bool runs_in_other_folder(const Process& process, const std::filesystem::path& folder) {
  const std::filesystem::path home = process.log().parent_path();
  std::error_code unknown;
  if (home.empty() || std::filesystem::equivalent(home, folder, unknown)) return false;
  return std::ranges::any_of(find_pid_files(home, ""), [&](const std::filesystem::path& file) {
    const auto named = parse_pid_text(read_all(file));
    return named && named->pid == process.pid && named->start_time == process.start_time;
  });
}

// RAII around the C interface of posix_spawn.
class SpawnPlan {
 public:
  SpawnPlan() {
    posix_spawn_file_actions_init(&actions_);
    posix_spawnattr_init(&attributes_);
  }
  SpawnPlan(const SpawnPlan&) = delete;
  SpawnPlan& operator=(const SpawnPlan&) = delete;
  ~SpawnPlan() {
    posix_spawn_file_actions_destroy(&actions_);
    posix_spawnattr_destroy(&attributes_);
  }

  // Returns an errno, 0 for success.
  int prepare(const std::string& log) {
    sigset_t none;
    sigset_t all;
    sigemptyset(&none);
    sigfillset(&all);
    const int steps[] = {
        posix_spawn_file_actions_addopen(&actions_, 0, "/dev/null", O_RDONLY, 0),
        posix_spawn_file_actions_addopen(&actions_, 1, log.c_str(), O_WRONLY | O_CREAT | O_APPEND,
                                         0600),
        posix_spawn_file_actions_adddup2(&actions_, 1, 2),
        posix_spawn_file_actions_addclosefrom_np(&actions_, 3),
        posix_spawnattr_setsigmask(&attributes_, &none),
        posix_spawnattr_setsigdefault(&attributes_, &all),
        posix_spawnattr_setflags(
            &attributes_, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF)};
    const auto* failed =
        std::find_if(std::begin(steps), std::end(steps), [](int number) { return number != 0; });
    return failed == std::end(steps) ? 0 : *failed;
  }

  int run(pid_t& pid, const std::vector<std::string>& command_line, std::string variable) {
    std::vector<std::string> arguments = command_line;
    std::vector<char*> pointers;
    pointers.reserve(arguments.size() + 1);
    for (std::string& argument : arguments) pointers.push_back(argument.data());
    pointers.push_back(nullptr);
    std::vector<char*> variables = {variable.data()};
    for (char** each = environ; *each != nullptr; ++each) {
      const std::string_view entry(*each);
      // If the caller is a service, its children must not speak to systemd in its name.
      if (entry.starts_with(kPidFileVariable) || entry.starts_with("NOTIFY_SOCKET=")) continue;
      variables.push_back(*each);
    }
    variables.push_back(nullptr);
    return posix_spawn(&pid, pointers[0], &actions_, &attributes_, pointers.data(),
                       variables.data());
  }

 private:
  posix_spawn_file_actions_t actions_;
  posix_spawnattr_t attributes_;
};

Result<pid_t> spawn_here(const DaemonArguments& arguments, const std::filesystem::path& log) {
  std::vector<std::string> command = {arguments.daemon.string()};
  command.insert(command.end(), arguments.flags.begin(), arguments.flags.end());
  if (arguments.die_with_parent) {
    command.insert(command.end(), {"--die-with-parent", std::to_string(::getpid())});
  }
  SpawnPlan plan;
  pid_t pid = 0;
  int error = plan.prepare(log.string());
  if (error == 0) error = plan.run(pid, command, pid_file_entry(arguments.pid_file));
  if (is_out_of_room(error) && log != "/dev/null") return spawn_here(arguments, "/dev/null");
  if (error != 0) {
    return io_error(fmt::format("cannot start {} with its output to {}", command[0], log.string()),
                    error);
  }
  return pid;
}

}  // namespace

std::string_view to_string(ProcessState state) {
  switch (state) {
    case ProcessState::stopped:
      return "stopped";
    case ProcessState::running:
      return "running";
    case ProcessState::paused:
      break;
  }
  return "paused";
}

Process Process::find(pid_t pid) {
  return {pid, ProcessStat(pid).start_time};
}

ProcessState Process::state() const {
  const ProcessStat now(pid);
  if (now.state == 'X' || now.start_time != start_time) return ProcessState::stopped;
  // A zombie whose other threads are still ending has its files and locks open.
  if (now.state == 'Z' && now.threads <= 1) return ProcessState::stopped;
  return now.state == 'T' || now.state == 't' ? ProcessState::paused : ProcessState::running;
}

bool Process::is_stopping() const {
  return stopping || ProcessStat(pid).exiting;
}

bool Process::listens_on(std::uint16_t port) const {
  const auto opened = os::open_files(pid);
  return std::ranges::any_of(os::listening_sockets(pid, port),
                             [&](const std::string& each) { return opened.contains(each); });
}

std::optional<std::string> Process::option(std::string_view name) const {
  std::istringstream words(read_all(fmt::format("/proc/{}/cmdline", pid)));
  for (std::string word; std::getline(words, word, '\0');) {
    if (word == name && std::getline(words, word, '\0')) return word;
  }
  return std::nullopt;
}

std::filesystem::path Process::log() const {
  std::error_code ignored;
  return std::filesystem::read_symlink(fmt::format("/proc/{}/fd/1", pid), ignored);
}

std::optional<std::string> Process::reap() const {
  int status = 0;
  pid_t reaped = 0;
  do {
    reaped = ::waitpid(pid, &status, WNOHANG);
  } while (reaped < 0 && errno == EINTR);
  if (reaped != pid) return std::nullopt;
  return end_text(status);
}

std::string end_text(int status) {
  if (!WIFSIGNALED(status)) return fmt::format("exit code {}", WEXITSTATUS(status));
  return fmt::format("signal {} ({})", WTERMSIG(status), ::strsignal(WTERMSIG(status)));
}

std::string pid_line(const Process& process) {
  return fmt::format("{} {} {}{}", process.pid, process.start_time, boot_id(),
                     process.stopping ? " stopping" : "");
}

std::optional<Process> parse_pid_text(const std::string& text) {
  std::istringstream in(text);
  Process process;
  std::string boot;
  std::string mark;
  if (!(in >> process.pid >> process.start_time >> boot) || process.pid <= 0) return std::nullopt;
  if (boot != boot_id()) return std::nullopt;
  process.stopping = in >> mark && mark == "stopping";
  return process;
}

std::optional<Process> read_pid_file(const std::filesystem::path& file) {
  const auto process = parse_pid_text(read_all(file));
  if (process && runs_in_other_folder(*process, file.parent_path())) return std::nullopt;
  return process;
}

std::vector<std::filesystem::path> find_pid_files(const std::filesystem::path& folder,
                                                  std::string_view prefix) {
  std::vector<std::filesystem::path> files;
  std::error_code missing;
  for (const auto& entry : std::filesystem::directory_iterator(folder, missing)) {
    const auto& file = entry.path();
    if (file.filename().string().starts_with(prefix) && file.extension() == ".pid") {
      files.push_back(file);
    }
  }
  std::ranges::sort(files);
  return files;
}

std::optional<Process> find_lock_holder(const std::filesystem::path& lock_file,
                                        const std::filesystem::path& pid_file) {
  pid_t pid = 0;
  if (!(std::ifstream(lock_file) >> pid) || pid <= 0) return std::nullopt;
  const Process process = Process::find(pid);
  if (first_variable(pid) != pid_file_entry(pid_file)) return std::nullopt;
  return process;
}

std::vector<std::pair<Process, std::filesystem::path>> find_spawned() {
  namespace fs = std::filesystem;
  std::vector<std::pair<Process, fs::path>> spawned;
  std::error_code ignored;
  const fs::path mounts = fs::read_symlink("/proc/self/ns/mnt", ignored);
  for (const pid_t pid : os::process_ids()) {
    // In a container, the same path names another folder.
    if (fs::read_symlink(fmt::format("/proc/{}/ns/mnt", pid), ignored) != mounts) continue;
    const std::string variable = first_variable(pid);
    if (!variable.starts_with(kPidFileVariable)) continue;
    spawned.emplace_back(Process::find(pid), variable.substr(kPidFileVariable.size()));
  }
  return spawned;
}

std::vector<std::pair<Process, std::filesystem::path>> find_orphans(
    const std::filesystem::path& data_dir) {
  std::vector<std::pair<Process, std::filesystem::path>> orphans;
  for (const auto& [process, its_pid_file] : find_spawned()) {
    const std::filesystem::path pid_file = data_dir / its_pid_file.filename();
    if (pid_file_entry(pid_file) != std::string(kPidFileVariable) + its_pid_file.string()) continue;
    // The nodes of a folder that was only moved still have their logs.
    if (!process.log().string().ends_with(" (deleted)")) continue;
    const auto recorded = read_pid_file(pid_file);
    if (!recorded || recorded->pid != process.pid) orphans.emplace_back(process, pid_file);
  }
  return orphans;
}

Result<void> write_pid_file(const std::filesystem::path& file, const Process& process) {
  return os::replace_file(file, pid_line(process) + "\n", {.sync = os::Sync::nothing});
}

Result<std::filesystem::path> find_program(const std::string& name) {
  std::error_code error;
  const auto self = std::filesystem::read_symlink("/proc/self/exe", error);
  const char* path = std::getenv("PATH");
  std::string_view rest = path == nullptr ? "" : path;
  for (std::filesystem::path folder = self.parent_path();;) {
    if (::access((folder / name).c_str(), X_OK) == 0) return folder / name;
    if (rest.empty()) break;
    const auto end = std::min(rest.find(':'), rest.size());
    folder = rest.substr(0, end);
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  return Error{ErrorCode::io, fmt::format("cannot find {} next to {} or on PATH; build it first",
                                          name, self.string())};
}

Result<pid_t> spawn(const DaemonArguments& arguments, const std::filesystem::path& log) {
  if (!arguments.die_with_parent) return spawn_here(arguments, log);
  // For Linux the parent is the thread that started the process. So that thread has to live until
  // the process ends. It leaves all signals to other threads.
  std::promise<Result<pid_t>> promise;
  auto started = promise.get_future();
  try {
    std::thread([arguments, log, promise = std::move(promise)]() mutable {
      sigset_t all;
      sigfillset(&all);
      ::pthread_sigmask(SIG_SETMASK, &all, nullptr);
      const auto pid = spawn_here(arguments, log);
      promise.set_value(pid);
      siginfo_t ended;
      while (pid && ::waitid(P_PID, static_cast<id_t>(*pid), &ended, WEXITED | WNOWAIT) != 0 &&
             errno == EINTR) {
      }
    }).detach();
  } catch (const std::system_error& error) {
    return io_error("cannot start a thread", error.code().value());
  }
  return started.get();
}

std::string read_all(const std::filesystem::path& file) {
  // A file of /proc fails when its process ends. An iterator over the buffer would throw then.
  std::ostringstream text;
  text << std::ifstream(file, std::ios::binary).rdbuf();
  return text ? text.str() : std::string();
}

Result<ControlLock> ControlLock::acquire(const std::filesystem::path& file, bool wait) {
  os::Descriptor opened(::open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644));
  if (!opened.is_open() && !wait && (errno == EROFS || is_out_of_room(errno))) {
    opened = os::Descriptor(::open(file.c_str(), O_RDONLY | O_CLOEXEC));
    // If nobody can create the file, all commands lock its folder.
    if (!opened.is_open()) {
      opened = os::Descriptor(::open(file.parent_path().c_str(), O_RDONLY | O_CLOEXEC));
    }
  }
  if (!opened.is_open()) return io_error("cannot open " + file.string(), errno);
  ControlLock lock(std::move(opened));
  if (::flock(lock.descriptor_.get(), wait ? LOCK_EX : LOCK_EX | LOCK_NB) == 0) return lock;
  if (errno != EWOULDBLOCK) return io_error("cannot lock " + file.string(), errno);
  return Error{ErrorCode::bad_request,
               "another paxledger command is starting or stopping nodes of this cluster; try again "
               "when it is done"};
}

ControlLock::~ControlLock() {
  if (!descriptor_.is_open()) return;
  // A process that another thread is starting has the file open too until it runs its program, so
  // closing alone would not release the lock.
  ::flock(descriptor_.get(), LOCK_UN);
}

}  // namespace paxledger::local_cluster
