// The plan for plain keys, and the `paxledger undo` that does the same.
//
// The command names both revisions of the plan, so it always finds the same differences. It selects
// the ticked ones by a prefix, and excludes the others.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "base/try.hpp"
#include "client/history/diff_filter.hpp"
#include "client/history/undo.hpp"
#include "cmdline/terminal/shell_command.hpp"
#include "tools/console/undo/plan.hpp"

namespace paxledger::console {
namespace {

constexpr std::size_t kKeysExcludedByName = 5;

PlanRow row_of_key(const kv::Difference& difference, const client::Outages& outages) {
  const kv::PastChange& last = difference.last;
  PlanRow row{std::string(last.key.view()), PlanRow::Effect::remove, {}, last.value};
  if (difference.before) {
    row.before = difference.before->value;
    row.effect = last.value ? PlanRow::Effect::revert : PlanRow::Effect::restore;
  }
  row.details = {{"revision", last.revision.value()},
                 {"time", last.time.microseconds() / 1000},
                 {"user", printable(last.user)}};
  if (outages.lacks_time(last.revision)) row.details["time_unknown"] = true;
  return row;
}

// Returns the word of --only that selects the row.
std::string_view only_word_of(const PlanRow& row) {
  if (!row.after) return "deleted";
  return row.before ? "changed" : "created";
}

std::size_t shared_length(std::string_view a, std::string_view b) {
  return static_cast<std::size_t>(std::ranges::mismatch(a, b).in1 - a.begin());
}

// Returns a pattern for this key and as many others as possible, but for no ticked key.
std::string wide_pattern(const std::string& key, const Ticked& ticked) {
  std::size_t shared = 0;
  const auto above = ticked.lower_bound(key);
  if (above != ticked.end()) shared = shared_length(key, *above);
  if (above != ticked.begin()) shared = std::max(shared, shared_length(key, *std::prev(above)));
  if (shared == key.size()) return client::KeyPattern::quote(key);
  return client::KeyPattern::quote(key.substr(0, shared + 1)) + "*";
}

class KeyPlan final : public Plan {
 public:
  KeyPlan(SharedPlanner planner, PlanQuery query, std::shared_ptr<const client::Undo> undo)
      : planner_(std::move(planner)),
        words_(planner_->destination().words()),
        query_(std::move(query)),
        undo_(std::move(undo)) {
    for (const kv::Difference& change : undo_->plan.changes) {
      rows.push_back(row_of_key(change, undo_->outages));
    }
    std::ranges::sort(rows, {}, &PlanRow::key);
    for (const auto& [difference, why] : undo_->plan.left_alone) {
      PlanRow& row = rows.emplace_back(row_of_key(difference, undo_->outages));
      row.effect = why == recipes::LeftAlone::changed_later ? PlanRow::Effect::blocked
                                                            : PlanRow::Effect::none;
      row.details["reason"] = to_string(why);
    }
  }

  [[nodiscard]] Result<Json> describe(const Ticked& ticked) const override {
    // The command line refuses an empty prefix, so keys without a common one need several commands.
    std::map<char, Ticked> by_first_byte;
    for (const std::string& key : ticked) by_first_byte[key.front()].insert(key);
    std::string commands;
    for (const auto& [byte, keys] : by_first_byte) {
      ASSIGN_OR_RETURN(command, command_for(keys));
      if (!commands.empty()) commands += " &&\n";
      commands += command;
    }
    const std::size_t steps = subset(ticked)->plan.steps.size();
    std::string remark = steps == 1 ? "It is one new write, which can be undone too."
                                    : fmt::format("It takes {} steps, and is not atomic.", steps);
    if (const std::size_t staying = undo_->plan.left_alone.size(); staying > 0) {
      remark +=
          fmt::format(" {} key{} of the plan cannot go back.", staying, staying == 1 ? "" : "s");
    }
    if (by_first_byte.size() > 1) remark += " In a shell, each command writes separately.";
    return Json{{"command", commands}, {"remark", remark}};
  }

  [[nodiscard]] Result<Json> carry_out(const Ticked& ticked,
                                       const OnProgress& /*on_progress*/) const override {
    const client::Outcome outcome = planner_->write_keys(subset(ticked));
    if (!outcome.ok()) return outcome.error();
    return with_alarm_warning(planner_->destination(),
                              {{"count", outcome.count}, {"revision", outcome.revision.value()}});
  }

