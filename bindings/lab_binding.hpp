// What the laboratory needs of the C++ libraries.
#pragma once

#include <pybind11/pybind11.h>

namespace paxledger::bindings {

void define_lab(pybind11::module_& module);

}  // namespace paxledger::bindings
