#include "sim/run/watchers.hpp"

#include <algorithm>
#include <array>

namespace paxledger::sim {

Watchers::Watchers(const WorkProfile& work, Prng prng)
    : work_(work), prng_(prng), watchers_(work.watchers) {
  const std::array ranges{kv::KeyRange(),
                          kv::KeyRange::of_prefix("key"),
                          kv::KeyRange::of_key("key0"),
                          kv::KeyRange{"bank/a/2", "bank/b/2"},
                          kv::KeyRange::of_key("bank/a/1"),
                          kv::KeyRange::of_prefix(kWorkersPrefix)};
  for (Watcher& watcher : watchers_) {
    watcher.query = {ranges[prng_.below(ranges.size())], {}, prng_.chance(1, 2)};
    if (prng_.chance(2, 3)) watcher.query.from = {Revision(1), {}};
  }
}

void Watchers::wake(World& world, bool finishing) {
  if (finishing && !last_) last_ = Revision(world.history().model().revision());
  const auto& nodes = world.nodes();
  for (Watcher& watcher : watchers_) {
    if (is_done(watcher) || (watcher.request != RequestKey() && world.now() <= watcher.asked_until))
      continue;
    const NodeId node = nodes[prng_.below(nodes.size())];
    if (!world.running(node)) continue;
    const Duration timeout =
        work_.travel_time +
        std::chrono::milliseconds(finishing ? 300 : prng_.between(5, work_.timeout_ms_max));
    watcher.asked_until = world.now() + timeout;
    watcher.request = world.next_request();  // the answer may come within the call
    engine::Poll poll{watcher.query};
    if (!finishing && prng_.chance(1, 2)) poll.bytes_goal = prng_.between(1, 300);
    (void)world.poll(node, poll, finishing || prng_.chance(1, 8) ? Duration() : timeout, timeout);
  }
}

bool Watchers::answered(const Answered& answered, const World& world) {
  const auto watcher = std::ranges::find(watchers_, answered.request.key, &Watcher::request);
  if (watcher == watchers_.end()) return false;
  watcher->request = {};
  if (const auto* const page = std::get_if<kv::ChangePage>(&answered.reply.what)) {
    watcher->query.from = page->next;
    watcher->pruned = 0;
  } else if (std::get<kv::CommandResult>(answered.reply.what).code == ErrorCode::pruned &&
             ++watcher->pruned > 1) {
    // A real node would answer from its disk, which has tests of its own.
    watcher->query.from = {Revision(world.history().model().revision() + 1), {}};
  }
  return true;
}

bool Watchers::idle() const {
  return std::ranges::all_of(watchers_, [this](const Watcher& each) { return is_done(each); });
}

}  // namespace paxledger::sim
