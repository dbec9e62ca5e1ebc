#include "net/polling/descriptors.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <string>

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

}  // namespace paxledger::net
