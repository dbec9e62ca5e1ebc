#include "undo/kube/objects/helm.hpp"
#include "unit/kube/plan_fixture.hpp"

namespace paxledger::kube {
namespace {

constexpr const char* kOfWeb = R"(,"annotations":{"meta.helm.sh/release-name":"web",)"
                               R"("meta.helm.sh/release-namespace":"shop"})";

std::string record(int number) {
  return "secrets/shop/sh.helm.release.v1.web.v" + std::to_string(number);
}

// A fixture that makes the writes that Helm makes.
class KubeReleases : public KubePlan {
 protected:
  void put_secret(const std::string& path, const std::string& metadata, const std::string& data) {
    if (is_encrypting)
      return store.put("/registry/" + path, "k8s:enc:aescbc:v1:one:" + metadata + data);
    put(path, metadata + R"(,"uid":")" + std::to_string(installs) + '"',
        R"(,"data":")" + data + '"');
  }
  void put_record(int number, const std::string& status) {
    put_secret(record(number), R"(,"labels":{"status":")" + status + "\"}",
               std::to_string(installs));
  }
  void deploy(int number) {
    if (number == 1) ++installs;
    put_record(number, "pending-upgrade");
    const std::string content = R"(,"spec":)" + std::to_string(number);
    put_secret("secrets/shop/password", kOfWeb, std::to_string(number));
    put("deployments/shop/web", kOfWeb, content);
    put("clusterroles/reader", kOfWeb, content);
    if (number > 1) put_record(number - 1, "superseded");
    put_record(number, "deployed");
  }
  void uninstall(int newest, bool keeps_history = false) {
    put_record(newest, "uninstalling");
    for (const char* path :
         {"deployments/shop/web", "clusterroles/reader", "secrets/shop/password"})
      remove(path);
    if (keeps_history) return put_record(newest, "uninstalled");
    for (int number = 1; number <= newest; ++number) remove(record(number));
  }
  // Returns a text such as "1 superseded, 2 deployed, ".
  std::string history() {
    std::string all;
    const Records records = *read_records(store, Kinds(), {"shop", "web"});
    for (const auto& [number, each] : records) {
      const std::string value(each.version.value.view());
      const std::size_t start = value.find("status\":\"") + 9;
      all +=
          std::to_string(number) + " " + value.substr(start, value.find('"', start) - start) + ", ";
    }
    return all;
  }

  bool is_encrypting = false;
  int installs = 0;
};

TEST_F(KubeReleases, AnUninstalledReleaseReturnsAsDeployed) {
  request.selection.release = "web";
  for (const bool keeps_history : {false, true}) {
    deploy(1);
    deploy(2);
    lose("configmaps/shop/stranger");
    uninstall(2, keeps_history);
    EXPECT_TRUE(run().is_complete());
    EXPECT_EQ(history(), "1 superseded, 2 deployed, ");
    EXPECT_EQ(fields("clusterroles/reader").number("spec"), 2);
    EXPECT_TRUE(version("configmaps/shop/stranger").value.empty());
    EXPECT_EQ(plan().summary(), "Nothing to undelete.");
    uninstall(2);
    mark_moment();
  }
}

TEST_F(KubeReleases, AMomentWithinTheUninstallIsRefused) {
  deploy(1);
  const Revision whole = store.newest;
  uninstall(1);
  request.since->revision = Revision(whole.value() + 2);
  EXPECT_THAT(text(plan().rows),
              HasSubstr("began earlier; use --since " + std::to_string(whole.value())));
}

TEST_F(KubeReleases, AnEncryptedReleaseGetsItsSecretsAndTheCommandOfHelm) {
  is_encrypting = true;
  deploy(1);
  put_secret("secrets/shop/leaked", "", "");
  remove("secrets/shop/leaked");
  uninstall(1);
  request.selection.release = "web";
  const Plan made = plan();
  EXPECT_EQ(row(made, "password").action, Row::Action::restore);
  EXPECT_EQ(row(made, "leaked").action, Row::Action::left);
  EXPECT_THAT(made.notes.at(0).commands, ElementsAre("helm rollback web 1 -n shop"));
}

TEST_F(KubeReleases, TheCommandOfHelmComesAfterThatForTheRestOfTheRelease) {
  is_encrypting = true;
  deploy(1);
  uninstall(1);
  const Plan made = plan();
  ASSERT_EQ(made.notes.size(), 2);
  EXPECT_THAT(made.notes[0].commands, ElementsAre(HasSubstr("undelete --release web")));
  EXPECT_THAT(made.notes[1].commands, ElementsAre("helm rollback web 1 -n shop"));
}

