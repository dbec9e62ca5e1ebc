#include "sim_binding.hpp"

#include <pybind11/stl.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/json/text.hpp"
#include "core/ledger/block.hpp"
#include "errors.hpp"
#include "sim/checks/broken_invariant.hpp"
#include "sim/plan/plan_json.hpp"
#include "sim/run/live_view.hpp"
#include "sim/run/timeline.hpp"
#include "waiting.hpp"

namespace paxledger::bindings {
namespace py = pybind11;
namespace {

using sim::Event;
using sim::Simulation;

// The longest time that a simulation takes: a day.
constexpr double kSecondsMax = 86'400;

Duration duration_of(double seconds) {
  if (!(seconds >= 0) || seconds > kSecondsMax) {
    throw py::value_error("a simulated time is 0 to 86400 seconds");
  }
  return Duration(std::llround(seconds * 1e9));
}

// Virtual clocks start at one second.
double time_of(Instant at) {
  return seconds_of(at.since_origin() - std::chrono::seconds(1));
}

// A sample of one node, as Python's table of heights has it.
struct Sample {
  double time = 0;
  std::uint32_t node = 0;
  std::uint64_t height = 0;
  bool running = false;
  bool paused = false;
  engine::Role role = engine::Role::follower;
  NodeId leader = kNobody;
  paxos::Ballot ballot;  // promised
};

// A node became what `role` says; "down" if it ended by itself.
struct Turn {
  double time = 0;
  std::uint32_t node = 0;
  std::string_view role;
  paxos::Ballot ballot;
};

sim::Operation::Kind request_kind_of(const std::string& kind) {
  using Kind = sim::Operation::Kind;
  for (const Kind each : {Kind::put, Kind::remove, Kind::get, Kind::get_local}) {
    if (kind == to_string(each)) return each;
  }
  throw py::value_error("a request is put, delete, get or get_local, not " + kind);
}

std::string_view state_of(const Sample& sample) {
  if (!sample.running) return "stopped";
  return sample.paused ? "paused" : "running";
}

// A column of a table: `value` of each row.
template <class Rows, class Value>
py::list column(const Rows& rows, const Value& value) {
  py::list all;
  for (const auto& row : rows) all.append(std::invoke(value, row));
  return all;
}

std::string text_of(const paxos::Ballot& ballot) {
  return ballot.is_none() ? std::string() : to_string(ballot);
}

py::tuple tuple_of(const std::vector<paxledger::trace::Reported>& reported) {
  py::list values;
  for (const auto& each : reported) {
    values.append(py::make_tuple(each.slot.value(), text_of(each.ballot), each.commands));
  }
  return {values};
}

// The simulation behind `paxledger.sim.World`, and what was recorded of it. Python threads take
// turns by `mutex_`, which is taken without the GIL. A failed assertion in C++ ends the simulation,
// and is its verdict.
class RecordedSimulation {
 public:
  RecordedSimulation(const std::string& plan, bool events) {
    sim::Plan parsed = value_or_raise(sim::parse_plan(plan));
    auto watcher = [this, events](const Event& event) {
      if (view_) view_->on_event(event);
      if (event.kind == Event::Kind::role) {
        turns_.push_back({time_of(event.at), event.node.value(), event.name, event.ballot});
      }
      // Nodes end by themselves, too: where their disk refuses, and to repair what is damaged.
      const bool ends = event.name == "disk failed" || event.name == "crash";
      if (event.kind == Event::Kind::fault && ends) {
        turns_.push_back({time_of(event.at), event.node.value(), "down", paxos::Ballot()});
      }
      if (events) events_.push_back(event);
    };
    auto on_restart = [this] {
      events_.clear();
      turns_.clear();
      result_.reset();
      failed_assertion_.clear();
    };
    const sim::CatchInvariants catching;
    timeline_ = std::make_unique<sim::Timeline>(std::move(parsed), std::move(watcher), events,
                                                std::move(on_restart));
    view_ = std::make_unique<sim::LiveView>(*timeline_);
    plan_ = simulation().plan();
  }

  // Runs until `until`, looking at every node each `interval` seconds (0: never). False if the
  // simulation has failed.
  bool run_until(double until, double interval) {
    const Duration end = duration_of(until);
    const Duration step = duration_of(interval);
    const py::gil_scoped_release released;
    const std::lock_guard lock(mutex_);
    return guarded([&] {
      while (step > Duration::zero() && next_sample_ <= end && !simulation().failed()) {
        timeline_->run_until(next_sample_);
        sample();
        next_sample_ += step;
      }
      timeline_->run_until(end);
    });
  }

