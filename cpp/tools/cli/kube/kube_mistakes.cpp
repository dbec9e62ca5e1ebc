#include "tools/cli/kube/kube_mistakes.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "core/kubernetes/object.hpp"
#include "core/kv/mirror/mirror_state.hpp"
#include "tools/cli/history/past_options.hpp"

namespace paxledger::cli {
namespace {

Result<bool> is_known_exclusion(kube::Store& store, const kube::Plan& plan,
                                const kube::Kinds& kinds, const std::string& word) {
  const arguments::Words parts = split(word, '/');
  if (parts.size() == 1) return true;  // The plan has refused a mistyped kind.
  kube::Selection selection = plan.request.selection;
  selection.objects = {parts[parts.size() - 2]};
  selection.excluded = {word};
  selection.all_namespaces =
      selection.namespace_name.empty() || parts.size() == 3 || !selection.release.empty();
  selection.release.clear();
  ASSIGN_OR_RETURN(selector, kube::Selector::of(selection, kinds));

  bool is_known = false;
  const auto visit = [&](std::string_view key) {
    const auto name = kinds.name_of(key);
    if (name && selector.excludes(*name)) is_known = true;
  };
  if (plan.request.backup) {
    for (const auto& entry : *plan.request.backup) visit(entry.first);
  }
  for (const kv::KeyRange& range : selector.ranges()) {
    if (plan.request.since) {
      RETURN_IF_ERROR(
          store.each_change(range, plan.since, plan.revision,
                            [&](const kv::PastChange& each) { visit(each.key.view()); }));
    }
    if (is_known) break;
    RETURN_IF_ERROR(store.scan(range, {}, [&](const kv::ScanItem& item) {
      visit(item.key.view());
      return !is_known;
    }));
  }
  return is_known;
}

}  // namespace

std::optional<KubeDeletion> find_kube_deletion(kube::Store& store, const std::string& key) {
  const auto page = store.history({.range = kv::KeyRange::of_key(key), .count_max = 100});
  if (!page || page->changes.empty() || page->changes.front().value) return {};
  const kv::PastChange& last = page->changes.front();
  // A mirror may have copied the deletion long afterwards.
  const kv::Moment moment = last.user == kv::kEtcdAuthor ? kv::Moment() : kv::Moment{{}, last.time};
  KubeDeletion deletion{last.revision, moment_text(moment, last.revision)};
  for (const kv::PastChange& change : page->changes) {
    if (change.value && !kubernetes::Object(change.value->view()).is_terminating()) break;
    deletion.last_whole = Revision(change.revision.value() - 1);
  }
  return deletion;
}

Result<void> check_kube_exclusions(kube::Store& store, const kube::Plan& plan) {
  const kube::Request& request = plan.request;
  if (request.selection.excluded.empty() || std::ranges::none_of(plan.rows, &kube::Row::writes))
    return {};
  ASSIGN_OR_RETURN(kinds, kube::read_kinds(store, request.selection.prefix,
                                           request.since ? plan.since : plan.revision));
  if (request.backup) kube::add_kinds_of(*request.backup, kinds);
  for (const std::string& word : request.selection.excluded) {
    ASSIGN_OR_RETURN(is_known, is_known_exclusion(store, plan, kinds, word));
    if (is_known) continue;
    return Error{
        ErrorCode::configuration,
        fmt::format("the pattern '{}' excludes nothing; correct or drop it. Nothing was written",
                    word)};
  }
  return {};
}

Result<void> explain_empty_kube_plan(kube::Store& store, const kube::Plan& plan) {
  const kube::Selection& selection = plan.request.selection;
  if (selection.all_namespaces || !selection.release.empty()) return {};
  if (selection.namespace_name.empty()) {
    say("no namespace but 'default' was searched; add -n NAMESPACE, or -A");
    return {};
  }
  const auto deletion = find_kube_deletion(
      store, kube::Kinds(selection.prefix).key_of(kube::kNamespaces, "", selection.namespace_name));
  if (!deletion || deletion->revision > plan.since) return {};
  return Error{ErrorCode::not_found,
               fmt::format("namespace '{}' was deleted before that moment, at {}; use --since {}",
                           selection.namespace_name, deletion->when, deletion->last_whole.value())};
}

}  // namespace paxledger::cli
