#include "undo/kube/bursts/burst_join.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <tuple>

namespace paxledger::kube {
namespace {

using StepRecord = BurstStep::Record;

// Controllers begin to reply within this time. A deleted Pod has 30 seconds to end.
constexpr Duration kReplyDelayMax = std::chrono::seconds(45);
// The longest expected rollout, or operation of Helm that waits for one.
constexpr Duration kRolloutTimeMax = std::chrono::minutes(10);
// A writer that comes back every minute is still steady.
constexpr Duration kSteadyPauseMax = std::chrono::seconds(65);
constexpr Duration kRoutinePauseMax = std::chrono::minutes(6);

bool is_soon_after(Timestamp earlier, Timestamp later, Duration limit) {
  const auto microseconds = static_cast<std::uint64_t>(limit / std::chrono::microseconds(1));
  return later <= earlier || later.microseconds() - earlier.microseconds() <= microseconds;
}

// The steps of one series, up to a long pause.
class SeriesRun {
 public:
  explicit SeriesRun(const Burst& first) : from(first.changes.from), deletes_(first.deletes) {}

  void add(const Burst& part) {
    const std::uint64_t second = kv::second_of(part.changes.from);
    if (!part.deletes && std::exchange(write_second_, second) != second) ++write_seconds_;
    if (std::exchange(deletes_, part.deletes) != part.deletes) ++turns_;
    for (const std::string& tool : part.tools) ++steps_by_tool_[tool];
    if (!part.deletes && !names_.insert(part.objects.begin()->second).second) ++repeats_;
    ++steps_;
    changes_ += part.changes.count();
    to = std::max(to, part.changes.to);
  }

  // A surge is never steady, nor is a write by a tool that is rare in this run.
  [[nodiscard]] bool is_steady(const Burst& part) const {
    constexpr std::uint64_t kSurgeFactor = 10;
    constexpr std::uint64_t kStepsOfToolMin = 3;
    if (!keeps_coming(part.deletes)) return false;
    const std::uint64_t count = part.changes.count();
    if (count * (steps_ - 1) >= kSurgeFactor * (changes_ - count)) return false;
    return std::ranges::all_of(part.tools, [this](const std::string& tool) {
      return steps_by_tool_.at(tool) >= kStepsOfToolMin;
    });
  }

  Timestamp from;
  Timestamp to;

 private:
  // One slow command on many objects must not pass for a steady writer. So deletions must alternate
  // with writes, and writes must come back to their objects or last long.
  [[nodiscard]] bool keeps_coming(bool deletes) const {
    constexpr std::uint64_t kTimesMin = 10;
    if (turns_ >= kTimesMin) return true;
    if (deletes || write_seconds_ < kTimesMin) return false;
    return 2 * repeats_ >= kTimesMin || !is_soon_after(from, to, std::chrono::minutes(2));
  }

  bool deletes_;  // as the last step
  std::set<std::string_view> names_;
  std::uint64_t repeats_ = 0;  // of a name
  std::uint64_t write_second_ = UINT64_MAX;
  std::uint64_t write_seconds_ = 0;
  std::uint64_t turns_ = 0;  // between writes and deletions
  std::uint64_t steps_ = 0;
  std::uint64_t changes_ = 0;
  std::map<std::string, std::uint64_t> steps_by_tool_;
};

class StepJoiner {
 public:
  explicit StepJoiner(Duration gap) : gap_(gap) {}

  // `next_record` is the next step of a record of the same release, or null.
  void add(const BurstStep& step, const SeriesRun& run, const BurstStep* next_record) {
    Open* open = join_parent(step);
    if (open == nullptr) open = join_helm(step, next_record);
    if (open == nullptr && step.is_reply) open = join_cause(step, run);
    if (open == nullptr && (step.is_reply || run.is_steady(step.part))) open = &join_routine(step);
    if (open == nullptr) open = &join_neighbours(step);
    if (open->burst.is_routine) return;
    if (!step.is_reply) place_of(step, open->burst.namespace_name).latest = open;
    note_parent(step, *open);
  }

  std::vector<Burst> finish() {
    for (const auto& [identity, parent] : parents_) {
      if (!parent.gone) parent.open->burst.is_unfinished = true;
    }
    std::vector<Burst> bursts;
    bursts.reserve(all_.size());
    for (Open& open : all_) bursts.push_back(std::move(open.burst));
    return bursts;
  }

