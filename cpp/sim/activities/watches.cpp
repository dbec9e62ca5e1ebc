// Watches of all keys of the programs, and of a key that never changes. The rule:
//  - watch: it gives the present keys of one revision if asked, and then exactly the changes of the
//    model, in their order. Only a pruning ends it. After the faults it catches up.
#include <algorithm>

#include "client/coordination/watch.hpp"
#include "sim/activities/activities.hpp"

namespace paxledger::sim {
namespace {

Model::Item item_of(const kv::Entry& entry) {
  return {std::string(entry.value), entry.created.value(), entry.revision.value(), entry.version,
          entry.lease.value()};
}

// Walks through the changes of the model that a watch must give.
class ExpectedChanges {
 public:
  ExpectedChanges(const Model& model, Revision after) : all_(model.changes()) {
    while (place_ < all_.size() && all_[place_].revision <= after.value()) ++place_;
  }

  // Returns null if the watch has given all that there are now.
  const Model::Change* next() {
    while (place_ < all_.size() && !all_[place_].key.starts_with(kProgramsPrefix)) ++place_;
    return place_ < all_.size() ? &all_[place_] : nullptr;
  }

  // Returns whether this change is the next one.
  bool accept(const client::Change& change) {
    const Model::Change* const expected = next();
    if (expected == nullptr) return false;
    ++place_;
    if (expected->key != change.entry.key || expected->revision != change.entry.revision.value())
      return false;
    return change.deleted ? !expected->item : expected->item == item_of(change.entry);
  }

 private:
  const std::vector<Model::Change>& all_;
  std::size_t place_ = 0;
};

// Takes the present keys, and returns the revision of their state.
Revision take_present_keys(Program& program, client::Watch& watch) {
  const auto taken = watch.take(true);
  const Revision revision = watch.through().value_or(Revision(0));
  if (!taken) return revision;  // The next take() repeats the error.
  Model::State found;
  for (const client::Change& change : *taken)
    found[std::string(change.entry.key)] = item_of(change.entry);
  Model::State expected = program.model().state_at(revision.value());
  std::erase_if(expected,
                [](const auto& each) { return !each.first.starts_with(kProgramsPrefix); });
  if (found != expected) {
    program.report("watch: its present keys are not those of revision " +
                   std::to_string(revision.value()));
  }
  return revision;
}

// Takes all changes that have arrived. Returns whether the watch continues.
bool take_changes(Program& program, client::Watch& watch, ExpectedChanges& expected) {
  while (true) {
    const Model::Change* const next = expected.next();
    if (next != nullptr && watch.through() >= Revision(next->revision)) {
      program.report("watch: it has passed revision " + std::to_string(next->revision) +
                     " without its change");
    }
    const auto taken = watch.take(program.prng().chance(1, 2));
    if (taken && taken->empty()) return true;
    if (!program.record_past("watched change", taken, watch.through().value_or(Revision(0)))) {
      if (taken.error().code != ErrorCode::pruned) program.report("watch: an outage ends it");
      return false;
    }
    for (const client::Change& change : *taken) {
      if (expected.accept(change)) continue;
      program.report("watch: " + printable(change.entry.key) + " at revision " +
                     std::to_string(change.entry.revision.value()) +
                     " is not the next change of the model");
      return false;
    }
  }
}

}  // namespace

Async<void> follow_a_watch(Program& program) {
  client::WatchQuery query{.range = kv::KeyRange::of_prefix(kProgramsPrefix)};
  query.initial = program.prng().chance(1, 3);
  if (!query.initial && program.prng().chance(2, 3)) query.after = program.draw_revision();
  const auto watch =
      std::make_shared<client::Watch>(program.client(), query, client::CallOptions());
  const Revision oldest = query.after.value_or(Revision(program.model().revision()));
  const auto start = [&](const auto& done) { watch->start(done); };
  const client::Outcome started = co_await program.call(start);
  if (!program.record_past("watch", started.error(), oldest)) co_return;

  const Revision begin = query.initial ? take_present_keys(program, *watch) : *watch->through();
  ExpectedChanges expected(program.model(), query.after.value_or(begin));
  while (take_changes(program, *watch, expected)) {
    if (program.is_finishing() ? expected.next() == nullptr : program.prng().chance(1, 30)) break;
    co_await program.sleep(100);
  }
  watch->close();
}

// The watch's poll stays at the node, so that the client needs checks and pulses.
Async<void> keep_a_quiet_watch(Program& program) {
  const std::string key = std::string(kProgramsPrefix) + "quiet";
  const client::WatchQuery query{.range = kv::KeyRange::of_key(key)};
  const auto watch =
      std::make_shared<client::Watch>(program.client(), query, client::CallOptions());
  const Revision oldest(program.model().revision());
  const auto start = [&](const auto& done) { watch->start(done); };
  const client::Outcome started = co_await program.call(start);
  if (!program.record_past("watch", started.error(), oldest)) co_return;

  while (!program.is_finishing()) co_await program.sleep(100);
  const auto taken = watch->take(true);
  program.record_past("quiet watch", taken, watch->through().value_or(oldest));
  if (taken && !taken->empty()) program.report("watch: it gives a change that nobody made");
  if (!taken && taken.error().code != ErrorCode::pruned) program.report("watch: an outage ends it");
  watch->close();
}

}  // namespace paxledger::sim
