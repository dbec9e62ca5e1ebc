#include <fmt/format.h>

#include "unit/kube/plan_fixture.hpp"

namespace paxledger::kube {
namespace {

class KubeForeignObjects : public KubePlan {
 protected:
  KubeForeignObjects() {
    request.selection.prefix = "/kubernetes.io";
    put_at("/kubernetes.io/namespaces/kube-system", "");
    put_at(kShop, "");
  }

  void put_at(const std::string& key, const std::string& namespace_name = "shop", int spec = 0) {
    store.put(key, fmt::format(R"({{"apiVersion":"example.com/v1","kind":"Route","spec":{},)"
                               R"("metadata":{{"name":"any","uid":"{}","namespace":"{}"}}}})",
                               spec, key, namespace_name));
  }
  void lose_at(const std::string& key, const std::string& namespace_name = "shop") {
    put_at(key, namespace_name);
    store.remove(key);
  }
  std::vector<std::string> named_keys() {
    std::vector<std::string> keys;
    for (const Note& note : plan().notes) {
      for (const Row& row : note.rows) keys.push_back(row.key);
    }
    return keys;
  }

  static constexpr const char* kShop = "/kubernetes.io/namespaces/shop";
  static constexpr const char* kRoute = "/openshift.io/routes/shop/web";
};

TEST_F(KubeForeignObjects, TheCommandOfTheNoteBringsARouteBack) {
  put_at(kRoute);
  mark_moment();
  store.remove(kRoute);
  store.remove(kShop);
  EXPECT_THAT(
      plan().notes.at(0).commands,
      ElementsAre("paxledger kube undelete -n shop --since 4 --etcd-prefix /openshift.io/"));
  EXPECT_EQ(run().back, 1);
  request.selection.prefix = kOpenShiftPrefix;
  EXPECT_EQ(text(plan().rows), "restore web\nback shop\n");
  EXPECT_TRUE(run().is_complete());
  request.selection.prefix = "/kubernetes.io";
  EXPECT_THAT(named_keys(), IsEmpty());
}

TEST_F(KubeForeignObjects, OnlyObjectsOfThisNamespaceInThisKubernetesAreNamed) {
  lose_at("/calico/v3/policies/shop/a");
  lose_at("/kubernetes.io/wardle/example.com/flunders/shop/b");
  store.put(kRoute, "k8s:enc:aescbc:v1:one:\xff");
  store.remove(kRoute);
  lose_at("/calico/v3/policies/blog/a", "blog");
  put_at("/second/namespaces/kube-system", "");
  lose_at("/second/configmaps/shop/a");
  store.put("/settings/shop/timeout", "30");
  store.remove("/settings/shop/timeout");
  EXPECT_THAT(named_keys(),
              ElementsAre("/calico/v3/policies/shop/a",
                          "/kubernetes.io/wardle/example.com/flunders/shop/b", kRoute));
  request.selection.objects = {"configmaps"};
  EXPECT_THAT(named_keys(), IsEmpty());
}

TEST_F(KubeForeignObjects, AnUndoNamesChangesAndABackupLosses) {
  put_at(kRoute);
  mark_moment();
  const Backup saved{{kRoute, store.get(kRoute)->value().value}};
  put_at(kRoute, "shop", 1);
  EXPECT_THAT(named_keys(), IsEmpty());
  request.verb = Request::Verb::undo;
  EXPECT_THAT(named_keys(), ElementsAre(kRoute));
  store.remove(kRoute);
  request = {.selection = request.selection, .backup = std::make_shared<const Backup>(saved)};
  EXPECT_THAT(named_keys(), ElementsAre(kRoute));
}

}  // namespace
}  // namespace paxledger::kube
