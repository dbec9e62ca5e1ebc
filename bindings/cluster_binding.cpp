#include "cluster_binding.hpp"

#include <pybind11/functional.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <functional>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "casters.hpp"
#include "client_binding.hpp"
#include "errors.hpp"
#include "network/config/configuration.hpp"
#include "network/config/counted_nodes.hpp"
#include "network/config/moments.hpp"
#include "network/config/quantities.hpp"
#include "network/config/sites.hpp"
#include "network/config/zeromq_since.hpp"
#include "operations/health/bus/bus_health.hpp"
#include "operations/local_cluster/companions/zeromq_front.hpp"
#include "operations/local_cluster/edits/overrides.hpp"
#include "operations/local_cluster/edits/records.hpp"
#include "operations/local_cluster/edits/roster.hpp"
#include "operations/local_cluster/local_cluster.hpp"
#include "operations/local_cluster/supervision/restart_counts.hpp"
#include "waiting.hpp"

namespace paxledger::bindings {
namespace py = pybind11;
namespace {

using local_cluster::DataLoss;
using local_cluster::FaultRecord;
using local_cluster::LinkFaultSetting;
using local_cluster::LocalCluster;
using local_cluster::ProcessStatus;

double parse_duration(const std::string& text) {
  const auto duration = config::parse_duration_or_seconds(text);
  if (!duration) throw py::value_error(duration.error().message);
  return std::chrono::duration<double>(*duration).count();
}

std::uint64_t parse_time(const std::string& text) {
  const auto time = config::parse_time(text);
  if (!time) throw py::value_error(time.error().message);
  return time->microseconds();
}

// A path as Python's os functions give it: bytes that are no text stand as lone surrogates.
py::str path_text(const std::filesystem::path& path) {
  const std::string& bytes = path.native();
  PyObject* const decoded =
      PyUnicode_DecodeFSDefaultAndSize(bytes.data(), static_cast<Py_ssize_t>(bytes.size()));
  if (decoded == nullptr) throw py::error_already_set();
  return py::reinterpret_steal<py::str>(decoded);
}

py::dict to_python(const config::Sites& sites) {
  py::dict all;
  for (const config::Site& site : sites) {
    py::dict round_trips;
    for (const auto& [name, time] : site.round_trips)
      round_trips[name.c_str()] = std::chrono::duration<double>(time).count();
    all[site.name.c_str()] =
        py::dict(py::arg("nodes") = site.nodes, py::arg("round_trip") = round_trips);
  }
  return all;
}

// As the names of topics, bytes that are not UTF-8 stand as lone surrogates. No name is None.
py::object name_or_none(const std::string& name) {
  if (name.empty()) return py::none();
  return py::bytes(name).attr("decode")("utf-8", "surrogateescape");
}

py::dict to_python(const config::ZeromqEntry& entry) {
  py::dict all;
  all["topic"] = name_or_none(entry.topic);
  all["address"] = path_text(entry.address.text());
  all["connects"] = entry.connects;
  all["group"] = name_or_none(entry.group);
  all["subscriber"] = name_or_none(entry.subscriber);
  all["since"] = py::none();
  if (entry.since) all["since"] = std::chrono::duration<double>(*entry.since).count();
  if (entry.since == config::kZeromqSinceAll) all["since"] = "all";
  all["resend"] = entry.resend;
  return all;
}

py::dict to_python(const config::Configuration& configuration) {
  py::list nodes;
  for (const config::NodeEntry& entry : configuration.nodes) {
    py::dict each;
    each["id"] = entry.id.value();
    each["peer"] = entry.peer.text();
    each["client"] = configuration.client_address(entry.id).tcp();
    each["http"] = entry.http.http();
    each["directory"] = path_text(configuration.node_directory(entry.id));
    nodes.append(each);
  }
  py::dict all;
  all["file"] = path_text(configuration.file);
  all["cluster"] = configuration.cluster;
  all["cluster_id"] = configuration.cluster_id.value();
  all["data_dir"] = path_text(configuration.data_dir);
  all["nodes"] = nodes;
  all["fault_injection"] = configuration.fault_injection;
  all["sites"] = to_python(configuration.sites);
  py::list entries;
  for (const config::ZeromqEntry& entry : config::zeromq_entries_here(configuration))
    entries.append(to_python(entry));
  all["zeromq"] = entries;
  py::list warnings;
  for (const config::Warning& each : configuration.warnings) {
    warnings.append(py::dict(py::arg("text") = text_for_people(each.text),
                             py::arg("is_advice") = each.kind == config::WarningKind::advice));
  }
  all["warnings"] = warnings;
  return all;
}

py::dict to_python(const LinkFaultSetting& fault) {
  py::dict all;
  all["from"] = fault.from.value();
  all["to"] = fault.to.value();
  all["block"] = fault.block;
  all["drop"] = fault.drop;
  all["delay_ms"] = fault.delay_ms;
  all["jitter_ms"] = fault.jitter_ms;
  all["duplicate"] = fault.duplicate;
  all["reorder"] = fault.reorder;
  all["drop_large"] = fault.drop_large;
  all["above_bytes"] = fault.above_bytes;
  all["text"] = fault.text();
  return all;
}

py::dict to_python(const FaultRecord& record, const std::vector<ProcessStatus>& processes) {
  py::list links;
  for (const LinkFaultSetting& fault : record.links) links.append(to_python(fault));
  py::dict all;
  all["links"] = links;
  all["killed"] = record.killed;
  std::set<NodeId> paused;
  for (const ProcessStatus& each : processes) {
    if (each.state == local_cluster::ProcessState::paused) paused.insert(each.node);
  }
  all["paused"] = paused;
  return all;
}

// Whether Python has an exception pending: what a signal's handler raised, e.g. KeyboardInterrupt,
// or what was pending before. Called without the GIL.
bool has_exception() {
  const py::gil_scoped_acquire acquired;
  return PyErr_Occurred() != nullptr || PyErr_CheckSignals() != 0;
}

// Threads: any, each with the GIL; calls run one after another. Every wait of a call hears Ctrl-C.
//
// Invariant: once end() has begun running calls return soon, and no new call starts.
class ClusterBinding {
 public:
  using Progress = std::function<void(const py::str&)>;

