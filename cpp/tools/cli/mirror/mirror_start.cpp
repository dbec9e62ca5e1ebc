// mirror start: from an empty folder to a secured node and a mirror in the background.
//
// It checks etcd before it writes a file, and makes the first copy itself, so that it can show the
// progress and the cause of a failure. Each step can be repeated.
#include <fmt/format.h>

#include <random>

#include "base/text.hpp"
#include "client/keys/reads.hpp"
#include "network/config/mirror_yaml.hpp"
#include "network/net/replace_file.hpp"
#include "tools/cli/cluster/first_configuration.hpp"
#include "tools/cli/mirror/etcd_options.hpp"
#include "tools/cli/mirror/mirror_commands.hpp"
#include "tools/local_cluster/start_plan.hpp"
#include "tools/mirror/replicator.hpp"
#include "tools/mirror/source.hpp"

namespace paxledger::cli {
namespace {

constexpr const char* kMirrorHistory =
    "history: 7d            # for so long, changes can be undone, and old secrets stay\n";

struct MirrorStartArguments {
  config::EtcdAccess etcd;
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
  return net::replace_file(access.password_file, access.password + "\n", {.is_private = true});
}

Result<void> write_mirror_configuration(const CommonOptions& options, config::EtcdAccess access) {
  RETURN_IF_ERROR(mirror::check_source(access));
  access = with_absolute_paths(access);
  RETURN_IF_ERROR(save_password(options, access));
  const std::string settings = kMirrorHistory + config::mirror_section_text(access);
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
                                  const config::EtcdAccess& access) {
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
                  file, kMirrorHistory, trimmed(config::mirror_section_text(access)))};
}

// Returns whether it was still to be made.
Result<bool> make_first_copy(client::Client& ledger, const config::EtcdAccess& access) {
  ASSIGN_OR_RETURN(view, client::read_mirror(ledger));
  RETURN_IF_ERROR(mirror::check_can_mirror(view));
  if (view.mark) return false;
  etcd::Client etcd(access);
  mirror::Replicator replicator(etcd, ledger, std::random_device()(), show_progress);
  const auto copied = replicator.follow(mirror::Replicator::Until::caught_up);
  if (copied) return true;
  Error error = copied.error();
  error.message +=
      ". etcd is unchanged. `paxledger down` stops the node, and this command tries again";
  return error;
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
  show_progress("asking " + access.endpoints_text());
  RETURN_IF_ERROR(present ? check_mirror_section(options, *present, access)
                          : write_mirror_configuration(options, access));
  const std::string wrote =
      present ? "" : "wrote " + escape(wanted.file.filename().string()) + "; ";
  Json json{{"from", access.endpoints}, {"started", arguments.starts}};
  if (!arguments.starts) {
    return print(options, json, wrote + "start the node, and then `paxledger mirror run`");
  }

  ASSIGN_OR_RETURN(nodes, local_cluster(options));
  nodes->leave_out_fronts();
  RETURN_IF_ERROR(nodes->up(arguments.wait));
  ASSIGN_OR_RETURN(connection, connect(options));
  ASSIGN_OR_RETURN(has_copied, make_first_copy(*connection.client, access));
  // The nodes run, so this starts only the mirror, and need not report them again.
  RETURN_IF_ERROR(local_cluster::LocalCluster(nodes->configuration(), {}).up(arguments.wait));
  ASSIGN_OR_RETURN(view, client::read_mirror(*connection.client));
  if (!view.progress.problem.empty()) {
    return Error{ErrorCode::io, "the mirror runs in the background, and keeps trying, but " +
                                    view.progress.problem};
  }
  const client::Outcome keys = client::await([&](const auto& done) {
    client::count(*connection.client, {}, kv::Consistency::linearizable, view.revision, {}, done);
  });
  if (!keys.ok()) return keys.error();
  json.update({{"keys", keys.count}, {"revision", view.revision.value()}});
  return print(options, json,
               fmt::format("{}{} {} key{} at revision {}. The mirror runs in the background, and "
                           "only reads.",
                           wrote, has_copied ? "copied" : "it has", keys.count,
                           keys.count == 1 ? "" : "s", view.revision.value()));
}

}  // namespace

void add_mirror_start(CommandLine& line) {
  const auto arguments = std::make_shared<MirrorStartArguments>();
  Command& command =
      line.add("mirror start", "Start a secured node that copies an etcd, and follows it",
               start_mirror, arguments);
  add_etcd_options(command, arguments->etcd);
  command.option("--no-start", arguments->starts, "Only prepare the folder, for services")
      .negated();
  command.option("--wait", arguments->wait, "How long to wait for the node");
  command.example("Mirror an etcd, in an empty folder",
                  "paxledger mirror start --from https://127.0.0.1:2379 --etcd-cacert ca.crt "
                  "--etcd-cert client.crt --etcd-key client.key");
}

}  // namespace paxledger::cli
