#include "tools/cli/kube/kube_commands.hpp"

#include <filesystem>

#include "tools/cli/history/into_etcd.hpp"
#include "tools/cli/recovery/backup_commands.hpp"

namespace paxledger::cli {
namespace {

constexpr const char* kNoKubeconfig =
    "this command talks to Paxledger, and reads no kubeconfig; it needs -f FILE or --endpoint "
    "HOST:PORT";

}  // namespace

Result<Connection> connect_for_kube(const CommonOptions& options) {
  if (options.file.empty() && options.endpoints.empty() &&
      !std::filesystem::exists("cluster.yaml")) {
    return Error{ErrorCode::configuration,
                 std::string("no cluster.yaml in this directory: ") + kNoKubeconfig};
  }
  return connect(options);
}

void add_selection_options(Command& command, kube::Selection& selection) {
  command.option("objects", selection.objects,
                 "As in kubectl: deploy/web, configmaps,secrets, or cm NAME…");
  command.option("-n,--namespace", selection.namespace_name, "The namespace [default]");
  command
      .option("-A,--all-namespaces", selection.all_namespaces,
              "All namespaces, and the objects outside them")
      .excludes({"--namespace"});
  command.option("--release", selection.release,
                 "All objects of this release of Helm, whose namespace is -n");
  command.option("--exclude", selection.excluded,
                 "Not this KIND or [NAMESPACE/]KIND/NAME; names may have * and ?; repeatable");
  command.option("--etcd-prefix", selection.prefix, "The option of that name of kube-apiserver");
  static std::string never_set;
  for (const char* name : {"--context", "--kubeconfig"}) {
    command.option(name, never_set, "An option of kubectl, which is refused")
        .check([](const std::string& /*value*/) { return std::string(kNoKubeconfig); })
        .hidden();
  }
}

void KubeBackupArguments::add_to(Command& command) {
  command.option("--backup", file, "Take the objects from this backup, or snapshot of etcd")
      .input();
  add_keys_option(command, keys,
                  "File of `paxledger member keys`, which must have signed the backup")
      .needs("--backup");
}

Result<kube::Backup> KubeBackupArguments::read(const kube::Selection& selection,
                                               const kv::Moment& moment) const {
  return undo::read_objects(backup_reader(file, keys, moment), selection);
}

Json object_json(std::string_view key, const kube::ObjectName& name) {
  Json json = Json::object();
  set_bytes(json, "key", key);
  json["namespace"] = name.namespace_name;
  json["kind"] = name.kind.text();
  json["name"] = name.name;
  return json;
}

std::string object_text(const kube::ObjectName& name, const kube::Selection& selection) {
  const bool is_obvious =
      name.namespace_name.empty() || name.namespace_name == selection.namespace_name;
  return escape(is_obvious ? name.text() : name.text() + " -n " + name.namespace_name);
}

arguments::Words marked(const std::vector<value_diff::Line>& lines) {
  arguments::Words texts;
  texts.reserve(lines.size());
  for (const value_diff::Line& line : lines)
    texts.push_back(std::string{static_cast<char>(line.mark), ' '} + line.text);
  return texts;
}

void add_kube_commands(CommandLine& line) {
  line.program.command("kube", "Find, show and bring back the objects of Kubernetes").notes =
      "`kubectl paxledger` is the same. These commands talk to Paxledger, not to kube-apiserver: "
      "they need -f or --endpoint, and read no kubeconfig.";
  add_kube_undo_commands(line);
  add_kube_history_commands(line);
  add_kube_get_command(line);
}

}  // namespace paxledger::cli
