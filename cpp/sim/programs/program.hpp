// A simulated process that uses the real client library.
//
// It has one client::Client, which several activities share (sim/activities/activities.hpp). An
// activity is a coroutine that takes the place of a user's thread: it continues a moment after the
// client has called back, and never under a lock of the client.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/transport/pending.hpp"
#include "sim/checks/bus_check.hpp"
#include "sim/checks/queue_check.hpp"
#include "sim/checks/write_check.hpp"
#include "sim/programs/simulated_driver.hpp"

namespace paxledger::sim {

inline constexpr std::string_view kProgramsPrefix = "work/app/";  // All their keys begin with it.
inline constexpr std::string_view kProgramsTopic = "work/app/jobs";

// What the programs of a run have seen. It outlives each of them.
struct Observations {
  WriteCheck writes;
  QueueCheck jobs{kProgramsTopic};
  bool is_topic_prepared = false;
  bool is_topic_drained = false;
  BusCheck bus;
  bool is_news_prepared = false;
  bool are_requests_prepared = false;
  std::set<std::size_t> answered_programs;         // Each has got an answer after the faults.
  std::map<std::string, std::uint64_t> successes;  // by the name of the operation
};

// A Program must live until the end of the run, also after its process has ended.
class Program {
 public:
  // A program that is started again keeps its `number`. `key` is its public key, or empty.
  Program(Environment& environment, Observations& observations, std::size_t number,
          const std::vector<NodeServer*>& servers, const std::string& key);

  void start(Async<void> activity, const std::string& name);
  // Returns the name of an activity that still runs, or nothing.
  [[nodiscard]] std::string unfinished() const { return running_.empty() ? "" : *running_.begin(); }
  // Both end the activities where they are. With exit(), the client then closes in good order.
  void exit();
  void crash();

  [[nodiscard]] SimulatedHost& host() { return host_; }
  [[nodiscard]] SimulatedDriver& driver() { return *driver_; }

  // --- for the activities

  [[nodiscard]] std::size_t number() const { return number_; }
  [[nodiscard]] client::Client& client() { return *client_; }
  [[nodiscard]] Observations& observations() { return observations_; }
  [[nodiscard]] Prng& prng() { return environment_.prng; }
  [[nodiscard]] const Profile& profile() const { return environment_.profile; }
  [[nodiscard]] const World& world() const { return environment_.world; }
  [[nodiscard]] const Model& model() const { return world().history().model(); }
  [[nodiscard]] bool is_finishing() const { return environment_.is_calm; }
  // Returns 0 or a revision that has been decided, mostly a recent one.
  [[nodiscard]] Revision draw_revision();

  // Awaits the callback that is passed to `begin`, a named lambda.
  template <class Value = client::Outcome, class Begin>
  client::Pending<Value> call(const Begin& begin) {
    return make_pending<Value>(begin);
  }
  client::Pending<client::Outcome> execute(const kv::Operation& operation);
  client::Pending<bool> sleep(std::uint64_t ms_max);
  // Pauses between two turns of an activity.
  client::Pending<bool> think();

  // Adds the end of an operation to the trace, and returns whether it is a success. An error that
  // is neither retryable nor explained by the run breaks the rule `error`.
  bool record(const std::string& operation, const Error& end);
  bool record(const std::string& operation, const client::Outcome& end) {
    return record(operation, end.error());
  }
  template <class Value>
  bool record(const std::string& operation, const Result<Value>& end) {
    return record(operation, end ? Error{ErrorCode::ok} : end.error());
  }
  // The same for an operation that needs the state at `oldest`, or the changes after it. It may end
  // with `pruned` only if that revision is no longer promised.
  bool record_past(const std::string& operation, const Error& end, Revision oldest);
  template <class Value>
  bool record_past(const std::string& operation, const Result<Value>& end, Revision oldest) {
    return record_past(operation, end ? Error{ErrorCode::ok} : end.error(), oldest);
  }
  void count_excuse(Excuse excuse) { environment_.world.count_excuse(excuse); }
  // Takes "rule: what is wrong". An empty text reports nothing.
  void report(const std::string& text);

 private:
  template <class Value>
  client::Pending<Value> make_pending(
      const std::function<void(const std::function<void(Value)>&)>& begin) {
    return client::Pending<Value>([this, begin](const std::function<void(Value)>& resume) {
      begin([this, resume](const Value& value) {
        tasks_.post([resume, value] { resume(value); }, {});
      });
    });
  }
  Async<void> run(Async<void> activity, std::string name);
  void end_activities();
  void note_end(const std::string& operation, const Error& end);
  // Returns whether the error may happen in this run.
  [[nodiscard]] bool explain(const Error& error);

  Environment& environment_;
  Observations& observations_;
  const std::size_t number_;
  SimulatedHost host_;
  SimulatedTasks tasks_{host_};        // resume the activities
  SimulatedDriver* driver_ = nullptr;  // The client owns it.
  std::unique_ptr<client::Client> client_;
  std::multiset<std::string> running_;
  std::vector<Async<void>> activities_;
};

}  // namespace paxledger::sim
