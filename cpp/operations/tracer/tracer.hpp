// Collects the events of running nodes, for `paxledger trace` and `Cluster.trace()`.
//
// A thread asks each node for its next page (core/trace/page.hpp) every kInterval, and at once if
// more events wait. It keeps asking a node that is down, so a restarted node is traced again.
//
// Guarantees:
//  1. The trace of a node that is killed ends about kInterval earlier, if the tracer keeps up.
//  2. Whatever else is missing, an event says so: a `gap` for dropped events, and a `notice` for a
//     node that cannot be traced.
//  3. At most Settings::events_max events are held, apart from one gap for each node.
//  4. All times are those of this machine's wall clock.
//
// Thread-safe.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "client/transport/client.hpp"
#include "core/trace/page.hpp"
#include "operations/tracer/clock_offset.hpp"

namespace paxledger::tracer {

// A node to trace.
struct Target {
  std::size_t endpoint = 0;  // an index into client::Options::endpoints
  NodeId node;               // kNobody if only its answer will tell
};

struct Settings {
  std::vector<Target> targets;
  bool heartbeats = false;
  std::size_t events_max = 100'000;
};

class Tracer {
 public:
  static constexpr Duration kInterval = std::chrono::milliseconds(10);

  // Opens connections of its own, and begins to ask. Errors: those of client::Client::connect().
  [[nodiscard]] static Result<std::unique_ptr<Tracer>> start(client::Options options,
                                                             Settings settings);
  Tracer(std::unique_ptr<client::Client> client, Settings settings);
  Tracer(const Tracer&) = delete;
  Tracer& operator=(const Tracer&) = delete;
  ~Tracer() { stop(); }

  // Ends the thread and closes the connections. The events stay. Idempotent.
  void stop();

  // Whether each of these nodes has given all events before `time`, or has failed to answer since.
  // An empty list means all nodes.
  [[nodiscard]] bool has_reached(Timestamp time, const std::vector<NodeId>& nodes = {}) const;

  // Errors: the refusal of a node, such as unauthorized, unless another node may serve.
  [[nodiscard]] Result<void> check_allowed() const;
  // Errors: no_quorum if no node has ever answered.
  [[nodiscard]] Result<void> check_any_answered() const;

  // Returns the events so far, in the order of their times.
  [[nodiscard]] std::vector<trace::Event> events() const;
  // Removes and returns those up to `time`.
  [[nodiscard]] std::vector<trace::Event> take(Timestamp time);

 private:
  struct Answer {
    client::Outcome outcome;
    Timestamp at;
  };

  struct Source {
    Target target;
    trace::Cursor cursor;
    ClockOffset clock;
    bool is_asked = false;
    Timestamp asked_at;
    client::Clock::time_point ask_at;  // the next time
    std::optional<Answer> answer;      // that is not read yet
    Timestamp reached;                 // see has_reached()
    std::optional<Timestamp> heard_at;
    std::optional<Error> failure;  // of the last request
    std::string notice;            // the name of the last one, until the node answers again
    std::uint64_t dropped = 0;     // since the last event that had room
    Timestamp dropped_at;
  };

  void run();
  void ask(Source& source, std::unique_lock<std::mutex>& lock);
  void read_answer(Source& source, std::unique_lock<std::mutex>& lock);
  void take_page(Source& source, trace::Page page, Timestamp answered_at);
  void take_failure(Source& source, const Error& error, Timestamp answered_at);
  void add(Source& source, trace::Event event);
  [[nodiscard]] trace::Event gap_of(const Source& source) const;

  const std::unique_ptr<client::Client> client_;
  const Settings settings_;
  const client::Clock::time_point began_ = client::Clock::now();

  mutable std::mutex mutex_;  // guards the members up to `stopping_`
  std::condition_variable changed_;
  std::vector<Source> sources_;  // one for each target
  std::vector<trace::Event> events_;
  bool stopping_ = false;

  std::once_flag stopped_;
  std::thread thread_;
};

}  // namespace paxledger::tracer