TEST_F(KubeReleases, TheCommandForTheRestLeavesOutWhatCannotReturn) {
  deploy(1);
  put("configmaps/shop/a*", kOfWeb, R"(,"n":1)");
  remove("configmaps/shop/a*");
  uninstall(1);
  put("configmaps/shop/a*", R"(,"uid":"new")", R"(,"n":2)");
  EXPECT_THAT(plan().notes.at(0).commands,
              ElementsAre("paxledger kube undelete --release web -n shop --since 0 "
                          "--exclude 'shop/configmap/a[*]'"));
  request.selection = {
      .namespace_name = "shop", .excluded = {"shop/configmap/a[*]"}, .release = "web"};
  EXPECT_TRUE(run().is_complete());
}

TEST_F(KubeReleases, AnUndoOfAnUpgradeLeavesTheRecordsOfTheMoment) {
  for (const bool encrypts : {false, true}) {
    is_encrypting = encrypts;
    deploy(1);
    deploy(2);
    deploy(3);
    request = {.verb = Request::Verb::undo,
               .selection = {.namespace_name = "shop", .release = "web"}};
    const Applied applied = run();
    EXPECT_TRUE(applied.is_complete());
    EXPECT_EQ(applied.removed, 1);
    EXPECT_EQ(applied.back, 4);
    EXPECT_EQ(history(), "1 superseded, 2 deployed, ");

    // The record that the undo has removed must not return as the newest.
    request = {.selection = {.namespace_name = "shop"},
               .since = kv::Moment{Revision(store.newest.value() - 3), {}}};
    EXPECT_EQ(row(plan(), "sh.helm.release.v1.web.v3").action, Row::Action::left);
    uninstall(2);
    request.selection.release = "web";
    for (const Note& note : plan().notes) EXPECT_THAT(note.rows, IsEmpty());
  }
}

TEST_F(KubeReleases, ASecondRunCompletesAnUndoThatEndedAfterAnyRevision) {
  deploy(1);
  mark_moment();
  deploy(2);
  deploy(3);
  request.verb = Request::Verb::undo;
  request.selection.release = "web";
  const MemoryStore upgraded = store;
  for (int commits = 1; commits < 6; ++commits) {
    store = upgraded;
    store.commits_left = commits;
    ASSERT_TRUE(run().error);
    EXPECT_TRUE(run().is_complete());
    EXPECT_EQ(history(), "1 deployed, ") << commits;
  }
}

TEST_F(KubeReleases, ARecordThatHelmHasTouchedAgainIsNotRemoved) {
  deploy(1);
  mark_moment();
  deploy(2);
  request.verb = Request::Verb::undo;
  const Plan made = plan();
  deploy(3);
  EXPECT_EQ(apply_plan(store, made).removed, 0);
}

TEST_F(KubeReleases, AMomentWithinAnUpgradeMovesNoRecord) {
  deploy(1);
  const Revision before = store.newest;
  deploy(2);
  request.verb = Request::Verb::undo;
  request.since->revision = before.next();
  EXPECT_THAT(text(run().missing), HasSubstr("use --since " + std::to_string(before.value())));
  EXPECT_EQ(history(), "1 superseded, 2 deployed, ");
}

TEST_F(KubeReleases, APartOfAReleaseNamesTheRest) {
  deploy(1);
  mark_moment();
  deploy(2);
  request.verb = Request::Verb::undo;
  request.connection_words = {"-f", "my cluster.yaml"};
  EXPECT_EQ(text(plan().notes.at(0).rows), "revert reader\n");
  EXPECT_THAT(
      plan().notes.at(0).commands,
      ElementsAre("paxledger kube undo --release web -n shop --since 6 -f 'my cluster.yaml'"));

  request = {.verb = Request::Verb::undo,
             .selection = {.namespace_name = "shop", .objects = {"deploy/web"}}};
  EXPECT_THAT(plan().notes.at(0).commands,
              ElementsAre("paxledger kube undo --release web -n shop"));
  put("deployments/shop/web", kOfWeb, R"(,"spec":9)");
  EXPECT_THAT(plan().notes, IsEmpty());
}

TEST_F(KubeReleases, TheRecordsOfAnEarlierInstallStayAway) {
  deploy(1);
  deploy(2);
  mark_moment();
  const std::string moment = std::to_string(store.newest.value());
  uninstall(2);
  deploy(1);
  const Plan made = plan();
  EXPECT_EQ(row(made, "sh.helm.release.v1.web.v2").action, Row::Action::left);
  EXPECT_THAT(row(made, "sh.helm.release.v1.web.v1").commands,
              ElementsAre("paxledger kube undo --release web -n shop --since " + moment));
  request.verb = Request::Verb::undo;
  request.selection.release = "web";
  EXPECT_TRUE(run().is_complete());
  EXPECT_EQ(history(), "1 superseded, 2 deployed, ");
}

TEST_F(KubeReleases, AnUnknownReleaseIsAnError) {
  lose("configmaps/shop/a");
  request.selection.release = "wbe";
  EXPECT_EQ(make_plan(store, request).error().message,
            "namespace 'shop' has no release 'wbe' of Helm");
}

}  // namespace
}  // namespace paxledger::kube
