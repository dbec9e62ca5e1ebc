#include "undo/kube/bursts/burst_steps.hpp"

#include <algorithm>
#include <map>
#include <tuple>

#include "base/try.hpp"
#include "undo/kube/objects/changes.hpp"
#include "undo/kube/objects/helm.hpp"
#include "undo/kube/objects/object.hpp"
#include "undo/kube/objects/rules.hpp"

namespace paxledger::kube {
namespace {

constexpr std::size_t kStepBytesHeldMax = std::size_t{32} << 20;

bool is_container_kind(const ObjectName& name) {
  return name.is(kNamespaces) || name.is(kDefinitions);
}

bool is_tool_of_kubernetes(std::string_view tool) {
  return tool == "kube-controller-manager" || tool == "kube-scheduler" || tool == "kubelet";
}

// Cuts a name before its first word with a digit, so "work-17" and "work-18" give "work-".
std::string_view stem_of_name(std::string_view name) {
  const std::size_t digit = name.find_first_of("0123456789");
  if (digit == std::string_view::npos) return name;
  const std::size_t separator = name.find_last_of("-.", digit);
  return name.substr(0, separator == std::string_view::npos ? 0 : separator + 1);
}

// Fills in what the key tells.
BurstStep step_of_name(const Kinds& kinds, const ObjectName& name, const kv::Tally& changes) {
  BurstStep step;
  step.part.changes = changes;
  step.part.changes.prefix = kinds.prefix();
  step.part.users = {changes.user};
  step.part.namespace_name = name.is(kNamespaces) ? name.name : name.namespace_name;
  step.part.has_namespaced = !name.namespace_name.empty();
  step.home = step.part.namespace_name;
  if (step.home.empty()) step.part.kinds = {name.kind.text()};
  const std::string_view stem = is_container_kind(name) ? name.name : stem_of_name(name.name);
  step.series = kinds.key_of(name.kind.folder, name.namespace_name, stem);
  if (!name.namespace_name.empty())
    step.parents.push_back(kinds.key_of(kNamespaces, "", name.namespace_name));
  if (name.kind.folder.find('.') != std::string::npos && !name.is(kDefinitions)) {
    step.parents.push_back(kinds.definition_of(name.kind));
  }
  return step;
}

Burst::Rank rank_of_step(const BurstStep& step, const ObjectName& name) {
  if (is_container_kind(name)) return Burst::Rank::container;
  if (step.is_reply || !step.record_key.empty()) return Burst::Rank::made;
  if (name.name == "kube-root-ca.crt") return Burst::Rank::made;  // Every namespace has it.
  const bool is_workload = name.kind.group == "apps" || name.kind.group == "batch";
  return is_workload ? Burst::Rank::workload : Burst::Rank::other;
}

void note_release_in_step(BurstStep& step, const Change& change, std::string_view value) {
  using Happened = BurstStep::Record;
  const std::optional<Release> release = release_of(change.name, value);
  if (!release) return;
  step.release = release->name;
  if (step.home.empty()) step.home = release->namespace_name;
  if (!record_name_of(change.name)) return;
  step.record_key = change.write.key.view();
  const std::string status = record_status_of(step.record_key, value);
  const bool is_pending = status.starts_with("pending") || status == kUninstalling;
  if (change.type == Change::Type::deleted) {
    step.record = Happened::deleted;
  } else if (change.type == Change::Type::created) {
    if (is_pending || status.empty()) step.record = Happened::created;
  } else if (status.empty()) {
    step.record = Happened::unreadable;
  } else {
    step.record = is_pending ? Happened::pending : Happened::settled;
  }
}

void note_relatives_in_step(BurstStep& step, const Kinds& kinds, const Change& change,
                            const Object& object) {
  const ObjectName& name = change.name;
  if (name.is(kVolumes) && step.home.empty()) {
    step.home = object.spec().part("claimRef").text("namespace");
  }
  for (const Owner& owner : object.owners()) step.parents.push_back(owner.uid);
  if (const std::string stem = object.metadata().text("generateName"); !stem.empty()) {
    step.series = kinds.key_of(name.kind.folder, name.namespace_name, stem_of_name(stem));
  }
  if (!name.namespace_name.empty()) return;
  step.identities = {std::string(change.write.key.view())};
  if (!object.uid().empty()) step.identities.push_back(object.uid());
  // The end of its own deletion belongs to the beginning.
  step.parents.insert(step.parents.begin(), step.identities.front());
  if (!step.home.empty()) step.parents.push_back(kinds.key_of(kNamespaces, "", step.home));
}

bool is_reply_of_controller(const Change& change, const Object& object, std::string_view tool) {
  const ObjectName& name = change.name;
  if (is_container_kind(name)) return false;
  if (object.has_controller() || is_tool_of_kubernetes(tool)) return true;
  if (change.type == Change::Type::deleting) return false;
  if (change.type == Change::Type::created) {
    return name.is("serviceaccounts") && name.name == "default";
  }
  return object.is_terminating() ||
         (change.type == Change::Type::deleted && is_expiring_job(name, object));
}

Change::Type type_in_step(const kv::PastChange& write, const std::optional<SharedBytes>& before) {
  if (!write.value) return Change::Type::deleted;
  if (!before) return write.version <= 1 ? Change::Type::created : Change::Type::changed;
  if (Object(write.value->view()).is_terminating() && !Object(before->view()).is_terminating()) {
    return Change::Type::deleting;
  }
  const bool is_same = has_same_content(before->view(), write.value->view());
  return is_same ? Change::Type::status : Change::Type::changed;
}

// Changes come newest first, so each waits until the version before it is known.
class StepReader {
 public:
  StepReader(Store& store, const Kinds& kinds, const std::set<std::string>& users,
             Timestamp deadline)
      : store_(store), kinds_(kinds), users_(users), deadline_(deadline) {}