 private:
  struct Open {
    Burst burst;
    std::map<std::string, bool> series;  // For each, it tells whether the opposite has followed.
  };
  // The last operation of Helm on a release.
  struct Operation {
    Open* open = nullptr;
    std::string record_key;  // the record with which the operation begins and ends
    bool is_running = false;
    bool has_created_record = false;
  };
  // The last bursts of a namespace.
  struct Place {
    Open* deletions = nullptr;
    Open* writes = nullptr;
    Open* routine = nullptr;
    Open* latest = nullptr;  // of those that are not routine
    std::map<std::string, Operation> operations;
    std::string last_release;
  };
  // An object outside namespaces that is being deleted, or is gone.
  struct Parent {
    Open* open = nullptr;
    std::optional<Timestamp> gone;
  };

  Place& place_of(const BurstStep& step, const std::string& namespace_name) {
    return places_[{step.part.changes.prefix, namespace_name}];
  }

  static bool is_near(const Open* open, const BurstStep& step, Duration limit) {
    return open != nullptr && is_soon_after(open->burst.changes.to, step.part.changes.from, limit);
  }

  Open* join_parent(const BurstStep& step) {
    if (!step.part.deletes && !step.is_reply) return nullptr;
    for (const std::string& identity : step.parents) {
      const auto found = parents_.find(identity);
      if (found == parents_.end()) continue;
      const auto& [open, gone] = found->second;
      if (gone && !is_soon_after(*gone, step.part.changes.from, kReplyDelayMax)) continue;
      if (step.part.deletes) {
        open->burst.extend(step.part);
      } else {
        open->burst.include(step.part);
      }
      return open;
    }
    return nullptr;
  }

  void note_parent(const BurstStep& step, Open& open) {
    const kv::Tally& changes = step.part.changes;
    for (const std::string& identity : step.identities) {
      if (changes.created > 0) parents_.erase(identity);
      if (step.part.deletes) parents_[identity] = {&open};
      if (changes.deleted > 0) parents_[identity].gone = changes.to;
    }
  }

  // An annotation only tells that an object belongs to a release. That Helm is at work shows in the
  // records of the release.
  Open* join_helm(const BurstStep& step, const BurstStep* next_record) {
    const bool is_by_helm = step.part.tools.contains("helm");
    if (step.is_reply || (step.release.empty() && !is_by_helm)) return nullptr;
    Place& place = place_of(step, step.home);
    // The hooks of a chart have no annotation.
    Operation& operation =
        place.operations[step.release.empty() ? place.last_release : step.release];
    if (!is_near(operation.open, step, kRolloutTimeMax)) operation.is_running = false;

    if (begins_operation(step, operation, next_record)) {
      operation = {.open = &all_.emplace_back(Open{step.part}), .is_running = true};
      operation.open->burst.release = step.release;
      place.last_release = step.release;
    } else if (continues_operation(step, operation)) {
      operation.open->burst.extend(step.part);
    } else {
      return nullptr;
    }
    advance(operation, step);
    return operation.open;
  }

  static bool begins_operation(const BurstStep& step, const Operation& operation,
                               const BurstStep* next) {
    const auto is_next = [&](StepRecord record, Duration limit) {
      return next != nullptr && next->record == record &&
             is_soon_after(step.part.changes.to, next->part.changes.from, limit);
    };
    if (step.record == StepRecord::created) {
      if (operation.is_running && operation.record_key.empty()) return false;
      // An undo also creates records, but only Helm changes them afterwards.
      return !step.is_encrypted || is_next(StepRecord::unreadable, kRolloutTimeMax);
    }
    if (operation.is_running) return false;
    if (step.record == StepRecord::deleted) {
      // An upgrade begins by deleting the oldest record, if the release has too many.
      const bool is_uninstalled = operation.open != nullptr && operation.open->burst.deletes;
      return !is_uninstalled && is_next(StepRecord::created, std::chrono::seconds(2));
    }
    return step.record == StepRecord::pending || step.record == StepRecord::unreadable;
  }

  [[nodiscard]] bool continues_operation(const BurstStep& step, const Operation& operation) const {
    if (operation.open == nullptr) return false;
    const bool is_uninstall = !operation.has_created_record && !operation.record_key.empty();
    if (step.record == StepRecord::deleted && is_uninstall) {
      return operation.is_running || is_near(operation.open, step, gap_);
    }
    if (step.record != StepRecord::none) return operation.is_running;
    if (step.part.tools.contains("helm")) {
      return !is_uninstall && (operation.is_running || is_near(operation.open, step, gap_));
    }
    return operation.is_running && step.part.tools.empty() &&
           is_near(operation.open, step, kReplyDelayMax);
  }

