// A mistake of the planner ends the program before it writes, and no content of the store does.
#include "undo/kube/plans/invariants.hpp"

#include <fmt/format.h>

#include "base/prng.hpp"
#include "unit/kube/plan_fixture.hpp"

namespace paxledger::kube {
namespace {

// Each test spoils a correct plan, or one transaction of it.
class KubeInvariants : public KubePlan {
 protected:
  KubeInvariants() {
    lose("configmaps/shop/a");
    lose("configmaps/shop/b");
    lose("secrets/shop/sh.helm.release.v1.web.v2");
    lose("persistentvolumes/disk");
    request.selection = {.all_namespaces = true};
    made = plan();
  }

  Row& planned(const std::string& name) { return made.rows[&row(made, name) - made.rows.data()]; }
  Write return_of(const std::string& name) {
    return {planned(name).key, Revision(0), planned(name).old->value};
  }
  // Lets the row remove its object, and returns the write that does so.
  Write removal_of(const std::string& name) {
    Row& row = planned(name);
    row.action = Row::Action::remove;
    row.present = row.old;
    return {.key = row.key, .expected = row.present->revision, .removes = true};
  }

  void check(const std::vector<Write>& writes, const PresentObjects& present = {}) {
    RowsByKey rows;
    for (const Row& row : made.rows) rows[row.key] = row;
    check_transaction(writes, request, rows, present);
  }
  void apply() { (void)apply_plan(store, made); }

  Plan made;
};

TEST_F(KubeInvariants, OnlyAnUndoDeletesAndOnlyTheRecordsThatItHasSeen) {
  EXPECT_DEATH(check({{.key = planned("a").key, .removes = true}}), "that says so is deleted");
  Write removal = removal_of("sh.helm.release.v1.web.v2");
  EXPECT_DEATH(check({removal}), "only an undo deletes");
  request.verb = Request::Verb::undo;
  check({removal});
  EXPECT_DEATH(check({removal_of("a")}), "only the records of Helm");
  removal.expected = removal.expected.next();
  EXPECT_DEATH(check({removal}), "that it has seen");
}

TEST_F(KubeInvariants, APlanThatDeletesAnotherObjectIsStopped) {
  put("configmaps/shop/a");
  made.request.verb = Request::Verb::undo;
  planned("a").action = Row::Action::remove;
  planned("a").present = version("configmaps/shop/a");
  EXPECT_DEATH(apply(), "only the records of Helm");
}

TEST_F(KubeInvariants, AnObjectReturnsUnchangedToAnAbsentKey) {
  const Write write = return_of("a");
  check({write});
  EXPECT_DEATH(check({{write.key, Revision(9), write.value}}), "while its key is absent");
  EXPECT_DEATH(check({{write.key, Revision(0), return_of("b").value}}), "as the plan has it");
}

TEST_F(KubeInvariants, APlanThatReturnsAnErasingVolumeIsStopped) {
  planned("disk").old->value = SharedBytes(
      std::string(R"({"kind":"K","metadata":{"name":"disk"},)"
                  R"("spec":{"claimRef":{"name":"a"},"persistentVolumeReclaimPolicy":"Delete"}})"));
  EXPECT_DEATH(apply(), "with a policy that erases it");
}

TEST_F(KubeInvariants, AnObjectGoesBackOnlyFromTheContentThatThePlanSaw) {
  Row& row = planned("a");
  row.action = Row::Action::revert;
  row.present = StoredObject{SharedBytes(std::string("seen")), Revision(8)};
  const Write write{row.key, Revision(9), row.old->value};
  const auto present = [&row](const char* value, std::uint64_t revision) {
    return PresentObjects{
        {row.key, StoredObject{SharedBytes(std::string(value)), Revision(revision)}}};
  };
  check({write}, present("seen", 9));
  EXPECT_DEATH(check({write}, present("other", 9)), "that the plan saw");
  EXPECT_DEATH(check({write}, present("seen", 10)), "that the plan saw");
  EXPECT_DEATH(check({write}, {{row.key, std::nullopt}}), "that the plan saw");
}

TEST_F(KubeInvariants, TheOnlyOtherWritesAreThoseOfTheBitmaps) {
  const Write write = return_of("a");
  const std::string bitmap = "/registry/ranges/servicenodeports";
  check({{bitmap, Revision(9), write.value}, {.key = "/registry/ipaddresses/10.0.0.1"}});
  EXPECT_DEATH(check({{.key = bitmap, .removes = true}}), "only other keys");
  EXPECT_DEATH(check({{"/registry/secrets/shop/a", {}, write.value}}), "only other keys");
  planned("a").decide(Row::Action::blocked, "it has a reason");
  EXPECT_DEATH(check({write}), "given up is not written");
}

TEST_F(KubeInvariants, APlanThatDropsAnObjectWithoutAReasonIsStopped) {
  planned("a").decide(Row::Action::left);
  EXPECT_DEATH(apply(), "has a reason");
}

TEST_F(KubeInvariants, TwoObjectsOfAKindNeverShareATransaction) {
  check({return_of("a"), return_of("disk")});
  EXPECT_DEATH(check({return_of("a"), return_of("b")}), "never share a revision");
}

TEST_F(KubeInvariants, APlanInTheWrongOrderIsStopped) {
  Row& first = planned("a");
  first.owners = {planned("b").key};
  EXPECT_DEATH(apply(), "owners precede");
  first.needs = std::exchange(first.owners, {});
  EXPECT_DEATH(apply(), "after those that it needs");
  first.needs.clear();
  ++first.layer;
  EXPECT_DEATH(apply(), "in rising order");
}

struct Place {
  const char* folder;
  const char* name;
  const char* kind;
  const char* version = "v1";
};
constexpr Place kPlaces[] = {{"namespaces/", "shop", "Namespace"},
                             {"configmaps/shop/", "a", "ConfigMap"},
                             {"configmaps/shop/", "b", "ConfigMap"},
                             {"configmaps/shop/", "kube-root-ca.crt", "ConfigMap"},
                             {"secrets/shop/", "sh.helm.release.v1.web.v1", "Secret"},
                             {"secrets/shop/", "sh.helm.release.v1.web.v2", "Secret"},
                             {"secrets/shop/", "sh.helm.release.v1.web.v02", "Secret"},
                             {"deployments/shop/", "web", "Deployment", "apps/v1"},
                             {"replicasets/shop/", "web-1", "ReplicaSet", "apps/v1"},
                             {"pods/shop/", "web-1-x", "Pod"},
                             {"services/specs/shop/", "front", "Service"},
                             {"services/specs/shop/", "back", "Service"},
                             {"persistentvolumes/", "disk", "PersistentVolume"},
                             {"persistentvolumeclaims/shop/", "data", "PersistentVolumeClaim"},
                             {"ranges/", "servicenodeports", "RangeAllocation"}};
constexpr const char* kOfRelease = R"(,"annotations":{"meta.helm.sh/release-name":"web",)"
                                   R"("meta.helm.sh/release-namespace":"shop"})";
constexpr const char* kRepeatedField =
    R"(,"spec":{"persistentVolumeReclaimPolicy":"Retain",)"
    R"("persistentVolumeReclaimPolicy":"Delete",)"
    R"("claimRef":{"name":"data","namespace":"shop","uid":"data"}})";
constexpr const char* kMetadata[] = {kMarked,
                                     R"(,"uid":"another")",
                                     R"(,"finalizers":["x"])",
                                     R"(,"labels":{"status":"deployed"})",
                                     R"(,"labels":{"status":"uninstalled"})",
                                     kOfRelease,
                                     R"(,"ownerReferences":7)"};
constexpr const char* kMembers[] = {
    R"(,"data":1)",
    R"(,"data":2)",
    R"(,"spec":[])",
    R"(,"spec":{"volumeName":"disk"})",
    R"(,"spec":{"ports":[{"nodePort":30000}]},"range":"30000-32767")",
    kRepeatedField};

// Writes what no API server would: circles of owners, repeated fields, and values that are cut off.
class OddWriter {
 public:
  OddWriter(MemoryStore& store, Seed seed) : store_(store), random_(seed) {}

