#include "network/config/compat/old_keys.hpp"

#include <chrono>

namespace paxledger::config {

void check_old_top_key(YamlDocument& document, const YamlSection& top) {
  const auto security = top.at(kOldTopKey);
  if (security && !(security->IsMap() && security->size() == 0)) {
    document.fail(security->Mark(),
                  "found settings under security, expected none; keys belong to the nodes");
  } else if (security || top.is_null(kOldTopKey)) {
    document.warn(top.mark_of(kOldTopKey),
                  "security has no effect; remove it, and use `key` of each node");
  }
}

void check_old_timing_key(YamlDocument& document, const YamlSection& timing) {
  if (!timing.at(kOldTimingKey)) return;
  Duration unused{0};
  timing.read_duration(kOldTimingKey, unused, Duration::zero(), std::chrono::hours(1));
  document.warn(timing.mark_of(kOldTimingKey), "keep_awake has no effect; remove it");
}

}  // namespace paxledger::config
