#include "unit/kube/plan_fixture.hpp"

namespace paxledger::kube {
namespace {

using KubeRelatedObjects = KubePlan;

TEST_F(KubeRelatedObjects, ANamespaceReturnsWithWhatItOwnsOutside) {
  put("clusterroles/hook", owned_by("shop", "Namespace"));
  put("roles/team/part", owned_by("hook", "ClusterRole", "rbac.authorization.k8s.io/v1"));
  put("namespaces/team");
  for (const char* path : {"namespaces/shop", "clusterroles/hook", "roles/team/part"}) remove(path);
  EXPECT_EQ(text(plan().rows), "restore shop\nrestore hook\nrestore part\n");
}

TEST_F(KubeRelatedObjects, NamesWhatWentAtTheSameTimeWithItsContent) {
  put("namespaces/team");
  lose("clusterroles/long-before");
  ASSERT_TRUE(store.pause(std::chrono::minutes(2)));
  lose("deployments/shop/web");
  lose("configmaps/team/unrelated");
  lose("example.com/widgets/team/w");
  lose(std::string(kDefinitions) + "/widgets.example.com");
  lose("apiregistration.k8s.io/apiservices/v1.example.com",
       R"(,"labels":{"kube-aggregator.kubernetes.io/automanaged":"true"})");
  lose("clusterroles/it's");
  const Plan made = plan();
  EXPECT_EQ(text(made.rows), "restore web\n");
  ASSERT_EQ(made.notes.size(), 1);
  EXPECT_EQ(text(made.notes[0].rows), "restore widgets.example.com\nrestore it's\nrestore w\n");
  EXPECT_THAT(made.notes[0].commands,
              ElementsAre("paxledger kube undelete "
                          "customresourcedefinition.apiextensions.k8s.io/widgets.example.com "
                          R"('clusterrole.rbac.authorization.k8s.io/it'\''s' --since 0)"));
}

TEST_F(KubeRelatedObjects, OneObjectNamesTheRestOfItsNamespace) {
  lose("deployments/shop/web");
  lose("configmaps/shop/settings");
  request.selection.objects = {"deploy/web"};
  EXPECT_THAT(plan().notes.at(0).commands,
              ElementsAre("paxledger kube undelete configmap/settings -n shop --since 0"));
  remove("namespaces/shop");
  EXPECT_THAT(plan().notes.at(0).commands,
              ElementsAre("paxledger kube undelete -n shop --since 0"));
  request.selection.excluded = {"cm"};
  EXPECT_THAT(plan().notes, IsEmpty());
}

TEST_F(KubeRelatedObjects, AdvisesOnlyWhatWouldWork) {
  const auto put_service = [this](const std::string& path, const std::string& address) {
    put("services/specs/" + path, R"(,"uid":")" + address + '"',
        R"(,"spec":{"clusterIP":")" + address + "\"}");
  };
  put_service("shop/web", "10.0.0.1");
  put("configmaps/shop/settings", "", R"(,"n":1)");
  remove("services/specs/shop/web");
  remove("configmaps/shop/settings");
  put_service("shop/web", "10.0.0.2");
  put("configmaps/shop/settings", R"(,"uid":"new")", R"(,"n":2)");
  EXPECT_THAT(row(plan(), "settings").commands,
              ElementsAre("paxledger kube undo configmap/settings -n shop --since 3"));
  EXPECT_THAT(row(plan(), "web").commands,
              ElementsAre("kubectl delete service/web -n shop",
                          "paxledger kube undelete service/web -n shop --since 0 --until 4"));
  put_service("team/api", "10.0.0.1");
  EXPECT_THAT(row(plan(), "web").commands, IsEmpty());
  EXPECT_THAT(row(plan(), "web").note, HasSubstr("10.0.0.1 now belongs to team/api"));
}

}  // namespace
}  // namespace paxledger::kube
