#include "undo/kube/objects/selection.hpp"

#include <gtest/gtest.h>

#include <algorithm>

namespace paxledger::kube {
namespace {

TEST(KubeSelection, TakesTheWordsOfKubectl) {
  Kinds kinds("other");
  kinds.define(
      "widgets.example.com",
      R"({"kind":"D","metadata":{},"spec":{"scope":"Cluster","names":{"kind":"Widget","shortNames":["wd"]}}})");
  const std::pair<const char*, const char*> expected[] = {
      {"Deployment/a", "deployments/default/a"},
      {"deployments.v1.apps/a", "deployments/default/a"},
      {"svc/a", "services/specs/default/a"},
      {"ingresses.networking/a", "ingress/default/a"},
      {"no/a", "minions/a"},
      {"wd/a", "example.com/widgets/a"},
  };
  for (const auto& [word, path] : expected) {
    EXPECT_EQ(Selector::of({.objects = {word}}, kinds)->named_keys(),
              std::vector{std::string("/other/") + path});
  }
  for (const char* word : {"deploy.batch", "cm/", "/a", "cm/a/b", "cm,", "gadgets"}) {
    EXPECT_FALSE(Selector::of({.objects = {word}}, kinds)) << word;
  }
}

TEST(KubeSelection, ReadsNoKeysOfOtherNamespaces) {
  const auto ranges = Selector::of({.namespace_name = "shop"}, Kinds())->ranges();
  const auto reads = [&ranges](const std::string& path) {
    return std::ranges::any_of(
        ranges, [&](const kv::KeyRange& each) { return each.contains("/registry/" + path); });
  };
  for (const char* path : {"pods/shop/a", "namespaces/shop", "novelties/shop/a"})
    EXPECT_TRUE(reads(path)) << path;
  for (const char* path :
       {"pods/shop2/a", "namespaces/shop2", "leases/shop/a", "minions/a", "masterleases/a"}) {
    EXPECT_FALSE(reads(path)) << path;
  }
}

}  // namespace
}  // namespace paxledger::kube
