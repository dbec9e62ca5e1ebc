// Plays a simulation for the page of the console (docs/spec/console.md).
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "sim/run/timeline.hpp"

namespace paxledger::sim {

// Lets time pass as the page orders, tells the page what changes, and does what its buttons say.
// The times of its events are simulated ones.
//
// Not thread-safe. Time may also pass, and faults may happen, without the view. advance(), go_to()
// and run() may throw BrokenInvariant, as the simulation may.
class LiveView {
 public:
  using Json = nlohmann::json;

  explicit LiveView(Timeline& timeline) : timeline_(timeline) {}

  // To be called with every event of the simulation.
  void on_event(const Event& event);

  // Lets simulated time pass, unless it stands still: as much as `passed`, the real time since the
  // last call, but a tenth of a second at most, and not beyond `until`. In slow motion it passes
  // more slowly while there are messages to see.
  void advance(Duration passed, Duration until);

  // Stops the time, and moves it towards `time`, but not beyond the end of the timeline. Returns
  // whether it has arrived. It works for a tenth of a second at most, so that a long jump can be
  // given up; the next call continues.
  bool go_to(Duration time);

  // What changed since the last call. After forget() that is everything.
  [[nodiscard]] std::vector<Json> take_events();
  void forget();

  // To be called after a BrokenInvariant, which ends the simulation until go_to() is called.
  void fail(const std::string& assertion);

  // Returns the answer to a command, with an "error" if it failed.
  [[nodiscard]] Json run(const Json& command);

 private:
  [[nodiscard]] const Simulation& simulation() const { return timeline_.simulation(); }
  [[nodiscard]] bool has_failed() const { return !failed_assertion_.empty(); }
  [[nodiscard]] Json carry_out(const Json& command);
  [[nodiscard]] std::string plan() const;
  void apply(Json fault);
  void set_links(const Json& command);
  void set_vote(NodeId node, bool votes);
  void restart();
  void run_until(Duration end);
  void step();
  void write();
  [[nodiscard]] Json block(Height height) const;

  void add(const char* type, Json fields, std::optional<Duration> at = {});
  // Adds the event if it differs from the last one with this key.
  void add_change(const char* type, Json fields, const std::string& key,
                  std::optional<Duration> at = {});
  void add_nodes();
  void add_links();
  void add_messages();
  void add_blocks();
  void add_time();

  Timeline& timeline_;
  bool playing_ = false;
  std::string failed_assertion_;
  std::int64_t slowdown_ = 1;  // while there are messages to see
  bool writing_ = false;       // the demo workload is on
  Duration next_write_{0};
  bool has_written_ = false;
  std::uint64_t draws_ = 0;    // for the random parts of faults
  std::uint64_t moments_ = 0;  // events that step() stops at
  Duration last_moment_{0};
  Duration moment_before_{0};  // the latest one that is earlier than `last_moment_`
  bool has_jumped_ = false;    // go_to() was called since the last take_events()

  std::vector<Json> events_;
  std::map<std::string, Json> latest_;       // by key
  std::map<NodeId, std::uint64_t> heights_;  // also of nodes that are down
  std::map<NodeId, Duration> changed_;       // when the node got its role or its last fault
  Height newest_block_;
  // How many messages of a kind went from one node to another.
  std::map<std::tuple<NodeId, NodeId, std::string>, std::uint64_t> sent_;
};

}  // namespace paxledger::sim