  static void advance(Operation& operation, const BurstStep& step) {
    Burst& burst = operation.open->burst;
    if (step.record == StepRecord::created) operation.has_created_record = true;
    if (operation.record_key.empty()) {
      if (step.record != StepRecord::deleted) operation.record_key = step.record_key;
    } else if (step.record_key == operation.record_key) {
      operation.is_running = step.record == StepRecord::pending;
    } else if (step.record_key.empty()) {
      operation.is_running = true;  // An encrypted record has only seemed to be the last.
    }
    burst.tools = {"helm"};
    burst.deletes = !operation.has_created_record && burst.changes.deleted > 0;
  }

  // The burst keeps its end, or its undo would take later changes of people too.
  Open* join_cause(const BurstStep& step, const SeriesRun& run) {
    Open* const cause = place_of(step, step.home).latest;
    if (!is_near(cause, step, kRolloutTimeMax)) return nullptr;
    const kv::Tally& changes = cause->burst.changes;
    const bool has_begun_soon =
        run.from >= changes.from && is_soon_after(changes.to, run.from, kReplyDelayMax);
    const bool is_unusual = is_near(cause, step, kReplyDelayMax) && !run.is_steady(step.part);
    if (!has_begun_soon && !is_unusual) return nullptr;
    cause->burst.include(step.part);
    return cause;
  }

  Open& join_routine(const BurstStep& step) {
    Open*& open = place_of(step, step.part.namespace_name).routine;
    if (is_near(open, step, kRoutinePauseMax)) {
      open->burst.extend(step.part);
      open->burst.deletes = open->burst.deletes && step.part.deletes;
    } else {
      open = &all_.emplace_back(Open{step.part});
      open->burst.is_routine = true;
    }
    return *open;
  }

  Open& join_neighbours(const BurstStep& step) {
    const auto lane = step.part.deletes ? &Place::deletions : &Place::writes;
    const auto opposite = step.part.deletes ? &Place::writes : &Place::deletions;
    // A volume is made after its claim, and deleted after it.
    if (step.home != step.part.namespace_name) {
      Open* const cause = place_of(step, step.home).latest;
      if (is_near(cause, step, kReplyDelayMax) && cause->burst.deletes == step.part.deletes) {
        cause->burst.extend(step.part);
        return *cause;
      }
    }
    Place& place = place_of(step, step.part.namespace_name);
    if (Open* const other = place.*opposite; other && other->series.contains(step.series)) {
      other->series[step.series] = true;
    }
    // What is deleted, brought back and deleted again makes two bursts of deletions.
    Open*& open = place.*lane;
    if (is_near(open, step, gap_) && !open->series[step.series]) {
      open->burst.extend(step.part);
    } else {
      open = &all_.emplace_back(Open{step.part, {{step.series, false}}});
    }
    return *open;
  }

  const Duration gap_;
  std::deque<Open> all_;  // a deque, so that the elements keep their addresses
  std::map<std::pair<std::string, std::string>, Place> places_;  // by prefix and namespace
  std::map<std::string, Parent> parents_;                        // by key, and by UID
};

}  // namespace

std::vector<Burst> join_steps(std::span<const BurstStep> steps, Duration gap) {
  // Placing a step needs a look at later ones, so this pass comes first.
  std::deque<SeriesRun> runs;
  std::vector<const SeriesRun*> run_of_step;
  std::vector<const BurstStep*> next_records(steps.size());
  std::map<std::string_view, SeriesRun*> last_runs;
  std::map<std::tuple<std::string_view, std::string_view, std::string_view>, std::size_t> records;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    const BurstStep& step = steps[i];
    SeriesRun*& run = last_runs[step.series];
    if (run == nullptr || !is_soon_after(run->to, step.part.changes.from, kSteadyPauseMax)) {
      run = &runs.emplace_back(step.part);
    }
    run->add(step.part);
    run_of_step.push_back(run);
    if (step.record == StepRecord::none) continue;
    const auto [last, is_first] =
        records.try_emplace({step.part.changes.prefix, step.home, step.release}, i);
    if (!is_first) next_records[std::exchange(last->second, i)] = &step;
  }

  StepJoiner joiner(gap);
  for (std::size_t i = 0; i < steps.size(); ++i) {
    joiner.add(steps[i], *run_of_step[i], next_records[i]);
  }
  return joiner.finish();
}

}  // namespace paxledger::kube