  // One event, if there is one up to `until`.
  bool step(double until) {
    const Duration end = duration_of(until);
    const py::gil_scoped_release released;
    const std::lock_guard lock(mutex_);
    bool happened = false;
    guarded([&] { happened = timeline_->step(end); });
    stepped_ = true;
    return happened;
  }

  // Moves towards an earlier or later time of the run, and returns whether it has arrived.
  bool go_to(double time) {
    const Duration target = duration_of(time);
    const py::gil_scoped_release released;
    const std::lock_guard lock(mutex_);
    bool has_arrived = true;
    caught([&] { has_arrived = view_->go_to(target); });
    stepped_ = false;
    return has_arrived;
  }

  void drop_future() {
    const auto lock = locked();
    caught([&] { timeline_->drop_future(); });
  }

  // (now, end, is in the past, inputs done, inputs repeated, restarts), as in sim::Timeline.
  [[nodiscard]] py::tuple position() const {
    const auto lock = locked();
    return py::make_tuple(seconds_of(timeline_->now()), seconds_of(timeline_->end()),
                          timeline_->is_in_past(), timeline_->inputs_done(),
                          timeline_->inputs_repeated(), timeline_->restarts());
  }

  // --- for the console's page

  // Lets time pass as its buttons say, but not beyond `until`. Times are real and simulated
  // seconds.
  void advance_view(double passed, double until, double interval) {
    const Duration real = duration_of(passed);
    const Duration end = duration_of(until);
    const Duration step = duration_of(interval);
    const py::gil_scoped_release released;
    const std::lock_guard lock(mutex_);
    guarded([&] { view_->advance(real, end); });
    stepped_ = true;
    for (; step > Duration::zero() && next_sample_ <= simulation().now(); next_sample_ += step) {
      sample();
    }
  }

  // What changed since the last call, or everything: a list of JSON.
  std::vector<std::string> view_events(bool everything) {
    const auto lock = locked();
    if (everything) view_->forget();
    std::vector<std::string> events;
    for (const auto& event : view_->take_events())
      events.push_back(paxledger::json::to_text(event));
    return events;
  }

  // Does what the page orders, and returns the answer, both as JSON.
  std::string run_command(const std::string& command) {
    const py::gil_scoped_release released;
    const std::lock_guard lock(mutex_);
    auto answer = sim::LiveView::Json::object();
    caught([&] { answer = view_->run(paxledger::json::parse<sim::LiveView::Json>(command)); });
    stepped_ = true;
    return paxledger::json::to_text(answer);
  }

  void apply(std::optional<double> at, const std::string& text) {
    auto fault = value_or_raise(sim::parse_fault(text, plan_.profile.options.nodes));
    std::optional<Duration> when;
    if (at) when = duration_of(*at);
    const py::gil_scoped_release released;
    const std::lock_guard lock(mutex_);
    guarded([&] {
      if (when) {
        timeline_->at(*when, std::move(fault));
      } else {
        // After the last event, so that a script with this fault gives the same run.
        if (std::exchange(stepped_, false)) timeline_->leave_instant();
        timeline_->apply(fault);
      }
    });
  }

  // Returns the place of the request in operations().
  std::size_t request(std::uint32_t number, const std::string& kind, const py::bytes& key,
                      const py::bytes& value, double seconds) {
    const NodeId node = checked(number);
    const sim::Operation::Kind wanted = request_kind_of(kind);
    const Duration timeout = duration_of(seconds);
    const std::string key_bytes = key;
    const std::string value_bytes = value;
    const kv::Command put{kv::Put{key_bytes, value_bytes}, SessionId(1), Sequence(1)};
    value_or_raise(kv::parse_command(kv::encode_command(put)));  // checks the sizes
    const py::gil_scoped_release released;
    const std::lock_guard lock(mutex_);
    std::size_t place = 0;
    guarded([&] { place = timeline_->request(node, wanted, key_bytes, value_bytes, timeout); });
    return place;
  }

  // Ctrl-C ends it; another call starts over.
  std::string finish() {
    const Waiter counted;
    const py::gil_scoped_release released;
    const std::lock_guard lock(mutex_);
    if (!result_) judge();
    return sim::to_json(*result_);
  }

