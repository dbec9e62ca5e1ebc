#include "network/net/polling/descriptors.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <cerrno>
#include <string>
#include <system_error>

namespace paxledger::net {

Result<void> raise_descriptor_limit() {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  limit.rlim_cur = std::min<rlim_t>(limit.rlim_max, kDescriptorsMax);
  ::setrlimit(RLIMIT_NOFILE, &limit);
  if (descriptor_limit() >= kDescriptorsMin) return {};
  return Error{ErrorCode::configuration,
               "too few open files are allowed: " + std::to_string(descriptor_limit()) +
                   ", expected at least " + std::to_string(kDescriptorsMin) +
                   " (raise it with ulimit -n)"};
}

int descriptor_limit() {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  return static_cast<int>(std::min<rlim_t>(limit.rlim_cur, kDescriptorsMax));
}

Error descriptor_error(std::string_view what, int number) {
  const std::string reason = std::generic_category().message(number);
  const char* const advice = number == EMFILE ? " (see ulimit -n)" : "";
  return {ErrorCode::io, std::string(what) + ": " + reason + advice};
}

}  // namespace paxledger::net
