#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "network/config/configuration.hpp"
#include "network/config/yaml_documents.hpp"

namespace paxledger::config {
namespace {

TEST(YamlDocuments, AStrayCommaIsAnErrorAndNoEndlessLoop) {
  for (const char* const text :
       {",", ",cluster: a", R"({"cluster": "a"},)", "cluster: a\n---\n,"}) {
    const auto configuration = parse_configuration(text, "cluster.yaml");
    ASSERT_FALSE(configuration.ok()) << text;
    EXPECT_THAT(configuration.error().message, ::testing::HasSubstr("such as a comma"));
  }
}

TEST(YamlDocuments, EmptyDocumentsAreNoError) {
  EXPECT_EQ(load_yaml_documents("---\n---\na: 1\n---\n").size(), 3U);
}

}  // namespace
}  // namespace paxledger::config
