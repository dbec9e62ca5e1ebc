#include "tools/cli/coordination/output_reader.hpp"

#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <iostream>
#include <thread>

namespace paxledger::cli {
namespace {

mode_t type_of_output() {
  struct stat status {};
  return ::fstat(STDOUT_FILENO, &status) == 0 ? status.st_mode & S_IFMT : 0;
}

// Returns POLLERR and POLLHUP, as far as they apply.
int troubles_of_output() {
  pollfd output{STDOUT_FILENO, 0, 0};
  return ::poll(&output, 1, 0) > 0 ? output.revents : 0;
}

Error output_was_not_read() {
  return {ErrorCode::io, "cannot write to standard output, or its reader has ended"};
}

Result<bool> is_output_read(bool is_pipe) {
  // Ask this first, because a reader may take the last bytes and end at any moment.
  const bool has_ended = troubles_of_output() != 0;
  int unread = 0;
  if (::ioctl(STDOUT_FILENO, is_pipe ? FIONREAD : TIOCOUTQ, &unread) != 0)
    return output_was_not_read();
  if (unread > 0) return has_ended ? Result<bool>(output_was_not_read()) : false;
  // A socket drops the unread bytes when its reader ends, and reports that as an error.
  if (!is_pipe && (troubles_of_output() & POLLERR) != 0) return output_was_not_read();
  return true;
}

}  // namespace

bool can_output_lose_bytes() {
  const mode_t type = type_of_output();
  return type == S_IFIFO || type == S_IFSOCK;
}

// The kernel has no event for an empty pipe, so this polls, at first quickly.
Result<bool> await_output_read(terminal::EndSignals& signals) {
  constexpr std::chrono::microseconds kPauseMin(10);
  constexpr std::chrono::microseconds kPauseMax(20'000);
  if (!std::cout.flush()) return output_was_not_read();
  if (!can_output_lose_bytes()) return true;
  const bool is_pipe = type_of_output() == S_IFIFO;
  for (auto pause = kPauseMin;; pause = std::min(2 * pause, kPauseMax)) {
    const bool is_signalled = signals.arrived() != 0;
    Result<bool> is_read = is_output_read(is_pipe);
    if (!is_read || *is_read || is_signalled) return is_read;
    std::this_thread::sleep_for(pause);
  }
}

}  // namespace paxledger::cli
