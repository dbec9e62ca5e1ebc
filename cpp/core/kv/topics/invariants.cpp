#include "core/kv/topics/invariants.hpp"

#include <set>
#include <string>

#include "base/invariant.hpp"
#include "core/kv/leases/leases.hpp"
#include "core/kv/runs/published.hpp"
#include "core/kv/runs/run_list.hpp"
#include "core/kv/topics/ranges.hpp"
#include "core/kv/topics/reading.hpp"
#include "core/kv/transactions/transaction.hpp"

namespace paxledger::kv {
namespace {

void check_group_invariants(const Tree& tree, const GroupKeys& group, Revision cursor) {
  std::set<Revision> unfinished;
  for (const std::string& prefix :
       {group.open_prefix(), group.delayed_prefix(), group.dead_prefix()}) {
    for (NumberedWalk each(tree, prefix); each; each.advance()) {
      invariant(each.number <= cursor, "only a message that was handed out has a state");
      const bool is_first = unfinished.insert(each.number).second;
      invariant(is_first, "a message has one state in a group");
    }
  }
  for (NumberedWalk each(tree, group.range_prefix()); each; each.advance()) {
    invariant(each.number <= cursor, "only a range that was handed out has a key");
    for (Revision number(decimal_in(each.entry.value)); number <= each.number;
         number = number.next()) {
      const bool is_first = unfinished.insert(number).second;
      invariant(is_first, "a message of a range has no other state in its group");
    }
  }
  for (NumberedWalk holder(tree, group.holder_prefix()); holder; holder.advance()) {
    invariant(Leases::find(tree, holder.entry.lease).has_value(), "a holder has a lease");
    const NumberedWalk range(tree, group.range_prefix(), first_of_holder(holder.entry));
    invariant(range && range.number <= holder.number, "a holder has a range");
  }
  for (NumberedWalk held(tree, group.held_prefix()); held; held.advance()) {
    invariant(Leases::find(tree, held.entry.lease).has_value(), "a held message has a lease");
    invariant(!tree.find(with_number(group.delayed_prefix(), held.number)),
              "a held message is not delayed");
    invariant(!tree.find(with_number(group.dead_prefix(), held.number)),
              "a held message is not dead");
  }
  for (NumberedWalk delayed(tree, group.delayed_prefix()); delayed; delayed.advance()) {
    const std::string key = group.retry_key(decimal_in(detail_in(delayed.entry)), delayed.number);
    invariant(tree.find(key).has_value(), "the timer finds each delayed message");
  }
}

void check_list_invariants(const Tree& tree, const std::string& name) {
  const RunList list(tree, name);
  const RunSummary summary = list.summary();
  invariant(summary == RunSummary() || tree.find(published_key_of(name)),
            "a run list has its key `published`");
  RunSummary sums;
  for (const Run& run : list.runs_in(kAllNumbers, UINT64_MAX)) {
    invariant(run.first > sums.newest, "the numbers of runs rise");
    sums = {sums.count + run.count, sums.bytes + run.bytes, run.last()};
  }
  invariant(sums.count == summary.count && sums.bytes == summary.bytes,
            "the summary has the sums of all runs");
  invariant(sums.newest <= summary.newest, "the summary knows the newest message");
}

}  // namespace

void check_invariants(const Tree& tree, const TopicKeys& topic) {
  for (const GroupPlace& group : groups_of(tree, topic, SIZE_MAX)) {
    check_group_invariants(tree, group.keys, group.cursor.value_or(Revision(0)));
  }
  check_list_invariants(tree, topic.prefix);
  check_list_invariants(tree, topic.parts_prefix());
  const bool waits = first_due(tree, topic) || tree.find(topic.sweep_key());
  invariant(!waits || tree.find(topic.timer_key()), "work that waits has a timer");
}

}  // namespace paxledger::kv
