#include "tools/cli/coordination/descendants.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <thread>

namespace paxledger::cli {
namespace {

// The fields are those of proc_pid_stat(5). The second, "(name)", may contain any character.
std::optional<Descendant> read_process(const std::filesystem::path& folder) {
  constexpr int kAfterSession = 7;
  constexpr int kThreads = 20;
  Descendant process;
  if (!(std::istringstream(folder.filename()) >> process.pid)) return std::nullopt;
  std::string text;
  std::getline(std::ifstream(folder / "stat"), text, '\0');
  std::istringstream fields(text.substr(text.rfind(')') + 1));
  char state = 0;
  fields >> state >> process.parent >> process.group >> process.session;
  for (int field = kAfterSession; field <= kThreads; ++field) fields >> text;
  process.has_ended = state == 'Z' && text == "1";  // the state is that of the first thread
  return fields ? std::optional(process) : std::nullopt;
}

}  // namespace

std::vector<Descendant> descendants(const SkipProcess& is_skipped) {
  std::error_code error;
  if (std::filesystem::read_symlink("/proc/self", error) != std::to_string(::getpid())) return {};
  std::multimap<pid_t, Descendant> by_parent;
  for (std::filesystem::directory_iterator each("/proc", error), end; each != end;
       each.increment(error)) {
    const auto process = read_process(each->path());
    if (process && !(is_skipped && is_skipped(*process)))
      by_parent.emplace(process->parent, *process);
  }
  std::vector<Descendant> found;
  for (std::size_t next = 0; next <= found.size(); ++next) {
    const pid_t parent = next == 0 ? ::getpid() : found[next - 1].pid;
    while (const auto child = by_parent.extract(parent)) found.push_back(child.mapped());
  }
  return found;
}

void kill_descendants(const SkipProcess& is_skipped) {
  std::string forbidden;
  for (bool looks_again = true; looks_again;) {
    looks_again = false;
    forbidden.clear();
    for (const Descendant& process : descendants(is_skipped)) {
      if (process.has_ended) continue;
      if (::kill(process.pid, SIGKILL) != 0 && errno == EPERM) {
        forbidden.append(" ").append(std::to_string(process.pid));
      } else {
        looks_again = true;
      }
    }
    if (looks_again) std::this_thread::sleep_for(std::chrono::milliseconds(2));
    // A process that ended during the search may have left a child that the search missed.
    while (::waitpid(-1, nullptr, WNOHANG) > 0) looks_again = true;
  }
  if (!forbidden.empty())
    std::cerr << "warning: cannot stop these processes of another user:" << forbidden << "\n";
}

}  // namespace paxledger::cli