  ClusterBinding(const std::filesystem::path& file, const std::filesystem::path& daemon,
                 const Progress& progress, const config::Settings& overrides)
      : options_{.daemon = daemon, .overrides = overrides} {
    options_.progress = [progress](const std::string& line) { tell(progress, line); };
    options_.warned = [this](const std::string& text) {
      const std::lock_guard alone(notes_mutex_);
      if (std::ranges::count(warnings_, text) == 0) warnings_.push_back(text);
    };
    options_.unstored = [this](const std::string& text) {
      const std::lock_guard alone(notes_mutex_);
      unstored_.push_back(text);
    };
    options_.spawned = [this](NodeId, pid_t) {
      if (owner_ == Owner::unknown) owner_ = Owner::here;
    };
    observe(value_or_raise(local_cluster::with_overrides(
        value_or_raise(config::read_configuration(file)), overrides)));
  }

  [[nodiscard]] bool is_owned() const { return owner_ == Owner::here; }

  void allow_empty_start(bool allowed) { may_start_empty_ = allowed; }

  // Starts all nodes. It applies the edits of the file, unless the nodes are somebody else's.
  void up(Duration timeout) {
    start([&](LocalCluster& cluster) {
      const bool is_ours =
          cluster.foreign_nodes().empty() && (!cluster.is_running() || cluster.has_child());
      return is_ours ? cluster.apply(timeout) : cluster.up(timeout, {.may_restart = false});
    });
  }

  // Runs a call that reads the file again.
  template <class Call>
  void start(Call call) {
    run([&](LocalCluster& cluster) {
      auto started = call(cluster);
      observe(cluster.configuration());
      return started;
    });
  }