  // Returns whether it has read all changes.
  Result<bool> read(const kv::Tally& span) {
    const auto range = kv::KeyRange::of_prefix(span.prefix);
    kv::PastQuery query{.range = range, .from = kv::PastPlace{span.until, {}}, .after = span.since};
    while (query.from) {
      if (store_.now() >= deadline_ || bytes_ > kStepBytesHeldMax) return false;
      ASSIGN_OR_RETURN(page, store_.history(query));
      for (kv::PastChange& change : page.changes) take(std::move(change));
      query.from = std::move(page.next);
    }
    if (waiting_.empty()) return true;
    RETURN_IF_ERROR(store_.diff(range, span.since, span.until, [this](const kv::Difference& each) {
      if (each.before) resolve(std::string(each.last.key.view()), each.before->value);
    }));
    // A diff leaves out the keys that have their old value again.
    while (!waiting_.empty()) {
      if (store_.now() >= deadline_) return false;
      const std::string key = waiting_.begin()->first;
      ASSIGN_OR_RETURN(version, store_.get_at(key, span.since));
      resolve(key, version ? std::optional(version->value) : std::nullopt);
    }
    return true;
  }

  std::vector<BurstStep> steps;

 private:
  // The changes of one step agree in their second, series, user, release, parents and type.
  using Likeness = std::tuple<std::uint64_t, std::string, std::string, std::string,
                              std::vector<std::string>, Change::Type, bool>;

  void take(kv::PastChange change) {
    const std::string key(change.key.view());
    resolve(key, change.value);
    if (!users_.contains(change.user)) return;
    if (change.version == 1) return add(change, {});
    // A copy does not keep the rest of its page in memory.
    change.key = SharedBytes::copy_of(key);
    if (change.value) change.value = SharedBytes::copy_of(change.value->view());
    bytes_ += change.value ? change.value->size() : 0;
    waiting_.emplace(key, std::move(change));
  }

  void resolve(const std::string& key, const std::optional<SharedBytes>& before) {
    const auto waiting = waiting_.extract(key);
    if (waiting.empty()) return;
    const kv::PastChange& change = waiting.mapped();
    bytes_ -= change.value ? change.value->size() : 0;
    add(change, before);
  }

  void add(const kv::PastChange& write, const std::optional<SharedBytes>& before) {
    const Change::Type type = type_in_step(write, before);
    if (type == Change::Type::status) return;
    const auto name = kinds_.name_of(write.key.view());
    if (!name) return;
    BurstStep step = step_of({*name, write, type, before});
    if (step.identities.empty() && step.record_key.empty()) {
      const Likeness likeness(kv::second_of(write.time), step.series, write.user, step.release,
                              step.parents, type, step.is_reply);
      const auto [like, is_new] = places_.try_emplace(likeness, steps.size());
      if (!is_new) {
        Burst& part = steps[like->second].part;
        part.extend(step.part);
        part.changes.since = std::min(part.changes.since, step.part.changes.since);
        part.changes.from = std::min(part.changes.from, write.time);
        return;
      }
    }
    steps.push_back(std::move(step));
  }

