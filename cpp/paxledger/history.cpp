// The calls for the past.
#include "client/history/history.hpp"
#include "client/bus/all_messages.hpp"

#include <algorithm>
#include <iostream>

#include "client/history/diff.hpp"
#include "client/history/undo.hpp"
#include "client/history/verified_diff.hpp"
#include "network/config/moments.hpp"
#include "paxledger/client_state.hpp"

namespace paxledger {
namespace {

Change change_of(const kv::PastChange& change) {
  return {std::string(change.key.view()),
          std::string(change.value.value_or(SharedBytes()).view()),
          change.revision.value(),
          !change.value,
          time_of(change.time),
          change.user,
          change.created.value(),
          change.version,
          change.height.value(),
          change.lease.value(),
          change.expired};
}

Difference difference_of(const kv::Difference& found) {
  const auto& [before, last] = found;
  Difference difference{std::string(last.key.view()), {},       {}, last.revision.value(),
                        time_of(last.time),           last.user};
  if (before) difference.before = before->value.view();
  if (last.value) difference.after = last.value->view();
  return difference;
}

kv::Moment core_moment(const std::optional<Moment>& moment) {
  const kv::Moment core = moment ? moment_of(moment->revision, moment->time) : kv::Moment();
  if (core == client::kSinceAll) throw BadRequest(R"(invalid moment: "all" is only for topics)");
  return core;
}

std::vector<kv::Difference> verified_rows(ClientState& state, const kv::DiffQuery& question,
                                          const Verification& verification,
                                          const client::CallOptions& call,
                                          const std::string& context) {
  std::optional<std::filesystem::path> file;
  if (!verification.proof.empty()) file = verification.proof;
  auto verified = fetch<client::VerifiedDiff>(context, [&](const auto& done) {
    client::verify_diff(state.usable().verifier, question, file, call, done);
  });
  for (const std::string& sentence : verified.dissent) {
    if (verification.on_dissent) verification.on_dissent(sentence);
    if (!verification.on_dissent) std::cerr << "paxledger: warning: " << sentence << "\n";
  }
  return std::move(verified.answer.rows);
}

template <class Options>
Options at_revision(Options options, std::uint64_t revision) {
  if (options.revision) throw BadRequest("a view of the past has its revision already");
  options.revision = revision;
  return options;
}

}  // namespace

Moment::Moment(const std::string& text) {
  const Result<kv::Moment> moment =
      text == client::kSinceAllText ? client::kSinceAll : config::parse_moment(text);
  if (!moment) throw BadRequest("invalid moment: " + moment.error().message);
  if (moment->revision) revision = moment->revision->value();
  if (moment->time) time = time_of(*moment->time);
}

void Client::visit_history(const op::Keys& keys, const std::function<void(const Change&)>& visit,
                           const HistoryOptions& options) {
  const client::CallOptions call = state()->call_to(options.timeout, options.node);
  const std::string context = context_of("history", keys.start);
  const auto history =
      std::make_shared<client::History>(range_of(keys), std::optional<Revision>(options.revision),
                                        Revision(options.after), options.limit.value_or(SIZE_MAX));
  if (options.verify) {
    for (const auto& row :
         verified_rows(*state(), history->question(), *options.verify, call, context))
      visit(change_of(row.last));
    return;
  }
  const auto next = [&](const auto& done) { history->next(state()->core(), call, done); };
  while (history->has_more()) {
    for (const auto& change : fetch<client::History::Page>(context, next)) visit(change_of(change));
  }
}

std::vector<Change> Client::history(const op::Keys& keys, const HistoryOptions& options) {
  std::vector<Change> changes;
  visit_history(
      keys, [&changes](const Change& change) { changes.push_back(change); }, options);
  return changes;
}

Past Client::as_of(const Moment& moment, const CallOptions& options) {
  const auto revision = fetch<Revision>("as_of: ", [&](const auto& done) {
    client::find_revision(state()->core(), core_moment(moment), call_of(options), done);
  });
  return {*this, revision.value()};
}

std::optional<std::string> Past::get(std::string_view key, const ReadOptions& options) const {
  return client_->get(key, at_revision(options, revision_));
}

std::vector<std::optional<std::string>> Past::get_many(const std::vector<std::string>& keys,
                                                       const ReadOptions& options) const {
  return client_->get_many(keys, at_revision(options, revision_));
}

Scan Past::scan(std::string_view prefix, const ScanOptions& options) const {
  return client_->scan(prefix, at_revision(options, revision_));
}

std::uint64_t Past::count(std::string_view prefix, const ScanOptions& options) const {
  return client_->count(prefix, at_revision(options, revision_));
}

std::vector<Difference> Client::diff(const op::Keys& keys, const Moment& since,
                                     const DiffOptions& options) {
  const kv::DiffQuery question{range_of(keys),
                               core_moment(since),
                               core_moment(options.until),
                               options.user,
                               false,
                               options.limit.value_or(SIZE_MAX)};
  const client::CallOptions call = state()->call_to(options.timeout, options.node);
  const std::string context = context_of("diff", keys.start);
  auto filter = client::DiffFilter::parse(options.only, options.exclude);
  if (!filter) throw BadRequest(filter.error().message);
  const auto pages = std::make_shared<client::Diff>(question, std::move(*filter));
  client::Diff::Page rows;
  if (options.verify) {
    rows = verified_rows(*state(), pages->question(), *options.verify, call, context);
    pages->select(rows);
  } else {
    rows = fetch<client::Diff::Page>(
        context, [&](const auto& done) { pages->rest(state()->core(), call, done); });
  }
  std::vector<Difference> differences(rows.size());
  std::ranges::transform(rows, differences.begin(), difference_of);
  return differences;
}

struct UndoPlan::State {
  std::shared_ptr<const client::Undo> undo;
};

UndoPlan Client::plan_undo(const Undo& what, const CallOptions& options) {
  client::UndoQuery query{std::optional<Revision>(what.revision),
                          what.key,
                          what.prefix,
                          {},
                          core_moment(what.until),
                          what.user};
  query.only = what.only;
  query.exclude = what.exclude;
  query.allows_partial = what.allow_partial;
  query.takes_objects = what.as_plain_keys;
  if (what.since) query.since = core_moment(what.since);
  const auto undo = fetch<std::shared_ptr<const client::Undo>>("undo: ", [&](const auto& done) {
    client::plan_undo(state()->core(), query, call_of(options), done);
  });
  UndoPlan plan;
  plan.state_ = std::make_shared<UndoPlan::State>(UndoPlan::State{undo});
  plan.warnings = client::warnings_of(*undo);
  if (undo->refusal) plan.refusal = undo->refusal->message;
  plan.steps = undo->plan.steps.size();
  for (const kv::Difference& each : undo->plan.changes) plan.changes.push_back(difference_of(each));
  for (const auto& [each, why] : undo->plan.left_alone)
    plan.left_alone.emplace_back(difference_of(each), to_string(why));
  return plan;
}

std::uint64_t Client::undo(const UndoPlan& plan, const CallOptions& options) {
  const auto outcome = client::await([&](const auto& done) {
    client::undo(state()->core(), plan.state_->undo, call_of(options), done);
  });
  try {
    check(outcome, "undo: ");
  } catch (Exception& error) {
    error.written = outcome.count;
    throw;
  }
  return outcome.revision.value();
}

std::uint64_t Client::undo(const Undo& what, const CallOptions& options) {
  const UndoPlan plan = plan_undo(what, options);
  for (const std::string& warning : plan.warnings)
    std::cerr << "paxledger: warning: " << warning << "\n";
  return undo(plan, options);
}

}  // namespace paxledger