  // What follows waits while another thread runs the simulation.
  [[nodiscard]] double now() const {
    const auto lock = locked();
    return seconds_of(simulation().now());
  }
  [[nodiscard]] std::string failure() const {
    const auto lock = locked();
    return failed_assertion_.empty() ? simulation().failure() : "invariant: " + failed_assertion_;
  }
  [[nodiscard]] std::string plan() const { return sim::to_json(plan_); }
  [[nodiscard]] std::uint64_t trace_hash() const {
    const auto lock = locked();
    return simulation().world().trace_hash();
  }

  // (code, message) of the answer to the last fault of the kind "lead"; None until it has come.
  [[nodiscard]] std::optional<std::pair<int, std::string>> lead_reply() const {
    const auto lock = locked();
    const std::optional<Error>& reply = simulation().lead_reply();
    if (!reply) return std::nullopt;
    return std::pair(static_cast<int>(reply->code), reply->message);
  }

  // Returns the peers with which data does not flow, with their fields as in /status.
  static py::list held_up_peers(const engine::Status& status) {
    py::list peers;
    for (const engine::PeerStatus& peer : status.peers) {
      if (peer.holdup == engine::Holdup::none && !peer.says_data_is_lost) continue;
      py::dict each;
      each["node"] = peer.node.value();
      each["heard"] = peer.heard;
      each["height"] = peer.head.height.value();
      each["conflicting"] = peer.conflicting;
      each["holdup"] = std::string(to_string(peer.holdup));
      each["says_data_is_lost"] = peer.says_data_is_lost;
      peers.append(each);
    }
    return peers;
  }

  py::dict status(std::uint32_t number) const {
    const auto lock = locked();
    const NodeId node = checked(number);
    py::dict all;
    const bool running = simulation().world().running(node);
    all["node"] = number;
    all["state"] = !running ? "stopped" : simulation().paused(node) ? "paused" : "running";
    if (!running) return all;
    const engine::Status status = simulation().world().status(node);
    all["role"] = std::string(to_string(status.role));
    all["leader"] = status.leader == kNobody ? py::none() : py::cast(status.leader.value());
    all["ballot"] = to_string(status.promised);
    all["height"] = status.head.height.value();
    all["head"] = status.head.hash.hex();
    all["chosen"] = status.chosen.value();
    all["revision"] = status.revision.value();
    all["keys"] = status.keys;
    all["epoch"] = status.epoch.value();
    all["voters"] = column(status.voters, &NodeId::value);
    all["non_voting"] = status.non_voting;
    all["repairing"] = status.repairing;
    all["disk_full"] = status.disk_full;
    all["hears_quorum"] = status.hears_quorum;
    all["queued"] = status.queued_commands;
    all["in_flight"] = status.slots_in_flight;
    all["preferred"] = status.is_preferred;
    all["elections"] = status.elections_started;
    all["oldest_proposal_ms"] = status.oldest_proposal_age / std::chrono::milliseconds(1);
    all["writes_stalled"] = status.is_stalled;
    all["disk_slow"] = status.disk_slow;
    all["peers"] = held_up_peers(status);
    return all;
  }

  py::dict keys_of(std::uint32_t number) const {
    const auto lock = locked();
    const NodeId node = checked(number);
    py::dict all;
    if (!simulation().world().running(node)) return all;
    const auto page = kv::scan(simulation().world().replica(node).applied().store().tree(), "", "",
                               SIZE_MAX, SIZE_MAX);
    for (const auto& item : page.items) {
      all[py::bytes(std::string(item.key.view()))] = py::bytes(std::string(item.value.view()));
    }
    return all;
  }

  // The history that the nodes have agreed on, as encoded blocks.
  py::list blocks() const {
    const auto lock = locked();
    py::list all;
    const auto& history = simulation().world().history();
    for (std::uint64_t h = 1; h <= history.height().value(); ++h) {
      all.append(py::bytes(ledger::encode_block(history.block(Height(h)))));
    }
    return all;
  }

  // The fields of `paxledger.sim.Event`, for what happened since the last call.
  py::list take_events() {
    const auto lock = locked();
    return column(std::exchange(events_, {}), [](const Event& event) {
      return py::make_tuple(time_of(event.at), std::string(to_string(event.kind)),
                            event.node.value(), event.peer.value(), event.id,
                            std::string(event.name), text_of(event.ballot), event.slot.value(),
                            event.text, event.commands, tuple_of(event.reported));
    });
  }

