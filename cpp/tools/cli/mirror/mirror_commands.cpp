// mirror verify and mirror promote.
#include "tools/cli/mirror/mirror_commands.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "tools/cli/history/past_options.hpp"
#include "tools/cli/mirror/etcd_options.hpp"
#include "tools/mirror/clock.hpp"
#include "tools/mirror/comparison.hpp"
#include "tools/mirror/promotion.hpp"
#include "tools/mirror/source.hpp"

namespace paxledger::cli {
namespace {

Result<etcd::Client> mirrored_etcd(Connection& connection, const config::EtcdAccess& given) {
  ASSIGN_OR_RETURN(view, client::read_mirror(*connection.client));
  RETURN_IF_ERROR(mirror::check_is_mirror(view));
  ASSIGN_OR_RETURN(access, mirror::complete_access(given, connection.configuration, view.mark));
  return etcd::Client(access, view.mark->cluster_id);
}

// Gives a mirror that follows a moment to reach the present, and otherwise says that it is behind.
Result<void> await_present(etcd::Client& etcd, client::Client& ledger) {
  ASSIGN_OR_RETURN(wanted, etcd.revision());
  const auto deadline = etcd::deadline_after(std::chrono::seconds(5));
  for (;; mirror::pause(std::chrono::milliseconds(20), {})) {
    ASSIGN_OR_RETURN(view, client::read_mirror(ledger));
    if (view.revision >= wanted) return {};
    if (view.progress.problem.empty() && mirror::SteadyClock::now() < deadline) continue;
    say(fmt::format(
        "warning: etcd is at revision {}, but the mirror only at {}; `paxledger status` "
        "says why",
        wanted.value(), view.revision.value()));
    return {};
  }
}

Result<ExitCode> verify_mirror(const CommonOptions& options, Connection& connection,
                               const config::EtcdAccess& given) {
  ASSIGN_OR_RETURN(etcd, mirrored_etcd(connection, given));
  RETURN_IF_ERROR(await_present(etcd, *connection.client));
  show_progress("comparing all keys");
  ASSIGN_OR_RETURN(result, mirror::compare_all(etcd, *connection.client));
  if (result.accounts_error) {
    say("note: the accounts of etcd are not copied, since that needs its role root. Only `mirror "
        "promote` needs them");
  }
  const bool is_equal = result.differences == 0;
  Json json{{"equal", is_equal},
            {"revision", result.revision.value()},
            {"etcd_revision", result.etcd_revision.value()},
            {"keys", result.keys},
            {"differences", result.differences},
            {"accounts_copied", is_equal && !result.accounts_error},
            {"examples", Json::array()}};
  if (is_equal) {
    return print(
        options, json,
        fmt::format("all {} keys are equal at revision {}", result.keys, result.revision.value()));
  }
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
  ASSIGN_OR_RETURN(promoted, mirror::promote(etcd, ledger, arguments.promotion));
  for (const std::string& warning : promoted.warnings) say("warning: " + warning);
  const etcd::Settings& accounts = promoted.accounts;
  const Json json{{"revision", promoted.revision.value()},   {"leases", promoted.leases},
                  {"users", accounts.users.size()},          {"roles", accounts.roles.size()},
                  {"authentication", accounts.is_enabled()}, {"warnings", promoted.warnings}};
  return print(
      options, json,
      fmt::format("promoted at revision {}, with its history; leases: {}, users: {}, roles: "
                  "{}, authentication: {}\n{}",
                  promoted.revision.value(), promoted.leases, accounts.users.size(),
                  accounts.roles.size(), accounts.is_enabled() ? "on" : "off",
                  steps_after_promotion(connection)));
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
  verify.example("Exit with 0 if all are equal, and otherwise with 7", "paxledger mirror verify");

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
