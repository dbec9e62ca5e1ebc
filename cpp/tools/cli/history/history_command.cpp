// history: the changes of a key, or of all keys with a prefix.

#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "base/try.hpp"
#include "client/history/history.hpp"
#include "client/keys/reads.hpp"
#include "core/kv/user.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/history/diff_view.hpp"
#include "tools/cli/history/difference_list.hpp"
#include "tools/cli/history/mirror_notes.hpp"
#include "tools/cli/history/past_options.hpp"
#include "tools/cli/recovery/backup_commands.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

struct HistoryArguments {
  std::optional<std::string> key;
  std::optional<std::string> prefix;
  std::optional<std::uint64_t> revision;
  std::uint64_t after = 0;
  std::optional<std::string> since;
  std::optional<std::string> until;
  std::optional<std::size_t> limit;
  std::optional<std::uint32_t> node;
  bool full = false;
  bool diff = false;
  value_diff::Options readable;
  VerifyAnswerArguments verification;
};

Json change_json(const kv::PastChange& change, const client::Outages& outages) {
  Json json{{"revision", change.revision.value()}};
  set_time(json, change, outages);
  json["user"] = change.user;
  set_bytes(json, "key", change.key.view());
  json["deleted"] = !change.value;
  if (change.expired) json["expired"] = true;
  if (change.lease != kNoLease) json["lease"] = change.lease.value();
  if (change.value) {
    set_bytes(json, "value", change.value->view());
    json.update({{"created", change.created.value()}, {"version", change.version}});
  }
  if (change.height != Height(0)) json["height"] = change.height.value();
  return json;
}

std::vector<std::string> change_row(const kv::PastChange& change, const HistoryArguments& arguments,
                                    const client::Outages& outages) {
  constexpr std::string_view kDeleted = "(deleted)";
  constexpr std::string_view kExpired = "(expired)";
  // A long name of a client must not hide the user, which alone is proven.
  const kv::Author author = kv::Author::parse(change.user);
  const auto cell = [&](std::string_view bytes) {
    return arguments.full ? escape(bytes) : shorten(bytes);
  };
  std::string time = format_time(change.time.microseconds());
  time[time.find('T')] = ' ';
  if (!arguments.full) time = time.substr(0, time.find('.')) + "Z";
  if (outages.lacks_time(change.revision)) time = kUnknownTime;
  std::vector row{
      std::to_string(change.revision.value()), time,
      change.user.empty() ? "-" : kv::Author{cell(author.client), cell(author.user)}.text()};
  if (arguments.prefix) row.push_back(cell(change.key.view()));
  row.push_back(change.value ? cell(change.value->view())
                             : std::string(change.expired ? kExpired : kDeleted));
  // A value must not pass for a delete.
  if (change.value && (row.back() == kDeleted || row.back() == kExpired))
    row.back().replace(0, 1, "\\x28");
  return row;
}

// One change, and for --diff the value before it.
struct ListedChange {
  kv::PastChange change;
  std::optional<SharedBytes> before;
  bool is_before_pruned = false;
};

Result<void> read_before(client::Client& client, const client::CallOptions& call,
                         ListedChange& listed) {
  const client::KeyRead read{.key = listed.change.key.view(),
                             .moment = {.revision = Revision(listed.change.revision.value() - 1)}};
  const client::Outcome before =
      client::await([&](const auto& done) { client::read_key(client, read, call, done); });
  if (before.ok()) listed.before = before.value;
  listed.is_before_pruned = before.code == ErrorCode::pruned;
  const bool is_known = before.ok() || before.code == ErrorCode::not_found;
  if (is_known || listed.is_before_pruned) return {};
  return before.error();
}

const char* verb_of(const ListedChange& listed) {
  if (listed.change.expired) return "expired";
  if (!listed.change.value) return "deleted";
  return listed.change.version == 1 && !listed.before ? "created" : "changed";
}