  py::dict operations() const {
    using sim::Operation;
    const auto lock = locked();
    const std::vector<Operation>& rows = simulation().clients().history();
    py::dict all;
    all["client"] = column(rows, &Operation::client);
    all["kind"] = column(rows, [](const Operation& each) { return to_string(each.kind); });
    all["key"] = column(rows, &Operation::key);
    all["start"] = column(rows, [](const Operation& each) { return time_of(each.begun); });
    all["end"] = column(rows, end_of);
    all["outcome"] = column(rows, outcome_name);
    all["node"] = column(rows, [](const Operation& each) { return each.node.value(); });
    all["attempts"] = column(rows, &Operation::attempts);
    all["revision"] = column(rows, [](const Operation& each) { return each.revision.value(); });
    all["height"] = column(rows, [](const Operation& each) { return each.height.value(); });
    return all;
  }

  // (start, end or None, outcome, value or None, revision, height) of one request.
  py::tuple outcome_of(std::size_t place) const {
    const auto lock = locked();
    const auto& history = simulation().clients().history();
    if (place >= history.size()) throw py::index_error("there is no such request");
    const sim::Operation& each = history[place];
    return py::make_tuple(time_of(each.begun), end_of(each), outcome_name(each),
                          each.found ? py::object(py::bytes(*each.found)) : py::object(py::none()),
                          each.revision.value(), each.height.value());
  }

  // (time, node, role, ballot) of every change of a role so far.
  py::list turns() const {
    const auto lock = locked();
    return column(turns_, [](const Turn& each) {
      return py::make_tuple(each.time, each.node, std::string(each.role), text_of(each.ballot));
    });
  }

  py::dict heights() const {
    const auto lock = locked();
    const double now = seconds_of(timeline_->now());
    const std::span samples(samples_.begin(),
                            std::ranges::upper_bound(samples_, now, {}, &Sample::time));
    py::dict all;
    all["time"] = column(samples, &Sample::time);
    all["node"] = column(samples, &Sample::node);
    all["height"] = column(samples, &Sample::height);
    all["role"] = column(samples, [](const Sample& each) {
      return each.running ? to_string(each.role) : std::string_view();
    });
    all["state"] = column(samples, state_of);
    all["leader"] = column(samples, [](const Sample& each) { return each.leader.value(); });
    all["ballot"] = column(samples, [](const Sample& each) { return text_of(each.ballot); });
    return all;
  }

  // (at, JSON of the fault, text).
  py::list faults() const {
    const auto lock = locked();
    return column(simulation().faults(), [](const sim::TimedFault& timed) {
      return py::make_tuple(time_of(timed.at), sim::to_json(timed.fault),
                            sim::describe(timed.fault));
    });
  }

 private:
  [[nodiscard]] const Simulation& simulation() const { return timeline_->simulation(); }

  // The GIL is given up meanwhile: the thread that has the lock may need it to hear of Ctrl-C.
  [[nodiscard]] std::unique_lock<std::mutex> locked() const {
    const py::gil_scoped_release released;
    return std::unique_lock(mutex_);
  }

  // Returns the name of its ErrorCode, such as "no_quorum".
  [[nodiscard]] static py::object outcome_name(const sim::Operation& operation) {
    if (!operation.answered) return py::str("unfinished");
    return py::cast(operation.code).attr("name");
  }

  [[nodiscard]] static py::object end_of(const sim::Operation& operation) {
    if (!operation.answered) return py::none();
    return py::cast(time_of(*operation.answered));
  }

  // Whether nothing is wrong.
  template <class Work>
  bool guarded(const Work& work) {
    return failed_assertion_.empty() && caught(work);
  }

  // The same, also after a failed assertion: the view can go back to a time before it.
  template <class Work>
  bool caught(const Work& work) {
    const sim::CatchInvariants catching;
    try {
      work();
    } catch (const sim::BrokenInvariant& broken) {
      failed_assertion_ = broken.what();
      view_->fail(failed_assertion_);
    }
    if (!timeline_->is_in_past()) drop_later_samples();
    return failed_assertion_.empty() && !simulation().failed();
  }

  // Samples are not taken again while the run is repeated. They go when their future is dropped.
  void drop_later_samples() {
    const double now = seconds_of(timeline_->now());
    while (!samples_.empty() && samples_.back().time > now) {
      next_sample_ = duration_of(samples_.back().time);
      samples_.pop_back();
    }
  }

