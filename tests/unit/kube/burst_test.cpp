#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>

#include "undo/kube/bursts/burst_search.hpp"
#include "unit/kube/memory_store.hpp"

namespace paxledger::kube {
namespace {

using testing::Contains;
using testing::ElementsAre;

constexpr const char* kBurstMark = R"(,"deletionTimestamp":"2026-01-01T00:00:00Z")";
constexpr const char* kBurstOwned = R"(,"ownerReferences":[{"uid":"web","controller":true}])";
constexpr const char* kBurstOfRelease =
    R"(,"annotations":{"meta.helm.sh/release-name":"web","meta.helm.sh/release-namespace":"shop"})";

std::string written_by(const std::string& tool) {
  return R"(,"managedFields":[{"manager":")" + tool + R"("}])";
}

class KubeBursts : public testing::Test {
 protected:
  // The name is also the UID. `metadata` and `rest` are further members, each after a comma.
  void put(const std::string& path, const std::string& metadata = "",
           const std::string& rest = "") {
    const std::string name = path.substr(path.rfind('/') + 1);
    store.put("/registry/" + path, R"({"apiVersion":"v1","kind":"K","metadata":{"name":")" + name +
                                       R"(","uid":")" + name + '"' + metadata + "}" + rest + "}");
  }
  void remove(const std::string& path) { store.remove("/registry/" + path); }
  // An empty status stands for an encrypted record.
  void record(int revision, const std::string& status) {
    const std::string path = fmt::format("secrets/shop/sh.helm.release.v1.web.v{}", revision);
    if (!status.empty()) return put(path, R"(,"labels":{"status":")" + status + "\"}");
    store.put("/registry/" + path, fmt::format("k8s:enc:aesgcm:v1:a:{}", store.newest.value()));
  }
  // Lets time pass, and calls `each_second`.
  void wait(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      ASSERT_TRUE(store.pause(std::chrono::seconds(1)));
      if (each_second) each_second(++clock);
    }
  }
  // The search begins here.
  void begin() {
    wait(1);
    since = store.newest;
  }
  void work_steadily_in(const std::string& namespace_name) {
    each_second = [this, namespace_name](int turn) {
      put(fmt::format("configmaps/{}/work-{}", namespace_name, turn));
      if (turn > 1) remove(fmt::format("configmaps/{}/work-{}", namespace_name, turn - 1));
      put("leases/kube-node-lease/a", "", fmt::format(R"(,"spec":{})", turn));
      put("statefulsets/shop/busy", "", fmt::format(R"(,"status":{})", turn));
    };
  }

  // Returns a line for each burst, the oldest first.
  std::vector<std::string> find() {
    kv::TallySheet sheet({}, SIZE_MAX);
    const auto count = [&](const kv::PastChange& change) {
      const bool existed =
          store.get_at(std::string(change.key.view()), Revision(change.revision.value() - 1))
              ->has_value();
      kv::ChangeKind kind = existed ? kv::ChangeKind::changed : kv::ChangeKind::created;
      if (!change.value) kind = kv::ChangeKind::deleted;
      sheet.add(kv::second_of(store.now()) - kv::second_of(change.time),
                {change.key.view(), kind, change.revision, change.time, {}});
    };
    EXPECT_TRUE(store.each_change(kv::KeyRange::of_prefix("/"), since, store.newest, count));
    found.clear();
    BurstSearch search(store, query, [this](const Burst& each) { found.push_back(each); });
    for (const kv::Tally& tally : sheet.finish()) EXPECT_TRUE(search.add(kinds, tally));
    EXPECT_TRUE(search.finish());
    std::ranges::reverse(found);
    std::vector<std::string> lines;
    lines.reserve(found.size());
    for (const Burst& burst : found) lines.push_back(line_of(burst));
    return lines;
  }

  static std::string line_of(const Burst& burst) {
    if (burst.is_routine) return "routine " + burst.namespace_name;
    return fmt::format("{} {} [{}] {}", burst.deletes ? "undelete" : "undo", burst.namespace_name,
                       fmt::join(burst.tools, ","), fmt::join(burst.object_names(), " "));
  }

  MemoryStore store;
  const Kinds kinds;
  BurstQuery query;
  Revision since;
  std::function<void(int)> each_second;
  int clock = 0;
  std::vector<Burst> found;
};

