#include "undo/kube/objects/selection.hpp"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>
#include <set>

#include "base/try.hpp"
#include "cmdline/arguments/words.hpp"

namespace paxledger::kube {
namespace {

// Kubelets and controllers write these objects outside namespaces all the time.
constexpr std::string_view kMachineFolders[] = {
    "certificatesigningrequests", "csinodes", "ipaddresses", "minions", "resourceslices",
    "volumeattachments"};

// Each range costs a request. So one range may cover several kinds that hardly ever change,
// although they are not selected.
bool is_quiet(const Kind& kind) {
  return kind.scope == Kind::Scope::cluster && !kind.is_custom && kind.folder != kNamespaces &&
         kind.folder != kVolumes && kind.folder != kDefinitions &&
         std::ranges::count(kMachineFolders, kind.folder) == 0;
}

bool matches_pattern(const std::string& pattern, const std::string& text) {
  return pattern.empty() || fnmatch(pattern.c_str(), text.c_str(), 0) == 0;
}

// Sorts the ranges, and joins those that touch or overlap.
std::vector<kv::KeyRange> joined(std::vector<kv::KeyRange> ranges) {
  std::ranges::sort(ranges, {}, &kv::KeyRange::from);
  std::vector<kv::KeyRange> result;
  for (kv::KeyRange& range : ranges) {
    if (range.is_empty()) continue;
    if (result.empty() || result.back().to < range.from) {
      result.push_back(std::move(range));
    } else if (result.back().to < range.to) {
      result.back().to = range.to;
    }
  }
  return result;
}

// A question may reach further back than the history. What is kept then has to do.
Result<void> unless_pruned(const Result<void>& result) {
  return result || result.error().code == ErrorCode::pruned ? Result<void>() : result;
}

}  // namespace

Result<Kinds> read_kinds(Store& store, std::string_view prefix, Revision since) {
  Kinds kinds(prefix);
  const auto range = kv::KeyRange::of_prefix(kinds.key_of(kDefinitions, "", ""));
  RETURN_IF_ERROR(store.scan(range, {}, [&](const kv::ScanItem& item) {
    kinds.define(item.key.view(), item.value.view());
    return true;
  }));
  ASSIGN_OR_RETURN(now, store.revision_at({}));
  std::map<std::string, Revision> deleted;
  RETURN_IF_ERROR(
      unless_pruned(store.each_change(range, since, now, [&](const kv::PastChange& change) {
        if (!change.value) deleted.emplace(change.key.view(), change.revision);
      })));
  for (const auto& [key, revision] : deleted) {
    const auto last = store.get_at(key, Revision(revision.value() - 1));
    if (!last) RETURN_IF_ERROR(unless_pruned(last.error()));
    kinds.define(key, last && *last ? (*last)->value.view() : "");
  }
  return kinds;
}

void add_kinds_of(const Backup& backup, Kinds& kinds) {
  const std::string folder = kinds.key_of(kDefinitions, "", "");
  for (const auto& [key, value] : backup) {
    if (key.starts_with(folder)) kinds.define(key, value.view());
  }
}

std::vector<kv::KeyRange> ranges_between_kinds(const Kinds& kinds) {
  std::set<std::string> folders;
  for (const std::string_view folder : kInternalFolders)
    folders.insert(kinds.key_of(folder, "", ""));
  for (const auto& [folder, kind] : kinds.by_folder()) {
    if (!is_quiet(kind)) folders.insert(kinds.key_of(folder, "", ""));
  }
  std::vector<kv::KeyRange> found;
  kv::KeyRange rest = kv::KeyRange::of_prefix(kinds.prefix());
  for (const std::string& folder : folders) {
    if (!folder.starts_with(kinds.prefix())) continue;
    found.push_back({rest.from, folder});
    rest.from = kv::KeyRange::of_prefix(folder).to;
  }
  found.push_back(rest);
  return joined(std::move(found));
}

Result<Selector> Selector::of(const Selection& selection, Kinds kinds) {
  if (selection.namespace_name.find('/') != std::string::npos) {
    return Error{
        ErrorCode::configuration,
        fmt::format("invalid namespace '{}': must not contain a slash", selection.namespace_name)};
  }
  Selector selector(std::move(kinds));
  if (!selection.all_namespaces)
    selector.namespace_name_ =
        selection.namespace_name.empty() ? "default" : selection.namespace_name;
  if (!selection.release.empty()) {
    if (selection.all_namespaces || !selection.objects.empty()) {
      return Error{ErrorCode::configuration,
                   "--release takes only -n, as helm does; --exclude leaves objects out"};
    }
    // Only the records of a release are in its namespace. Its objects can be anywhere.
    selector.release_ = Release{std::exchange(selector.namespace_name_, {}), selection.release};
  }
  if (const auto added = selector.add_objects(selection.objects); !added) {
    Error error = added.error();
    const std::string& word = selection.objects.front();
    if (selection.namespace_name.empty() && selection.objects.size() == 1 &&
        word.find_first_of("/,.") == std::string::npos) {
      error.message += fmt::format(" (for a namespace, use -n {})", word);
    }
    return error;
  }
  for (const std::string& word : selection.excluded) RETURN_IF_ERROR(selector.add_exclusion(word));
  return selector;
}

Result<void> Selector::add_objects(const std::vector<std::string>& words) {
  // In the form `KIND NAME…`, the first word has the kinds of all others.
  const bool has_kind_first = words.size() > 1 && words[0].find('/') == std::string::npos;
  for (std::size_t i = has_kind_first ? 1 : 0; i < words.size(); ++i) {
    arguments::Words parts = split(words[i], '/');
    if (has_kind_first) parts.insert(parts.begin(), words[0]);
    if (parts.size() > 2 || parts.back().empty() || (parts.size() == 1 && words.size() > 1)) {
      return Error{ErrorCode::configuration,
                   fmt::format("invalid object '{}': expected KIND/NAME…, or KIND[,KIND…] [NAME…]",
                               words[i])};
    }
    const std::string name = parts.size() == 2 ? parts[1] : "";
    for (const std::string& word : split(parts[0], ',')) {
      ASSIGN_OR_RETURN(found, kinds_.resolve(word));
      for (const Kind& kind : found) terms_.push_back({kind, name});
    }
  }
  for (const Term& term : terms_) {
    if (term.name.empty() || !namespace_name_.empty() || term.kind.scope != Kind::Scope::namespaced)
      continue;
    return Error{ErrorCode::configuration,
                 fmt::format("{}/{} needs its namespace: use -n instead of -A", term.kind.text(),
                             term.name)};
  }
  return {};
}

Result<void> Selector::add_exclusion(const std::string& word) {
  arguments::Words parts = split(word, '/');
  if (parts.size() > 3 || parts.back().empty()) {
    return Error{
        ErrorCode::configuration,
        fmt::format("invalid --exclude '{}': expected KIND or [NAMESPACE/]KIND/NAME", word)};
  }
  const bool has_content = parts.size() == 2;
  if (parts.size() < 3) parts.insert(parts.begin(), "");
  parts.resize(3);
  for (const std::string& each : split(parts[1], ',')) {
    ASSIGN_OR_RETURN(found, kinds_.resolve(each));
    for (const Kind& kind : found) excluded_.push_back({kind, parts[2], parts[0], has_content});
  }
  return {};
}

Selector Selector::widened(const std::string& namespace_name) const {
  Selector wider(kinds_);
  wider.namespace_name_ = namespace_name;
  wider.excluded_ = excluded_;
  return wider;
}

Selector Selector::outside() const {
  Selector other = widened("");
  other.is_outside_ = true;
  return other;
}

// Tells whether a selector of all kinds leaves this kind out.
bool Selector::skips(const Kind& kind) const {
  if (kind.is_noise()) return true;
  if (!is_outside_) return false;
  return kind.scope == Kind::Scope::namespaced ||
         std::ranges::count(kMachineFolders, kind.folder) > 0;
}

bool Selector::accepts(const ObjectName& name, std::string_view value) const {
  return !release_ || release_of(name, value) == release_;
}

std::string Selector::only_namespace() const {
  const auto is_inside = [](const Term& term) {
    return term.kind.scope == Kind::Scope::namespaced;
  };
  return std::ranges::all_of(terms_, is_inside) ? namespace_name_ : std::string();
}

bool Selector::excludes(const ObjectName& name) const {
  return std::ranges::any_of(excluded_, [&name](const Term& term) {
    if (term.has_content && term.kind.folder == kNamespaces && !name.namespace_name.empty())
      return matches_pattern(term.name, name.namespace_name);
    if (term.has_content && term.kind.folder == kDefinitions && name.kind.is_custom)
      return matches_pattern(term.name, name.kind.plural + "." + name.kind.group);
    return name.is(term.kind.folder) && matches_pattern(term.namespace_name, name.namespace_name) &&
           matches_pattern(term.name, name.name);
  });
}

std::optional<ObjectName> Selector::select(std::string_view key) const {
  std::optional<ObjectName> name = kinds_.name_of(key);
  if (!name || excludes(*name)) return {};
  if (terms_.empty()) {
    const std::string& place = name->is(kNamespaces) ? name->name : name->namespace_name;
    if (skips(name->kind) || (!namespace_name_.empty() && place != namespace_name_)) return {};
    if (is_outside_ && !name->namespace_name.empty()) return {};
    return name;
  }
  for (const Term& term : terms_) {
    if (!name->is(term.kind.folder)) continue;
    if (term.name.empty() ? key.starts_with(key_of(term)) : key == key_of(term)) return name;
  }
  return {};
}

std::string Selector::key_of(const Term& term) const {
  return kinds_.key_of(term.kind.folder,
                       term.kind.scope == Kind::Scope::cluster ? "" : namespace_name_, term.name);
}

std::vector<std::string> Selector::named_keys() const {
  std::vector<std::string> keys;
  for (const Term& term : terms_) {
    if (!term.name.empty() && select(key_of(term))) keys.push_back(key_of(term));
  }
  return keys;
}

std::vector<kv::KeyRange> Selector::ranges_of_all_kinds() const {
  std::vector<kv::KeyRange> found = ranges_between_kinds(kinds_);
  for (const auto& [folder, kind] : kinds_.by_folder()) {
    if (is_quiet(kind) || skips(kind)) continue;
    if (!namespace_name_.empty() && kind.scope == Kind::Scope::cluster) continue;
    found.push_back(kv::KeyRange::of_prefix(kinds_.key_of(folder, namespace_name_, "")));
  }
  if (!namespace_name_.empty())
    found.push_back(kv::KeyRange::of_key(kinds_.key_of(kNamespaces, "", namespace_name_)));
  return found;
}

std::vector<kv::KeyRange> Selector::ranges() const {
  std::vector<kv::KeyRange> found;
  if (terms_.empty()) found = ranges_of_all_kinds();
  for (const Term& term : terms_) {
    const std::string key = key_of(term);
    found.push_back(term.name.empty() ? kv::KeyRange::of_prefix(key) : kv::KeyRange::of_key(key));
  }
  return joined(std::move(found));
}

Result<void> Selector::check_release(Store& store) const {
  ASSIGN_OR_RETURN(records, read_records(store, kinds_, *release_));
  bool is_known = !records.empty();
  ASSIGN_OR_RETURN(now, store.revision_at({}));
  for (const kv::KeyRange& range : ranges_of_records(kinds_, *release_)) {
    if (is_known) break;
    RETURN_IF_ERROR(unless_pruned(
        store.each_change(range, {}, now, [&](const kv::PastChange&) { is_known = true; })));
  }
  if (is_known) return {};
  RETURN_IF_ERROR(widened(release_->namespace_name).check_place(store));
  return Error{ErrorCode::not_found, fmt::format("namespace '{}' has no release '{}' of Helm",
                                                 release_->namespace_name, release_->name)};
}

Result<void> Selector::check_place(Store& store) const {
  if (release_) return check_release(store);
  const std::string folder = kinds_.key_of(kNamespaces, "", "");
  std::set<std::string> known;
  const auto range = kv::KeyRange::of_prefix(folder);
  RETURN_IF_ERROR(store.scan(range, {}, [&](const kv::ScanItem& item) {
    known.emplace(item.key.view().substr(folder.size()));
    return true;
  }));
  const auto is_outside = [](const Term& term) { return term.kind.scope == Kind::Scope::cluster; };
  const bool needs_namespace =
      !namespace_name_.empty() && (terms_.empty() || !std::ranges::all_of(terms_, is_outside));
  const auto is_found = [&] {
    return needs_namespace ? known.contains(namespace_name_) : !known.empty();
  };
  if (is_found()) return {};

  ASSIGN_OR_RETURN(now, store.revision_at({}));
  RETURN_IF_ERROR(
      unless_pruned(store.each_change(range, {}, now, [&](const kv::PastChange& change) {
        known.emplace(change.key.view().substr(folder.size()));
      })));
  if (is_found()) return {};
  if (known.empty()) {
    return Error{
        ErrorCode::not_found,
        fmt::format("there is no Kubernetes under {}; pass the --etcd-prefix of kube-apiserver",
                    kinds_.prefix())};
  }
  const arguments::Words similar =
      arguments::closest(namespace_name_, {known.begin(), known.end()});
  return Error{ErrorCode::not_found, fmt::format("unknown namespace '{}'{}", namespace_name_,
                                                 arguments::did_you_mean(similar))};
}

}  // namespace paxledger::kube