  void judge() {
    sim::RunResult result;
    auto heard = std::chrono::steady_clock::now();  // signals
    const auto poll = [&heard] {
      if (std::chrono::steady_clock::now() - heard < kSignalInterval) return;
      heard = std::chrono::steady_clock::now();
      const py::gil_scoped_acquire held;
      check_signals();
    };
    guarded([&] { result = timeline_->finish(poll); });
    if (!failed_assertion_.empty()) {
      result = {};
      result.verdict = sim::RunVerdict::assertion;
      result.failure = "invariant: " + failed_assertion_;
      result.profile = plan_.profile.describe();
      result.simulated = simulation().now();
      result.trace_hash = simulation().world().trace_hash();
    }
    result_ = std::move(result);
  }

  void sample() {
    const sim::World& world = simulation().world();
    for (const NodeId node : world.nodes()) {
      Sample each;
      each.time = seconds_of(simulation().now());
      each.node = node.value();
      each.running = world.running(node);
      if (each.running) {
        const engine::Status status = world.status(node);
        each.height = status.head.height.value();
        each.paused = simulation().paused(node);
        each.role = status.role;
        each.leader = status.leader;
        each.ballot = status.promised;
      }
      samples_.push_back(each);
    }
  }

  [[nodiscard]] NodeId checked(std::uint32_t number) const {
    const auto nodes = plan_.profile.options.nodes;
    if (number < 1 || number > nodes) {
      throw py::value_error("there is no node " + std::to_string(number) + "; the nodes are 1 to " +
                            std::to_string(nodes));
    }
    return NodeId(number);
  }

  mutable std::mutex mutex_;
  sim::Plan plan_;  // It is read without the lock.
  std::unique_ptr<sim::Timeline> timeline_;
  std::unique_ptr<sim::LiveView> view_;
  Duration next_sample_{0};
  bool stepped_ = false;  // the last event happened now
  std::vector<Event> events_;
  std::vector<Turn> turns_;
  std::vector<Sample> samples_;
  std::optional<sim::RunResult> result_;
  std::string failed_assertion_;
};

}  // namespace

void define_sim(py::module_& module) {
  py::class_<RecordedSimulation>(module, "Simulation", py::module_local(),
                                 "A simulated cluster; its plan is JSON, its times are seconds.")
      .def(py::init<const std::string&, bool>(), py::arg("plan"), py::arg("events"))
      .def("run_until", &RecordedSimulation::run_until, py::arg("until"), py::arg("interval"))
      .def("step", &RecordedSimulation::step, py::arg("until"))
      .def("go_to", &RecordedSimulation::go_to, py::arg("time"))
      .def("drop_future", &RecordedSimulation::drop_future)
      .def("position", &RecordedSimulation::position)
      .def("advance_view", &RecordedSimulation::advance_view, py::arg("passed"), py::arg("until"),
           py::arg("interval"))
      .def("view_events", &RecordedSimulation::view_events, py::arg("everything"))
      .def("run_command", &RecordedSimulation::run_command, py::arg("command"))
      .def("apply", &RecordedSimulation::apply, py::arg("at"), py::arg("fault"))
      .def("request", &RecordedSimulation::request, py::arg("node"), py::arg("kind"),
           py::arg("key"), py::arg("value"), py::arg("timeout"))
      .def("lead_reply", &RecordedSimulation::lead_reply)
      .def("outcome_of", &RecordedSimulation::outcome_of, py::arg("place"))
      .def("turns", &RecordedSimulation::turns)
      .def("finish", &RecordedSimulation::finish)
      .def("now", &RecordedSimulation::now)
      .def("failure", &RecordedSimulation::failure)
      .def("plan", &RecordedSimulation::plan)
      .def("trace_hash", &RecordedSimulation::trace_hash)
      .def("status", &RecordedSimulation::status, py::arg("node"))
      .def("keys_of", &RecordedSimulation::keys_of, py::arg("node"))
      .def("blocks", &RecordedSimulation::blocks)
      .def("take_events", &RecordedSimulation::take_events)
      .def("operations", &RecordedSimulation::operations)
      .def("heights", &RecordedSimulation::heights)
      .def("faults", &RecordedSimulation::faults);
  module.def(
      "draw_plan", [](std::uint64_t seed) { return sim::to_json(sim::Plan::draw(seed)); },
      py::arg("seed"), "The plan that `paxledger sim --seed` runs, as JSON.");
  module.def("random_fault_kinds", &sim::FaultProfile::kinds, "The kinds of random faults.");
}

}  // namespace paxledger::bindings