void add_history_diff(Listing& listing, const CommonOptions& options,
                      const HistoryArguments& arguments, const ListedChange& listed,
                      const client::Outages& outages) {
  const kv::PastChange& change = listed.change;
  ValueChange values{.key = change.key.view(), .is_before_pruned = listed.is_before_pruned};
  if (listed.before) values.before = listed.before->view();
  if (change.value) values.after = change.value->view();
  if (options.json()) {
    Json json = change_json(change, outages);
    json.erase("value");  // it may be a Secret
    json.erase("value_base64");
    json.update(diff_json(values, arguments.readable));
    return listing.add_item(json);
  }
  const std::vector<std::string> row = change_row(change, arguments, outages);
  const char* const verb = verb_of(listed);
  listing.add_text(fmt::format("revision {}  {}  {}{} {}\n{}", row[0], row[1],
                               change.user.empty() ? "" : row[2] + "  ", verb, escape(values.key),
                               diff_text(values, arguments.readable)));
}

// Reads one page, or with --verify all changes. The nodes then sign the question with its times, so
// that no single node decides which revisions they mean.
Result<client::History::Page> next_changes(const CommonOptions& options,
                                           const HistoryArguments& arguments,
                                           const Connection& connection,
                                           const client::CallOptions& call,
                                           const kv::DiffQuery& question, client::History& history,
                                           Json& members) {
  if (!arguments.verification.verify) {
    return client::await<Result<client::History::Page>>(
        [&](const auto& done) { history.next(*connection.client, call, done); });
  }
  ASSIGN_OR_RETURN(answer,
                   ask_verified(options, connection, arguments.verification, question, members));
  client::History::Page changes;
  for (kv::Difference& row : answer.rows) changes.push_back(std::move(row.last));
  return changes;
}

class HistoryList {
 public:
  HistoryList(const CommonOptions& options, const HistoryArguments& arguments,
              client::Outages outages = {})
      : options_(options),
        arguments_(arguments),
        outages_(std::move(outages)),
        listing_(options, Listing::Lines::allowed) {
    listing_.open(Json::object(), "changes");
  }

  Result<void> add(const ListedChange& listed) {
    if (arguments_.diff) {
      if (count_++ > 0) listing_.add_text("\n");
      add_history_diff(listing_, options_, arguments_, listed, outages_);
    } else {
      std::vector<std::string> titles{"REVISION", "TIME", "USER", "KEY", "VALUE"};
      if (!arguments_.prefix) std::erase(titles, "KEY");
      if (count_++ == 0) listing_.add_row(titles);
      if (options_.json()) {
        listing_.add_item(change_json(listed.change, outages_));
      } else {
        listing_.add_row(change_row(listed.change, arguments_, outages_));
      }
    }
    return listing_.flush_if_large();
  }

  // Prints the changes so far, and then the error.
  Result<ExitCode> end_with(const Error& error) {
    return count_ == 0 ? listing_.fail(error) : listing_.end_with(error);
  }
  Result<ExitCode> fail(const Error& error) { return listing_.fail(error); }

  Result<ExitCode> finish(const Json& members) {
    const bool is_part =
        arguments_.after != 0 || arguments_.revision || arguments_.since || arguments_.until;
    if (count_ == 0 && arguments_.key && !is_part) {
      const char* const why =
          members.contains("mirror") ? " was never seen by the mirror" : " was never written";
      return Error{ErrorCode::not_found, shorten(*arguments_.key) + why};
    }
    listing_.close(members);
    if (count_ == 0) listing_.add_text("no changes\n");
    return listing_.finish();
  }

 private:
  const CommonOptions& options_;
  const HistoryArguments& arguments_;
  client::Outages outages_;
  Listing listing_;
  std::size_t count_ = 0;
};

Result<ExitCode> show_backup_history(const CommonOptions& options,
                                     const HistoryArguments& arguments,
                                     const kv::DiffQuery& question) {
  ASSIGN_OR_RETURN(answer, ask_backup(options, arguments.verification.backup,
                                      arguments.verification.keys, question));
  HistoryList list(options, arguments);
  for (const auto& [before, change] : answer.rows) {
    const bool is_lost = answer.lost.contains({change.revision, std::string(change.key.view())});
    const auto added =
        list.add({change, before ? std::optional(before->value) : std::nullopt, is_lost});
    if (!added) return list.fail(added.error());
  }
  return answer.is_complete ? list.finish(Json::object())
                            : list.end_with(backup::before_backup(answer.since));
}

