// Hashes passwords with bcrypt, one at a time, on another thread.
//
// Calls take turns by their host and user name. Among equals, the connection with the fewest failed
// logins goes first. So a flood of wrong passwords waits behind itself.
//
// During such a flood the work has a low priority, which leaves the processor to clients that are
// logged in. That takes a second thread, since a thread may not raise its priority again.
#pragma once

#include <map>
#include <string>

#include "base/os/task_thread.hpp"
#include "base/result.hpp"
#include "servers/etcd/server/call.hpp"
#include "servers/etcd/service/async.hpp"

namespace paxledger::etcd {

// Errors of both functions: too_many_requests.
class Passwords {
 public:
  Passwords(Loop& loop, unsigned cost);

  Async<Result<std::string>> hash(Call& call, const std::string& password);
  // Errors: login_failed.
  Async<Result<void>> verify(Call& call, const std::string& user, const std::string& password,
                             const std::string& hash);

 private:
  struct Waiter {
    Wakeup wakeup;
    bool has_turn = false;
  };

  // `setting` is a hash, or the beginning of one. The result is empty if that is invalid.
  Async<Result<std::string>> compute(Call& call, std::string_view user, const std::string& password,
                                     const std::string& setting);
  [[nodiscard]] bool is_flooded() const;
  void note_failure();
  void pass_turn();
  void drop_one();
  void check_invariants() const;

  Loop* loop_;
  unsigned cost_;
  std::map<std::string, std::multimap<std::size_t, Waiter*>> queues_;  // none is empty
  std::string last_queue_;                                             // that had a turn
  std::size_t waiting_ = 0;
  bool is_busy_ = false;
  // failed logins in a row, with only short pauses between them
  std::size_t failures_ = 0;
  Instant failed_at_;
  os::TaskThread thread_{{.name = "passwords"}};
  os::TaskThread flood_thread_{{.name = "password flood"}};
};

}  // namespace paxledger::etcd
