#include "tools/cli/coordination/job.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <filesystem>
#include <sstream>

#include "base/os/descriptor.hpp"
#include "base/text.hpp"

namespace paxledger::cli {
namespace {

constexpr int kExtendDescriptor = 3;

struct JobPipe {
  JobPipe() {
    std::array<int, 2> ends{-1, -1};
    if (::pipe2(ends.data(), O_CLOEXEC) == 0) ::fcntl(ends[0], F_SETFL, O_NONBLOCK);
    reader = os::Descriptor(ends[0]);
    writer = os::Descriptor(ends[1]);
  }

  // Returns what has arrived, without waiting.
  std::string read() {
    std::string bytes(std::size_t{64} << 10, '\0');
    const ssize_t size = ::read(reader.get(), bytes.data(), bytes.size());
    if (size == 0) reader.reset();
    bytes.resize(static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
    return bytes;
  }

  os::Descriptor reader;
  os::Descriptor writer;
};

std::vector<char*> job_pointers(std::vector<std::string>& texts) {
  std::vector<char*> pointers(texts.size() + 1);
  std::ranges::transform(texts, pointers.begin(), [](std::string& text) { return text.data(); });
  return pointers;
}

// Collects the standard output of a command. Unlike a pipe, a file never makes the command wait.
struct ReplyFile {
  explicit ReplyFile(bool is_wanted)
      : descriptor(is_wanted ? ::memfd_create("reply", MFD_CLOEXEC) : -1) {}

  [[nodiscard]] std::size_t size() const {
    struct stat status {};
    if (!descriptor.is_open() || ::fstat(descriptor.get(), &status) != 0) return 0;
    return static_cast<std::size_t>(status.st_size);
  }
  [[nodiscard]] std::optional<std::string> read() const {
    std::string bytes(std::min(size(), client::kReplyBytesMax + 1), '\0');
    const bool is_whole =
        std::cmp_equal(::pread(descriptor.get(), bytes.data(), bytes.size(), 0), bytes.size());
    return is_whole ? std::optional(std::move(bytes)) : std::nullopt;
  }

  const os::Descriptor descriptor;
};

// Another attempt would write as much, so the message becomes a dead letter at once.
std::string reject_large_reply(client::Message& message) {
  std::string error =
      fmt::format("the reply has more than the {} bytes that are allowed", client::kReplyBytesMax);
  message.settle({.kind = client::Verdict::Kind::dead, .error = error}, client::ignore_outcome);
  return error;
}

// Starts the command, and returns its process id. After a failure it returns -1 and sets errno.
// Without a descriptor for `output`, the command shares that of this process.
pid_t start_job(std::vector<std::string>& command, const client::Message& message, int output,
                int errors, int extensions) {
  std::vector<std::string> settings{fmt::format("PAXLEDGER_MESSAGE={}", message.number().value()),
                                    fmt::format("PAXLEDGER_ATTEMPT={}", message.attempt())};
  for (char** each = environ; *each != nullptr; ++each) {
    const std::string_view setting(*each);
    if (!setting.starts_with("PAXLEDGER_MESSAGE=") && !setting.starts_with("PAXLEDGER_ATTEMPT="))
      settings.emplace_back(setting);
  }
  const std::vector<char*> arguments = job_pointers(command);
  const std::vector<char*> environment = job_pointers(settings);
  // The message is a file and not a pipe, so nothing blocks if the command does not read it.
  if (errors < 0 || extensions < 0) return -1;
  const os::Descriptor input(::memfd_create("message", MFD_CLOEXEC));
  if (!input.is_open()) return -1;
  const pid_t parent = ::getpid();
  const bool has_input =
      os::write_fully(input.get(), message.value()) && ::lseek(input.get(), 0, SEEK_SET) == 0;
  const pid_t pid = has_input ? ::fork() : -1;
  if (pid != 0) return pid;

  sigset_t none;
  sigemptyset(&none);
  ::setsid();
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  std::ignore = std::signal(SIGPIPE, SIG_DFL);
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  ::dup2(input.get(), STDIN_FILENO);
  if (output >= 0) ::dup2(output, STDOUT_FILENO);
  ::dup2(errors, STDERR_FILENO);
  ::dup2(extensions, kExtendDescriptor);
  if (::getppid() == parent) ::execvpe(arguments[0], arguments.data(), environment.data());
  std::ignore = os::write_fully(STDERR_FILENO, "cannot run the command\n");
  ::_exit(127);
}

}  // namespace

Result<std::string> find_command(const std::string& name) {
  const char* path = std::getenv("PATH");
  if (path == nullptr) path = "/usr/bin:/bin";
  std::istringstream folders(name.find('/') != std::string::npos ? "." : path);
  for (std::string folder; std::getline(folders, folder, ':');) {
    const std::filesystem::path file = std::filesystem::path(folder) / name;
    std::error_code ignored;
    if (::access(file.c_str(), X_OK) == 0 && !std::filesystem::is_directory(file, ignored))
      return file.string();
  }
  return Error{ErrorCode::configuration, "cannot run " + printable(name, 200) +
                                             ": there is no such program, or it is not executable"};
}

std::optional<std::string> run_job(std::vector<std::string> command, client::Message& message,
                                   bool replies) {
  constexpr std::size_t kTailBytes = 250;
  JobPipe errors;
  JobPipe extensions;
  const ReplyFile output(replies);
  const pid_t pid = replies && !output.descriptor.is_open()
                        ? -1
                        : start_job(command, message, output.descriptor.get(), errors.writer.get(),
                                    extensions.writer.get());
  if (pid < 0) return "cannot start the command: " + std::generic_category().message(errno);
  errors.writer.reset();
  extensions.writer.reset();
  std::string tail;
  std::optional<std::string> lost;
  bool is_overdue = false;
  int status = 0;
  for (bool runs = true; runs;) {
    std::array<pollfd, 2> pipes{
        {{errors.reader.get(), POLLIN, 0}, {extensions.reader.get(), POLLIN, 0}}};
    ::poll(pipes.data(), pipes.size(),
           !errors.reader.is_open() && !extensions.reader.is_open() ? 1 : 50);
    lost = message.ending();
    is_overdue = !lost && message.is_overdue();
    if (lost || is_overdue || output.size() > client::kReplyBytesMax) ::kill(-pid, SIGKILL);
    runs = ::waitpid(pid, &status, WNOHANG) == 0;
    if (!extensions.read().empty()) std::ignore = message.extend(0);
    const std::string said = errors.read();
    std::ignore = os::write_fully(STDERR_FILENO, said);
    tail += said;
    tail.erase(0, tail.size() - std::min(tail.size(), kTailBytes));
  }
  if (lost) return "the command was stopped: " + *lost;
  if (is_overdue && status != 0) return "it was not acknowledged in time";
  if (output.size() > client::kReplyBytesMax) return reject_large_reply(message);
  if (status == 0 && replies) {
    const auto reply = output.read();
    if (!reply) return "cannot read the output of the command";
    message.reply(*reply, client::ignore_outcome);
  }
  if (status == 0) return std::nullopt;
  const std::string_view said = trimmed(tail);
  return fmt::format("{} {}{}{}", WIFSIGNALED(status) ? "signal" : "exit code",
                     WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status),
                     said.empty() ? "" : ": ", said.substr(said.rfind('\n') + 1));
}

}  // namespace paxledger::cli
