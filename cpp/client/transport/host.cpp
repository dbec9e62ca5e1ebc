#include "client/transport/host.hpp"

#include <unistd.h>

#include <array>
#include <ctime>
#include <utility>

#include "base/bytes.hpp"
#include "base/invariant.hpp"
#include "base/os/task_thread.hpp"
#include "client/transport/session.hpp"
#include "client/transport/timers.hpp"

namespace paxledger::client {
namespace {

// Keeps the I/O thread from waiting for a disk. Most clients never have a task for it.
class FileTasks final : public TaskQueue {
 public:
  void post(std::function<void()> task, Duration delay) override {
    thread_.post(std::move(task), delay);
  }

  void stop() override {
    invariant(!thread_.is_caller(), "a client is not closed from one of its callbacks");
    thread_.stop();
  }

 private:
  os::TaskThread thread_{{.name = "client files"}};
};

// The destructor is trivial, so threads may still use the host while the process exits.
class RealHost final : public Host {
 public:
  [[nodiscard]] Clock::time_point now() const override { return Clock::now(); }

  [[nodiscard]] LeaseClock::time_point lease_now() const override {
    timespec time{};
    ::clock_gettime(CLOCK_BOOTTIME, &time);
    return LeaseClock::time_point(std::chrono::seconds(time.tv_sec) + Duration(time.tv_nsec));
  }

  [[nodiscard]] std::uint64_t random() override { return draw_random(); }

  [[nodiscard]] std::string process_name() const override {
    std::array<char, 256> name{};
    ::gethostname(name.data(), name.size() - 1);
    return printable(name.data()) + ":" + std::to_string(::getpid());
  }

  [[nodiscard]] std::unique_ptr<TaskQueue> start_file_tasks() override {
    return std::make_unique<FileTasks>();
  }

  // An open client keeps the loop running, so asking for it cannot fail.
  [[nodiscard]] std::unique_ptr<TaskQueue> start_timers() override {
    return std::make_unique<Timers>(*IoLoop::of_process());
  }
};

}  // namespace

Host& Host::real() {
  static RealHost host;
  return host;
}

}  // namespace paxledger::client
