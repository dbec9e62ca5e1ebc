#include "undo/kube/plans/advice.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace paxledger::kube {
namespace {

constexpr const char* kRetainPatch = R"({"spec":{"persistentVolumeReclaimPolicy":"Retain"}})";

Commands lines_of(const terminal::ShellCommand& command) {
  const Result<std::string> text = command.text();
  return text ? Commands{*text} : Commands();
}

}  // namespace

Commands shell_line(const char* program, const std::vector<std::string>& words) {
  terminal::ShellCommand command(program);
  for (const std::string& word : words) command.add(word);
  return lines_of(command);
}

terminal::ShellCommand shell_command_of(const Request& request) {
  const Selection& selection = request.selection;
  terminal::ShellCommand command("paxledger kube");
  command.add(request.verb == Request::Verb::undelete ? "undelete" : "undo");
  for (const std::string& object : selection.objects) command.add(object);
  if (!selection.release.empty()) command.add("--release", selection.release);
  if (selection.all_namespaces) command.add("-A");
  if (!selection.namespace_name.empty()) command.add("-n", selection.namespace_name);
  if (request.backup) {
    for (const std::string& word : request.backup_words) command.add(word);
  } else if (request.since) {
    command.add("--since", std::to_string(request.since->revision->value()));
    if (request.until.revision)
      command.add("--until", std::to_string(request.until.revision->value()));
  }
  if (request.takes_deleted != request.takes_changed)
    command.add("--only", request.takes_deleted ? "deleted" : "changed");
  for (const std::string& object : selection.excluded) command.add("--exclude", object);
  for (const std::string& key : request.encryption_keys) command.add("--encryption-key", key);
  if (selection.prefix != kDefaultPrefix) command.add("--etcd-prefix", selection.prefix);
  for (const std::string& word : request.connection_words) command.add(word);
  return command;
}

Commands command_of(const Request& request) {
  return lines_of(shell_command_of(request));
}

Request request_for(const Request& model, Request::Verb verb, const ObjectName& name) {
  Request request = model;
  request.verb = verb;
  request.selection = {.prefix = model.selection.prefix,
                       .namespace_name = name.namespace_name,
                       .objects = {name.text()}};
  request.until = {};
  request.takes_deleted = true;
  request.takes_changed = true;
  return request;
}

Commands command_to_revert(const Request& model, const Row& row) {
  Request request = request_for(model, Request::Verb::undo, row.name);
  // `undelete` takes the last version before the deletion, which need not be that of its moment.
  if (model.verb == Request::Verb::undelete && model.since) {
    const Revision written = row.old->revision;
    request.since->revision =
        row.was_marked_earlier ? written : std::max(written, *model.since->revision);
  }
  return command_of(request);
}

Commands command_to_retain(const std::string& volume) {
  return shell_line("kubectl patch", {"pv/" + volume, "-p", kRetainPatch});
}

Commands command_to_retain_volume_of(const ObjectName& claim) {
  const Commands lookup = shell_line(
      "kubectl get",
      {"pvc/" + claim.name, "-n", claim.namespace_name, "-o", "jsonpath=pv/{.spec.volumeName}"});
  if (lookup.empty()) return {};
  return {fmt::format("kubectl patch \"$({})\" -p '{}'", lookup.front(), kRetainPatch)};
}

}  // namespace paxledger::kube
