#include "trace_binding.hpp"

#include <pybind11/stl.h>

#include <map>
#include <memory>
#include <vector>

#include "client_binding.hpp"
#include "errors.hpp"
#include "operations/tracer/tracer.hpp"
#include "waiting.hpp"

namespace paxledger::bindings {
namespace py = pybind11;
namespace {

std::string ballot_text(const paxos::Ballot& ballot) {
  return ballot.is_none() ? std::string() : to_string(ballot);
}

// The fields of `paxledger.sim.Event`, with the time in microseconds since 1970.
py::tuple row_of(const trace::Event& event) {
  const trace::Summary& summary = event.summary;
  py::list reported;
  for (const trace::Reported& each : summary.reported) {
    reported.append(py::make_tuple(each.slot.value(), ballot_text(each.ballot), each.commands));
  }
  return py::make_tuple(
      event.time.microseconds(), std::string(to_string(event.kind)), event.node.value(),
      event.peer.value(), event.id, event.name, ballot_text(summary.ballot), summary.slot.value(),
      text_for_people(trace::line_of(event)), summary.commands, py::tuple(reported));
}

// A fork has the object, but not its thread. There it must not be used, and is never destroyed.
class TracerBinding {
 public:
  TracerBinding(ClientBinding& client, const std::map<std::uint32_t, std::size_t>& endpoints,
                bool heartbeats, std::size_t limit) {
    tracer::Settings settings{.heartbeats = heartbeats, .events_max = limit};
    for (const auto& [node, endpoint] : endpoints) {
      settings.targets.push_back({endpoint, NodeId(node)});
    }
    tracer_ = value_or_raise(tracer::Tracer::start(client.client().options(), std::move(settings)));
  }
  TracerBinding(const TracerBinding&) = delete;
  TracerBinding& operator=(const TracerBinding&) = delete;
  ~TracerBinding() {
    if (is_forked()) {
      static_cast<void>(tracer_.release());  // NOLINT(bugprone-unused-return-value)
    } else {
      stop_without_gil();
    }
  }

  bool has_reached(std::uint64_t time_us, const std::vector<std::uint32_t>& nodes) {
    std::vector<NodeId> ids;
    ids.reserve(nodes.size());
    for (const std::uint32_t node : nodes) ids.emplace_back(node);
    return usable().has_reached(Timestamp(time_us), ids);
  }

  void check() { value_or_raise(usable().check_allowed()); }

  py::list events() {
    py::list rows;
    for (const trace::Event& event : usable().events()) rows.append(row_of(event));
    return rows;
  }

  void stop() {
    if (!is_forked()) stop_without_gil();
  }

 private:
  [[nodiscard]] bool is_forked() const { return generation_ != client::fork_generation(); }

  tracer::Tracer& usable() {
    if (is_forked()) raise_named("ForkedError", "this trace belongs to the process that began it");
    return *tracer_;
  }

  // The I/O thread, which closes the connections, may be waiting for the GIL.
  void stop_without_gil() {
    const Waiter counted;
    const py::gil_scoped_release released;
    tracer_->stop();
  }

  unsigned generation_ = client::fork_generation();
  std::unique_ptr<tracer::Tracer> tracer_;
};

}  // namespace

void define_trace(py::module_& module) {
  py::class_<TracerBinding>(module, "Tracer", "Collects the events of running nodes.")
      .def(py::init<ClientBinding&, const std::map<std::uint32_t, std::size_t>&, bool,
                    std::size_t>(),
           py::arg("client"), py::arg("endpoints"), py::arg("heartbeats"), py::arg("limit"))
      .def("has_reached", &TracerBinding::has_reached, py::arg("time_us"), py::arg("nodes"))
      .def("check", &TracerBinding::check)
      .def("events", &TracerBinding::events)
      .def("stop", &TracerBinding::stop);
}

}  // namespace paxledger::bindings
