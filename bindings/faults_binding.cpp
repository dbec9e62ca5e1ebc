#include "faults_binding.hpp"

#include <pybind11/functional.h>
#include <pybind11/stl.h>

#include <functional>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "casters.hpp"
#include "errors.hpp"
#include "operations/local_cluster/fault_words.hpp"

namespace paxledger::bindings {
namespace py = pybind11;
namespace {

using local_cluster::LinkFault;
using local_cluster::NodeNames;
using NodeList = std::vector<NodeId>;
using WordList = std::vector<std::string>;
using FaultOptions = std::map<std::string, std::string>;

// Wrong words are a mistake in the call, and not in a cluster.yaml.
template <class T>
T value_or_refuse(Result<T> result) {
  if (!result) result = Error{ErrorCode::bad_request, result.error().message};
  return value_or_raise(std::move(result));
}

// An exception of a function reaches the caller of the method that needed it.
NodeNames make_node_names(NodeList nodes,
                          const std::vector<std::pair<std::string, NodeList>>& sites,
                          const std::function<NodeId()>& find_leader,
                          const std::function<NodeList()>& find_running,
                          std::function<NodeId(const NodeList&)> draw) {
  NodeNames known;
  known.nodes = std::move(nodes);
  for (const auto& [name, members] : sites) known.sites.push_back({name, members, {}});
  known.find_leader = [find_leader] { return Result<NodeId>(find_leader()); };
  known.find_running = [find_running] { return Result<NodeList>(find_running()); };
  known.draw = std::move(draw);
  return known;
}

void define_node_names(py::module_& module) {
  py::class_<NodeNames>(module, "NodeNames", "What the names of nodes mean. Raises BadRequest.")
      .def(py::init(&make_node_names), py::arg("nodes"), py::arg("sites"), py::arg("find_leader"),
           py::arg("find_running"), py::arg("draw"))
      .def("names_front", &NodeNames::names_front, py::arg("name"))
      .def(
          "check",
          [](const NodeNames& self, const std::string& name, bool single) {
            value_or_refuse(single ? self.check_single(name) : self.check(name));
          },
          py::arg("name"), py::arg("single"), "Checks a name without asking the cluster.")
      .def(
          "resolve",
          [](const NodeNames& self, const std::string& name) {
            const auto named = value_or_refuse(self.resolve({name}));
            return std::pair(named.front().name, named.front().nodes);
          },
          py::arg("name"), "The name, with the id in the place of a role, and its nodes.")
      .def(
          "resolve_single",
          [](const NodeNames& self, const std::string& name) {
            return value_or_refuse(self.resolve_single(name));
          },
          py::arg("name"))
      .def(
          "find_links",
          [](const NodeNames& self, const LinkFault& fault) {
            const auto affected = value_or_refuse(local_cluster::find_links(fault, self));
            return std::pair(affected.ends, affected.links);
          },
          py::arg("fault"), "The text of its ends, and [(from, to)…].");
}

auto effect_of(const LinkFault& fault) {
  local_cluster::LinkFaultSetting link;
  fault.apply_to(link);
  return std::tuple(link.block, link.drop, link.delay_ms, link.jitter_ms, link.duplicate,
                    link.reorder, link.drop_large, link.above_bytes);
}

void define_link_fault(py::module_& module) {
  py::class_<LinkFault>(module, "LinkFault", "A parsed fault of links. Raises BadRequest.")
      .def(py::init([](const std::string& name, const WordList& arguments,
                       const FaultOptions& options) {
             return value_or_refuse(local_cluster::parse_link_fault({name, arguments, options}));
           }),
           py::arg("name"), py::arg("arguments"), py::arg("options"))
      .def_readonly("probability", &LinkFault::probability)
      .def_readonly("above_bytes", &LinkFault::above_bytes)
      .def("node_names", &LinkFault::node_names)
      .def("effect", &effect_of, "The fields of a LinkEffect.");
}

}  // namespace

void define_faults(py::module_& module) {
  define_link_fault(module);
  define_node_names(module);
  module.def("is_link_fault", &local_cluster::is_link_fault, py::arg("name"));
  module.def(
      "sort_fault_words",
      [](const WordList& words) {
        const auto sorted = value_or_refuse(local_cluster::sort_fault_words(words));
        return std::tuple(sorted.name, sorted.arguments, sorted.options);
      },
      py::arg("words"), "The name, the arguments and the options. Raises BadRequest.");
}

}  // namespace paxledger::bindings
