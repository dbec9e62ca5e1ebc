// A namespace "shop" in a store in memory, and a request to undelete it.
#pragma once

#include <gmock/gmock.h>

#include <algorithm>

#include "undo/kube/plans/plan.hpp"
#include "unit/kube/memory_store.hpp"

namespace paxledger::kube {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

inline constexpr const char* kMarked = R"(,"deletionTimestamp":"2026-01-01T00:00:00Z")";

inline std::string owned_by(const std::string& name, const std::string& kind = "ConfigMap",
                            const std::string& version = "v1") {
  return R"(,"ownerReferences":[{"apiVersion":")" + version + R"(","kind":")" + kind +
         R"(","controller":true,"name":")" + name + R"(","uid":")" + name + "\"}]";
}

class KubePlan : public testing::Test {
 protected:
  KubePlan() { put("namespaces/shop"); }

  // The name is also the UID. `metadata` and `rest` are further members, each after a comma.
  void put(const std::string& path, const std::string& metadata = "",
           const std::string& rest = "") {
    const std::string name = path.substr(path.rfind('/') + 1);
    store.put("/registry/" + path, R"({"apiVersion":"v1","kind":"K","metadata":{"name":")" + name +
                                       R"(","uid":")" + name + '"' + metadata + "}" + rest + "}");
  }
  void remove(const std::string& path) { store.remove("/registry/" + path); }
  void lose(const std::string& path, const std::string& metadata = "",
            const std::string& rest = "") {
    put(path, metadata, rest);
    remove(path);
  }
  StoredObject version(const std::string& path) {
    return store.get("/registry/" + path)->value_or(StoredObject());
  }
  Fields fields(const std::string& path) { return Object(version(path).value.view()).fields(); }
  Plan plan() { return *make_plan(store, request, {.wait_max = std::chrono::seconds(9)}); }
  Applied run() { return apply_plan(store, plan()); }
  void mark_moment() { request.since->revision = store.newest; }

  static const Row& row(const Plan& plan, const std::string& name) {
    const auto has_name = [&name](const Row& each) { return each.name.name == name; };
    return plan.rows.at(std::ranges::find_if(plan.rows, has_name) - plan.rows.begin());
  }
  static std::string text(const std::vector<Row>& rows) {
    std::string lines;
    for (const Row& row : rows) {
      lines.append(to_string(row.action)).append(" ").append(row.name.name);
      if (row.action == Row::Action::blocked) lines.append(": ").append(row.note);
      lines += '\n';
    }
    return lines;
  }

  MemoryStore store;
  Request request{.selection = {.namespace_name = "shop"}, .since = kv::Moment{Revision(0), {}}};
};

}  // namespace paxledger::kube
