// mirror start: from an empty folder to a secured node and a mirror in the background.
//
// It checks etcd before it writes a file, and makes the first copy itself, so that it can show the
// progress and the cause of a failure. Each step can be repeated.
#include <fmt/format.h>

#include <random>

#include "base/os/replace_file.hpp"
#include "base/text.hpp"
#include "client/keys/reads.hpp"
#include "network/config/mirror_yaml.hpp"
#include "operations/local_cluster/start_plan.hpp"
#include "servers/mirror/recent_revisions.hpp"
#include "servers/mirror/replicator.hpp"
#include "servers/mirror/source.hpp"
#include "tools/cli/cluster/first_configuration.hpp"
#include "tools/cli/mirror/etcd_options.hpp"
#include "tools/cli/mirror/mirror_commands.hpp"

namespace paxledger::cli {
namespace {

constexpr const char* kMirrorHistory =
    "history: 7d            # for so long, changes can be undone, and old secrets stay\n";

struct MirrorStartArguments {
  config::EtcdAccess etcd;
  std::optional<std::string> since;
  bool starts = true;
  Duration wait = std::chrono::seconds(60);
};

// Links stay as they are, because certificates are often renewed by changing one.
config::EtcdAccess with_absolute_paths(config::EtcdAccess access) {
  for (std::string* const file :
       {&access.cacert, &access.cert, &access.key, &access.password_file}) {
    if (!file->empty()) *file = std::filesystem::absolute(*file).lexically_normal();
  }
  return access;
}

// A service lacks the environment of this shell, so a password from there gets a private file.
Result<void> save_password(const CommonOptions& options, config::EtcdAccess& access) {
  if (access.password.empty()) return {};
  ASSIGN_OR_RETURN(wanted, new_configuration(options));
  access.password_file = std::filesystem::absolute(wanted.file).parent_path() / "etcd-password";
  if (std::filesystem::exists(access.password_file)) {
    return Error{ErrorCode::configuration,
                 fmt::format("{} exists; remove it, or name it with --etcd-password-file",
                             access.password_file)};
  }
  return os::replace_file(access.password_file, access.password + "\n", {.is_private = true});
}

Result<void> write_mirror_configuration(const CommonOptions& options, config::EtcdAccess access,
                                        const config::MirrorStart& since) {
  RETURN_IF_ERROR(mirror::check_source(access));
  RETURN_IF_ERROR(mirror::check_start(access, since));
  access = with_absolute_paths(access);
  RETURN_IF_ERROR(save_password(options, access));
  const std::string settings = kMirrorHistory + config::mirror_section_text(access, since);
  RETURN_IF_ERROR(write_local_configuration(options, 1, true, settings));
  ASSIGN_OR_RETURN(cluster, local_cluster(options));
  // The folder will have all secrets of etcd.
  std::filesystem::permissions(cluster->configuration().data_dir,
                               std::filesystem::perms::owner_all);
  return local_cluster::mark_uninitialized(cluster->configuration());
}

// A file that exists is never edited, since its cluster may be somebody's database.
Result<void> check_mirror_section(const CommonOptions& options,
                                  const config::Configuration& present,
                                  const config::EtcdAccess& access,
                                  const config::MirrorStart& since) {
  if (!present.has_keys()) return mirror_lacks_keys();
  const std::string file = present.file.string();
  if (present.mirror) {
    ASSIGN_OR_RETURN(configured, mirror::complete_access({}, present, {}));
    if (configured == access) return {};
    return Error{
        ErrorCode::configuration,
        fmt::format("{} mirrors {} with other settings. To change them, edit that file and "
                    "run `paxledger restart`. For another etcd, use an empty folder",
                    file, present.mirror->etcd.endpoints_text())};
  }
  ASSIGN_OR_RETURN(connection, connect(options));
  if (const auto view = client::read_mirror(*connection.client)) {
    RETURN_IF_ERROR(mirror::check_can_mirror(*view));
  }
  return Error{
      ErrorCode::configuration,
      fmt::format("{} exists; use an empty folder. If its cluster has no data and is to be "
                  "the mirror, add these lines and run `paxledger up`:\n{}{}",
                  file, kMirrorHistory, trimmed(config::mirror_section_text(access, since)))};
}

// The option comes first, then the file.
Result<config::MirrorStart> choose_start(const MirrorStartArguments& arguments,
                                         const std::optional<config::Configuration>& present) {
  if (!present || !present->mirror)
    return config::MirrorStart::parse(arguments.since.value_or("recent"));
  if (!arguments.since) return present->mirror->since;
  ASSIGN_OR_RETURN(since, config::MirrorStart::parse(*arguments.since));
  if (!arguments.starts && since != present->mirror->since) {
    return Error{ErrorCode::configuration,
                 fmt::format("--since {} would have no effect with --no-start, because {} exists; "
                             "set mirror.since there",
                             since.text(), present->file.string())};
  }
  return since;
}

// Returns the newest revision that it has copied, or nothing if the mirror had begun before.
Result<std::optional<Revision>> make_first_copy(client::Client& ledger,
                                                config::MirrorSettings settings) {
  ASSIGN_OR_RETURN(view, client::read_mirror(ledger));
  RETURN_IF_ERROR(mirror::check_can_mirror(view));
  if (view.mark) return std::optional<Revision>();
  RETURN_IF_ERROR(mirror::check_start(settings.etcd, settings.since));
  etcd::Client etcd(settings.etcd);
  mirror::Replicator replicator(etcd, ledger, std::move(settings), std::random_device()(),
                                show_progress);
  const auto copied = replicator.follow(mirror::Replicator::Until::caught_up);
  if (copied) return std::optional(*copied);
  Error error = copied.error();
  error.message +=
      ". etcd is unchanged. `paxledger down` stops the node, and this command tries again";
  return error;
}

// Fails if the mirror, which was `begun` so and starts at `first`, lacks revisions that are
// `wanted`.
Result<void> check_reaches_back(const config::MirrorStart& wanted, const config::MirrorStart& begun,
                                Revision first) {
  using Kind = config::MirrorStart::Kind;
  const bool is_late = wanted.kind == Kind::revision
                           ? first > wanted.revision
                           : wanted.kind == Kind::recent && begun.kind == Kind::now;
  if (!is_late) return {};
  return Error{
      ErrorCode::io,
      fmt::format("the mirror runs, but it begins with revision {}, despite --since {}. It "
                  "had begun before, etcd has compacted the earlier revisions, or they "
                  "have a key that a mirror cannot hold. For another start, use an empty "
                  "folder",
                  first.value(), wanted.text())};
}

// Tells the user if the mirror begins later than it could.
void say_what_is_left_out(const config::MirrorSettings& settings, Revision first) {
  if (settings.since.kind != config::MirrorStart::Kind::recent) return;
  etcd::Client etcd(settings.etcd);
  const auto oldest = mirror::find_oldest_revision(etcd, first);
  if (!oldest || *oldest == first) return;
  say(fmt::format(
      "note: etcd also has the revisions from {0} to {1}, which exceed the budget of its "
      "memory or the room of the mirror. To copy them, start a mirror with --since {0} "
      "in an empty folder; etcd then loads all their changes at once",
      oldest->value(), first.value()));
}

std::string recent_revisions_text(Revision first, Revision newest) {
  const std::uint64_t count = newest.value() - first.value();
  if (count == 0) return {};
  return fmt::format(
      "\nIt also has the {} revision{} after {} that etcd still had, with any deleted "
      "Secrets. The times are unknown, so name a revision for an undo; `paxledger "
      "activity` shows them.",
      count, count == 1 ? "" : "s", first.value());
}

// Starts the node, makes the first copy, and starts the mirror's process. `text` begins the result.
Result<ExitCode> bring_up(const CommonOptions& options, const MirrorStartArguments& arguments,
                          const config::EtcdAccess& access, const config::MirrorStart& since,
                          Json json, std::string text) {
  ASSIGN_OR_RETURN(nodes, local_cluster(options));
  constexpr auto kWarn = local_cluster::Unapplied::warn;  // The user has asked only for a mirror.
  RETURN_IF_ERROR(nodes->up(arguments.wait, {.starts_companions = false, .unapplied = kWarn}));
  ASSIGN_OR_RETURN(connection, connect(options));
  config::MirrorSettings settings =
      nodes->configuration().mirror.value_or(config::MirrorSettings());
  const config::MirrorStart configured = settings.since;
  settings.etcd = access;
  settings.since = since;
  ASSIGN_OR_RETURN(copied, make_first_copy(*connection.client, settings));
  // The nodes run, so this starts only the mirror, and need not report them again.
  RETURN_IF_ERROR(
      local_cluster::LocalCluster(nodes->configuration()).up(arguments.wait, {.unapplied = kWarn}));
  ASSIGN_OR_RETURN(view, client::read_mirror(*connection.client));
  if (!view.progress.problem.empty()) {
    return Error{ErrorCode::io, "the mirror runs in the background, and keeps trying, but " +
                                    view.progress.problem};
  }
  const Revision first = view.gaps.all.front().until;
  if (copied || arguments.since) {
    RETURN_IF_ERROR(check_reaches_back(since, copied ? since : configured, first));
  }
  const client::Outcome keys = client::await([&](const auto& done) {
    client::count(*connection.client, {}, kv::Consistency::linearizable, view.revision, {}, done);
  });
  if (!keys.ok()) return keys.error();
  json.update({{"keys", keys.count}, {"revision", view.revision.value()}});
  text += fmt::format(
      "{} {} key{} at revision {}. The mirror runs in the background, and only reads.",
      copied ? "copied" : "it has", keys.count, keys.count == 1 ? "" : "s", view.revision.value());
  if (copied) {
    say_what_is_left_out(settings, first);
    json.update(
        {{"first_revision", first.value()}, {"recent_revisions", copied->value() - first.value()}});
    text += recent_revisions_text(first, *copied);
  }
  return print(options, json, text);
}

Result<ExitCode> start_mirror(const CommonOptions& options, const MirrorStartArguments& arguments) {
  ASSIGN_OR_RETURN(wanted, new_configuration(options));
  std::optional<config::Configuration> present;
  if (std::filesystem::exists(wanted.file) || !options.endpoints.empty()) {
    ASSIGN_OR_RETURN(existing, local_cluster(options));
    present = existing->configuration();
  }
  ASSIGN_OR_RETURN(access,
                   mirror::complete_access(with_absolute_paths(arguments.etcd), present, {}));
  ASSIGN_OR_RETURN(since, choose_start(arguments, present));
  show_progress("asking " + access.endpoints_text());
  RETURN_IF_ERROR(present ? check_mirror_section(options, *present, access, since)
                          : write_mirror_configuration(options, access, since));
  const std::string wrote =
      present ? "" : "wrote " + escape(wanted.file.filename().string()) + "; ";
  Json json{{"from", access.endpoints}, {"started", arguments.starts}};
  if (!arguments.starts) {
    const bool goes_back = !present && since.kind != config::MirrorStart::Kind::now;
    return print(
        options, json,
        wrote + "start the node, and then `paxledger mirror run`" +
            (goes_back ? ".\nThat also copies earlier revisions, with any deleted Secrets." : ""));
  }

  return bring_up(options, arguments, access, since, std::move(json), wrote);
}

}  // namespace

void add_mirror_start(CommandLine& line) {
  const auto arguments = std::make_shared<MirrorStartArguments>();
  Command& command =
      line.add("mirror start", "Start a secured node that copies an etcd, and follows it",
               start_mirror, arguments);
  add_etcd_options(command, arguments->etcd);
  command
      .option("--since", arguments->since,
              "Begin at this revision, or `now`; earlier ones have deleted Secrets too [recent]")
      .shown_as("REVISION")
      .check([](const std::string& text) {
        const auto parsed = config::MirrorStart::parse(text);
        return parsed ? std::string() : parsed.error().message;
      });
  command.option("--no-start", arguments->starts, "Only prepare the folder, for services")
      .negated();
  command.option("--wait", arguments->wait, "How long to wait for the node");
  command.example("Mirror an etcd, in an empty folder",
                  "paxledger mirror start --from https://127.0.0.1:2379 --etcd-cacert ca.crt "
                  "--etcd-cert client.crt --etcd-key client.key");
}

}  // namespace paxledger::cli