  [[nodiscard]] BurstStep step_of(const Change& change) const {
    const kv::PastChange& write = change.write;
    kv::Tally one{.user = write.user,
                  .since = Revision(write.revision.value() - 1),
                  .until = write.revision,
                  .from = write.time,
                  .to = write.time};
    one.created = change.type == Change::Type::created ? 1 : 0;
    one.deleted = change.type == Change::Type::deleted ? 1 : 0;
    one.changed = 1 - one.created - one.deleted;
    BurstStep step = step_of_name(kinds_, change.name, one);
    step.part.deletes = !write.value || change.type == Change::Type::deleting;

    const SharedBytes value = write.value.value_or(change.before.value_or(SharedBytes()));
    const Object object(value.view());
    const std::string tool = change.tool();
    step.is_encrypted = is_encrypted(value.view());
    step.is_reply = is_reply_of_controller(change, object, tool);
    // Kubernetes writes "unknown" for a client that gives no name.
    if (!tool.empty() && tool != "unknown") step.part.tools = {tool};
    note_release_in_step(step, change, value.view());
    note_relatives_in_step(step, kinds_, change, object);
    step.part.objects = {{rank_of_step(step, change.name), change.name.text()}};
    return step;
  }

  Store& store_;
  const Kinds& kinds_;
  const std::set<std::string>& users_;
  const Timestamp deadline_;
  std::map<std::string, kv::PastChange> waiting_;  // by key
  std::size_t bytes_ = 0;                          // of their values
  std::map<Likeness, std::size_t> places_;         // in `steps`
};

}  // namespace

// The prefix of a tally may end anywhere in the name of an object, or just before it.
std::optional<ObjectName> name_in(const Kinds& kinds, const kv::Tally& tally) {
  return kinds.name_of(tally.prefix.ends_with('/') ? tally.prefix + "0" : tally.prefix);
}

bool is_bookkeeping(const Kinds& kinds, std::string_view keys) {
  keys.remove_prefix(kinds.prefix().size());
  const Kind kind{.folder = std::string(keys.substr(0, keys.find('/')))};
  return kind.is_noise() || kind.folder == "ipaddresses" || kind.folder == "volumeattachments" ||
         std::ranges::count(kInternalFolders, kind.folder) > 0;
}

bool is_made_by_controllers(const Kind& kind) {
  constexpr std::string_view kFolders[] = {"controllerrevisions", "endpointslices", "pods",
                                           "replicasets", "services/endpoints"};
  return std::ranges::count(kFolders, kind.folder) > 0;
}

std::vector<BurstStep> counted_steps(const Kinds& kinds, const kv::Tally& tally) {
  const std::optional<ObjectName> found = name_in(kinds, tally);
  ObjectName name = found.value_or(ObjectName{.kind = {.plural = "objects"}});
  const bool is_one = found && tally.count() == 1;
  const bool is_made = is_made_by_controllers(name.kind);
  const std::string text = is_one ? name.text() : name.kind.plural;
  if (is_made || (!is_one && name.is(kNamespaces))) name.name.clear();

  BurstStep writes = step_of_name(kinds, name, tally);
  if (!found) writes.part.kinds.clear();
  writes.is_reply = is_made;
  writes.part.objects = {{rank_of_step(writes, name), text}};
  BurstStep deletions = writes;
  writes.part.changes.deleted = 0;
  if (is_made) writes.part.changes.changed = 0;  // Nearly all of these are changes of status.
  deletions.part.changes.created = 0;
  deletions.part.changes.changed = 0;
  deletions.part.deletes = true;

  std::vector<BurstStep> steps;
  if (writes.part.changes.count() > 0) steps.push_back(std::move(writes));
  if (tally.deleted > 0) steps.push_back(std::move(deletions));
  return steps;
}

Result<std::optional<std::vector<BurstStep>>> read_steps(Store& store, const Kinds& kinds,
                                                         const kv::Tally& span,
                                                         const std::set<std::string>& users,
                                                         Timestamp deadline) {
  StepReader reader(store, kinds, users, deadline);
  const Result<bool> is_read = reader.read(span);
  if (!is_read && is_read.error().code != ErrorCode::pruned) return is_read.error();
  if (!is_read || !*is_read) return std::optional<std::vector<BurstStep>>();
  return std::optional(std::move(reader.steps));
}

}  // namespace paxledger::kube