TEST_F(KubeBursts, ADeletedNamespaceIsOneBurstHoweverLongItTakes) {
  const std::string claimed = R"(,"spec":{"claimRef":{"namespace":"shop"}})";
  const std::string owned = R"(,"ownerReferences":[{"uid":"shop"}])";
  for (const char* path : {"namespaces/shop", "deployments/shop/web", "pods/shop/web-1",
                           "ipaddresses/10.0.0.1", "statefulsets/shop/busy"}) {
    put(path);
  }
  put("persistentvolumes/disk", "", claimed);
  put("clusterroles/shop-reader", owned);
  begin();
  work_steadily_in("team");
  wait(30);
  const Revision before = store.newest;
  put("namespaces/shop", kBurstMark);
  wait(5);
  remove("deployments/shop/web");
  remove("ipaddresses/10.0.0.1");
  wait(70);
  find();
  EXPECT_TRUE(found.back().is_unfinished);
  remove("pods/shop/web-1");
  remove("persistentvolumes/disk");
  remove("namespaces/shop");
  wait(1);
  remove("clusterroles/shop-reader");
  const Revision last = store.newest;
  wait(20);

  const std::string incident =
      "undelete shop [] namespace/shop deployment.apps/web "
      "clusterrole.rbac.authorization.k8s.io/shop-reader persistentvolume/disk pod/web-1";
  ASSERT_THAT(find(), ElementsAre("routine team", incident));
  EXPECT_EQ(found[1].changes.since, before);
  EXPECT_EQ(found[1].changes.until, last);
  EXPECT_EQ(found[1].changes.deleted, 5);
  EXPECT_FALSE(found[1].is_unfinished);
  query.namespace_name = "shop";
  EXPECT_THAT(find(), ElementsAre(incident));
}

TEST_F(KubeBursts, SteadyWritesInTheSameNamespaceHideNoIncident) {
  put("configmaps/shop/settings");
  put("statefulsets/shop/busy");
  begin();
  work_steadily_in("shop");
  wait(20);
  const Revision before = store.newest;
  remove("configmaps/shop/settings");
  wait(20);
  each_second = {};
  put("statefulsets/shop/busy", written_by("kubectl-edit"), R"(,"spec":1)");
  ASSERT_THAT(find(), ElementsAre("routine shop", "undelete shop [] configmap/settings",
                                  "undo shop [kubectl-edit] statefulset.apps/busy"));
  EXPECT_EQ(found[1].changes.since, before);
  EXPECT_EQ(found[1].changes.until, before.next());
}

TEST_F(KubeBursts, ASurgeOrASlowCommandIsNotRoutine) {
  const auto path = [](int number) { return fmt::format("configmaps/shop/work-x{}", number); };
  for (int number = 0; number < 30; ++number) put(path(number));
  begin();
  each_second = [&](int turn) { put(path(turn - 1), "", R"(,"data":1)"); };
  wait(30);
  each_second = [&](int turn) { remove(path(turn - 31)); };
  wait(30);
  find();
  ASSERT_EQ(found.size(), 2);
  EXPECT_FALSE(found[0].is_routine || found[1].is_routine);
  EXPECT_TRUE(found[1].has_more_objects);

  for (int number = 0; number < 30; ++number) put(path(number));
  each_second = {};
  begin();
  clock = 0;
  work_steadily_in("shop");
  wait(20);
  for (int number = 0; number < 30; ++number) remove(path(number));
  find();
  EXPECT_TRUE(found.back().deletes && !found.back().is_routine);
  EXPECT_GE(found.back().changes.deleted, 30);
}

