// Converts an object from the version in which it is stored to one that kube-apiserver serves.
//
// kube-apiserver still stores definitions as apiextensions.k8s.io/v1beta1, which it has not served
// since 1.22. kubectl cannot apply that form.
#pragma once

#include "undo/value_diff/document.hpp"

namespace paxledger::kube {

// Leaves all other objects as they are.
void convert_to_served_version(value_diff::Node& document);

}  // namespace paxledger::kube
