// The event loop, under the names that the etcd front uses.
#pragma once

#include "network/net/polling/loop.hpp"

namespace paxledger::etcd {

using net::Loop;
using net::Selector;
using net::Timer;

}  // namespace paxledger::etcd
