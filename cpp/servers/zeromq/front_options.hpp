// The settings of a front.
#pragma once

#include <filesystem>
#include <vector>

#include "client/transport/client.hpp"
#include "network/config/zeromq_settings.hpp"
#include "servers/zeromq/journal/root.hpp"
#include "servers/zeromq/monitor/monitor.hpp"

namespace paxledger::zeromq {

struct FrontOptions {
  std::vector<config::ZeromqEntry> entries;
  client::Options cluster;
  // Fronts with the same folder may share their addresses during a restart. It may be empty.
  std::filesystem::path lock_folder;
  JournalOptions journal;
  MonitorOptions monitor;
  net::LocalUsers local_users;
};

}  // namespace paxledger::zeromq
