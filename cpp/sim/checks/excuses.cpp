#include "sim/checks/excuses.hpp"

#include <algorithm>

namespace paxledger::sim {

std::vector<std::string> Excuses::names() const {
  static constexpr const char* kNames[] = {"fault",   "full_disk",      "retention",
                                           "forgery", "dropped_result", "tiny_window"};
  std::vector<std::string> names;
  names.reserve(used_.size());
  for (const Excuse excuse : used_) names.emplace_back(kNames[static_cast<std::size_t>(excuse)]);
  return names;
}

bool Excuses::covers(const HistoryPart& part) const {
  using Kind = HistoryPart::Kind;
  if (parts_.contains(part)) return true;
  if (part.kind != Kind::value) return false;
  return part.height < values_below_ || parts_.contains({part.height, Kind::block}) ||
         parts_.contains({part.height, Kind::index});
}

bool Excuses::has_loss() const {
  return !parts_.empty() || values_below_ > Height(1) || used_.contains(Excuse::retention);
}

Height Excuses::first_whole() const {
  Height first(1);
  for (const HistoryPart& part : parts_) {
    if (part.kind != HistoryPart::Kind::value) first = std::max(first, part.height.next());
  }
  return first;
}

Height Excuses::first_sound(const AgreedHistory& history) const {
  Height first = first_whole();
  if (!has_loss()) return first;
  for (const auto& [key, versions] : history.versions()) {
    for (std::size_t next = 1; next < versions.size(); ++next) {
      const KeyVersion& replaced = versions[next - 1];
      if (replaced.value && covers({replaced.height, HistoryPart::Kind::value, key})) {
        first = std::max(first, versions[next].height.next());
      }
    }
  }
  return first;
}

}  // namespace paxledger::sim
