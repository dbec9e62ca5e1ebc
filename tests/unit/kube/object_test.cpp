#include "undo/kube/objects/object.hpp"

#include <gmock/gmock.h>

#include "cmdline/terminal/format.hpp"
#include "undo/kube/objects/manifest.hpp"
#include "undo/kube/objects/served_version.hpp"
#include "unit/value_diff/stored_objects.hpp"

namespace paxledger::kube {
namespace {

TEST(KubeObject, AnEditOfProtobufKeepsAllOtherBytes) {
  const std::string stored = *terminal::from_hex(value_diff::kServiceHex);
  const Object service(stored);
  Fields spec = service.spec();
  spec.set_text_map("selector", {{"app", "other"}});
  Fields fields = service.fields();
  fields.set_part("spec", spec);
  const std::string changed = service.with_fields(fields);
  EXPECT_FALSE(has_same_content(changed, stored));
  EXPECT_EQ(Object(changed).with_content_of(service), stored);
}

TEST(KubeObject, AnEditOfJsonKeepsNumbersAndEscapes) {
  const Object old(R"({"kind":"W","metadata":{},"spec":{"n":1.50,"s":"\u003c\",}"}})");
  EXPECT_EQ(Object(R"({"kind":"W","metadata":{"uid":"u"},"new":1})").with_content_of(old),
            R"({"kind":"W","metadata":{"uid":"u"},"spec":{"n":1.50,"s":"\u003c\",}"}})"
            "\n");
}

TEST(KubeObject, MalformedValuesHaveNoFields) {
  for (const char* value :
       {"", "{", "{,}", R"({"})", R"({"kind"})", R"({"kind":"K","metadata":{})", "k8s"}) {
    EXPECT_FALSE(Object(value).is_readable()) << value;
  }
}

TEST(KubeManifest, BytesAreBase64UnlessTheyAreHidden) {
  auto secret = document_of(*terminal::from_hex(value_diff::kSecretHex));
  ASSERT_TRUE(secret);
  keep_content(*secret);
  EXPECT_THAT(to_yaml(*secret), testing::HasSubstr("password: aHVudGVyMg==\n"));
  EXPECT_TRUE(hide_secret_data("/registry/secrets/shop/db", *secret));
  EXPECT_THAT(to_yaml(*secret), testing::HasSubstr(R"(password: ["hidden"])"));
}

TEST(KubeManifest, ADefinitionIsShownInTheVersionThatIsServed) {
  auto definition = document_of(
      R"({"apiVersion":"apiextensions.k8s.io/v1beta1","kind":"D","metadata":{"name":"d"},"spec":{)"
      R"("version":"v1","validation":{"s":1},"additionalPrinterColumns":[{"JSONPath":".a"}],)"
      R"("versions":[{"name":"v1"},{"name":"v2"}],"conversion":{"strategy":"Webhook",)"
      R"("webhookClientConfig":{"url":"u"},"conversionReviewVersions":["v1"]}}})");
  convert_to_served_version(definition.value());
  const std::string shared = R"("schema":{"s":1},"additionalPrinterColumns":[{"jsonPath":".a"}]})";
  EXPECT_EQ(to_json(*definition),
            R"({"apiVersion":"apiextensions.k8s.io/v1","kind":"D","metadata":{"name":"d"},"spec":{)"
            R"("versions":[{"name":"v1",)" +
                shared + R"(,{"name":"v2",)" + shared +
                R"(],"conversion":{"strategy":"Webhook","webhook":{"clientConfig":{"url":"u"},)"
                R"("conversionReviewVersions":["v1"]}}}})");
}

}  // namespace
}  // namespace paxledger::kube