  // Runs `call` on the cluster without the GIL, one at a time, and raises its error.
  template <class Call>
  auto run(Call call) {
    const Waiter counted;
    refuse_nested();
    auto result = [&] {
      const py::gil_scoped_release released;
      const Turn turn(*this, [this] { return is_interrupted(); });
      using Answer = std::invoke_result_t<Call, LocalCluster&>;
      if (!turn.is_ours() || ended_) return Answer(Error{ErrorCode::shutting_down, "interrupted"});
      if (owner_ == Owner::unknown) {
        const LocalCluster before(observed(), options_);
        const bool any_runs = before.is_running();
        if (any_runs) owner_ = Owner::elsewhere;
        options_.dies_with_this_process = !any_runs || before.has_child();
      }
      options_.may_start_empty = may_start_empty_;
      options_.interrupted = [this] { return is_interrupted(); };
      LocalCluster cluster(observed(), options_);
      return call(cluster);
    }();
    if (PyErr_Occurred() != nullptr) throw py::error_already_set();
    if (!result && ended_) raise_named("ClosedError", "the cluster was closed meanwhile");
    return value_or_raise(std::move(result));
  }

  // Stops every node. Who starts the next one owns the cluster.
  std::size_t down(bool accepts_loss) {
    return run([&](LocalCluster& cluster) {
      auto ran = cluster.down(accepts_loss ? DataLoss::accept : DataLoss::refuse);
      if (ran && owner_ == Owner::here) owner_ = Owner::unknown;
      return ran;
    });
  }

  // Raises an error if end() would end the only copy of data. It does not wait for other calls.
  void check_may_end() {
    if (!is_owned()) return;
    const Waiter counted;
    auto checked = [&] {
      const py::gil_scoped_release released;
      return LocalCluster(observed(), {.interrupted = has_exception}).check_stop_loses_nothing();
    }();
    if (PyErr_Occurred() != nullptr) throw py::error_already_set();
    value_or_raise(std::move(checked));
  }

  // Ends the calls under way, refuses later ones, and then stops all nodes if they are owned. May
  // be called again, after an interruption too. If `kill`, Ctrl-C has to wait, and what does not
  // end soon is left.
  void end(bool kill) {
    ended_ = true;
    const Waiter counted;
    refuse_nested();
    auto result = [&] {
      const py::gil_scoped_release released;
      const auto until = Clock::now() + kKillMaxWait;
      const auto hears = [&] { return kill ? Clock::now() >= until : has_exception(); };
      const Turn turn(*this, hears);
      if (!turn.is_ours() || !is_owned()) return Result<void>();
      local_cluster::Options options = options_;
      options.interrupted = hears;
      return LocalCluster(observed(), std::move(options)).end_all(kill);
    }();
    if (PyErr_Occurred() != nullptr) throw py::error_already_set();
    value_or_raise(std::move(result));
  }

  // Looks at the cluster, which may be done while a call that changes it is under way.
  template <class Look>
  auto look(Look look) {
    const Waiter counted;
    auto seen = [&] {
      const py::gil_scoped_release released;
      LocalCluster observer(observed());
      return look(observer);
    }();
    return value_or_raise(std::move(seen));
  }

  // Returns the configuration that the nodes run with, or else the one that was read last.
  config::Configuration refresh() {
    const auto configuration = [](const LocalCluster& cluster) {
      return Result<config::Configuration>(cluster.configuration());
    };
    observe(look(configuration));
    return look(configuration);
  }

  std::vector<std::string> take_warnings() {
    const std::lock_guard alone(notes_mutex_);
    return std::exchange(warnings_, {});
  }

  std::vector<std::string> take_unstored() {
    const std::lock_guard alone(notes_mutex_);
    return std::exchange(unstored_, {});
  }

 private:
  using Clock = std::chrono::steady_clock;
  // Nodes die with this interpreter if it started them while none ran. A cluster that ran before is
  // somebody else's, and so is what is started in it here.
  enum class Owner { unknown, here, elsewhere };
  static constexpr auto kKillMaxWait = std::chrono::seconds(5);

  // Runs without the GIL. What Python raises is left pending, which ends the call.
  static void tell(const Progress& progress, const std::string& line) {
    const py::gil_scoped_acquire acquired;
    if (!progress || PyErr_Occurred() != nullptr) return;
    try {
      progress(text_for_people(line));
    } catch (py::error_already_set& raised) {
      raised.restore();
    }
  }

