#include "base/logging/line_writer.hpp"

#include <poll.h>
#include <pthread.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <string_view>
#include <utility>

#include "base/watchdog/watchdog.hpp"

namespace paxledger::logging {
namespace {

bool write_line(int descriptor, std::string_view rest) {
  while (!rest.empty()) {
    const auto written = ::write(descriptor, rest.data(), rest.size());
    if (written > 0) {
      rest.remove_prefix(static_cast<std::size_t>(written));
    } else if (written < 0 && errno == EAGAIN) {
      // Another process that shares the descriptor has made it non-blocking.
      pollfd wanted{descriptor, POLLOUT, 0};
      ::poll(&wanted, 1, -1);
    } else if (written == 0 || errno != EINTR) {
      return false;
    }
  }
  return true;
}

}  // namespace

LineWriter::LineWriter(int descriptor, std::function<void(std::uint64_t)> after_gap)
    : descriptor_(descriptor), after_gap_(std::move(after_gap)) {
  // The thread inherits this mask. So a closed pipe is an error instead of a SIGPIPE, and a program
  // can still block SIGTERM later, in order to read it from a descriptor.
  sigset_t all;
  sigset_t before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  thread_ = std::thread([this] { run(); });
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

LineWriter::~LineWriter() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  has_work_.notify_one();
  thread_.join();
}

void LineWriter::write(std::string line, Kind kind) {
  const std::size_t bytes_max = kQueuedBytesMax + (kind == Kind::fatal ? kFatalReserveBytes : 0);
  {
    const std::lock_guard lock(mutex_);
    if (queued_bytes_ >= bytes_max) {
      ++dropped_;
      return;
    }
    queued_bytes_ += line.size();
    ++accepted_;
    queue_.push_back(std::move(line));
  }
  has_work_.notify_one();
}

bool LineWriter::flush(std::chrono::milliseconds timeout) {
  std::unique_lock lock(mutex_);
  const std::uint64_t wanted = accepted_;
  while (finished_ < wanted) {
    const std::uint64_t before = finished_;
    if (!has_finished_.wait_for(lock, timeout, [&] { return finished_ > before; })) return false;
  }
  return true;
}

// Returns false if the thread must end.
bool LineWriter::take(std::string& line) {
  const watchdog::Idle idle;
  std::unique_lock lock(mutex_);
  has_work_.wait(lock, [this] { return !queue_.empty() || stopping_; });
  if (queue_.empty()) return false;
  line = std::move(queue_.front());
  queue_.pop_front();
  return true;
}

bool LineWriter::finish(const std::string& line) {
  const std::lock_guard lock(mutex_);
  queued_bytes_ -= line.size();
  ++finished_;
  has_finished_.notify_all();
  return queue_.empty();
}

void LineWriter::run() {
  ::pthread_setname_np(::pthread_self(), "stderr");
  const watchdog::WatchedThread watched("stderr");
  std::uint64_t reported = 0;
  for (std::string line; take(line);) {
    const bool is_written = write_line(descriptor_, line);
    if (!is_written) ++dropped_;
    const bool has_caught_up = finish(line) && is_written;
    if (const std::uint64_t dropped = dropped_; has_caught_up && dropped > reported) {
      after_gap_(dropped - std::exchange(reported, dropped));
    }
  }
}

}  // namespace paxledger::logging
