// kube changes and kube history: the same list, as a table or with the diff of each change.
#include <fmt/format.h>

#include <algorithm>

#include "core/kubernetes/object.hpp"
#include "tools/cli/history/difference_list.hpp"
#include "tools/cli/history/mirror_notes.hpp"
#include "tools/cli/history/past_options.hpp"
#include "tools/cli/kube/kube_commands.hpp"
#include "undo/kube/objects/gap_store.hpp"

namespace paxledger::cli {
namespace {

using KubeChangeType = kube::Change::Type;

constexpr const char* kToolNote =
    "The tool comes from managedFields, which names no person, and nobody for a deletion. "
    "The audit log of kube-apiserver has both.";

struct KubeHistoryArguments {
  kube::Selection selection;
  std::optional<std::string> since;
  std::optional<std::string> until;
  std::optional<std::size_t> limit;
  std::vector<std::string> only;
  kube::DiffStyle style;
  bool has_diffs = false;

  [[nodiscard]] bool wants(KubeChangeType type) const {
    if (type == KubeChangeType::status && !style.has_status) return false;
    if (type == KubeChangeType::status) type = KubeChangeType::changed;
    if (type == KubeChangeType::deleting) type = KubeChangeType::deleted;
    return only.empty() || std::ranges::count(only, to_string(type)) > 0;
  }
};

arguments::Words kube_change_diff(const kube::Change& change, const kube::DiffStyle& style) {
  if (!change.write.value || (change.type == KubeChangeType::deleting && !style.has_status))
    return {};
  arguments::Words lines = marked(
      kube::diff_objects(change.write.key.view(), change.before, *change.write.value, style));
  if (!change.before && change.type != KubeChangeType::created) {
    lines.insert(lines.begin(), "@ the version before is pruned; this is the whole object");
  }
  return lines;
}

void list_kube_change(const CommonOptions& options, const KubeHistoryArguments& arguments,
                      const kube::Change& change, const client::Outages& outages,
                      Listing& listing) {
  const kv::PastChange& write = change.write;
  const std::string time =
      outages.lacks_time(write.revision) ? kUnknownTime : short_time(write.time);
  const std::string tool = change.tool();
  const std::string type(to_string(change.type));
  const bool is_encrypted = write.value && kubernetes::is_encrypted(write.value->view());
  const arguments::Words diff =
      arguments.has_diffs ? kube_change_diff(change, arguments.style) : arguments::Words();
  if (options.json()) {
    Json json = object_json(write.key.view(), change.name);
    json["revision"] = write.revision.value();
    set_time(json, write, outages);
    json["change"] = type;
    if (!tool.empty()) json["tool"] = tool;
    if (is_encrypted) json["encrypted"] = true;
    if (arguments.has_diffs) json["diff"] = diff;
    listing.add_item(json);
  } else if (arguments.has_diffs) {
    listing.add_text(fmt::format("revision {}  {}  {} {}{}\n{}{}\n", write.revision.value(), time,
                                 object_text(change.name, arguments.selection), type,
                                 tool.empty() ? "" : " by " + escape(tool),
                                 arguments::join(diff, "\n"), diff.empty() ? "" : "\n"));
  } else {
    const auto cell = [](const std::string& text) { return text.empty() ? "-" : escape(text); };
    listing.add_row({std::to_string(write.revision.value()), time, cell(change.name.namespace_name),
                     cell(change.name.text()), type, is_encrypted ? "(encrypted)" : cell(tool)});
  }
}

// An empty list must not hide a typing error.
Result<void> check_objects_known(kube::Store& store, const kube::Selector& selector) {
  RETURN_IF_ERROR(selector.check_place(store));
  for (const std::string& key : selector.named_keys()) {
    ASSIGN_OR_RETURN(present, store.get(key));
    if (present) continue;
    const kube::ObjectName name = *selector.select(key);
    return Error{ErrorCode::not_found, fmt::format("{} does not exist{}, and has no such changes",
                                                   name.text(), name.place_text())};
  }
  return {};
}

Result<ExitCode> show_kube_changes(const CommonOptions& options,
                                   const KubeHistoryArguments& arguments) {
  ASSIGN_OR_RETURN(first, moment_of("--since", arguments.since));
  ASSIGN_OR_RETURN(last, moment_of("--until", arguments.until));
  ASSIGN_OR_RETURN(connection, connect_for_kube(options));
  if (!arguments.since) first.revision = Revision(0);
  ASSIGN_OR_RETURN(period, explain_period(*connection.client, {}, first, last));
  const auto store = kube::across_gaps(kube::store_of(*connection.client), period.gaps);
  ASSIGN_OR_RETURN(since, arguments.since ? store->revision_at(period.since) : Revision(0));
  ASSIGN_OR_RETURN(until, store->revision_at(period.until));
  // The first copy of a mirror has changed nothing.
  if (since == Revision(0) && !period.gaps.all.empty()) {
    since = period.gaps.all.front().until;
    say(fmt::format("the history begins with the first copy of etcd, at revision {}",
                    since.value()));
  }
  if (until < since) return Error{ErrorCode::configuration, "--until is before --since"};
  ASSIGN_OR_RETURN(kinds, kube::read_kinds(*store, arguments.selection.prefix, since));
  ASSIGN_OR_RETURN(selector, kube::Selector::of(arguments.selection, std::move(kinds)));

  kube::ChangeList changes(*store, selector, since, until);
  Listing listing(options, Listing::Lines::allowed);
  listing.open(Json::object(), "changes");
  std::size_t count = 0;
  while (count < arguments.limit.value_or(SIZE_MAX)) {
    const auto next = changes.next();
    if (!next) return count == 0 ? listing.fail(next.error()) : listing.end_with(next.error());
    if (!*next) break;
    if (!arguments.wants((*next)->type)) continue;
    if (count == 0 && !arguments.has_diffs)
      listing.add_row({"REVISION", "TIME", "NAMESPACE", "OBJECT", "CHANGE", "TOOL"});
    ++count;
    list_kube_change(options, arguments, **next, period.outages, listing);
    if (const auto flushed = listing.flush_if_large(); !flushed)
      return listing.fail(flushed.error());
  }
  if (changes.is_cut()) say("warning: the changes before these are pruned");
  if (count == 0) {
    if (const auto known = check_objects_known(*store, selector); !known)
      return listing.fail(known.error());
    listing.add_text("no changes\n");
  }
  listing.close(period.added_to(
      {{"since", since.value()}, {"until", until.value()}, {"pruned", changes.is_cut()}}));
  const ExitCode code = listing.finish();
  if (count > 0 && !options.json()) say(kToolNote);
  return code;
}

void add_kube_list_options(Command& command, KubeHistoryArguments& arguments) {
  add_selection_options(command, arguments.selection);
  add_moment(command, "--since", arguments.since, "Only changes after this moment");
  add_moment(command, "--until", arguments.until, "Only changes up to this moment [now]");
  command.option("--only", arguments.only, "Only this type of change")
      .comma_separated()
      .one_of({"deleted", "changed", "created"});
  command.option("--status", arguments.style.has_status,
                 "Also changes of status, owners and finalizers");
  add_limit(command, arguments.limit, "changes");
}

}  // namespace

void add_kube_history_commands(CommandLine& line) {
  const auto table = std::make_shared<KubeHistoryArguments>();
  Command& changes = line.add("kube changes", "List what was created, changed and deleted",
                              show_kube_changes, table);
  add_kube_list_options(changes, *table);
  changes.example("Find an incident", "paxledger kube changes -A --since 1h");

  const auto diffs = std::make_shared<KubeHistoryArguments>();
  diffs->has_diffs = true;
  Command& history = line.add("kube history", "Show each change of objects as a diff of YAML",
                              show_kube_changes, diffs);
  add_kube_list_options(history, *diffs);
  history.option("--show-secrets", diffs->style.show_secrets, "Show the data of Secrets");
  history.example("See how a Deployment changed", "paxledger kube history deployment/web -n shop");
}

}  // namespace paxledger::cli
