#include <fmt/format.h>

#include "unit/kube/plan_fixture.hpp"

namespace paxledger::kube {
namespace {

class KubeSteps : public KubePlan {
 protected:
  static std::string template_of(int image) {
    return fmt::format(R"(,"spec":{{"template":{{"spec":{}}}}})", image);
  }
  void put_replica_set(const std::string& owner, int number, int image) {
    put(fmt::format("replicasets/shop/{}-{}", owner, number),
        fmt::format(R"({},"annotations":{{"deployment.kubernetes.io/revision":"{}"}})",
                    owned_by(owner, "Deployment", "apps/v1"), number),
        template_of(image));
  }
  // Each Deployment has the template of its second ReplicaSet.
  void put_deployments() {
    for (const char* name : {"a", "b"}) {
      put(fmt::format("deployments/shop/{}", name), "", template_of(2));
      for (const int number : {1, 2, 3}) put_replica_set(name, number, number);
    }
  }

  Backup present() {
    Backup objects;
    EXPECT_TRUE(store.scan({}, {}, [&objects](const kv::ScanItem& item) {
      return objects.emplace(item.key.view(), item.value).second;
    }));
    return objects;
  }
  void remove_all(std::string_view except = {}) {
    mark_moment();
    // Owners go first, or the plan would think that they had cleaned up.
    for (const bool is_owned : {false, true}) {
      for (const auto& [key, value] : present()) {
        if (key != except && Object(value.view()).owners().empty() != is_owned) store.remove(key);
      }
    }
  }

  // Returns the names that each revision has written.
  std::vector<std::string> written_by(const Applied& applied) {
    EXPECT_TRUE(applied.is_complete()) << text(applied.missing);
    std::vector<std::string> lines;
    for (const Revision revision : applied.revisions) {
      std::string& line = lines.emplace_back();
      const auto add = [&line](const kv::PastChange& change) {
        const std::string_view key = change.key.view();
        line.insert(0, std::string(key.substr(key.rfind('/') + 1)) + (line.empty() ? "" : " "));
      };
      EXPECT_TRUE(store.each_change({}, Revision(revision.value() - 1), revision, add));
    }
    return lines;
  }
};

TEST_F(KubeSteps, ADeploymentSharesItsRevisionWithTheReplicaSetOfItsTemplate) {
  put_deployments();
  remove_all();
  EXPECT_THAT(written_by(run()), ElementsAre("shop", "a a-2", "a-3", "a-1", "b b-2", "b-3", "b-1"));
}

TEST_F(KubeSteps, AnOwnerTakesOneDependentOfEachKindAtATime) {
  const std::string owner = owned_by("db", "StatefulSet", "apps/v1");
  put("statefulsets/shop/db");
  put("controllerrevisions/shop/old", owner, R"(,"revision":9)");
  put("controllerrevisions/shop/young", owner, R"(,"revision":10)");
  for (const char* name : {"data-0", "data-1", "data-2"})
    put(std::string("persistentvolumeclaims/shop/") + name, owner);
  put("statefulsets/shop/part", owner);
  remove_all();
  EXPECT_THAT(written_by(run()),
              ElementsAre("shop", "db young data-0", "old data-1 part", "data-2"));
}

TEST_F(KubeSteps, ANamespaceTakesWhatControllersWouldMakeAndAVolumeItsClaim) {
  for (const char* name : {"blog", "shop"}) {
    put(fmt::format("namespaces/{}", name));
    put(fmt::format("serviceaccounts/{}/default", name));
    put(fmt::format("configmaps/{}/kube-root-ca.crt", name));
    put(fmt::format("persistentvolumes/{}-disk", name));
    put(fmt::format("persistentvolumeclaims/{}/data", name), "",
        fmt::format(R"(,"spec":{{"volumeName":"{}-disk"}})", name));
  }
  put("serviceaccounts/shop/builder");
  remove_all();
  request.selection = {.all_namespaces = true};
  EXPECT_THAT(written_by(run()),
              ElementsAre("blog kube-root-ca.crt default", "shop kube-root-ca.crt default",
                          "builder", "blog-disk data", "shop-disk data"));
}

TEST_F(KubeSteps, AnUndoGivesEachObjectItsOwnRevisionWhileOthersWrite) {
  constexpr std::size_t kCount = 120;
  const auto put_all = [this](const char* data) {
    for (std::size_t i = 0; i < kCount; ++i) put(fmt::format("configmaps/shop/c{}", i), "", data);
  };
  put_all(R"(,"data":1)");
  mark_moment();
  put_all(R"(,"data":2)");
  request.verb = Request::Verb::undo;
  store.before_next_commit = [this] { put("configmaps/shop/c50", "", R"(,"data":2,"status":1)"); };
  EXPECT_EQ(written_by(run()).size(), kCount);
  EXPECT_EQ(fields("configmaps/shop/c50").number("data"), 1);
  EXPECT_EQ(fields("configmaps/shop/c50").number("status"), 1);
}

TEST_F(KubeSteps, TheFirstServiceReservesThePortsOfAll) {
  lose("services/specs/shop/a", "", R"(,"spec":{"ports":[{"nodePort":30000}]})");
  lose("services/specs/shop/b", "", R"(,"spec":{"ports":[{"nodePort":30001}]})");
  put("ranges/servicenodeports", "", R"(,"range":"30000-32767","data":null)");
  EXPECT_THAT(written_by(run()), ElementsAre("a servicenodeports", "b"));
  EXPECT_EQ(fields("ranges/servicenodeports").bytes("data"), "\3");
}

TEST_F(KubeSteps, ASecondRunCompletesOneThatEndedAfterAnyRevision) {
  put_deployments();
  put("configmaps/shop/of-a-1", owned_by("a-1", "ReplicaSet", "apps/v1"));
  const auto whole = std::make_shared<const Backup>(present());
  remove_all("/registry/namespaces/shop");
  const MemoryStore damaged = store;
  std::vector<Request> requests;
  for (const auto verb : {Request::Verb::undelete, Request::Verb::undo}) {
    for (const Selection& selection :
         {request.selection, {.namespace_name = "shop", .objects = {"deploy"}}}) {
      requests.push_back({.verb = verb, .selection = selection, .since = request.since});
      requests.push_back({.verb = verb, .selection = selection, .backup = whole});
    }
  }
  for (std::size_t i = 0; i < requests.size(); ++i) {
    request = requests[i];
    for (int commits = 1; commits < 7; ++commits) {
      SCOPED_TRACE(fmt::format("request {} after {} revisions", i, commits));
      store = damaged;
      store.commits_left = commits;
      ASSERT_TRUE(run().error);
      EXPECT_TRUE(run().is_complete());
      EXPECT_TRUE(present() == *whole) << text(plan().rows);
    }
  }
}

TEST_F(KubeSteps, AnOldReplicaSetOfABackupStaysAwayAfterARollout) {
  put_deployments();
  request = {.selection = request.selection, .backup = std::make_shared<const Backup>(present())};
  put("deployments/shop/a", R"(,"generation":2)", template_of(4));
  remove("replicasets/shop/a-1");
  EXPECT_EQ(row(plan(), "a-1").action, Row::Action::left);
}

}  // namespace
}  // namespace paxledger::kube
