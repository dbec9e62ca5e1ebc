// How `status`, Python and the console put the parts of a BusReport into words.
#pragma once

#include <cstdint>
#include <string>

#include "operations/health/bus/bus_report.hpp"
#include "operations/health/health.hpp"

namespace paxledger::health {

[[nodiscard]] std::string span_text(double seconds);           // such as "0.4 s" or "3 days"
[[nodiscard]] std::string volume_text(std::uint64_t bytes);    // such as "32 MiB"
[[nodiscard]] std::string messages_text(std::uint64_t count);  // such as "1 message"
[[nodiscard]] std::string dead_letters_text(std::uint64_t count);
[[nodiscard]] std::string held_text(const FrontReport::Held& held);  // such as "3 messages (2 KiB)"
// Such as "2 too large, 1 incomplete".
[[nodiscard]] std::string counts_text(const zeromq::Counts& counts);
// "the ZeroMQ front", with its HTTP address if it is not that of this machine.
[[nodiscard]] std::string front_label(const FrontReport& front);

// Both are empty if there is nothing to list.
[[nodiscard]] Health::Table entry_table(const BusReport& report);
[[nodiscard]] Health::Table subscriber_table(const BusReport& report);

// Returns an object with `zeromq`, `groups` and `subscribers`, as `status -o json` has them.
[[nodiscard]] std::string bus_json(const BusReport& report);

}  // namespace paxledger::health