TEST_F(KubeBursts, ARolloutIsCountedInItsCauseButDoesNotProlongIt) {
  put("deployments/shop/web");
  begin();
  put("deployments/shop/web", written_by("kubectl-set"), R"(,"spec":1)");
  for (int pod = 0; pod < 8; ++pod) {
    put(fmt::format("jobs/shop/web-{}", pod), kBurstOwned);
    wait(10);
    remove(fmt::format("jobs/shop/web-{}", pod));
  }
  wait(100);
  put("deployments/shop/web", written_by("kube-controller-manager"), R"(,"spec":2)");
  ASSERT_THAT(find(),
              ElementsAre(testing::StartsWith("undo shop [kubectl-set] deployment.apps/web"),
                          "routine shop"));
  EXPECT_EQ(found[0].changes.until, since.next());
  EXPECT_EQ(found[0].changes.deleted, 8);
}

TEST_F(KubeBursts, EachOperationOfHelmIsOneBurst) {
  for (const bool is_encrypted : {false, true}) {
    const auto write = [&](int revision, const char* status) {
      record(revision, is_encrypted ? "" : status);
    };
    wait(1000);
    begin();
    write(1, "pending-install");
    for (const char* path : {"deployments/shop/web", "clusterroles/web", "configmaps/shop/a"}) {
      put(path, kBurstOfRelease + written_by("helm"));
    }
    wait(60);
    write(1, "deployed");
    wait(1);
    remove("configmaps/shop/a");  // not a write of Helm
    wait(1);
    write(2, "pending-upgrade");
    remove("clusterroles/web");
    write(1, "superseded");
    write(2, "deployed");
    wait(1);
    write(2, "uninstalling");
    remove("deployments/shop/web");
    remove("secrets/shop/sh.helm.release.v1.web.v1");
    remove("secrets/shop/sh.helm.release.v1.web.v2");
    using testing::StartsWith;
    ASSERT_THAT(find(), ElementsAre(StartsWith("undo shop [helm] deployment.apps/web"),
                                    "undelete shop [] configmap/a",
                                    StartsWith("undo shop [helm] clusterrole"),
                                    StartsWith("undelete shop [helm] deployment.apps/web")));
    EXPECT_EQ(found[3].release, "web");
    EXPECT_EQ(found[3].changes.count(), 4);
  }
}

TEST_F(KubeBursts, ADefinitionTakesItsObjectsOfAllNamespacesAlong) {
  const std::string definition = std::string(kDefinitions) + "/toys.example.com";
  for (const char* path : {"example.com/toys/shop/a", "example.com/toys/blog/b"}) put(path);
  put(definition);
  begin();
  put(definition, kBurstMark);
  for (const char* path : {"example.com/toys/shop/a", "example.com/toys/blog/b"}) remove(path);
  remove(definition);
  ASSERT_EQ(find().size(), 1);
  EXPECT_THAT(found[0].kinds, ElementsAre("customresourcedefinition.apiextensions.k8s.io"));
  query.namespace_name = "blog";
  EXPECT_EQ(find().size(), 1);
  query.namespace_name = "other";
  EXPECT_EQ(find().size(), 0);
}

TEST_F(KubeBursts, ADeletionAfterItsUndoIsANewBurst) {
  put("secrets/shop/db");
  begin();
  remove("secrets/shop/db");
  wait(1);
  put("secrets/shop/db");
  wait(1);
  remove("secrets/shop/db");
  EXPECT_THAT(find(), ElementsAre("undelete shop [] secret/db", "undo shop [] secret/db",
                                  "undelete shop [] secret/db"));
}

TEST_F(KubeBursts, AnIncidentStaysWholeWhenTimeOrMemoryRunsOut) {
  for (const char* path : {"namespaces/blog", "secrets/blog/db", "statefulsets/shop/busy"}) {
    put(path);
  }
  begin();
  work_steadily_in("team");
  wait(40);
  put("namespaces/blog", kBurstMark);
  wait(5);
  remove("secrets/blog/db");
  remove("namespaces/blog");
  wait(40);
  query.read_time_max = {};
  const std::string incident = "undelete blog [] namespace/blog secret/db";
  EXPECT_THAT(find(), Contains(incident));
  query = {.steps_max = 100};
  EXPECT_THAT(find(), Contains(incident));
}

}  // namespace
}  // namespace paxledger::kube
