#include "operations/importer/checked_keys.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <fstream>
#include <map>

#include "base/os/input_file.hpp"

namespace paxledger::importer {
namespace {

using testing::HasSubstr;
using Keys = std::map<std::string, std::string>;

struct Imported {
  Keys keys;
  std::string warnings;
  std::string error;
};

Imported import_text(const std::string& ending, const std::string& text,
                     const ImportFormat& format = {}) {
  const std::string path = testing::TempDir() + "/import-" + std::to_string(::getpid()) + ending;
  std::ofstream(path) << text;
  auto file = os::InputFile::open(path);
  std::filesystem::remove(path);
  Imported found;
  ImportFilter filter([](std::string_view) { return Revision(1); }, {});
  const Observer observer{.warn = [&](const std::string& warning) { found.warnings += warning; }};
  const auto read =
      read_checked_keys(*file, {format}, filter, observer, [&](const ImportedKey& each) {
        found.keys[each.key] = each.value;
        return Result<void>();
      });
  if (read) return found;
  found.error = read.error().message;
  EXPECT_EQ(found.keys, Keys()) << "a file with an error gives no key";
  return found;
}

TEST(Properties, AreReadAsJavaReadsThem) {
  const Imported found = import_text(".properties",
                                     "! a comment is not continued \\\n"
                                     "url=jdbc\\:pg\\://db\r\n"
                                     "  colour = #f00 \n"
                                     "a\\ b\\=c:\"q\"\n"
                                     "blank  = =x\n"
                                     "word two words\n"
                                     "long=a \\\n   #b\\\\\n"
                                     "text=\\u00\\\n fc\\uD83D\\uDE00\\t\\q\n"
                                     "alone\n"
                                     "last=x\\");
  EXPECT_EQ(found.keys, (Keys{{"url", "jdbc:pg://db"},
                              {"colour", "#f00 "},
                              {"a b=c", "\"q\""},
                              {"blank", "=x"},
                              {"word", "two words"},
                              {"long", "a #b\\"},
                              {"text", "ü😀\tq"},
                              {"alone", ""},
                              {"last", "x"}}));
}

TEST(Properties, ABrokenEscapeIsRefused) {
  for (const std::string value : {"C:\\users", "\\u12", "\\uD83D"})
    EXPECT_THAT(import_text(".properties", "a=1\nb=" + value).error,
                HasSubstr("line 2: \\u needs"));
}

TEST(Properties, WithoutTheirNameAreNotTakenForAnotherFormat) {
  for (const char* text : {"URL=a\\:b", "a=\\u00fc", "a = #f00", "a=b \\\n c=d", "a: 1\nb=c://d\n"})
    EXPECT_THAT(import_text("", text).error, HasSubstr("properties")) << text;
  EXPECT_EQ(import_text(".env", "a=b\\:c #d").keys, (Keys{{"a", "b\\:c"}}));
}

TEST(Yaml, DocumentsAreJoinedUnlessTheirKeysCollide) {
  EXPECT_EQ(import_text(".yaml", "a: {x: 1}\n---\n---\na: {x: 1, y: 2}").keys,
            (Keys{{"a/x", "1"}, {"a/y", "2"}}));
  EXPECT_THAT(import_text(".yaml", "a: 1\n---\na: 2").error,
              HasSubstr("line 3: a has another value in line 1"));
}

TEST(Yaml, OneDocumentOfSeveralCanBeChosen) {
  const std::string profiles = "---\nport: 1\nhost: a\n---\n# empty\n---\nport: 2\n";
  EXPECT_THAT(import_text(".yml", profiles).error, HasSubstr("the 2 documents with --document N"));
  EXPECT_EQ(import_text(".yml", profiles, {.document = 2}).keys, (Keys{{"port", "2"}}));
  EXPECT_THAT(import_text(".yml", profiles, {.document = 3}).error, HasSubstr("has 2 documents"));
  EXPECT_THAT(import_text(".env", "a=1", {.document = 1}).error, HasSubstr("is for YAML"));
  EXPECT_THAT(import_text(".yml", "a: 1\na: 2\n---\nb: 1").error, testing::EndsWith("one of them"));
}

TEST(Yaml, ScalarsInAListKeepTheirTypes) {
  const Imported found = import_text(".yaml",
                                     "a: [True, {TRUE: FALSE}, 0xff, -.25, +3, 2., 1.10, ~, "
                                     "'True', !!str .5, 1.2.3, 5s, .]\nb: True");
  EXPECT_EQ(found.keys.at("a"),
            R"([true,{"TRUE":false},255,-0.25,3,2.0,1.10,null,"True",".5","1.2.3","5s","."])");
  EXPECT_EQ(found.keys.at("b"), "True");
  EXPECT_EQ(found.warnings, "");
}

TEST(Yaml, AScalarOnWhichReadersDisagreeGetsAWarning) {
  for (const std::string scalar : {"no", "On", "0755", "0o17", "1_000", "-.inf", "-0x1"}) {
    const Imported found = import_text(".yaml", "a: no\nb:\n  - c: " + scalar);
    EXPECT_THAT(found.keys.at("b"), HasSubstr('"' + scalar + '"'));
    EXPECT_THAT(found.warnings, testing::StartsWith("line 3: " + scalar));
  }
  EXPECT_THAT(import_text(".yaml", "- {key: a, value: [off]}").warnings, HasSubstr("off is"));
}

TEST(Yaml, EscapesBecomeWholeCharacters) {
  EXPECT_EQ(import_text(".yaml", R"("a\_": ["à\_\N\xA0"])").keys,
            (Keys{{"a\u00a0", "[\"à\u00a0\xc2\x85\u00a0\"]"}}));
}

TEST(Yaml, ANameWithoutAValueIsNull) {
  EXPECT_EQ(import_text(".yaml", "ééééé:\n? b\nc: {\n d }\ne:").keys,
            (Keys{{"ééééé", "null"}, {"b", "null"}, {"c/d", "null"}, {"e", "null"}}));
}

TEST(Exports, AFilteredOneNeedsItsFormat) {
  const std::string etcd = R"({"key": "YQ==", "mod_revision": 9, "value": "ZGIx"})";
  const std::string consul = R"({"key": "a", "flags": 0, "value": "ZGIx"})";
  const Keys formats{{etcd + "\n" + etcd, "etcd"},
                     {"[" + etcd + "]", "etcd"},
                     {"{\"kvs\": [" + etcd + "]}", "etcd"},
                     {consul, "consul"}};
  for (const auto& [text, format] : formats) {
    EXPECT_THAT(import_text(".json", text).error, HasSubstr("--format " + format));
    EXPECT_EQ(import_text(".json", text, {format}).keys, (Keys{{"a", "db1"}}));
  }
  EXPECT_EQ(import_text(".json", consul, {"jsonl"}).keys, (Keys{{"a", "ZGIx"}}));
}

TEST(Exports, OneValueThatIsNoBase64ShowsThatAllAreDecoded) {
  const std::string unclear = R"({"key": "a", "flags": 0, "value": "ZGIx"})";
  const std::string plain = R"({"key": "b", "flags": 0, "value": "x y"})";
  const Keys both{{"a", "ZGIx"}, {"b", "x y"}};
  EXPECT_EQ(import_text("", unclear + "\n" + plain).keys, both);
  EXPECT_EQ(import_text("", plain + "\n" + unclear).keys, both);
  for (const char* item :
       {R"({"key": "name", "mod_revision": 2, "value": "1"})",
        R"({"key_base64": "bmFtZQ==", "mod_revision": 2, "value_base64": "MQ=="})"})
    EXPECT_EQ(import_text("", item).keys, (Keys{{"name", "1"}})) << item;
}

TEST(Exports, OneThatIsHalfDecodedIsRefused) {
  for (const char* item : {R"({"key": "YQ==", "mod_revision": 2, "value": "x y"})",
                           R"({"key": "a", "mod_revision": 2, "value": "ZGIx"})",
                           R"({"key": "YQ==", "mod_revision": 2})"})
    EXPECT_THAT(import_text("", item).error, HasSubstr("--format etcd")) << item;
}

TEST(Exports, ValuesThatAllLookEncodedGetAWarning) {
  EXPECT_THAT(import_text("", R"({"key": "a", "value": "ZGIx"})").warnings, HasSubstr("base64"));
  EXPECT_EQ(import_text("", R"({"key": "a", "value": "true"})").warnings, "");
  EXPECT_EQ(import_text("", R"({"key": "a", "value": "ZGIx", "revision": 1})").warnings, "");
}

TEST(Exports, OneThatSaysItIsIncompleteIsRefused) {
  const std::string start =
      R"({"header": {"cluster_id": 1}, "kvs": [{"key": "YQ==", "value": "MQ=="}], )";
  EXPECT_THAT(import_text("", start + R"("more": true})", {"etcd"}).error, HasSubstr("incomplete"));
  EXPECT_THAT(import_text("", start + R"("count": "2"})").error, HasSubstr("1 of 2 keys"));
  EXPECT_EQ(import_text("", start + R"("count": 1, "more": false})").keys, (Keys{{"a", "1"}}));
}

TEST(Encodings, AreNamedAndNeverGuessed) {
  const ImportFormat excel{.encoding = "windows-1252"};
  const Keys price{{"a", "5 €"}};
  for (const char* text : {"key;value\r\na;5 \x80", "{\"key\": \"a\", \"value\": \"5 \x80\"}"}) {
    EXPECT_THAT(import_text("", text).error, HasSubstr("--encoding windows-1252"));
    EXPECT_EQ(import_text("", text, excel).keys, price);
  }
  EXPECT_THAT(import_text("", "a=1\nb=\x81", excel).error,
              HasSubstr("line 2: it is binary, or not in"));
  for (const char* name : {"ascii//IGNORE", "unknown"})
    EXPECT_THAT(import_text("", "a=1", {.encoding = name}).error, HasSubstr("iconv -l"));
}

TEST(Encodings, TheNameIsObeyedEvenIfTheFileIsValidUtf8) {
  const Imported found = import_text("", "a=\xd2\xbb", {.encoding = "gbk"});
  EXPECT_EQ(found.keys, (Keys{{"a", "一"}}));
  EXPECT_EQ(found.warnings, "");
  EXPECT_EQ(import_text("", "a=\xc3\xa9", {.encoding = "latin1"}).keys, (Keys{{"a", "Ã©"}}));
}

TEST(Encodings, AByteOrderMarkMustAgreeWithTheName) {
  const std::string utf8 = "\ufeffa=é";
  const std::string utf16(
      "\xff\xfe"
      "a\0=\0\xe9\0",
      8);
  const Keys keys{{"a", "é"}};
  EXPECT_EQ(import_text("", utf8, {.encoding = "utf8"}).keys, keys);
  for (const char* name : {"UTF-16", "utf-16le"})
    EXPECT_EQ(import_text("", utf16, {.encoding = name}).keys, keys) << name;
  for (const char* name : {"windows-1252", "cp932", "gbk", "utf-16be"}) {
    for (const std::string& file : {utf8, utf16}) {
      EXPECT_THAT(import_text("", file, {.encoding = name}).error, HasSubstr("remove --encoding"))
          << name;
    }
  }
}

TEST(Encodings, NoBackslashBecomesAYenSign) {
  // The second byte of the last character is that of a backslash.
  const std::string text = "a=~\\t\x95\x5c";
  EXPECT_EQ(import_text(".properties", text, {.encoding = "cp932"}).keys, (Keys{{"a", "~\t表"}}));
  for (const char* name : {"Shift_JIS", "sjis", "SHIFT_JISX0213"})
    EXPECT_THAT(import_text("", text, {.encoding = name}).error, HasSubstr("need cp932")) << name;
}

}  // namespace
}  // namespace paxledger::importer