  void observe(const config::Configuration& read_last) {
    auto in_use = local_cluster::running_configuration(read_last).value_or(read_last);
    const std::lock_guard alone(notes_mutex_);
    observed_ = std::move(in_use);
  }

  config::Configuration observed() {
    const std::lock_guard alone(notes_mutex_);
    return observed_;
  }

  [[nodiscard]] bool is_interrupted() const { return ended_ || has_exception(); }

  // The right to change the cluster and options_, waited for without the GIL; not given to who is
  // interrupted.
  class Turn {
   public:
    template <class Interrupted>
    Turn(ClusterBinding& of, Interrupted interrupted) : of_(of), lock_(of.mutex_, std::defer_lock) {
      while (!lock_.try_lock_for(kSignalInterval) && !interrupted()) {
      }
      if (lock_) of_.whose_turn_ = std::this_thread::get_id();
    }
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;
    ~Turn() {
      if (lock_) of_.whose_turn_ = std::thread::id();
    }
    [[nodiscard]] bool is_ours() const { return lock_.owns_lock(); }

   private:
    ClusterBinding& of_;
    std::unique_lock<std::timed_mutex> lock_;
  };

  // The handler of a signal runs within the wait that it interrupted, whose turn it cannot take.
  void refuse_nested() const {
    if (whose_turn_ != std::this_thread::get_id()) return;
    raise_error({ErrorCode::bad_request,
                 "another call of this thread to the cluster is under way: the handler of a signal "
                 "ends it by raising an exception"});
  }

