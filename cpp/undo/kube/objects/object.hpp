// Nearly every file of this module reads objects, so it names the reader without its namespace.
#pragma once

#include "core/kubernetes/object.hpp"

namespace paxledger::kube {

using kubernetes::Encryption;
using kubernetes::Fields;
using kubernetes::has_same_content;
using kubernetes::is_controller_annotation;
using kubernetes::is_encrypted;
using kubernetes::Object;
using kubernetes::Owner;
using kubernetes::read_encryption;

}  // namespace paxledger::kube
