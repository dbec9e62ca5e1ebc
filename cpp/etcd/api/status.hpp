// How a call ends.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace paxledger::etcd {

// The status codes of gRPC.
enum class Code : std::uint8_t {
  ok = 0,
  cancelled = 1,
  unknown = 2,
  invalid_argument = 3,
  deadline_exceeded = 4,
  not_found = 5,
  already_exists = 6,
  permission_denied = 7,
  resource_exhausted = 8,
  failed_precondition = 9,
  aborted = 10,
  out_of_range = 11,
  unimplemented = 12,
  internal = 13,
  unavailable = 14,
  data_loss = 15,
  unauthenticated = 16,
};

// The names of the codes, as Go's gRPC spells them.
inline constexpr std::array<std::string_view, 17> kCodeNames = {
    "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated"};
[[nodiscard]] constexpr std::string_view name_of(Code code) {
  return kCodeNames.at(static_cast<std::size_t>(code));
}

struct Status {
  Code code = Code::ok;
  std::string message;

  [[nodiscard]] bool ok() const { return code == Code::ok; }
};

}  // namespace paxledger::etcd
