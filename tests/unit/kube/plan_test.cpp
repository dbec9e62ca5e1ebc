#include "unit/kube/plan_fixture.hpp"

namespace paxledger::kube {
namespace {

TEST_F(KubePlan, ReturnsTheLastVersionBeforeTheTermination) {
  put("configmaps/shop/early", "", R"(,"n":1)");
  put("configmaps/shop/early", kMarked);
  put("configmaps/shop/late", "", R"(,"n":1)");
  request.since->revision = store.newest;
  put("configmaps/shop/late", "", R"(,"n":2)");
  lose("configmaps/shop/late", kMarked);
  remove("configmaps/shop/early");
  EXPECT_EQ(run().back, 2);
  EXPECT_EQ(fields("configmaps/shop/early").number("n"), 1);
  EXPECT_EQ(fields("configmaps/shop/late").number("n"), 2);
}

TEST_F(KubePlan, LeavesOtherNamespacesAndWhatControllersMake) {
  put("deployments/shop/web");
  lose("configmaps/shop2/theirs");
  lose("leases/shop/leader");
  lose("pods/shop/managed", owned_by("outdated", "ReplicaSet", "apps/v1"));
  lose("replicasets/shop/outdated", owned_by("web", "Deployment", "apps/v1"));
  lose("pods/shop/bare");
  lose("novelties/shop/new");
  EXPECT_EQ(text(plan().rows), "restore new\nrestore bare\nleft outdated\nremade managed\n");
}

TEST_F(KubePlan, WritesDefinitionsThenOwnersThenEncryptedValues) {
  store.put("/registry/secrets/shop/secret", "k8s:enc:aescbc:v1:one:\xff");
  remove("secrets/shop/secret");
  lose("configmaps/shop/a", owned_by("b"));
  lose("configmaps/shop/b", owned_by("c"));
  lose("configmaps/shop/c");
  lose("example.com/widgets/shop/w");
  lose(std::string(kDefinitions) + "/widgets.example.com");
  remove("namespaces/shop");
  std::string order;
  for (const Row& row : plan().rows)
    order.append(row.name.name).append(std::to_string(row.layer)).append(" ");
  EXPECT_EQ(order, "widgets.example.com0 shop1 c1 b1 w1 a2 secret3 ");
  EXPECT_TRUE(run().is_complete());
  EXPECT_EQ(version("secrets/shop/secret").value.view(), "k8s:enc:aescbc:v1:one:\xff");
}

TEST_F(KubePlan, AnErrorSaysThatNothingWasWrittenOnlyBeforeTheFirstWrite) {
  lose(std::string(kDefinitions) + "/widgets.example.com");
  lose("example.com/widgets/shop/w");
  store.commits_left = 0;
  EXPECT_EQ(run().error.value().message, "no quorum; nothing was written");
  store.commits_left = 1;
  EXPECT_EQ(run().error.value().message, "no quorum");
}

TEST_F(KubePlan, WaitsForANamespaceAndWritesNothingIntoOneThatHangs) {
  put("namespaces/shop", kMarked);
  lose("configmaps/shop/a");
  EXPECT_THAT(text(run().missing), HasSubstr("a: namespace/shop is still being deleted"));
  store.in_next_pause = [this] { remove("namespaces/shop"); };
  EXPECT_EQ(run().back, 2);
}

TEST_F(KubePlan, NamesCirclesDamageAndLostOwners) {
  lose("configmaps/shop/a", owned_by("b"));
  lose("configmaps/shop/b", owned_by("a"));
  lose("configmaps/shop/c", owned_by("gone"));
  lose("configmaps/shop/d", "", R"(,"data":{"x":nonsense})");
  const Applied applied = run();
  EXPECT_EQ(text(applied.missing),
            "blocked a: its owners form a circle\nblocked b: its owners form a circle\n"
            "blocked c: it needs configmap/gone, which is deleted and not in this plan\n"
            "blocked d: its value cannot be decoded\n");
  EXPECT_TRUE(applied.revisions.empty());
}

TEST_F(KubePlan, AnInterruptedRunContinuesWithTheDependents) {
  lose("configmaps/shop/a");
  lose("configmaps/shop/b", owned_by("a"));
  lose("secrets/shop/c", owned_by("b"));
  lose("secrets/shop/unrelated");
  request.selection.objects = {"cm/a"};
  const Plan first = plan();
  store.fails_next_pause = true;
  EXPECT_FALSE(apply_plan(store, first).is_complete());
  EXPECT_EQ(text(plan().rows), "restore c\nback a\nback b\n");
}

TEST_F(KubePlan, DeselectingAnOwnerBlocksItsDependents) {
  lose("configmaps/shop/a");
  lose("configmaps/shop/b", owned_by("a"));
  lose("configmaps/shop/c");
  Plan chosen = plan();
  chosen.deselect({"/registry/configmaps/shop/a"});
  EXPECT_EQ(chosen.summary(), "1 object returns, 1 cannot. Nothing else changes.");
  EXPECT_EQ(apply_plan(store, chosen).back, 1);
  EXPECT_TRUE(version("configmaps/shop/b").value.empty());
}

TEST_F(KubePlan, ADependentIsNeverWrittenBeforeItsOwner) {
  lose("configmaps/shop/a");
  lose("configmaps/shop/b", owned_by("a"));
  Plan wrong = plan();
  std::swap(wrong.rows.at(0), wrong.rows.at(1));
  EXPECT_DEATH((void)apply_plan(store, wrong), "owners precede their dependents");
}

TEST_F(KubePlan, NeverOverwritesANewObject) {
  lose("configmaps/shop/a");
  lose("configmaps/shop/b");
  store.before_next_commit = [this] { put("configmaps/shop/a", R"(,"uid":"new")", R"(,"n":7)"); };
  const Applied applied = run();
  EXPECT_EQ(text(applied.missing), "blocked a: a new object has taken its name\n");
  EXPECT_EQ(applied.back, 1);
  EXPECT_EQ(fields("configmaps/shop/a").number("n"), 7);
}

TEST_F(KubePlan, AdvisesTheVersionBeforeIfAnEncryptedObjectNeverStays) {
  store.put("/registry/secrets/shop/db", "k8s:enc:aescbc:v1:one:whole");
  store.put("/registry/secrets/shop/db", "k8s:enc:aescbc:v1:one:marked");
  remove("secrets/shop/db");
  const Plan made = plan();
  const Pace pace{.on_wait = [this](const std::string&) { remove("secrets/shop/db"); }};
  EXPECT_THAT(apply_plan(store, made, pace).missing.at(0).commands,
              ElementsAre("paxledger kube undo secret/db -n shop --since 2"));
}

TEST_F(KubePlan, RepeatsWhatIsCollectedAndReportsWhatDoesNotStay) {
  lose("configmaps/shop/a");
  lose("configmaps/shop/collected", owned_by("a"));
  lose("configmaps/shop/unwanted");
  put("configmaps/shop/late", owned_by("a"));
  const Plan first = plan();
  store.in_next_pause = [this] {
    for (const char* name : {"collected", "unwanted", "late"})
      remove(std::string("configmaps/shop/") + name);
  };
  EXPECT_EQ(text(apply_plan(store, first).missing),
            "blocked late: it was deleted after the plan was made; run the command again\n"
            "blocked unwanted: it was deleted after it went back\n");
  EXPECT_FALSE(version("configmaps/shop/collected").value.empty());
}

TEST_F(KubePlan, ReservesFreePortsAndAddressesAndNamesTakenOnes) {
  put("ranges/servicenodeports", "", R"(,"range":"30000-32767","data":"AQ==")");
  put("ranges/serviceips", "", R"(,"range":"10.96.0.0/12","data":null)");
  lose("services/specs/shop/a", "",
       R"(,"spec":{"clusterIP":"10.96.0.3","ports":[{"nodePort":30009}]})");
  lose("services/specs/shop/b", "", R"(,"spec":{"clusterIP":"10.96.0.4"})");
  lose("services/specs/shop/c", "",
       R"(,"spec":{"clusterIP":"10.96.0.5","ports":[{"nodePort":30000}]})");
  put("services/specs/team/x", "", R"(,"spec":{"clusterIP":"10.96.0.4"})");
  const Plan first = plan();
  put("services/specs/team/y", "", R"(,"spec":{"ports":[{"nodePort":30000}]})");
  EXPECT_EQ(text(apply_plan(store, first).missing),
            "blocked b: address 10.96.0.4 now belongs to team/x\n"
            "blocked c: node port 30000 now belongs to team/y\n");
  EXPECT_EQ(fields("ranges/servicenodeports").bytes("data"), "\2\1");
  EXPECT_EQ(fields("ranges/serviceips").bytes("data"), "\4");
}

TEST_F(KubePlan, AClaimNeedsTheDataOfItsVolume) {
  lose("persistentvolumes/kept", "", R"(,"spec":{"persistentVolumeReclaimPolicy":"Retain"})");
  lose("persistentvolumes/erased", "",
       R"(,"spec":{"persistentVolumeReclaimPolicy":"Delete","claimRef":{}})");
  lose("persistentvolumeclaims/shop/a", "", R"(,"spec":{"volumeName":"kept"})");
  lose("persistentvolumeclaims/shop/b", "", R"(,"spec":{"volumeName":"erased"})");
  EXPECT_EQ(text(plan().rows),
            "restore kept\nrestore a\n"
            "blocked b: it needs persistentvolume/erased, which does not return\n"
            "blocked erased: its reclaim policy has deleted the data on it\n");
}

TEST_F(KubePlan, RefusesARetiredKeyUnlessTheUserConfirmsIt) {
  store.put("/registry/secrets/shop/a", "k8s:enc:aescbc:v1:old:x");
  remove("secrets/shop/a");
  store.put("/registry/secrets/team/b", "k8s:enc:aescbc:v1:new:y");
  EXPECT_THAT(text(plan().rows),
              HasSubstr("blocked a: encrypted with key old, which seems retired"));
  request.encryption_keys = {"old"};
  EXPECT_EQ(text(plan().rows), "restore a\n");
}

TEST_F(KubePlan, TellsKeysApartWhoseNamesHaveColons) {
  store.put("/registry/secrets/shop/a", "k8s:enc:aescbc:v1:at-14:05:00Z:x:\xff");
  remove("secrets/shop/a");
  store.put("/registry/secrets/team/b", "k8s:enc:aescbc:v1:at-14:40:00Z:\xff");
  EXPECT_THAT(text(plan().rows), HasSubstr("add --encryption-key at-14:05:00Z\n"));
  request.encryption_keys = {"at-14:05:00Z"};
  EXPECT_EQ(text(plan().rows), "restore a\n");
}

TEST_F(KubePlan, WarnsOfWhatAnOperatorHasCleanedUp) {
  lose("configmaps/shop/a", R"(,"finalizers":["orphan","example.com/bucket"])");
  lose("persistentvolumeclaims/shop/b", R"(,"finalizers":["kubernetes.io/pvc-protection"])");
  EXPECT_EQ(row(plan(), "a").note,
            "what its finalizer example.com/bucket has removed outside Kubernetes does not return");
  EXPECT_EQ(row(plan(), "b").note, "");
}

TEST_F(KubePlan, UndoKeepsTheNewestStatusAndRaisesTheGeneration) {
  const std::string web = "deployments/shop/web";
  put(web, R"(,"generation":1)", R"(,"spec":1,"status":1)");
  put(web, R"(,"generation":2)", R"(,"spec":2,"status":1)");
  put(web, R"(,"generation":2,"annotations":{"deployment.kubernetes.io/revision":"2"})",
      R"(,"spec":2,"status":2)");
  request = {.verb = Request::Verb::undo,
             .selection = {.namespace_name = "shop", .objects = {"deploy", "web"}}};
  store.before_next_commit = [&] { put(web, R"(,"generation":2)", R"(,"spec":2,"status":3)"); };
  EXPECT_TRUE(run().is_complete());
  EXPECT_EQ(fields(web).number("spec"), 1);
  EXPECT_EQ(fields(web).number("status"), 3);
  EXPECT_EQ(fields(web).part("metadata").number("generation"), 3);

  store.before_next_commit = [&] { put(web, "", R"(,"spec":9)"); };
  EXPECT_EQ(text(run().missing), "blocked web: it has changed after the plan was made\n");
}

TEST_F(KubePlan, UndoDeletesNothingAndKeepsWhatIsBound) {
  put("pods/shop/bound", "", R"(,"spec":{"nodeName":"m"})");
  put("configmaps/shop/gone");
  request.verb = Request::Verb::undo;
  request.since->revision = store.newest;
  put("pods/shop/bound", "", R"(,"spec":{"nodeName":"n"})");
  remove("configmaps/shop/gone");
  put("configmaps/shop/new");
  EXPECT_EQ(text(plan().rows),
            "restore gone\nblocked bound: its spec.nodeName has changed, which cannot be taken "
            "back\nleft new\n");
}

TEST_F(KubePlan, AMomentWithinTheDeletionOfANamespaceBlocksOnlyThatNamespace) {
  for (const char* path : {"namespaces/team", "secrets/team/c", "secrets/shop/a", "secrets/shop/b"})
    put(path);
  put("namespaces/shop", kMarked);
  remove("secrets/shop/a");
  put("namespaces/shop", kMarked, R"(,"status":1)");
  request.since->revision = store.newest;
  EXPECT_EQ(text(plan().rows), "blocked shop: it is still being deleted\n");

  for (const char* path : {"secrets/shop/b", "namespaces/shop", "secrets/team/c"}) remove(path);
  request.selection = {.all_namespaces = true};
  for (const auto verb : {Request::Verb::undelete, Request::Verb::undo}) {
    request.verb = verb;
    EXPECT_EQ(text(plan().rows),
              "blocked b: it needs namespace/shop, which does not return\nrestore c\n"
              "blocked shop: its deletion began earlier; use --since 5\n");
  }
  request.since->revision = Revision(5);
  EXPECT_EQ(run().back, 4);
}

TEST_F(KubePlan, AMomentWithinTheDeletionOfAnOwnerBlocksIt) {
  put("configmaps/shop/owner");
  put("secrets/shop/part", owned_by("owner"));
  put("configmaps/shop/owner", kMarked);
  remove("secrets/shop/part");
  remove("configmaps/shop/owner");
  const std::string blocked = "blocked owner: its deletion began earlier; use --since 3\n";
  request.since->revision = Revision(5);
  EXPECT_EQ(text(plan().rows), blocked);
  request.since->revision = Revision(4);
  EXPECT_EQ(text(plan().rows), "restore owner\nrestore part\n");
  request.verb = Request::Verb::undo;
  EXPECT_THAT(text(plan().rows), HasSubstr(blocked));
}

TEST_F(KubePlan, UndoNeverErasesARescuedVolume) {
  const std::string disk = "persistentvolumes/disk";
  const std::string erasing = R"(,"spec":{"persistentVolumeReclaimPolicy":"Delete","claimRef":{}})";
  request = {.verb = Request::Verb::undo, .selection = {.objects = {"pv/disk"}}};
  put(disk, "", erasing);
  put(disk, "", R"(,"spec":{"persistentVolumeReclaimPolicy":"Retain","claimRef":{}})");
  EXPECT_THAT(text(plan().rows), HasSubstr("blocked disk: its old reclaim policy could erase"));
  put(disk, "", erasing);
  EXPECT_EQ(text(plan().rows), "revert disk\n");
  store.put("/registry/" + disk, "k8s:enc:aescbc:v1:one:x");
  store.put("/registry/" + disk, "k8s:enc:aescbc:v1:one:y");
  EXPECT_THAT(text(plan().rows), HasSubstr("blocked disk: its old reclaim policy could erase"));
}

TEST_F(KubePlan, AnExcludedNamespaceOrDefinitionProtectsItsObjects) {
  put("namespaces/team");
  put(std::string(kDefinitions) + "/widgets.example.com");
  lose("configmaps/team/a");
  lose("example.com/widgets/shop/w");
  request.selection = {.all_namespaces = true, .excluded = {"ns/te*"}};
  EXPECT_EQ(text(plan().rows), "restore w\n");
  request.selection.excluded = {"crd/widgets.example.com"};
  EXPECT_EQ(text(plan().rows), "restore a\n");
  request.selection.excluded = {"/ns/team", "crd"};
  EXPECT_EQ(text(plan().rows), "restore a\nrestore w\n");
}

TEST_F(KubePlan, AnOwnerBringsWhatWasCollectedAfterTheEnd) {
  put("configmaps/shop/a");
  put("configmaps/shop/b", owned_by("a"));
  put("secrets/shop/c", owned_by("b"));
  put("secrets/shop/survivor", owned_by("a"));
  put("secrets/shop/unrelated");
  request.since->revision = store.newest;
  remove("configmaps/shop/a");
  request.until.revision = store.newest;
  for (const char* path : {"configmaps/shop/b", "secrets/shop/c", "secrets/shop/unrelated"})
    remove(path);
  for (const auto verb : {Request::Verb::undo, Request::Verb::undelete}) {
    request.verb = verb;
    EXPECT_EQ(text(plan().rows), "restore a\nrestore b\nrestore c\n");
  }
  EXPECT_TRUE(run().is_complete());
  remove("secrets/shop/survivor");
  EXPECT_EQ(text(plan().rows), "back a\nback b\nback c\n");
}

}  // namespace
}  // namespace paxledger::kube
