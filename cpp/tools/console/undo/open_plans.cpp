#include "tools/console/undo/open_plans.hpp"

#include <fmt/format.h>

#include <chrono>

#include "base/try.hpp"
#include "tools/console/past.hpp"
#include "tools/console/token.hpp"
#include "undo/kube/objects/changes.hpp"

namespace paxledger::console {
namespace {

constexpr auto kUndoStateWait = std::chrono::seconds(1);
constexpr std::size_t kLinesOfRowShown = 2000;

Result<Ticked> ticked_keys(const Plan& plan, const OpenPlans::Rows& rows) {
  if (rows.empty()) return Error{ErrorCode::bad_request, "no row is ticked"};
  Ticked ticked;
  for (const std::size_t row : rows) {
    if (row >= plan.rows.size() || !plan.rows[row].writes()) {
      return Error{ErrorCode::bad_request, fmt::format("the plan cannot undo row {}", row)};
    }
    ticked.insert(plan.rows[row].key);
  }
  return ticked;
}

std::optional<std::string_view> view_of(const std::optional<SharedBytes>& value) {
  if (!value) return std::nullopt;
  return value->view();
}

// Returns what an undo does to the row, as the command line shows it. Of an object it shows only
// the content, as nothing else goes back.
std::vector<value_diff::Line> undo_lines_of(const PlanRow& row) {
  using Mark = value_diff::Line::Mark;
  if (!row.details.contains("object") || row.before == row.after) {
    return value_diff::diff_lines(row.key, view_of(row.after), view_of(row.before));
  }
  if (row.before) return kube::diff_objects(row.key, row.after, *row.before, {});
  // The object has no earlier version. A row that is left alone shows it as it stays.
  std::vector<value_diff::Line> lines = kube::diff_objects(row.key, {}, *row.after, {});
  for (value_diff::Line& line : lines) {
    if (line.mark == Mark::added) line.mark = row.writes() ? Mark::removed : Mark::same;
  }
  return lines;
}

}  // namespace

Result<Json> OpenPlans::open(PlanQuery query) {
  query.file = setup_.configuration->file;
  ASSIGN_OR_RETURN(plan, make_plan(setup_, query, stop_.get_token()));
  const auto entry = std::make_shared<Entry>(Entry{make_token(), plan, plan->bytes()});
  Json answer = plan->json();
  answer["plan"] = entry->id;

  const std::lock_guard locked(mutex_);
  entries_.push_back(entry);
  bytes_ += entry->bytes;
  while (entries_.size() > kPlansMax || bytes_ > kPlanBytesMax) {
    bytes_ -= entries_.front()->bytes;
    entries_.pop_front();
  }
  return answer;
}

Result<std::shared_ptr<OpenPlans::Entry>> OpenPlans::find(const std::string& id) {
  const std::lock_guard locked(mutex_);
  if (last_run_ && last_run_->id == id) return last_run_;
  for (const auto& entry : entries_) {
    if (entry->id == id) return entry;
  }
  return Error{ErrorCode::not_found, "the console no longer has this plan; make it again"};
}

Result<Json> OpenPlans::difference(const std::string& id, std::size_t row) {
  ASSIGN_OR_RETURN(entry, find(id));
  if (row >= entry->plan->rows.size()) {
    return Error{ErrorCode::bad_request, fmt::format("the plan has no row {}", row)};
  }
  const PlanRow& found = entry->plan->rows[row];
  return Json{{"lines", lines_json(found.key, view_of(found.before), view_of(found.after),
                                   kLinesOfRowShown)},
              {"undo_lines", lines_json(undo_lines_of(found), kLinesOfRowShown)}};
}

Result<Json> OpenPlans::describe(const std::string& id, const Rows& rows) {
  ASSIGN_OR_RETURN(entry, find(id));
  ASSIGN_OR_RETURN(ticked, ticked_keys(*entry->plan, rows));
  return entry->plan->describe(ticked);
}

Result<Json> OpenPlans::start(const std::string& id, const Rows& rows) {
  ASSIGN_OR_RETURN(entry, find(id));
  ASSIGN_OR_RETURN(ticked, ticked_keys(*entry->plan, rows));
  if (entry->plan->needs_into_etcd) return Error{ErrorCode::unauthorized, kNeedsIntoEtcd};
  {
    const std::lock_guard locked(mutex_);
    if (!entry->state.is_null()) {
      return Error{ErrorCode::bad_request, "this plan was already used; make it again"};
    }
    if (last_run_ && last_run_->state.contains("running")) {
      return Error{ErrorCode::overloaded, "another undo is running; nothing was written"};
    }
    // The assignment joins the previous thread, which no longer needs the mutex.
    thread_ = std::jthread([this, entry, ticked] { run(*entry, ticked); });
    entry->state = {{"running", true}, {"progress", ""}};
    last_run_ = entry;
  }
  return await_state(id);
}

void OpenPlans::run(Entry& entry, const Ticked& ticked) {
  const Result<Json> result = entry.plan->carry_out(ticked, [&](const std::string& progress) {
    const std::lock_guard locked(mutex_);
    entry.state["progress"] = progress;
  });
  const std::lock_guard locked(mutex_);
  entry.state = result ? *result : Json{{"error", result.error().message}};
  changed_.notify_all();
}

Result<Json> OpenPlans::await_state(const std::string& id) {
  ASSIGN_OR_RETURN(entry, find(id));
  std::unique_lock locked(mutex_);
  if (entry->state.is_null()) return Error{ErrorCode::bad_request, "this undo has not begun"};
  changed_.wait_for(locked, kUndoStateWait, [&] { return !entry->state.contains("running"); });
  return entry->state;
}

}  // namespace paxledger::console
