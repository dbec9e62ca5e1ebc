// paxledger._core: what Python sees of the C++ libraries. Private; python/paxledger is the face.
#include <pthread.h>
#include <pybind11/native_enum.h>
#include <pybind11/pybind11.h>

#include <new>

#include "backup_binding.hpp"
#include "base/result.hpp"
#include "client_binding.hpp"
#include "cluster_binding.hpp"
#include "errors.hpp"
#include "faults_binding.hpp"
#include "lab_binding.hpp"
#include "old_data/sim_case.hpp"
#include "operations/health/health.hpp"
#include "sim_binding.hpp"
#include "trace_binding.hpp"
#include "waiting.hpp"

namespace py = pybind11;
using paxledger::ErrorCode;
using paxledger::Reason;

PYBIND11_MODULE(_core, module) {
  module.doc() = "What Python sees of the C++ libraries; paxledger is the face.";
  module.attr("__version__") = PAXLEDGER_VERSION;

  py::native_enum<ErrorCode>(module, "ErrorCode", "enum.IntEnum", "The errors of Paxledger.")
      .value("ok", ErrorCode::ok)
      .value("not_found", ErrorCode::not_found)
      .value("compare_failed", ErrorCode::compare_failed)
      .value("no_quorum", ErrorCode::no_quorum)
      .value("timeout", ErrorCode::timeout)
      .value("overloaded", ErrorCode::overloaded)
      .value("too_large", ErrorCode::too_large)
      .value("session_expired", ErrorCode::session_expired)
      .value("unauthorized", ErrorCode::unauthorized)
      .value("bad_request", ErrorCode::bad_request)
      .value("shutting_down", ErrorCode::shutting_down)
      .value("repairing", ErrorCode::repairing)
      .value("pruned", ErrorCode::pruned)
      .value("io", ErrorCode::io)
      .value("damaged", ErrorCode::damaged)
      .value("configuration", ErrorCode::configuration)
      .value("disk_full", ErrorCode::disk_full)
      .value("unverified", ErrorCode::unverified)
      .finalize();

  py::native_enum<Reason>(module, "Reason", "enum.IntEnum", "Those that Python tells apart.")
      .value("data_limit", Reason::data_limit)
      .value("message_limit", Reason::message_limit)
      .value("gap", Reason::gap)
      .value("lock_lost", Reason::lock_lost)
      .value("conflict", Reason::conflict)
      .value("history_changed", Reason::history_changed)
      .value("closed", Reason::closed)
      .finalize();

  if (pthread_atfork(nullptr, nullptr, &paxledger::bindings::note_fork) != 0) {
    throw std::bad_alloc();  // its only error
  }
  module.def("await_waiters", &paxledger::bindings::end_waits, py::arg("seconds"),
             "Forbids waits to other threads, and waits for theirs; whether none is left.");
  module.def(
      "assess",
      [](std::string_view reports) { return to_json(paxledger::health::assess(reports)); },
      py::arg("reports"), "The verdict on a cluster, as JSON, of the JSON reports of its nodes.");
  module.def(
      "plan_of_case",
      [](std::string_view text) {
        auto read = paxledger::old_data::plan_of_case(text);
        if (!read) paxledger::bindings::raise_error(read.error());
        for (const std::string& each : read->warnings) {
          if (PyErr_WarnEx(PyExc_UserWarning, each.c_str(), 2) != 0) throw py::error_already_set();
        }
        return std::move(read->plan);
      },
      py::arg("text"), "The plan in a saved case of any version, as JSON.");
  paxledger::bindings::define_client(module);
  paxledger::bindings::define_cluster(module);
  paxledger::bindings::define_faults(module);
  paxledger::bindings::define_sim(module);
  paxledger::bindings::define_lab(module);
  paxledger::bindings::define_backup(module);
  paxledger::bindings::define_trace(module);
}
