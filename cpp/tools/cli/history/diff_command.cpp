// diff: the keys that differ between two moments.
#include <memory>

#include "base/try.hpp"
#include "client/history/diff.hpp"
#include "tools/cli/history/difference_list.hpp"
#include "tools/cli/history/empty_hints.hpp"
#include "tools/cli/history/mirror_notes.hpp"
#include "tools/cli/history/past_options.hpp"
#include "tools/cli/recovery/backup_commands.hpp"
#include "undo/period.hpp"

namespace paxledger::cli {
namespace {

struct DiffArguments {
  std::string prefix;
  std::optional<std::string> key;
  std::optional<std::string> since;
  std::optional<std::string> until;
  std::optional<std::string> user;
  std::vector<std::string> only;
  std::vector<std::string> exclude;
  std::optional<std::size_t> limit;
  std::optional<std::uint32_t> node;
  DifferenceStyle style;
  VerifyAnswerArguments verification;
};

Result<kv::DiffQuery> question_of(const DiffArguments& arguments) {
  ASSIGN_OR_RETURN(since, moment_of("--since", arguments.since));
  ASSIGN_OR_RETURN(until, moment_of("--until", arguments.until));
  return kv::DiffQuery{.range = arguments.key ? kv::KeyRange::of_key(*arguments.key)
                                              : kv::KeyRange::of_prefix(arguments.prefix),
                       .since = since,
                       .until = until,
                       .user = arguments.user,
                       .limit = arguments.limit.value_or(UINT64_MAX)};
}

Result<ExitCode> show_backup_diff(const CommonOptions& options, const DiffArguments& arguments,
                                  client::Diff& diff) {
  ASSIGN_OR_RETURN(answer, ask_backup(options, arguments.verification.backup,
                                      arguments.verification.keys, diff.question()));
  diff.select(answer.rows);
  Listing listing(options, Listing::Lines::allowed);
  listing.open(Json::object(), "changes");
  const DifferenceList list(options, listing, arguments.style);
  for (const kv::Difference& difference : answer.rows) {
    if (auto added = list.add(difference); !added) return listing.fail(added.error());
  }
  listing.close({{"since", answer.since.value()}, {"until", answer.until.value()}});
  if (answer.rows.empty()) listing.add_text("no differences\n");
  if (answer.rows.empty() && arguments.user) {
    say("the name '" + *arguments.user +
        "' is not checked in a backup; leave out --user to see who changed keys");
  }
  return listing.finish();
}

Result<ExitCode> show_diff(const CommonOptions& options, const DiffArguments& arguments) {
  RETURN_IF_ERROR(arguments.verification.check());
  ASSIGN_OR_RETURN(question, question_of(arguments));
  ASSIGN_OR_RETURN(filter, client::DiffFilter::parse(arguments.only, arguments.exclude));
  if (!arguments.verification.backup.empty()) {
    client::Diff saved(question, filter);
    return show_backup_diff(options, arguments, saved);
  }
  ASSIGN_OR_RETURN(connection, connect(options));
  ASSIGN_OR_RETURN(call, connection.call_to(arguments.node));
  ASSIGN_OR_RETURN(period,
                   explain_period(*connection.client, call, question.since, question.until));
  question.since = period.since;
  question.until = period.until;
  // Keys that came and went before the mirror's start are no difference to its first state.
  if (const client::Outage* untimed = period.outages.with_unusable_time()) {
    undo::tell_bursts(*connection.client, *untimed, {arguments.key.value_or(arguments.prefix)},
                      say);
  }
  const auto diff = std::make_shared<client::Diff>(std::move(question), std::move(filter));

  Json members = Json::object();
  const auto next_page = [&]() -> Result<client::Diff::Page> {
    if (!arguments.verification.verify) {
      auto page = client::await<Result<client::Diff::Page>>(
          [&](const auto& done) { diff->next(*connection.client, call, done); });
      members = {{"since", diff->since().value()}, {"until", diff->until().value()}};
      return page;
    }
    ASSIGN_OR_RETURN(answer, ask_verified(options, connection, arguments.verification,
                                          diff->question(), members));
    diff->select(answer.rows);
    members.update({{"since", answer.since.value()}, {"until", answer.until.value()}});
    return std::move(answer.rows);
  };
  Listing listing(options, Listing::Lines::allowed);
  listing.open(Json::object(), "changes");
  const DifferenceList list(options, listing, arguments.style, period.outages);
  std::size_t count = 0;
  do {
    const auto page = next_page();
    if (!page) return count == 0 ? listing.fail(page.error()) : listing.end_with(page.error());
    for (const kv::Difference& difference : *page) {
      if (auto added = list.add(difference); !added) return listing.fail(added.error());
    }
    count += page->size();
  } while (!arguments.verification.verify && diff->has_more());
  listing.close(period.added_to(members));
  if (count == 0) {
    listing.add_text("no differences\n");
    const auto used = check_prefix_is_used(*connection.client, call, arguments.prefix);
    if (!used) say(used.error().message);
    if (arguments.user) hint_at_unknown_user(connection, *arguments.user);
  }
  return listing.finish();
}

}  // namespace

void add_diff_command(CommandLine& line) {
  const auto arguments = std::make_shared<DiffArguments>();
  Command& command =
      line.add("diff", "Show what differs between two moments", show_diff, arguments);
  command.option("prefix,--prefix", arguments->prefix, kPrefixHelp).may_be_empty();
  command.option("--key", arguments->key, "Only this key").excludes({"--prefix"});
  add_moment(command, "--since", arguments->since, "The first moment").required();
  add_moment(command, "--until", arguments->until, "The second moment [now]");
  command.option("--user", arguments->user, "Only keys that this user changed");
  add_filter_options(command, arguments->only, arguments->exclude);
  add_limit(command, arguments->limit, "keys");
  command.option("--node", arguments->node, "Ask only this node");
  add_style_options(command, arguments->style);
  add_verify_options(command, arguments->verification);
  command.example("Show what changed in the last ten minutes",
                  "paxledger diff config/ --since 10m");
  command.example("Compare two revisions line by line",
                  "paxledger diff --since 1 --until 2 --diff");
}

}  // namespace paxledger::cli
