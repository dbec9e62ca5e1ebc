// mirror verify and mirror promote.
#include "tools/cli/mirror/mirror_commands.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "servers/mirror/clock.hpp"
#include "servers/mirror/comparison.hpp"
#include "servers/mirror/promotion.hpp"
#include "servers/mirror/source.hpp"
#include "tools/cli/history/past_options.hpp"
#include "tools/cli/mirror/etcd_options.hpp"

namespace paxledger::cli {
namespace {

Result<etcd::Client> mirrored_etcd(Connection& connection, const config::EtcdAccess& given) {
  ASSIGN_OR_RETURN(view, client::read_mirror(*connection.client));
  RETURN_IF_ERROR(mirror::check_is_mirror(view));
  ASSIGN_OR_RETURN(access, mirror::complete_access(given, connection.configuration, view.mark));
  return etcd::Client(access, view.mark->cluster_id);
}

config::DiskReserve reserve_of(const Connection& connection) {
  const auto& configuration = connection.configuration;
  return configuration && configuration->mirror ? configuration->mirror->reserve
                                                : config::DiskReserve();
}

// Gives a mirror that follows a moment to reach this revision, and returns its state then.
Result<client::MirrorView> await_revision(client::Client& ledger, Revision wanted) {
  const auto deadline = etcd::deadline_after(std::chrono::seconds(5));
  for (;; mirror::pause(std::chrono::milliseconds(20), {})) {
    ASSIGN_OR_RETURN(view, client::read_mirror(ledger));
    const bool is_late = mirror::SteadyClock::now() >= deadline;
    if (view.revision >= wanted || !view.progress.problem.empty() || is_late) return view;
  }
}

// Returns why the mirror does not follow etcd, or an empty text. Only a report after `before` shows
// that its process still runs.
Result<std::string> why_not_following(client::Client& ledger, const client::MirrorView& before,
                                      Revision wanted) {
  const auto deadline = etcd::deadline_after(3 * kv::MirrorProgress::kInterval);
  for (;; mirror::pause(std::chrono::milliseconds(20), {})) {
    ASSIGN_OR_RETURN(view, client::read_mirror(ledger));
    RETURN_IF_ERROR(mirror::check_is_mirror(view));
    if (!view.progress.problem.empty()) return view.progress.problem;
    if (view.progress.time != before.progress.time) break;
    if (mirror::SteadyClock::now() >= deadline) {
      return "its process has not reported since " + to_utc_text(view.progress.time) +
             "; start it with `paxledger up`, or its service";
    }
  }
  if (before.revision >= wanted) return std::string();
  return fmt::format(
      "it has not caught up with revision {} yet; repeat this once `paxledger status` "
      "shows no lag",
      wanted.value());
}

ExitCode print_differences(const CommonOptions& options, Json json,
                           const mirror::Comparison& result) {
  Rows rows{{"KEY", "DIFFERENCE"}};
  for (const auto& [key, problem] : result.examples) {
    rows.push_back({escape(key), problem});
    Json& example = json["examples"].emplace_back();
    set_bytes(example, "key", key);
    example["problem"] = problem;
  }
  print(options, json,
        fmt::format("{}\n{} of {} keys DIFFER at revision {}; etcd is at revision {}. {}.",
                    format_table(rows), result.differences, result.keys, result.revision.value(),
                    result.etcd_revision.value(), mirror::kHowToBeginAnew));
  return ExitCode::corrupt;
}

Result<ExitCode> verify_mirror(const CommonOptions& options, Connection& connection,
                               const config::EtcdAccess& given) {
  client::Client& ledger = *connection.client;
  ASSIGN_OR_RETURN(etcd, mirrored_etcd(connection, given));
  ASSIGN_OR_RETURN(wanted, etcd.revision());
  ASSIGN_OR_RETURN(before, await_revision(ledger, wanted));
  show_progress("comparing all keys");
  ASSIGN_OR_RETURN(result, mirror::compare_all(etcd, ledger, reserve_of(connection)));
  Json json{{"equal", false},
            {"revision", result.revision.value()},
            {"etcd_revision", result.etcd_revision.value()},
            {"keys", result.keys},
            {"differences", result.differences},
            {"accounts_copied", result.differences == 0 && !result.accounts_error},
            {"examples", Json::array()}};
  if (result.differences > 0) return print_differences(options, std::move(json), result);

  ASSIGN_OR_RETURN(obstacles, mirror::find_obstacles(etcd, ledger));
  if (result.accounts_error) {
    say("note: the accounts of etcd are not copied, since that needs its role root. Only `mirror "
        "promote` needs them");
  }
  for (const std::string& obstacle : obstacles) {
    say("note: `mirror promote` would refuse: " + obstacle);
  }
  ASSIGN_OR_RETURN(problem, why_not_following(ledger, before, wanted));
  json.update(
      {{"equal", problem.empty()}, {"problem", problem}, {"promotion_obstacles", obstacles}});
  if (problem.empty()) {
    return print(
        options, json,
        fmt::format("all {} keys are equal at revision {}", result.keys, result.revision.value()));
  }
  print(
      options, json,
      fmt::format("the mirror does NOT follow etcd: {}.\nIts {} keys are those of revision {}, and "
                  "etcd is at revision {}.",
                  escape_message(problem), result.keys, result.revision.value(),
                  result.etcd_revision.value()));
  return ExitCode::other;
}

struct PromoteArguments {
  config::EtcdAccess etcd;
  mirror::PromotionOptions promotion;
  bool is_confirmed = false;
};

std::string steps_after_promotion(const Connection& connection) {
  const auto urls = connection.configuration ? local_cluster::etcd_urls(*connection.configuration)
                                             : std::vector<std::string>();
  const std::string fronts =
      urls.empty() ? "start an etcd front (`paxledger etcd`), and point its clients there"
                   : fmt::format("point its clients to {}", fmt::join(urls, ","));
  return "Stop etcd now, and keep it from starting again: what it takes from here on is lost.\n"
         "Just before that, `etcdctl endpoint status -w fields` must still show this revision.\n"
         "Then " +
         fronts + ".";
}

Result<ExitCode> promote_mirror(const CommonOptions& options, Connection& connection,
                                const PromoteArguments& arguments) {
  ASSIGN_OR_RETURN(etcd, mirrored_etcd(connection, arguments.etcd));
  client::Client& ledger = *connection.client;
  if (status_in(ledger.admin("status").get()).voters.size() == 1) {
    say("warning: this cluster has one voter, and survives no failure; `paxledger member add` lets "
        "other machines join");
  }
  if (!arguments.is_confirmed) {
    ASSIGN_OR_RETURN(etcd_answers, mirror::check_promotion(etcd, ledger, arguments.promotion));
    if (!etcd_answers) say("warning: etcd does not answer, so its last writes may be lost");
    RETURN_IF_ERROR(
        confirm(fmt::format("This cluster takes the place of the etcd at {}, for good. Are all "
                            "writers of etcd stopped?",
                            escape(etcd.access().endpoints_text()))));
  }
  mirror::PromotionOptions promotion = arguments.promotion;
  promotion.reserve = reserve_of(connection);
  ASSIGN_OR_RETURN(promoted, mirror::promote(etcd, ledger, promotion));
  for (const std::string& warning : promoted.warnings) say("warning: " + warning);
  const etcd::Settings& accounts = promoted.accounts;
  const Json json{{"revision", promoted.revision.value()},   {"leases", promoted.leases},
                  {"users", accounts.users.size()},          {"roles", accounts.roles.size()},
                  {"authentication", accounts.is_enabled()}, {"warnings", promoted.warnings}};
  const ExitCode printed =
      print(options, json,
            fmt::format("promoted at revision {}, with its history; leases: {}, users: {}, roles: "
                        "{}, authentication: {}\n{}",
                        promoted.revision.value(), promoted.leases, accounts.users.size(),
                        accounts.roles.size(), accounts.is_enabled() ? "on" : "off",
                        steps_after_promotion(connection)));
  return promoted.lacks_writes ? ExitCode::other : printed;
}

}  // namespace

void add_mirror_commands(CommandLine& line) {
  line.program.command("mirror", "Keep the history of an etcd, for an undo or a move");
  add_mirror_start(line);
  add_mirror_run(line);

  const auto access = std::make_shared<config::EtcdAccess>();
  Command& verify =
      line.add("mirror verify", "Compare all keys with those of etcd", verify_mirror, access);
  add_etcd_options(verify, *access);
  verify.example("Exit with 7 if keys differ, and with 8 if the mirror does not follow",
                 "paxledger mirror verify");

  const auto arguments = std::make_shared<PromoteArguments>();
  Command& promote = line.add("mirror promote", "Turn the mirror into the store, in place of etcd",
                              promote_mirror, arguments);
  add_etcd_options(promote, arguments->etcd);
  promote.option("-y,--yes", arguments->is_confirmed, "All writers of etcd are stopped");
  promote.option("--force", arguments->promotion.is_forced, "Go on if etcd cannot be reached");
  promote.option("--still", arguments->promotion.quiet, "How long etcd must stay at one revision");
  promote.example("Leave etcd, after its writers have stopped", "paxledger mirror promote");
}

}  // namespace paxledger::cli
