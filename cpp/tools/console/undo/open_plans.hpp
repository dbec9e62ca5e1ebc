// Keeps the plans that pages show, and carries them out.
#pragma once

#include <condition_variable>
#include <deque>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "tools/console/undo/plan.hpp"

namespace paxledger::console {

// An undo of Kubernetes' objects waits for the controllers, perhaps longer than a request may take.
// So an undo runs in a thread of its own, and the page asks for its state.
//
// Invariants:
//  1. Ids are random, so a page cannot name another's plan, or one from before a restart.
//  2. At most one undo runs, and each plan runs at most once.
//  3. The oldest plans are dropped beyond kPlansMax or kPlanBytesMax, except the one that ran last.
//
// Threads: any.
class OpenPlans {
 public:
  static constexpr std::size_t kPlansMax = 16;
  using Rows = std::vector<std::size_t>;

  // Precondition: the setup has a cluster, and the configuration that commands name.
  explicit OpenPlans(undo::Destination::Setup setup) : setup_(std::move(setup)) {}

  [[nodiscard]] const undo::Destination::Setup& setup() const { return setup_; }

  // The handlers of "plan", "plan_row", "plan_command", "undo_plan" and "undo_state".
  [[nodiscard]] Result<Json> open(PlanQuery query);
  [[nodiscard]] Result<Json> difference(const std::string& id, std::size_t row);
  [[nodiscard]] Result<Json> describe(const std::string& id, const Rows& rows);
  [[nodiscard]] Result<Json> start(const std::string& id, const Rows& rows);
  [[nodiscard]] Result<Json> await_state(const std::string& id);

  // Ends all waits for Kubernetes.
  void end() { stop_.request_stop(); }

 private:
  struct Entry {
    std::string id;
    SharedPlan plan;
    std::size_t bytes = 0;
    Json state;  // of its undo; null before that. `mutex_` guards it.
  };

  [[nodiscard]] Result<std::shared_ptr<Entry>> find(const std::string& id);
  void run(Entry& entry, const Ticked& ticked);

  const undo::Destination::Setup setup_;
  std::stop_source stop_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::shared_ptr<Entry>> entries_;  // the oldest first
  std::size_t bytes_ = 0;
  std::shared_ptr<Entry> last_run_;
  std::jthread thread_;  // Last, so that it ends before what it uses.
};

}  // namespace paxledger::console
