#include "undo/kube/plans/disks.hpp"

#include "undo/kube/plans/volumes.hpp"
#include "unit/kube/plan_fixture.hpp"

namespace paxledger::kube {
namespace {

class KubeDisks : public KubePlan {
 protected:
  // The claim has the name of its volume.
  void put_volume(const std::string& name, const std::string& policy,
                  const std::string& phase = "Bound", const std::string& metadata = "",
                  const std::string& namespace_name = "shop") {
    put("persistentvolumes/" + name, metadata,
        R"(,"spec":{"claimRef":{"name":")" + name + R"(","namespace":")" + namespace_name +
            R"(","uid":")" + name + R"("},"persistentVolumeReclaimPolicy":")" + policy +
            R"("},"status":{"phase":")" + phase + "\"}");
  }
  void put_claim(const std::string& name, const std::string& metadata = "",
                 const std::string& namespace_name = "shop") {
    put("persistentvolumeclaims/" + namespace_name + "/" + name, metadata,
        R"(,"spec":{"volumeName":")" + name + "\"}");
  }
  void bind(const std::string& name, const std::string& metadata = "",
            const std::string& namespace_name = "shop") {
    put_claim(name, metadata, namespace_name);
    put_volume(name, "Delete", "Bound", "", namespace_name);
  }
  std::string policy(const std::string& name) {
    return reclaim_policy_of(Object(version("persistentvolumes/" + name).value.view()));
  }
  // Returns the claims of the disks in danger, with "?" before those that only kubectl may keep.
  std::string in_danger() {
    disks = *find_disks_in_danger(store, request);
    std::string names;
    for (const Disk& disk : disks) names += (disk.can_be_kept() ? " " : " ?") + disk.claim.name;
    return names;
  }
  void select_undo_of_volume(const std::string& name) {
    request = {.verb = Request::Verb::undo, .selection = {.objects = {"pv/" + name}}};
  }

  std::vector<Disk> disks;
};

TEST_F(KubeDisks, KeepsOnlyTheDisksThatTheSelectionWillLose) {
  put("namespaces/team", kMarked);
  bind("theirs", "", "team");
  bind("data");
  bind("excluded");
  bind("job-scratch", owned_by("job", "Pod"));
  put("pods/shop/job");
  bind("safe");
  put_volume("safe", "Retain");
  request.selection.excluded = {"pvc/excluded"};
  EXPECT_EQ(in_danger(), "");

  put("namespaces/shop", kMarked);
  EXPECT_EQ(in_danger(), " data ?excluded");
  store.before_next_commit = [this] { put_volume("data", "Delete", "Bound", R"(,"n":1)"); };
  ASSERT_TRUE(keep_disks(store, disks));
  EXPECT_EQ(policy("data") + policy("excluded") + policy("theirs"), "RetainDeleteDelete");
  EXPECT_EQ(fields("persistentvolumes/data").part("metadata").number("n"), 1);
  EXPECT_THAT(command_to_set_back(request, disks),
              ElementsAre("paxledger kube undo pv/data --since " +
                          std::to_string(store.newest.value() - 1)));
}

TEST_F(KubeDisks, EachVolumeGetsRetainInARevisionOfItsOwn) {
  bind("first");
  bind("second");
  put("namespaces/shop", kMarked);
  EXPECT_EQ(in_danger(), " first second");
  ASSERT_TRUE(keep_disks(store, disks));
  EXPECT_EQ(policy("first") + policy("second"), "RetainRetain");
  EXPECT_NE(version("persistentvolumes/first").revision,
            version("persistentvolumes/second").revision);
}

TEST_F(KubeDisks, FollowsOwnersAndReleasesBeforeTheClaimIsTouched) {
  put("statefulsets/shop/db");
  put("statefulsets/shop/orphaning", std::string(kMarked) + R"(,"finalizers":["orphan"])");
  bind("data", owned_by("db", "StatefulSet", "apps/v1"));
  bind("stays", owned_by("orphaning", "StatefulSet", "apps/v1"));
  bind("charted", R"(,"annotations":{"meta.helm.sh/release-name":"web",)"
                  R"("meta.helm.sh/release-namespace":"shop"})");
  remove("statefulsets/shop/db");
  put("secrets/shop/sh.helm.release.v1.web.v1", R"(,"labels":{"status":"uninstalling"})");
  request.selection.objects = {"sts/db"};
  EXPECT_EQ(in_danger(), " ?charted data");
  request.selection = {.namespace_name = "shop", .release = "web"};
  EXPECT_EQ(in_danger(), " charted ?data");
}