Result<kv::DiffQuery> history_question(const HistoryArguments& arguments) {
  ASSIGN_OR_RETURN(since, moment_of("--since", arguments.since));
  ASSIGN_OR_RETURN(until, moment_of("--until", arguments.until));
  if (!arguments.since) since.revision = Revision(arguments.after);
  if (arguments.revision) until.revision = Revision(*arguments.revision);
  return kv::DiffQuery{.range = arguments.prefix ? kv::KeyRange::of_prefix(*arguments.prefix)
                                                 : kv::KeyRange::of_key(*arguments.key),
                       .since = since,
                       .until = until,
                       .every_change = true,
                       .limit = arguments.limit.value_or(SIZE_MAX)};
}

Result<std::shared_ptr<client::History>> open_history(client::Client& client,
                                                      const client::CallOptions& call,
                                                      const kv::DiffQuery& question) {
  std::optional<Revision> newest;
  if (!question.until.is_present()) {
    ASSIGN_OR_RETURN(until, revision_at(client, call, question.until));
    newest = until;
  }
  // For a pruned time, the list has all changes that are kept, and then says that more are gone.
  const auto since = revision_at(client, call, question.since);
  if (!since && since.error().code != ErrorCode::pruned) return since.error();
  return std::make_shared<client::History>(question.range, newest, since ? *since : Revision(0),
                                           question.limit);
}

Result<ExitCode> show_history(const CommonOptions& options, const HistoryArguments& arguments) {
  if (!arguments.prefix && arguments.key.value_or("").empty()) {
    return Error{ErrorCode::configuration, "name a key that is not empty, or --prefix"};
  }
  RETURN_IF_ERROR(arguments.verification.check());
  ASSIGN_OR_RETURN(question, history_question(arguments));
  if (!arguments.verification.backup.empty()) {
    return show_backup_history(options, arguments, question);
  }
  ASSIGN_OR_RETURN(connection, connect(options));
  ASSIGN_OR_RETURN(call, connection.call_to(arguments.node));
  ASSIGN_OR_RETURN(period,
                   explain_period(*connection.client, call, question.since, question.until));
  question.since = period.since;
  question.until = period.until;
  if (period.is_of_mirror && question.since.revision == Revision(0) &&
      !period.gaps.all.front().is_open()) {
    say(fmt::format(
        "entries up to revision {} are from the first copy; earlier changes are unknown",
        period.gaps.all.front().until.value()));
  }
  ASSIGN_OR_RETURN(history, open_history(*connection.client, call, question));
  HistoryList list(options, arguments, period.outages);
  Json members = Json::object();
  for (bool has_more = true; has_more;
       has_more = !arguments.verification.verify && history->has_more()) {
    const auto reply =
        next_changes(options, arguments, connection, call, question, *history, members);
    if (!reply) return list.end_with(reply.error());
    for (const kv::PastChange& change : *reply) {
      ListedChange listed{change};
      const auto read =
          arguments.diff ? read_before(*connection.client, call, listed) : Result<void>();
      if (!read) return list.end_with(read.error());
      if (auto added = list.add(listed); !added) return list.fail(added.error());
    }
  }
  return list.finish(period.added_to(members));
}

}  // namespace

void add_history_command(CommandLine& line) {
  const auto arguments = std::make_shared<HistoryArguments>();
  Command& command =
      line.add("history", "Show who changed a key, when, and to what", show_history, arguments);
  command.option("key", arguments->key, "The key; it need not exist any more").may_be_empty();
  command.option("--prefix", arguments->prefix, "All keys that start with this")
      .may_be_empty()
      .excludes({"key"});
  add_moment(command, "--since", arguments->since, "Only changes after this moment");
  add_moment(command, "--until", arguments->until, "Only changes up to this moment [now]");
  command.option("--after", arguments->after, "As --since, for a revision").excludes({"--since"});
  command.option("--revision", arguments->revision, "As --until, for a revision")
      .excludes({"--until"});
  add_limit(command, arguments->limit, "changes, the newest");
  command.option("--node", arguments->node, "Ask only this node");
  command.option("--full", arguments->full, "Do not cut times, keys and values");
  // The values before are not part of the signed answer.
  command.option("--diff", arguments->diff, "Show the lines that each change changed")
      .excludes({"--verify"});
  command
      .option("--show-secrets", arguments->readable.show_secrets,
              "Show the data of Kubernetes Secrets")
      .needs("--diff");
  add_verify_options(command, arguments->verification);
  command.example("Show all changes of a key", "paxledger history config/timeout");
  command.example("Show the newest changes of many keys",
                  "paxledger history --prefix config/ --since 1h --limit 20");
}

}  // namespace paxledger::cli
