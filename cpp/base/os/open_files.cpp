#include "base/os/open_files.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <sys/file.h>

#include <array>
#include <cerrno>
#include <fstream>
#include <iomanip>
#include <iterator>
#include <sstream>

#include "base/os/descriptor.hpp"

namespace paxledger::os {
namespace {

std::filesystem::path proc_folder(pid_t pid) {
  return "/proc/" + std::to_string(pid);
}

std::string proc_hex(std::uint32_t number, int digits) {
  std::ostringstream text;
  text << std::hex << std::uppercase << std::setfill('0') << std::setw(digits) << number;
  return text.str();
}

// Returns an IP address as /proc/net/tcp writes it, or an empty text for a name.
std::string proc_host(const std::string& host) {
  std::array<std::uint32_t, 4> words{};
  if (::inet_pton(AF_INET, host.c_str(), words.data()) == 1) return proc_hex(words[0], 8);
  std::string text;
  if (::inet_pton(AF_INET6, host.c_str(), words.data()) != 1) return text;
  for (const std::uint32_t word : words) text += proc_hex(word, 8);
  return text;
}

}  // namespace

std::vector<pid_t> process_ids() {
  std::vector<pid_t> pids;
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator("/proc", ignored)) {
    pid_t pid = 0;
    if (std::istringstream(entry.path().filename()) >> pid) pids.push_back(pid);
  }
  return pids;
}

std::set<std::filesystem::path> open_files(pid_t pid) {
  std::set<std::filesystem::path> files;
  std::error_code error;
  for (std::filesystem::directory_iterator each(proc_folder(pid) / "fd", error), end;
       !error && each != end; each.increment(error)) {
    std::error_code closed;
    files.insert(std::filesystem::read_symlink(each->path(), closed));
  }
  return files;
}

std::vector<std::string> listening_sockets(pid_t pid, std::uint16_t port, const std::string& host) {
  const std::string any_host = ":" + proc_hex(port, 4);
  // An IPv6 socket has an IPv4 address at the end of its own.
  const std::string this_host = proc_host(host) + any_host;
  std::vector<std::string> sockets;
  for (const char* table : {"net/tcp", "net/tcp6"}) {
    std::ifstream in(proc_folder(pid) / table);
    for (std::string line; std::getline(in, line);) {
      // `slot local remote state queues timer retransmits uid timeout inode …`
      std::istringstream row(line);
      const std::vector<std::string> words{std::istream_iterator<std::string>(row), {}};
      if (words.size() < 10 || words[3] != "0A") continue;  // TCP_LISTEN
      const std::string& local = words[1];
      const bool is_wildcard = local.find_first_not_of('0') == local.find(':');
      if (local.ends_with(is_wildcard ? any_host : this_host)) {
        sockets.push_back("socket:[" + words[9] + "]");
      }
    }
  }
  return sockets;
}

bool is_locked_for_writing(const std::filesystem::path& file) {
  const Descriptor descriptor(::open(file.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  if (!descriptor.is_open()) return false;
  const bool is_locked = ::flock(descriptor.get(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
  ::flock(descriptor.get(), LOCK_UN);  // A fork may have the descriptor too.
  return is_locked;
}

}  // namespace paxledger::os