TEST_F(KubeDisks, AClaimThatIsGoneCountsOnlyAfterTheMoment) {
  bind("data");
  remove("persistentvolumeclaims/shop/data");
  put_volume("data", "Delete", "Released");
  EXPECT_EQ(in_danger(), " data");
  EXPECT_TRUE(disks.at(0).has_lost_claim);
  ASSERT_TRUE(keep_disks(store, disks));
  EXPECT_THAT(row(plan(), "data").note, HasSubstr("Retain after it was released"));
  EXPECT_TRUE(row(plan(), "data").may_lack_data);
  EXPECT_THAT(row(plan(), "data").commands,
              ElementsAre("paxledger kube undo persistentvolume/data --since 5"));
  put_volume("data", "Delete", "Released");
  mark_moment();
  EXPECT_EQ(in_danger(), "");
}

TEST_F(KubeDisks, AnEncryptedVolumeGetsTheCommandOfKubectl) {
  put_claim("data", kMarked);
  store.put("/registry/persistentvolumes/data", "k8s:enc:aescbc:v1:one:x");
  EXPECT_EQ(in_danger(), " ?data");
  EXPECT_THAT(note_on_keeping(disks.at(0)).commands,
              ElementsAre(R"(kubectl patch pv/data -p )"
                          R"('{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}')"));
}

TEST_F(KubeDisks, TheOldPolicyReturnsOnlyWhileTheClaimIsInPlace) {
  bind("data");
  put_volume("data", "Retain");
  select_undo_of_volume("data");
  const Plan in_time = plan();
  EXPECT_EQ(text(in_time.rows), "revert data\n");
  put("namespaces/shop", kMarked);
  EXPECT_THAT(text(plan().rows), HasSubstr("blocked data: its old reclaim policy could erase"));
  EXPECT_FALSE(apply_plan(store, in_time).is_complete());
  EXPECT_EQ(policy("data"), "Retain");
  put("namespaces/shop");
  EXPECT_TRUE(run().is_complete());
  EXPECT_EQ(policy("data"), "Delete");
}

TEST_F(KubeDisks, AVolumeWhoseDataIsWholeReturnsWithRetain) {
  for (const char* name : {"rescued", "forced", "erased"}) bind(name);
  mark_moment();
  put_volume("rescued", "Retain", "Bound", kMarked);
  remove("persistentvolumeclaims/shop/rescued");
  remove("persistentvolumeclaims/shop/erased");
  for (const char* name : {"rescued", "forced", "erased"})
    remove(std::string("persistentvolumes/") + name);
  request.selection = {.objects = {"pv"}};
  EXPECT_EQ(text(run().missing), "blocked erased: its reclaim policy has deleted the data on it\n");
  EXPECT_EQ(policy("rescued") + policy("forced"), "RetainRetain");
}

TEST_F(KubeDisks, AStatefulSetThatDeletesClaimsGoesBackOnlyWithThem) {
  const auto scale = [this](int replicas) {
    put("statefulsets/shop/db", "",
        R"(,"spec":{"persistentVolumeClaimRetentionPolicy":{"whenScaled":"Delete"},"replicas":)" +
            std::to_string(replicas) + "}");
  };
  scale(1);
  put_claim("data");
  put_volume("data", "Retain");
  scale(0);
  put_claim("data", owned_by("db-0", "Pod"));
  remove("persistentvolumeclaims/shop/data");
  request = {.verb = Request::Verb::undo,
             .selection = {.namespace_name = "shop", .objects = {"sts/db"}}};
  EXPECT_THAT(row(plan(), "db").commands,
              ElementsAre("paxledger kube undo statefulsets,pvc -n shop --since 4"));
  request.selection.objects = {"statefulsets,pvc"};
  request.since = kv::Moment{Revision(4), {}};
  EXPECT_EQ(run().back, 2);
  scale(2);
  EXPECT_THAT(text(plan().rows),
              HasSubstr("blocked db: its whenScaled policy would delete claims"));
}

TEST_F(KubeDisks, TheAdviceForANewClaimKeepsBothDisks) {
  put_claim("data");
  put_volume("data", "Retain");
  mark_moment();
  remove("persistentvolumeclaims/shop/data");
  put("persistentvolumeclaims/shop/data", R"(,"uid":"new")", R"(,"spec":{"volumeName":"fresh"})");
  EXPECT_THAT(row(plan(), "data").commands,
              ElementsAre(R"(kubectl patch pv/fresh -p )"
                          R"('{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}')"
                          " && kubectl delete persistentvolumeclaim/data -n shop",
                          "paxledger kube undelete persistentvolumeclaim/data -n shop --since 3 "
                          "--until 4"));
  put_volume("data", "Delete", "Released");
  put_volume("data", "Retain", "Released");
  EXPECT_EQ(row(plan(), "data").commands.size(), 2);
  remove("persistentvolumes/data");
  EXPECT_THAT(row(plan(), "data").commands, IsEmpty());

  // After the repair, no plan advises to bring the empty claim back.
  remove("persistentvolumeclaims/shop/data");
  put_claim("data");
  EXPECT_EQ(text(plan().rows), "left data\n");
}

}  // namespace
}  // namespace paxledger::kube
