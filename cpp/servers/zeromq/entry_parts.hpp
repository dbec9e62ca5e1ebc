// What the parts of one entry share. It outlives them.
#pragma once

#include "network/config/zeromq_settings.hpp"
#include "servers/zeromq/services.hpp"
#include "servers/zeromq/tally.hpp"

namespace paxledger::zeromq {

struct EntryParts {
  Services& services;
  Tally& tally;
  const config::ZeromqEntry& settings;
};

}  // namespace paxledger::zeromq
