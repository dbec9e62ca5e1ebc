// The parser of faults, and the resolver of the names of nodes.
#pragma once

#include <pybind11/pybind11.h>

namespace paxledger::bindings {

void define_faults(pybind11::module_& module);

}  // namespace paxledger::bindings
