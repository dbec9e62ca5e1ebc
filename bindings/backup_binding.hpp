// Backups, for Python.
#pragma once

#include <pybind11/pybind11.h>

namespace paxledger::bindings {

// Precondition: define_client() was called.
void define_backup(pybind11::module_& module);

}  // namespace paxledger::bindings