  std::atomic<bool> ended_ = false;
  std::atomic<bool> may_start_empty_ = false;
  std::atomic<Owner> owner_ = Owner::unknown;
  std::timed_mutex mutex_;  // never waited for with the GIL
  std::atomic<std::thread::id> whose_turn_;
  local_cluster::Options options_;
  std::mutex notes_mutex_;          // guards the rest, and is never held for long
  config::Configuration observed_;  // what the nodes run with
  std::vector<std::string> warnings_;
  std::vector<std::string> unstored_;
};

// A method of LocalCluster that changes the cluster.
template <class... Arguments>
auto changing(Result<void> (LocalCluster::*method)(Arguments...)) {
  return [method](ClusterBinding& self, Arguments... arguments) {
    self.run([&](LocalCluster& cluster) { return (cluster.*method)(arguments...); });
  };
}

// The same for a method that starts nodes.
template <class Argument>
auto starting(Result<void> (LocalCluster::*method)(Argument)) {
  return [method](ClusterBinding& self, Argument argument) {
    self.start([&](LocalCluster& cluster) { return (cluster.*method)(argument); });
  };
}

py::str file_for_clients(ClusterBinding& self) {
  return path_text(self.look([](const LocalCluster& cluster) {
    return Result<std::filesystem::path>(local_cluster::file_for_clients(cluster.configuration()));
  }));
}

std::vector<NodeId> joining(ClusterBinding& self) {
  return self.look([](const LocalCluster& cluster) {
    const auto roster = local_cluster::read_roster(cluster.configuration());
    return Result<std::vector<NodeId>>(roster ? roster->joining() : std::vector<NodeId>());
  });
}

template <std::vector<std::string> (ClusterBinding::*take)()>
py::list take_texts(ClusterBinding& self) {
  py::list list;
  for (const std::string& text : (self.*take)()) list.append(text_for_people(text));
  return list;
}

void choose_name(const std::filesystem::path& file, const std::string& name) {
  const auto configuration = value_or_raise(config::read_configuration(file));
  if (configuration.cluster != name) value_or_raise(config::choose_name(configuration, name));
}

std::vector<ProcessStatus> processes_of(ClusterBinding& self) {
  return self.look([](const LocalCluster& cluster) {
    std::vector<ProcessStatus> all = cluster.processes();
    for (ProcessStatus& each : all) {
      if (each.pid == 0 && cluster.is_foreign(each.node))
        each.state = local_cluster::ProcessState::running;
    }
    return Result<std::vector<ProcessStatus>>(std::move(all));
  });
}

py::list processes(ClusterBinding& self) {
  py::list list;
  for (const ProcessStatus& each : processes_of(self)) {
    list.append(py::make_tuple(each.node.value(), std::string(to_string(each.state)), each.pid));
  }
  return list;
}

std::string restarts(ClusterBinding& self) {
  return self.look([](const LocalCluster& cluster) {
    return Result<std::string>(
        health::restarts_json(local_cluster::count_restarts(cluster.configuration())));
  });
}

std::pair<std::uint32_t, std::string> lead(ClusterBinding& self, NodeId node, Duration timeout) {
  auto moved = self.run([&](LocalCluster& cluster) { return cluster.lead(node, timeout); });
  return {moved.previous, std::move(moved.warning)};
}

using Link =
    std::tuple<NodeId, NodeId, bool, double, double, double, double, double, double, std::uint64_t>;

void inject(ClusterBinding& self, const std::vector<Link>& links) {
  std::vector<LinkFaultSetting> faults;
  faults.reserve(links.size());
  for (const Link& link : links) faults.push_back(std::make_from_tuple<LinkFaultSetting>(link));
  self.run([&](LocalCluster& cluster) { return cluster.inject(faults); });
}

// --- the ZeroMQ front ---------------------------------------------------------------------------

void order_zeromq(ClusterBinding& self, const std::string& action, Duration timeout) {
  self.start([&](LocalCluster& cluster) {
    const local_cluster::CompanionKind front = local_cluster::zeromq_front_kind();
    if (action == "start") return cluster.start_companion(front, timeout);
    if (action == "restart") {  // A fault always ends the process, whatever it holds.
      return cluster.restart_companion(front, timeout,
                                       {.loss = DataLoss::accept, .is_forced = true});
    }
    if (action == "pause") return cluster.signal_companion(front, SIGSTOP);
    if (action == "resume") return cluster.signal_companion(front, SIGCONT);
    return cluster.signal_companion(front, action == "kill" ? SIGKILL : SIGTERM);
  });
}

std::string zeromq_state(ClusterBinding& self) {
  return self.look([](LocalCluster& cluster) {
    const auto state = cluster.companion_state(local_cluster::zeromq_front_kind());
    return Result<std::string>(std::string(to_string(state)));
  });
}

bool zeromq_has_run(ClusterBinding& self) {
  return self.look([](const LocalCluster& cluster) {
    std::error_code ignored;
    const auto pid_file = local_cluster::zeromq_pid_file(cluster.configuration());
    return Result<bool>(std::filesystem::exists(pid_file, ignored));
  });
}

// Precondition: no other thread closes the client.
std::pair<std::string, std::vector<health::Health::Table>> assess_bus(ClusterBinding& self,
                                                                      ClientBinding& owner,
                                                                      const std::string& reports) {
  const config::Configuration configuration = self.refresh();
  client::Client& client = owner.client();
  const Waiter counted;
  const py::gil_scoped_release released;
  health::Health health = health::assess(reports);
  const health::BusReport bus = health::read_topics(client, health, configuration.history.age_max,
                                                    local_cluster::ask_fronts(configuration));
  health::assess_bus(bus, health);
  health::assess_restarts(local_cluster::count_restarts(configuration), health);
  return {to_json(health), {health.bus.entries, health.bus.subscribers}};
}

}  // namespace

void define_cluster(py::module_& module) {
  module.def(
      "read_configuration",
      [](const std::filesystem::path& file) {
        return to_python(value_or_raise(config::read_configuration(file)));
      },
      py::arg("file"), "The content of a cluster.yaml.");
  module.def(
      "parse_sites",
      [](const std::string& text, const std::vector<NodeId>& nodes) {
        return to_python(value_or_raise(config::parse_sites(text, nodes)));
      },
      py::arg("text"), py::arg("nodes"), "The sites of a YAML text that has only this key.");
  module.def("choose_name", &choose_name, py::arg("file"), py::arg("name"),
             "Names a cluster whose file leaves that open. Raises ConfigurationError.");
  py::class_<ClusterBinding>(module, "LocalCluster", "The nodes of a cluster.yaml as processes.")
      .def(py::init<const std::filesystem::path&, const std::filesystem::path&,
                    const ClusterBinding::Progress&, const config::Settings&>(),
           py::arg("file"), py::arg("daemon"), py::arg("progress"), py::arg("overrides"))
      .def(
          "refresh", [](ClusterBinding& self) { return to_python(self.refresh()); },
          "The configuration that the nodes run with, as read_configuration gives it.")
      .def("file_for_clients", &file_for_clients, "A file that has this configuration.")
      .def("joining", &joining, "The nodes that are new in the file, and are to get a vote.")
      .def("take_warnings", &take_texts<&ClusterBinding::take_warnings>,
           "The edits that did not take effect.")
      .def("take_unstored", &take_texts<&ClusterBinding::take_unstored>,
           "Sentences on the messages that a front has read, but not stored.")
      .def("allow_empty_start", &ClusterBinding::allow_empty_start, py::arg("allowed"),
           "Whether a start without any data begins an empty cluster, even if one has run.")
      .def("up", &ClusterBinding::up, py::arg("patience"))
      .def("down", &ClusterBinding::down, py::arg("accepts_loss"))
      .def("check_may_end", &ClusterBinding::check_may_end,
           "Raises an error if end() would end the only copy of data.")
      .def("start", starting(&LocalCluster::start), py::arg("node"))
      .def("stop", changing(&LocalCluster::stop), py::arg("node"))
      .def("kill", changing(&LocalCluster::kill), py::arg("node"))
      .def("pause", changing(&LocalCluster::pause), py::arg("node"))
      .def("resume", changing(&LocalCluster::resume), py::arg("node"))
      .def("restart", starting(&LocalCluster::restart), py::arg("node"))
      .def("wipe", changing(&LocalCluster::wipe), py::arg("node"))
      .def("set_vote", changing(&LocalCluster::set_vote), py::arg("node"), py::arg("votes"),
           py::arg("patience"))
      .def("lead", &lead, py::arg("node"), py::arg("patience"),
           "Returns the previous leader, and a warning or an empty text.")
      .def("inject", &inject, py::arg("links"),
           "All at once: [(from, to, and the fields of a LinkEffect)…]")
      .def_property_readonly("owned", &ClusterBinding::is_owned,
                             "Whether the nodes die with this interpreter.")
      .def("end", &ClusterBinding::end, py::arg("kill"),
           "Ends every call, and the nodes if they are owned.")
      .def("heal", starting(&LocalCluster::heal), py::arg("patience"))
      .def("faults",
           [](ClusterBinding& self) {
             const auto record =
                 self.look([](const LocalCluster& cluster) { return cluster.faults(); });
             return to_python(record, processes_of(self));
           })
      .def("fronts",
           [](ClusterBinding& self) {
             using States = std::map<NodeId, local_cluster::ProcessState>;
             const States states = self.look([](const LocalCluster& cluster) {
               return Result<States>(local_cluster::front_states(cluster.configuration()));
             });
             py::list list;
             for (const auto& [node, state] : states)
               list.append(py::make_tuple(node.value(), std::string(to_string(state))));
             return list;
           })
      .def("order_zeromq", &order_zeromq, py::arg("action"), py::arg("patience"),
           "Starts, restarts, pauses, resumes, kills or stops the ZeroMQ front.")
      .def("restarts", &restarts, "The array `restarts` of `paxledger status -o json`, as JSON.")
      .def("zeromq_state", &zeromq_state)
      .def("zeromq_has_run", &zeromq_has_run, "Whether it has started since the last down().")
      .def("assess_bus", &assess_bus, py::arg("client"), py::arg("reports"),
           "As assess(), with the restarts, the front and the subscribers; and two tables.")
      .def("processes", &processes, "[(node, \"stopped\" | \"running\" | \"paused\", pid)…]");
  module.def("parse_duration", &parse_duration, py::arg("text"),
             "Seconds of a text such as '1h30m' or '60'. Raises ValueError.");
  module.def("parse_time", &parse_time, py::arg("text"),
             "Microseconds since 1970 of a text such as '10m ago'. Raises ValueError.");
}

}  // namespace paxledger::bindings
