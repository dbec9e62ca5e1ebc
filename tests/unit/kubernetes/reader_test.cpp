#include <gmock/gmock.h>

#include "core/kubernetes/object.hpp"
#include "unit/value_diff/shown.hpp"

namespace paxledger::kubernetes {
namespace {

using namespace std::string_literals;
using value_diff::field;
using value_diff::stored;

// The object has the UID "u" and the controller "o", and is being deleted.
std::string owned_object() {
  const std::string owner = field(1, "ReplicaSet") + field(4, "o") + field(6, 1);
  return field(1, field(5, "u") + field(9, field(1, 1000)) + field(13, owner));
}

TEST(StoredValue, AnotherObjectKeepsTheRestOfTheEnvelope) {
  const std::string rest = field(3, "") + field(4, "type");
  EXPECT_EQ(replace_object(stored("v1", "Pod", field(1, "a")) + rest, field(1, "b")),
            stored("v1", "Pod", field(1, "b")) + rest);
}

TEST(StoredValue, AnEncryptedOneShowsOnlyItsKey) {
  EXPECT_EQ(read_encryption("k8s:enc:aescbc:v1:first:a:b").key, "first");
  EXPECT_EQ(read_encryption("k8s:enc:aescbc:v1:at-14:05:00+01:00:\xff:").key, "at-14:05:00+01:00");
  EXPECT_EQ(read_encryption("k8s:enc:").key, "");
  EXPECT_EQ(read_encryption("{}").key, "identity");
  EXPECT_FALSE(Object("k8s:enc:aescbc:v1:first:a:b").is_readable());
}

TEST(StoredValue, ColonsInANameOrInTheCiphertextDoNotConfuseTwoKeys) {
  const auto share = [](const std::string& first, const std::string& second) {
    const std::string start = "k8s:enc:aesgcm:v1:";
    return read_encryption(start + first).has_key_of(read_encryption(start + second));
  };
  EXPECT_TRUE(share("at-14:05:00Z:\xff", "at-14:05:00Z:xy:\xff"));
  EXPECT_TRUE(share("first::\xff", "first:x:\xff"));
  EXPECT_FALSE(share("at-14:05:00Z:\xff", "at-14:40:00Z:\xff"));
  EXPECT_FALSE(share("key:1:\xff", "key:2:\xff"));
  EXPECT_FALSE(share("key:\xff", "key:of-march:\xff"));
  EXPECT_FALSE(share("key:\xff", "keys:\xff"));
  EXPECT_FALSE(read_encryption("k8s:enc:aesgcm:v1:identity:").has_key_of(read_encryption("{}")));
}

TEST(KubernetesObject, JsonAndProtobufReadAlike) {
  const std::string json =
      R"({"apiVersion":"v1","kind":"Pod","metadata":{"uid":"\u0075","deletionTimestamp":"now",)"
      R"("ownerReferences":[{"kind":"ReplicaSet","uid":"o","controller":true}]}})";
  for (const std::string& value : {json, stored("v1", "Pod", owned_object())}) {
    const Object pod(value);
    EXPECT_TRUE(pod.is_known() && pod.is_terminating() && pod.has_controller());
    EXPECT_EQ(pod.api_version(), "v1");
    EXPECT_EQ(pod.kind(), "Pod");
    EXPECT_EQ(pod.uid(), "u");
    EXPECT_EQ(pod.owners().at(0).uid, "o");
  }
}

TEST(KubernetesObject, AnUnknownKindStillHasItsMetadata) {
  const Object object(stored("future/v9", "Gadget", owned_object()));
  EXPECT_FALSE(object.is_known());
  EXPECT_EQ(object.uid(), "u");
}

TEST(KubernetesObject, NoPartOfAValueIsReadable) {
  const std::string value = stored("v1", "Pod", owned_object());
  for (std::size_t size = 0; size < value.size(); ++size) {
    EXPECT_FALSE(Object(value.substr(0, size)).is_readable()) << size;
  }
}

TEST(KubernetesFields, JsonHasBytesInBase64AndEscapesItsMaps) {
  Fields fields = Fields::of_json(R"({"data":"AQ==","wrong":"A Q="})").value();
  EXPECT_EQ(fields.bytes("data"), "\x01");
  EXPECT_EQ(fields.bytes("wrong"), "");
  fields.erase("wrong");
  fields.set_bytes("data", "\x02");
  fields.set_text_map("labels", {{"a", "\"\n"}, {"b", ""}});
  EXPECT_EQ(fields.encode(), R"({"data":"Ag==","labels":{"a":"\"\n","b":""}})");
}

}  // namespace
}  // namespace paxledger::kubernetes