 private:
  [[nodiscard]] std::shared_ptr<const client::Undo> subset(const Ticked& ticked) const {
    return undo_->subset([&](const kv::Difference& difference) {
      return ticked.contains(std::string(difference.last.key.view()));
    });
  }

  // Returns a prefix of all these keys that is within the plan; a folder, if there is one.
  [[nodiscard]] std::string prefix_of(const Ticked& keys) const {
    const std::string& first = *keys.begin();
    const std::size_t shared = std::min(shared_length(first, *keys.rbegin()), first.find('\0', 1));
    const std::size_t slash = first.rfind('/', shared - 1);
    const std::size_t length = slash == std::string::npos ? shared : slash + 1;
    return first.substr(0, std::max(length, query_.prefix.size()));
  }

  [[nodiscard]] Result<std::string> command_for(const Ticked& keys) const {
    terminal::ShellCommand command("paxledger undo");
    const bool names_key = keys.size() == 1 && keys.begin()->find('\0') == std::string::npos;
    command.add(names_key ? "--key" : "--prefix", names_key ? *keys.begin() : prefix_of(keys));
    command.add("--since", std::to_string(undo_->since.value()));
    command.add("--until", std::to_string(undo_->until.value()));
    if (query_.user) command.add("--user", *query_.user);
    if (!names_key) exclude_others(keys, command);
    command.add("-f", query_.file);
    for (const std::string& word : words_) command.add(word);
    return command.text();
  }

  void exclude_others(const Ticked& keys, terminal::ShellCommand& command) const {
    const std::string prefix = prefix_of(keys);
    std::set<std::string_view> kinds;
    std::vector<const PlanRow*> others;
    bool leaves_keys_alone = false;
    for (const PlanRow& row : rows) {
      if (!row.key.starts_with(prefix)) continue;
      if (keys.contains(row.key)) {
        kinds.insert(only_word_of(row));
      } else if (row.effect == PlanRow::Effect::none) {
        leaves_keys_alone = true;
      } else {
        others.push_back(&row);
      }
    }
    if (leaves_keys_alone) command.add("--allow-partial");
    const auto has_other_kind = [&](const PlanRow* row) {
      return !kinds.contains(only_word_of(*row));
    };
    if (std::erase_if(others, has_other_kind) > 0) {
      for (const std::string_view kind : kinds) command.add("--only", kind);
    }

    std::set<std::string> patterns;
    for (const PlanRow* row : others) {
      patterns.insert(others.size() <= kKeysExcludedByName ? client::KeyPattern::quote(row->key)
                                                           : wide_pattern(row->key, keys));
    }
    for (const std::string& objects : kubernetes_prefixes) {
      if (objects.starts_with(prefix)) patterns.insert(client::KeyPattern::quote(objects) + "*");
    }
    for (const std::string& pattern : patterns) command.add("--exclude", pattern);
  }

  const SharedPlanner planner_;  // Only carry_out() uses it.
  const std::vector<std::string> words_;
  const PlanQuery query_;
  const std::shared_ptr<const client::Undo> undo_;
};

}  // namespace

Result<NewPlan> plan_keys(const SharedPlanner& planner, const PlanQuery& query) {
  const client::UndoQuery question{.prefix = query.prefix,
                                   .since = kv::Moment{query.since},
                                   .until = {query.until},
                                   .user = query.user,
                                   .takes_all_keys = true,
                                   .skips_conflicts = true,
                                   .allows_partial = true};  // The user selects by ticking rows.
  ASSIGN_OR_RETURN(made, planner->plan_keys({.query = question, .check_size = check_plan_size}));
  const auto plan = std::make_shared<KeyPlan>(planner, query, made.undo);
  plan->kubernetes_prefixes = std::move(made.kubernetes_prefixes);
  add_remarks(planner->destination(), made, *plan);
  // The user's changes may all be objects, which have a plan of their own.
  const bool has_only_objects = plan->rows.empty() && !plan->kubernetes_prefixes.empty();
  if (const auto& refusal = made.undo->refusal; refusal && !has_only_objects) {
    plan->notes.push_back("This undo would be refused: " + refusal->message + ".");
  }
  return NewPlan(plan);
}

}  // namespace paxledger::console