  void change(std::uint64_t count) {
    for (; count > 0; --count) {
      const Place& place = pick(kPlaces);
      const std::string key = fmt::format("/registry/{}{}", place.folder, place.name);
      if (one_in(3) && store_.get(key)->has_value()) {
        store_.remove(key);
      } else {
        store_.put(key, value_for(place));
      }
    }
  }
  bool one_in(std::uint64_t count) { return random_.below(count) == 0; }

 private:
  template <class Item, std::size_t kCount>
  const Item& pick(const Item (&items)[kCount]) {
    return items[random_.below(kCount)];
  }

  std::string value_for(const Place& place) {
    if (one_in(12)) return fmt::format("k8s:enc:aescbc:v1:one:{}", random_.next());
    std::string value =
        fmt::format(R"({{"apiVersion":"{0}","kind":"{1}","metadata":{{"name":"{2}","uid":"{2}")",
                    place.version, place.kind, place.name);
    if (one_in(2)) value += owner_references();
    while (one_in(3)) value += pick(kMetadata);
    value += '}';
    while (!one_in(3)) value += pick(kMembers);
    value += '}';
    return one_in(20) ? value.substr(0, random_.below(value.size())) : value;
  }

  std::string owner_references() {
    std::string list;
    do {
      const Place& owner = pick(kPlaces);
      list += fmt::format(
          R"(,{{"apiVersion":"{0}","kind":"{1}","name":"{2}","uid":"{2}","controller":{3}}})",
          owner.version, owner.kind, owner.name, one_in(3));
    } while (one_in(3));
    return R"(,"ownerReferences":[)" + list.substr(1) + "]";
  }

  MemoryStore& store_;
  Prng random_;
};

TEST(KubeOddHistories, NeitherOddObjectsNorConcurrentWritesBreakAnInvariant) {
  constexpr std::uint64_t kSeeds = 300;
  const Selection selections[] = {{.all_namespaces = true},
                                  {.namespace_name = "shop"},
                                  {.namespace_name = "shop", .objects = {"deploy/web", "pv/disk"}},
                                  {.namespace_name = "shop", .release = "web"}};
  std::size_t back = 0;
  std::size_t removed = 0;
  std::size_t missing = 0;
  for (std::uint64_t seed = 0; seed < kSeeds; ++seed) {
    MemoryStore store;
    OddWriter others(store, Seed{seed});
    others.change(25);
    const Request request{.verb = others.one_in(2) ? Request::Verb::undo : Request::Verb::undelete,
                          .selection = selections[seed % std::size(selections)],
                          .since = kv::Moment{store.newest, {}}};
    others.change(25);
    const Result<Plan> plan = make_plan(store, request, {.wait_max = Duration(0)});
    if (!plan) continue;
    others.change(1);
    store.before_next_commit = store.in_next_pause = [&others] { others.change(2); };
    const Applied applied = apply_plan(store, *plan);
    back += applied.back;
    removed += applied.removed;
    missing += applied.missing.size();
  }
  // The histories reach each kind of write, and the refusals.
  EXPECT_GT(back, kSeeds / 2);
  EXPECT_GT(removed, 0);
  EXPECT_GT(missing, kSeeds / 2);
}

}  // namespace
}  // namespace paxledger::kube
