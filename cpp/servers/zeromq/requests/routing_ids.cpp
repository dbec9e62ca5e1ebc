#include "servers/zeromq/requests/routing_ids.hpp"

#include <algorithm>

namespace paxledger::zeromq {
namespace {

constexpr Duration kAbsentIdTimeMax = std::chrono::hours(1);
constexpr std::size_t kAbsentIdsBytesMax = std::size_t{32} << 20;
constexpr std::size_t kAbsentIdBytes = 3000;  // without requests, so about 10,000 ids fit

}  // namespace

std::size_t RoutingIds::Absent::bytes() const {
  return kAbsentIdBytes * callers.size() + id.size() + bytes_of(callers);
}

void RoutingIds::add(const std::string& id, Holder& holder) {
  const auto added = connected_.emplace(id, &holder);
  if (added != connected_.begin() && std::prev(added)->first == id)
    std::prev(added)->second->test_link();
  const auto absent = absent_by_id_.extract(id);
  if (!absent) return;
  holder.inherit(std::move(absent.mapped()->callers));
  absent_.erase(absent.mapped());
}

void RoutingIds::remove(const std::string& id, Holder& holder, Callers callers) {
  const auto [first, end] = connected_.equal_range(id);
  connected_.erase(
      std::find_if(first, end, [&holder](const auto& each) { return each.second == &holder; }));
  if (callers.empty()) return;
  for (Caller& caller : callers) caller.outbox().detach();
  if (connected_.contains(id))
    return std::prev(connected_.upper_bound(id))->second->inherit(std::move(callers));
  const auto absent =
      absent_.insert(absent_.end(), {id, parts_.services.loop.now(), std::move(callers)});
  absent_by_id_.emplace(absent->id, absent);
}

void RoutingIds::tick() {
  const Instant now = parts_.services.loop.now();
  while (!absent_.empty() && now - absent_.front().since >= kAbsentIdTimeMax)
    forget(absent_.begin());

  std::size_t bytes = 0;
  for (const Absent& absent : absent_) bytes += absent.bytes();
  // Many programs never use an id again. So the ids that wait for no reply go first.
  for (const bool spares_waiting : {true, false}) {
    for (auto absent = absent_.begin(); absent != absent_.end() && bytes > kAbsentIdsBytesMax;) {
      if (spares_waiting && is_any_waiting(absent->callers)) {
        ++absent;
      } else {
        bytes -= absent->bytes();
        absent = forget(absent);
      }
    }
  }
}

RoutingIds::Place RoutingIds::forget(Place absent) {
  if (is_any_waiting(absent->callers))
    parts_.tally.warn("absent", "dropped the replies for a routing id that has not returned");
  absent_by_id_.erase(absent->id);
  return absent_.erase(absent);
}

}  // namespace paxledger::zeromq
