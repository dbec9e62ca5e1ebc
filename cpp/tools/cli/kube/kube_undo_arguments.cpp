#include "tools/cli/kube/kube_undo_arguments.hpp"

#include <algorithm>
#include <utility>

#include "tools/cli/history/into_etcd.hpp"
#include "tools/cli/history/past_options.hpp"

namespace paxledger::cli {

Result<undo::ObjectRequest> object_request_of(const CommonOptions& options,
                                              const KubeUndoArguments& arguments,
                                              const kv::Moment& since) {
  kube::Request request = arguments.request;
  const kube::Selection& selection = request.selection;
  if (selection.objects.empty() && selection.namespace_name.empty() && !selection.all_namespaces &&
      selection.release.empty()) {
    return Error{ErrorCode::configuration,
                 "select objects: -n NAMESPACE, -A, --release NAME, or KIND/NAME"};
  }
  ASSIGN_OR_RETURN(until, moment_of("--until", arguments.until));
  request.until = until;
  if (!arguments.only.empty()) {
    if (!arguments.since && arguments.backup.file.empty()) {
      return Error{ErrorCode::configuration, "--only requires --since or --backup"};
    }
    request.takes_deleted = std::ranges::count(arguments.only, "deleted") > 0;
    request.takes_changed = std::ranges::count(arguments.only, "changed") > 0;
  }
  const auto add = [](arguments::Words& words, const char* option, const std::string& value) {
    if (!value.empty()) words.insert(words.end(), {option, value});
  };
  add(request.connection_words, "-f", options.file);
  for (const std::string& endpoint : options.endpoints)
    add(request.connection_words, "--endpoint", endpoint);
  if (arguments.backup.file.empty()) {
    if (arguments.since) request.since = since;
  } else {
    add(request.backup_words, "--backup", arguments.backup.file);
    add(request.backup_words, "--keys", arguments.backup.keys);
    add(request.backup_words, "--since", arguments.since.value_or(""));
    if (arguments.into_etcd.is_forced) request.backup_words.emplace_back("--force");
  }
  undo::ObjectRequest wanted{.request = std::move(request), .pace = kube_pace_of(arguments)};
  if (!arguments.backup.file.empty()) {
    wanted.backup = backup_reader(arguments.backup.file, arguments.backup.keys, since);
  }
  return wanted;
}

kube::Pace kube_pace_of(const KubeUndoArguments& arguments) {
  kube::Pace pace = arguments.pace;
  if (arguments.no_wait) pace.wait_max = {};
  pace.on_wait = [last = std::string()](const std::string& reason) mutable {
    if (std::exchange(last, reason) != reason) say(reason);
  };
  return pace;
}

}  // namespace paxledger::cli
