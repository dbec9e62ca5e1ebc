#include "undo/kube/plans/controllers.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/try.hpp"
#include "undo/kube/objects/lookup.hpp"
#include "undo/kube/objects/rules.hpp"

namespace paxledger::kube {
namespace {

// The kinds that keep their Pods or endpoints in existence. A Node stands for its kubelet.
constexpr std::string_view kMakerFolders[] = {"controllers", "daemonsets",   kJobs,    "minions",
                                              "replicasets", "statefulsets", kServices};

std::string controller_key_of(const Kinds& kinds, const ObjectName& name, const Object& object) {
  for (const Owner& owner : object.owners()) {
    if (owner.is_controller) return kinds.key_of(owner, name.namespace_name);
  }
  return {};
}

class ControllerCheck {
 public:
  ControllerCheck(Store& store, const Kinds& kinds, const std::vector<Row>& rows)
      : kinds_(kinds), lookup_(store, kinds) {
    for (const Row& row : rows) {
      if (row.action == Row::Action::restore) returning_[row.key] = &row;
    }
  }

  // Returns why nothing makes the object again, or an empty text.
  Result<std::string> doubt_about(const Row& row) {
    const ObjectName& name = row.name;
    const Object object(row.old->value.view());
    if (name.is("events")) return std::string("it only tells what has happened");
    if (name.is("leases") || name.is("leasecandidates"))
      return std::string("its holder makes it again, if that still runs");
    if (name.is("volumeattachments")) return std::string();
    if (has_finished(name, object)) return std::string("it had finished");
    const std::string maker = maker_of(name, object);
    const auto maker_name = kinds_.name_of(maker);
    if (!maker_name || std::ranges::count(kMakerFolders, maker_name->kind.folder) == 0) {
      return fmt::format("it is unknown whether {} makes it again",
                         maker_name ? maker_name->text() : "its controller");
    }
    return doubt_about_maker(maker);
  }

 private:
  [[nodiscard]] std::string maker_of(const ObjectName& name, const Object& object) const {
    if (name.is("services/endpoints"))
      return kinds_.key_of(kServices, name.namespace_name, name.name);
    if (!name.is("ipaddresses")) return controller_key_of(kinds_, name, object);
    const Fields service = object.spec().part("parentRef");
    return kinds_.key_of(kServices, service.text("namespace"), service.text("name"));
  }

  // A ReplicaSet that is gone is made again in turn, if its Deployment is there.
  Result<std::string> doubt_about_maker(std::string key) {
    for (int depth = 0; depth < kOwnerDepthMax; ++depth) {
      const ObjectName name = *kinds_.name_of(key);
      const auto row = returning_.find(key);
      const bool returns = row != returning_.end();
      ASSIGN_OR_RETURN(last, returns ? Result<std::optional<StoredObject>>(row->second->old)
                                     : lookup_.last(key));
      const Object maker(last ? last->value.view() : "");
      if (has_finished(name, maker)) return fmt::format("{} has finished", name.text());
      if (returns) return std::string();
      ASSIGN_OR_RETURN(present, lookup_.present(key));
      if (is_alive(present)) return std::string();
      key = name.is("replicasets") ? controller_key_of(kinds_, name, maker) : "";
      if (key.empty()) return fmt::format("{}, which made it, does not return", name.text());
    }
    return std::string("its owners form a circle");
  }

  const Kinds& kinds_;
  Lookup lookup_;
  std::map<std::string, const Row*> returning_;
};

}  // namespace

Result<void> check_controllers(Store& store, const Kinds& kinds, std::vector<Row>& rows) {
  ControllerCheck check(store, kinds, rows);
  for (Row& row : rows) {
    if (row.action != Row::Action::remade || !row.old || is_alive(row.present)) continue;
    ASSIGN_OR_RETURN(doubt, check.doubt_about(row));
    if (!doubt.empty()) row.decide(Row::Action::left, doubt);
  }
  return {};
}

}  // namespace paxledger::kube
