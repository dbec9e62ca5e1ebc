#include "core/kv/topics/invariants.hpp"

#include <set>
#include <string>

#include "base/invariant.hpp"
#include "core/kv/leases/leases.hpp"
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

}  // namespace

void check_invariants(const Tree& tree, const TopicKeys& topic) {
  for (const GroupPlace& group : groups_of(tree, topic, SIZE_MAX)) {
    check_group_invariants(tree, group.keys, group.cursor.value_or(Revision(0)));
  }
  const bool waits = first_due(tree, topic) || tree.find(topic.sweep_key());
  invariant(!waits || tree.find(topic.timer_key()), "work that waits has a timer");
}

}  // namespace paxledger::kv
