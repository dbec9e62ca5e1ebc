// All programs change a few keys, and undo each other's changes. The rule:
//  - undo: a plan has exactly the keys that differ between its two revisions. If it succeeds, its
//    revision gives these keys their old values, and overwrites no later change. It reports a
//    conflict only if there is one. An undo in several steps has restored the keys that it counts,
//    also if it stops half way.
#include "client/history/undo.hpp"

#include <algorithm>
#include <numeric>

#include "sim/activities/activities.hpp"

namespace paxledger::sim {
namespace {

constexpr std::string_view kSettingsPrefix = "work/app/setting/";
constexpr std::uint64_t kSettings = 4;

using OldValues = std::map<std::string, std::optional<std::string>>;

std::string setting_key(std::uint64_t number) {
  return std::string(kSettingsPrefix) + std::to_string(number);
}

// There are few values, so that some keys return to an earlier one.
Async<void> change_a_setting(Program& program) {
  const std::string key = setting_key(program.prng().below(kSettings));
  const std::string value = std::to_string(program.prng().below(4));
  kv::Operation operation = kv::Put{key, value};
  if (program.prng().chance(1, 4)) operation = kv::Remove{key};
  const client::Outcome outcome = co_await program.execute(operation);
  program.record("change", outcome);
}

client::UndoQuery draw_undo_query(Program& program) {
  if (program.prng().chance(1, 4)) return {.key = setting_key(program.prng().below(kSettings))};
  client::UndoQuery query{.prefix = std::string(kSettingsPrefix)};
  const Revision since = program.draw_revision();
  query.since = kv::Moment{since, {}};
  if (program.prng().chance(1, 3)) query.until.revision = std::max(since, program.draw_revision());
  return query;
}

Revision before_last_change(const Model& model, const std::string& key) {
  Revision before;
  for (const Model::Change& change : model.changes()) {
    if (change.key == key) before = Revision(change.revision - 1);
  }
  return before;
}

OldValues values_to_restore(const Model& model, const client::UndoQuery& query,
                            const client::Undo& undo) {
  const Revision since = query.since ? *query.since->revision : undo.since;
  const Model::State before = model.state_at(since.value());
  const Model::State after = model.state_at(query.until.revision.value_or(undo.until).value());
  OldValues values;
  for (std::uint64_t number = 0; number < kSettings; ++number) {
    const std::string key = setting_key(number);
    if (query.key.value_or(key) != key || value_in(before, key) == value_in(after, key)) continue;
    values[key] = value_in(before, key);
  }
  return values;
}

OldValues planned_values(const client::Undo& undo) {
  OldValues values;
  for (const kv::Difference& each : undo.plan.changes) {
    auto& value = values[std::string(each.last.key.view())];
    if (each.before) value = each.before->value.view();
  }
  return values;
}

std::string check_undone(const Model& model, const OldValues& wanted, Revision until,
                         Revision made) {
  const std::string prefix =
      "undo: it has succeeded, but its revision " + std::to_string(made.value());
  OldValues written;
  for (const Model::Change& change : model.changes()) {
    if (change.revision != made.value()) continue;
    written[change.key] = change.item ? std::optional(change.item->value) : std::nullopt;
    if (change.previous && change.previous->revision > until.value())
      return prefix + " overwrites a later change";
  }
  return written == wanted ? "" : prefix + " does not restore the old values";
}

bool has_conflict(const Model& model, const OldValues& wanted, Revision until) {
  return std::ranges::any_of(model.changes(), [&](const Model::Change& change) {
    return change.revision > until.value() && wanted.contains(change.key);
  });
}

bool was_restored(const Model& model, const OldValues::value_type& wanted, Revision until) {
  return std::ranges::any_of(model.changes(), [&](const Model::Change& change) {
    if (change.revision <= until.value() || change.key != wanted.first) return false;
    if (change.previous && change.previous->revision > until.value()) return false;
    return change.item ? change.item->value == wanted.second : !wanted.second;
  });
}

// Only megabytes need several steps, so this gives each key of a small plan a step of its own.
Async<void> undo_in_steps(Program& program, const client::Undo& whole) {
  const auto undo = std::make_shared<client::Undo>(whole);
  recipes::UndoPlan& plan = undo->plan;
  plan.steps.resize(plan.changes.size());
  std::iota(plan.steps.begin(), plan.steps.end(), 1);
  const auto apply = [&](const auto& done) { client::undo(program.client(), undo, {}, done); };
  const client::Outcome outcome = co_await program.call(apply);
  if (program.record("undo", outcome) != (outcome.count == plan.changes.size())) {
    program.report("undo: its count of keys contradicts its outcome");
  }

  const OldValues wanted = planned_values(whole);
  for (std::size_t step = 0; step < plan.steps.size(); ++step) {
    const auto& key = *wanted.find(std::string(plan.changes[step].last.key.view()));
    if (step < outcome.count && !was_restored(program.model(), key, undo->until)) {
      program.report("undo: it counts " + key.first + ", but has not restored it");
    }
    const bool is_blamed = step == outcome.count && outcome.code == ErrorCode::compare_failed;
    if (is_blamed && !has_conflict(program.model(), {key}, undo->until)) {
      program.report("undo: it stops at " + key.first + ", which has not changed");
    }
  }
}

}  // namespace

Async<void> change_or_undo(Program& program) {
  if (program.prng().chance(3, 5)) {
    co_await change_a_setting(program);
    co_return;
  }
  const Model& model = program.model();
  const client::UndoQuery query = draw_undo_query(program);
  const Revision oldest =
      query.since ? *query.since->revision : before_last_change(model, *query.key);
  const auto plan = [&](const auto& done) { client::plan_undo(program.client(), query, {}, done); };
  const auto planned = co_await program.call<Result<std::shared_ptr<const client::Undo>>>(plan);
  if (!program.record_past("plan an undo", planned, oldest)) co_return;
  const client::Undo& undo = **planned;
  const OldValues wanted = values_to_restore(model, query, undo);
  if (planned_values(undo) != wanted) {
    program.report("undo: the plan for the revisions " + std::to_string(undo.since.value()) +
                   " to " + std::to_string(undo.until.value()) + " differs from the model");
  }
  if (wanted.empty()) co_return;

  co_await program.think();  // Others may write while a person reads the plan.
  if (wanted.size() > 1 && program.prng().chance(1, 2)) {
    co_await undo_in_steps(program, undo);
    co_return;
  }
  const auto apply = [&](const auto& done) { client::undo(program.client(), *planned, {}, done); };
  const client::Outcome outcome = co_await program.call(apply);
  if (program.record("undo", outcome)) {
    program.report(check_undone(model, wanted, undo.until, outcome.revision));
  } else if (outcome.code == ErrorCode::compare_failed &&
             !has_conflict(model, wanted, undo.until)) {
    program.report("undo: it reports a conflict, but none of its keys has changed");
  }
}

}  // namespace paxledger::sim
