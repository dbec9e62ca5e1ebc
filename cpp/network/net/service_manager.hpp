// Tells systemd how the start of this process goes (sd_notify(3)). Without the variable
// NOTIFY_SOCKET, nothing is sent. No call waits long, and none fails: systemd has its own timeout.
#pragma once

#include <chrono>

namespace paxledger::net {

[[nodiscard]] bool has_service_manager();

void notify_started();

// Asks the service manager to wait at least `time` from now for the start.
void extend_start_timeout(std::chrono::microseconds time);

}  // namespace paxledger::net
