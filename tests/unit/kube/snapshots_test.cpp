#include "unit/kube/plan_fixture.hpp"

namespace paxledger::kube {
namespace {

class KubeSnapshots : public KubePlan {
 protected:
  static std::string content(const std::string& name) {
    return "snapshot.storage.k8s.io/volumesnapshotcontents/of-" + name;
  }
  void put_content(const std::string& name, const std::string& policy) {
    put(content(name), "", R"(,"spec":{"deletionPolicy":")" + policy + "\"}");
  }
  void lose_snapshot(const std::string& name) {
    lose("snapshot.storage.k8s.io/volumesnapshots/shop/" + name, "",
         R"(,"status":{"boundVolumeSnapshotContentName":"of-)" + name + "\"}");
  }
};

TEST_F(KubeSnapshots, ASnapshotReturnsOnlyWithItsData) {
  for (const char* name : {"erased", "going", "saved"}) {
    put_content(name, "Delete");
    lose_snapshot(name);
  }
  put_content("saved", "Retain");
  remove(content("erased"));
  remove(content("saved"));
  const Plan made = plan();
  EXPECT_EQ(text(made.rows),
            "restore of-saved\n"
            "blocked erased: it needs volumesnapshotcontents.snapshot.storage.k8s.io/of-erased, "
            "which does not return\nrestore going\nrestore saved\n"
            "blocked of-erased: its deletion policy has erased the data of the snapshot\n");
  EXPECT_THAT(row(made, "going").note, HasSubstr("may be erasing its data"));
  EXPECT_EQ(apply_plan(store, made).back, 3);
}

TEST_F(KubeSnapshots, AnUndoOfEverythingKeepsRetain) {
  put_content("saved", "Delete");
  mark_moment();
  put_content("saved", "Retain");
  request.verb = Request::Verb::undo;
  request.selection = {.all_namespaces = true};
  EXPECT_EQ(text(plan().rows), "left of-saved\n");
}

}  // namespace
}  // namespace paxledger::kube
