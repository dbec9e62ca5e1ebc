// An undo takes back what people did, and leaves what controllers did.
#include "unit/kube/plan_fixture.hpp"

namespace paxledger::kube {
namespace {

constexpr const char* kComplete =
    R"("status":{"conditions":[{"type":"Complete","status":"True"}]})";

class KubeControllers : public KubePlan {
 protected:
  void put_web(int replicas, const std::string& image) {
    put("deployments/shop/web", "",
        R"(,"spec":{"template":")" + image + R"(","replicas":)" + std::to_string(replicas) + "}");
  }
  void put_autoscaler() {
    put("horizontalpodautoscalers/shop/auto", "",
        R"(,"spec":{"scaleTargetRef":{"apiVersion":"apps/v1","kind":"Deployment","name":"web"}})");
  }
  std::string web() {
    const Fields spec = fields("deployments/shop/web").part("spec");
    return std::to_string(spec.number("replicas")) + " " + spec.text("template");
  }
  void select_last_change() {
    request = {.verb = Request::Verb::undo,
               .selection = {.namespace_name = "shop", .objects = {"deploy/web"}}};
  }
};

TEST_F(KubeControllers, TheReplicasOfAnAutoscalerStay) {
  put_autoscaler();
  put_web(2, "good");
  put_web(2, "bad");
  put_web(8, "bad");
  select_last_change();
  store.before_next_commit = [this] { put_web(9, "bad"); };
  store.in_next_pause = [this] { put_web(5, "good"); };
  EXPECT_TRUE(run().is_complete());
  EXPECT_EQ(web(), "5 good");
  EXPECT_THAT(row(plan(), "web").note, HasSubstr("revision 4 is undone already"));
  EXPECT_THAT(plan().summary(), HasSubstr("REPEATS"));
}

TEST_F(KubeControllers, AMomentBeforeTheCreationIsNoted) {
  request.verb = Request::Verb::undo;
  mark_moment();
  put_web(2, "good");
  EXPECT_THAT(plan().notes, IsEmpty());
  put_web(2, "bad");
  EXPECT_THAT(plan().notes.at(0).text, HasSubstr("use a later --since"));
}

TEST_F(KubeControllers, ReplicasThatAPersonHasSetGoBack) {
  put_web(2, "good");
  put_web(8, "good");
  select_last_change();
  EXPECT_TRUE(run().is_complete());
  put_autoscaler();
  put_web(0, "good");
  EXPECT_TRUE(run().is_complete());
  EXPECT_EQ(web(), "2 good");
}

TEST_F(KubeControllers, WhatWasBoundOrAggregatedSinceIsNoChange) {
  put("persistentvolumeclaims/shop/data", "", R"(,"spec":{"size":1})");
  put("clusterroles/view", "", R"(,"aggregationRule":{},"rules":[1])");
  mark_moment();
  put("persistentvolumeclaims/shop/data", "", R"(,"spec":{"size":1,"volumeName":"disk"})");
  put("clusterroles/view", "", R"(,"aggregationRule":{},"rules":[1,2])");
  request.verb = Request::Verb::undo;
  request.selection = {.all_namespaces = true};
  EXPECT_EQ(text(plan().rows), "remade view\nremade data\n");
}

TEST_F(KubeControllers, FinishedWorkDoesNotRunAgain) {
  const std::string expiring = R"(,"spec":{"ttlSecondsAfterFinished":9},)";
  put("jobs/shop/expired", "", expiring + R"("status":{})");
  put("jobs/shop/kept", "", R"(,"status":{})");
  put("cronjobs/shop/nightly", "", R"(,"spec":"good","status":1)");
  mark_moment();
  lose("jobs/shop/expired", "", expiring + kComplete);
  lose("jobs/shop/kept", "", std::string(",") + kComplete);
  lose("cronjobs/shop/nightly", "", R"(,"spec":"bad","status":2)");
  request.verb = Request::Verb::undo;
  EXPECT_EQ(text(plan().rows), "restore nightly\nrestore kept\nleft expired\n");
  EXPECT_TRUE(run().is_complete());
  EXPECT_TRUE(fields("jobs/shop/kept").part("status").has("conditions"));
  EXPECT_EQ(fields("cronjobs/shop/nightly").text("spec"), "good");
  EXPECT_EQ(fields("cronjobs/shop/nightly").number("status"), 2);
}

TEST_F(KubeControllers, AJobThatABackupHasUnfinishedMustBeNamed) {
  put("jobs/shop/invoices");
  const Backup saved{{"/registry/jobs/shop/invoices", version("jobs/shop/invoices").value}};
  remove("jobs/shop/invoices");
  request = {.selection = {.namespace_name = "shop"},
             .backup = std::make_shared<const Backup>(saved),
             .backup_words = {"--backup", "monday"}};
  EXPECT_THAT(row(plan(), "invoices").commands,
              ElementsAre("paxledger kube undelete job.batch/invoices -n shop --backup monday"));
  request.selection.objects = {"job.batch/invoices"};
  EXPECT_EQ(run().back, 1);
}

TEST_F(KubeControllers, APodIsLeftOnlyToAControllerThatMakesItAgain) {
  put("configmaps/shop/operator");
  put("jobs/shop/done", "", std::string(",") + kComplete);
  lose("statefulsets/shop/returning");
  lose("statefulsets/shop/excluded");
  lose("pods/shop/a", owned_by("returning", "StatefulSet", "apps/v1"));
  lose("pods/shop/b", owned_by("excluded", "StatefulSet", "apps/v1"));
  lose("pods/shop/c", owned_by("done", "Job", "batch/v1"));
  lose("pods/shop/d", owned_by("operator"));
  lose("secrets/shop/e", owned_by("a", "Pod"));
  request.selection.excluded = {"sts/excluded"};
  const Plan made = plan();
  EXPECT_EQ(row(made, "a").action, Row::Action::remade);
  EXPECT_EQ(row(made, "b").note, "statefulset.apps/excluded, which made it, does not return");
  EXPECT_EQ(row(made, "c").note, "job.batch/done has finished");
  EXPECT_EQ(row(made, "d").note, "it is unknown whether configmap/operator makes it again");
  EXPECT_EQ(row(made, "e").action, Row::Action::left);
}

TEST_F(KubeControllers, SeveralOwnersNeedARestartOfTheGarbageCollector) {
  lose("configmaps/shop/a");
  lose("configmaps/shop/b");
  lose("configmaps/shop/shared",
       R"(,"ownerReferences":[{"apiVersion":"v1","kind":"ConfigMap","name":"a","uid":"a"},)"
       R"({"apiVersion":"v1","kind":"ConfigMap","name":"b","uid":"b"}])");
  EXPECT_THAT(plan().notes.at(0).text, HasSubstr("Restart kube-controller-manager"));
}

}  // namespace
}  // namespace paxledger::kube
