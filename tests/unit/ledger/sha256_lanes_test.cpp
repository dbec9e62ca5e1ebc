#include "core/ledger/sha256_lanes.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/prng.hpp"
#include "core/ledger/merkle.hpp"
#include "core/ledger/sha256.hpp"

namespace paxledger::ledger {
namespace {

std::vector<std::string> random_inputs(const std::vector<std::size_t>& sizes) {
  Prng random(Seed{sizes.size()});
  std::vector<std::string> inputs;
  for (const std::size_t size : sizes) {
    for (char& byte : inputs.emplace_back(size, '\0')) byte = static_cast<char>(random.next());
  }
  return inputs;
}

TEST(HashEach, LanesAgreeWithOpenSslForEveryPadding) {
  if (!supports_lanes()) GTEST_SKIP() << "this processor lacks AVX-512, so the lanes cannot run";
  std::vector<std::size_t> every(300);
  for (std::size_t size = 0; size < every.size(); ++size) every[size] = size * 7 % every.size();
  for (const auto& sizes : {every, {}, {5}, {0, 0, 0}, {9, 100'000, 70}, {4096, 500, 4096, 4097}}) {
    const std::vector<std::string> inputs = random_inputs(sizes);
    std::vector<Digest> digests(inputs.size());
    std::vector<Digest> without_domain(inputs.size());
    const std::vector<std::string_view> views(inputs.begin(), inputs.end());
    hash_each('\xf1', views, digests, UseLanes::always);
    hash_each(std::nullopt, views, without_domain, UseLanes::always);
    for (std::size_t i = 0; i < inputs.size(); ++i) {
      EXPECT_EQ(digests[i], sha256({"\xf1", inputs[i]})) << sizes[i] << " bytes";
      EXPECT_EQ(without_domain[i], sha256({inputs[i]})) << sizes[i] << " bytes";
    }
  }
}

TEST(HashEach, GivesTheRootThatTheFrontierGives) {
  const std::vector<std::string> entries = random_inputs(std::vector<std::size_t>(70, 90));
  MerkleFrontier frontier;
  std::vector<std::string_view> views;
  for (const std::string& entry : entries) {
    EXPECT_EQ(merkle_root_of(views), frontier.root()) << views.size() << " entries";
    frontier.append(merkle_leaf(views.emplace_back(entry)));
  }
}

}  // namespace
}  // namespace paxledger::ledger
