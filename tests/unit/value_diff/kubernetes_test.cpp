#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cmdline/terminal/format.hpp"
#include "undo/value_diff/value_diff.hpp"
#include "unit/value_diff/shown.hpp"
#include "unit/value_diff/stored_objects.hpp"

namespace paxledger::value_diff {
namespace {

using testing::AllOf;
using testing::EndsWith;
using testing::HasSubstr;
using testing::Not;

constexpr Options kShowSecrets{.show_secrets = true};

TEST(ReadableKubernetes, NamesTheFieldsOfAStoredObject) {
  const std::string service = terminal::from_hex(kServiceHex).value();
  EXPECT_THAT(text_of("k", service),
              AllOf(testing::StartsWith("apiVersion: v1\nkind: Service\nmetadata:\n  name: web\n"
                                        "  namespace: default\n  uid: "),
                    HasSubstr("\n      fieldsV1: {…}\n"), HasSubstr(R"(
spec:
  ports:
    - name: a
      protocol: TCP
      port: 80
      targetPort: http
    - name: b
      protocol: TCP
      port: 81
      targetPort: 8081
)")));
  EXPECT_EQ(summary_of("k", service, 48), "Service default/web");
}

TEST(ReadableKubernetes, ShowsTimesQuantitiesBlocksAndZerosThatWereSet) {
  const auto renewed = [](std::int64_t seconds, std::int64_t nanos) {
    const std::string time = field(1, seconds) + field(2, nanos);
    return text_of("k", stored("coordination.k8s.io/v1", "Lease", field(2, field(4, time))));
  };
  EXPECT_THAT(renewed(86'400, 0), EndsWith("renewTime: 1970-01-02T00:00:00Z\n"));
  EXPECT_THAT(renewed(1, 5000), EndsWith("renewTime: 1970-01-01T00:00:01.000005Z\n"));
  EXPECT_THAT(renewed(INT64_MAX, 0), EndsWith("9223372036854775807 s and 0 ns after 1970\n"));
  const std::string cpu = field(1, field(1, "cpu") + field(2, field(1, "500m")));
  EXPECT_THAT(text_of("k", stored("v1", "ResourceQuota", field(2, cpu))),
              EndsWith("spec:\n  hard:\n    cpu: 500m\n"));
  EXPECT_THAT(text_of("k", stored("v1", "ConfigMap", field(2, field(1, "f") + field(2, "a\nb\n")))),
              EndsWith("data:\n  f: |\n    a\n    b\n"));
  const std::int64_t zero = 0;
  EXPECT_THAT(
      text_of("k", stored("apps/v1", "Deployment", field(2, field(1, zero) + field(5, zero)))),
      EndsWith("spec:\n  replicas: 0\n"));
}

TEST(ReadableKubernetes, NumbersUnknownFieldsAndKinds) {
  EXPECT_THAT(text_of("k", stored("v1", "Pod", field(1, field(1, "p") + field(99, -1)))),
              EndsWith("metadata:\n  name: p\n  99: -1\n"));
  EXPECT_EQ(text_of("k", stored("x/v9", "New", field(1, field(1, "name") + field(2, 7)))),
            "apiVersion: x/v9\nkind: New\n1:\n  1: name\n  2: 7\n");
}

TEST(ReadableKubernetes, DescribesWhatItCannotRead) {
  std::string deep;
  for (int i = 0; i < 1000; ++i) deep = field(1, deep);
  for (const std::string& value : {stored("v1", "Pod", "\x0a\x05"), stored("x", "Y", deep),
                                   stored("x", "Y", repeated("\x08\x01", 200'001))}) {
    EXPECT_THAT(text_of("k", value), HasSubstr("protobuf that is damaged or too complex"));
  }
  EXPECT_EQ(text_of("/registry/secrets/a/b", "k8s:enc:aescbc:v1:key1:\xff"),
            "(encrypted by Kubernetes with aescbc v1, key key1, 24 B)\n");
  EXPECT_EQ(text_of("k", "k8s:enc:kms:v2:vault:x"),
            "(encrypted by Kubernetes with kms v2, plugin vault, 22 B)\n");
}

TEST(ReadableSecrets, ADiffNamesTheChangedEntryAndNothingElse) {
  const std::string before = terminal::from_hex(kSecretHex).value();
  auto change = [after = before](char digit) mutable {
    after[after.rfind("hunter") + 6] = digit;
    return after;
  };
  const std::string diff = shown_diff(before, change('3'));
  EXPECT_THAT(diff, HasSubstr(" data:\n-  password: (hidden)\n+  password: (hidden)\n"
                              "   user: (hidden)\n"));
  EXPECT_EQ(diff, shown_diff(before, change('4')));
  EXPECT_THAT(text_of("k", before), HasSubstr("last-applied-configuration: (hidden)\n"));
  EXPECT_THAT(shown_diff(before, change('3'), kShowSecrets), HasSubstr("+  password: hunter3\n"));
}

TEST(ReadableSecrets, ANewEntryInJsonLeavesTheOneBeforeUnchanged) {
  EXPECT_THAT(shown_diff(R"({"kind":"Secret","data":{"a":"x"}})",
                         R"({"kind":"Secret","data":{"a":"x","b":"y"}})"),
              HasSubstr("\n     \"a\": (hidden),\n+    \"b\": (hidden)\n"));
}

TEST(ReadableSecrets, StayHiddenInEveryFormUnlessAskedFor) {
  const std::string entry = field(2, field(1, "p") + field(2, "hunter2"));
  const std::vector<std::pair<std::string, std::string>> secrets = {
      {"k", R"({"stringData":{"p":"hunter2"},"kind":"Secret"})"},
      {"k", R"({"kind":"Secret","data":"hunter2"})"},
      {"k", R"({"kind":"List","items":[{"kind":"Secret","data":{"p":["hunter2"]}}]})"},
      {"k", R"({"kind":"SecretList","items":[{"data":{"p":"hunter2"}}]})"},
      {"k", R"({"kind":"Secret","metadata":{"annotations":
               {"kubectl.kubernetes.io/last-applied-configuration":"hunter2"}}})"},
      {"k", R"({"copy":"{\"kind\":\"Secret\",\"data\":{\"p\":\"hunter2\"}}"})"},
      {"k", R"({"kind":"Secret","data":{"p":"hunter2")"},
      {"k", "kind: Secret\nstringData:\n  p: hunter2\n"},
      {"k", stored("v2", "Secret", entry)},
      {"k", stored("v1", "Secret", field(77, "hunter2"))},
      {"k", stored("v1", "SecretList", field(2, entry))},
      {"/registry/secrets/default/db", "hunter2"},
      {"/other/secrets/default/db", R"({"p":"hunter2"})"},
  };
  for (const auto& [key, value] : secrets) {
    EXPECT_THAT(text_of(key, value) + summary_of(key, value, 200), Not(HasSubstr("hunter2")));
    EXPECT_THAT(text_of(key, value, kShowSecrets), HasSubstr("hunter2"));
  }
}

TEST(ReadableSecrets, StayHiddenWhereverTheValueIsCut) {
  const std::string secret = terminal::from_hex(kSecretHex).value();
  for (std::size_t size = 0; size <= secret.size(); ++size) {
    EXPECT_THAT(text_of("k", secret.substr(0, size)), Not(HasSubstr("hunter")));
  }
}

TEST(ReadableSecrets, AReferenceToOneHidesNothing) {
  for (const char* value :
       {R"({"data":{"a":"seen"},"ref":{"kind":"Secret","name":"db"}})",
        "metadata: seen\nref:\n  kind: Secret\n", "kind: SecretStore\ndata: seen\n"}) {
    EXPECT_THAT(text_of("/registry/configmaps/secrets/a", value), HasSubstr("seen"));
  }
}

}  // namespace
}  // namespace paxledger::value_diff
