#include "tools/console/past.hpp"

#include <chrono>

#include "base/os/wall_clock.hpp"
#include "base/try.hpp"
#include "client/history/block_reader.hpp"
#include "client/history/diff.hpp"
#include "client/history/outages.hpp"
#include "tools/console/undo/plan.hpp"

namespace paxledger::console {
namespace {

constexpr std::size_t kDifferencesShown = 500;
constexpr std::size_t kLinesShown = 200;  // of each
constexpr std::size_t kComparedBytesMax = std::size_t{4} << 20;

Result<std::shared_ptr<const client::Undo>> plan_of(client::Client& db,
                                                    const client::UndoQuery& query) {
  return client::await<Result<std::shared_ptr<const client::Undo>>>(
      [&](const auto& done) { client::plan_undo(db, query, {}, done); });
}

Json difference_json(const kv::Difference& difference, std::size_t& compared_bytes) {
  const kv::PastChange& last = difference.last;
  std::optional<std::string_view> before;
  std::optional<std::string_view> after;
  if (difference.before) before = difference.before->value.view();
  if (last.value) after = last.value->view();
  const char* const write = before ? "changed" : "created";
  Json json{{"key", to_hex(last.key.view())},    {"change", after ? write : "deleted"},
            {"revision", last.revision.value()}, {"time", last.time.microseconds() / 1000},
            {"user", printable(last.user)},      {"lines", Json::array()}};
  Json& lines = json["lines"];
  if (compared_bytes >= kComparedBytesMax) {
    lines.push_back({"@", "not shown"});
    return json;
  }
  compared_bytes += before.value_or("").size() + after.value_or("").size();
  lines = lines_json(last.key.view(), before, after, kLinesShown);
  return json;
}

}  // namespace

Json lines_json(const std::vector<value_diff::Line>& diff, std::size_t lines_max) {
  Json lines = Json::array();
  for (const value_diff::Line& line : diff) {
    if (lines.size() == lines_max) {
      lines.push_back({"@", "more is not shown"});
      break;
    }
    lines.push_back(Json::array({std::string(1, static_cast<char>(line.mark)), line.text}));
  }
  return lines;
}

Json lines_json(std::string_view key, std::optional<std::string_view> before,
                std::optional<std::string_view> after, std::size_t lines_max) {
  return lines_json(value_diff::diff_lines(key, before, after), lines_max);
}

Result<Json> revision_json(client::Client& db, std::uint64_t time_ms, bool is_for_plan) {
  const kv::Moment moment{.time = Timestamp(time_ms * 1000 + 999)};
  ASSIGN_OR_RETURN(mirror, client::read_mirror(db));
  ASSIGN_OR_RETURN(outages, client::find_outages(db, mirror, moment, moment));
  RETURN_IF_ERROR(outages.check_times());
  const auto revision = client::await<Result<Revision>>(
      [&](const auto& done) { client::find_revision(db, moment, {}, done); });
  if (revision) {
    Json json{{"revision", revision->value()}};
    if (!outages.all.empty()) json["warning"] = outages.warnings().front();
    return json;
  }
  if (!is_for_plan || revision.error().reason != Reason::gap) return revision.error();
  const auto gap = mirror.gaps.find(moment);
  if (!gap || !gap->is_first_copy()) return revision.error();
  return Json{{"revision", gap->after.next().value()}};
}

void mark_unknown_times(client::Client& db, Json& changes) {
  if (changes.empty()) return;
  const auto mirror = client::read_mirror(db);
  if (!mirror) return;
  const auto revision_of = [](const Json& change) {
    return Revision(change.at("revision").get<std::uint64_t>());
  };
  const Revision before(revision_of(changes.back()).value() - 1);
  const client::Outages outages =
      client::try_to_find_outages(db, *mirror, {before, {}}, {revision_of(changes.front()), {}});
  for (Json& change : changes) {
    if (outages.lacks_time(revision_of(change))) change["time_unknown"] = true;
  }
}

Result<Json> kept_time_json(client::Client& db) {
  Json json{{"now", os::wall_now().microseconds() / 1000}};
  const auto take = [&json](const ledger::Block& block, const auto& /*outcomes*/) {
    json["oldest"] = block.header.proposal.timestamp.microseconds() / 1000;
    return Result<void>();
  };
  ASSIGN_OR_RETURN(first, client::read_first_height(db, {}));
  RETURN_IF_ERROR(client::read_blocks(db, {}, first, first, take));
  ASSIGN_OR_RETURN(mirror, client::read_mirror(db));
  if (!mirror.gaps.all.empty() && !mirror.gaps.all.front().is_open()) {
    const std::uint64_t copied_ms = mirror.gaps.all.front().ended.microseconds() / 1000;
    json["oldest"] = std::max(json.value("oldest", copied_ms), copied_ms);
  }
  return json;
}

Result<Json> plan_json(client::Client& db, const client::UndoQuery& query) {
  ASSIGN_OR_RETURN(undo, plan_of(db, query));
  const recipes::UndoPlan& plan = undo->plan;
  Json json{{"since", undo->since.value()}, {"until", undo->until.value()},
            {"steps", plan.steps.size()},   {"count", plan.changes.size()},
            {"changes", Json::array()},     {"left_alone_count", plan.left_alone.size()},
            {"left_alone", Json::array()}};
  if (!undo->warnings.empty()) json["warnings"] = undo->warnings;
  if (undo->refusal) json["refusal"] = undo->refusal->message;
  std::size_t compared_bytes = 0;
  for (std::size_t i = 0; i < std::min(plan.changes.size(), kDifferencesShown); ++i) {
    Json& row = json["changes"].emplace_back(difference_json(plan.changes[i], compared_bytes));
    if (undo->outages.lacks_time(plan.changes[i].last.revision)) row["time_unknown"] = true;
  }
  for (std::size_t i = 0; i < std::min(plan.left_alone.size(), kDifferencesShown); ++i) {
    const auto& [difference, why] = plan.left_alone[i];
    json["left_alone"].push_back(
        {{"key", to_hex(difference.last.key.view())}, {"reason", to_string(why)}});
  }
  return json;
}

Result<Json> carry_out_undo(const undo::Destination::Setup& setup, const client::UndoQuery& query) {
  ASSIGN_OR_RETURN(range, client::selected_range(query));
  ASSIGN_OR_RETURN(planner, undo::Planner::open(setup, range.from));
  ASSIGN_OR_RETURN(made, planner->plan_keys({query}));
  const client::Outcome outcome = planner->write_keys(made.undo);
  if (!outcome.ok()) return outcome.error();
  return with_alarm_warning(planner->destination(),
                            {{"revision", outcome.revision.value()}, {"count", outcome.count}});
}

}  // namespace paxledger::console
