// Ends the process after a failed write or sync.
#pragma once

#include <chrono>
#include <functional>
#include <string_view>

#include "base/result.hpp"

namespace paxledger::storage {

// The exit code after a failed write or sync: EX_IOERR of sysexits.h.
inline constexpr int kExitDiskFailed = 74;

// Interval between attempts to write to a full disk.
inline constexpr std::chrono::seconds kDiskFullRetryInterval{1};

inline constexpr std::string_view kDiskFailedAdvice =
    "a write or sync failed, so it is unknown what the disk holds; this process ends now. Nothing "
    "that was acknowledged is lost. Fix the cause in the line above and start the node again.";

// Called by a storage thread, which writes nothing more if this returns.
using FatalHandler = std::function<void(const Error&)>;

// Prints the error and ends the process at once with kExitDiskFailed. Flushes and destroys nothing,
// so that nothing in memory can look durable.
void end_the_process(const Error& error);

}  // namespace paxledger::storage
