#include "cmdline/arguments/parser.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cmdline/arguments/completion.hpp"
#include "cmdline/arguments/manual.hpp"

namespace paxledger::arguments {
namespace {

using testing::HasSubstr;

struct Tool {
  Tool() {
    program.option("-o,--output", output, "Format").one_of({"table", "json"});
    Command& run = program.command("run", "Run it");
    run.option("words", words, ".a \\b").may_be_empty();
    run.option("--port", port, "Port").between(1, 9000);
    run.option("--size", size, "Size").in_bytes();
    run.option("--prefix", prefix, "Prefix").may_be_empty();
    run.option("--yes", yes, "Do not ask").excludes({"--no-start"});
    run.option("--no-start", starts, "Only prepare").negated();
    run.option("--save", "File").output().needs("--yes");
    run.flag("--secret", "").hidden();
    program.habits = {{"go", "run --yes"}, {"--format", "--output"}};
  }

  std::string problem_of(const Words& arguments) {
    const auto parsed = parse(program, arguments);
    return parsed ? "" : parsed.error().message;
  }

  Command program{"tool", "A tool"};
  std::string output = "table";
  Words words;
  std::uint16_t port = 80;
  std::uint64_t size = 0;
  std::optional<std::string> prefix;
  bool yes = false;
  bool starts = true;
};

TEST(Parser, FillsVariablesByTheirTypes) {
  Tool tool;
  ASSERT_EQ(
      tool.problem_of({"run", "--port", "010", "--prefix=", "--size=4kb", "--no-start", "-ojson"}),
      "");
  EXPECT_EQ(tool.port, 10);
  EXPECT_EQ(tool.prefix, "");
  EXPECT_EQ(tool.size, 4096U);
  EXPECT_FALSE(tool.starts);
  EXPECT_EQ(tool.output, "json");
}

TEST(Parser, TheLastValueOfAFlagCounts) {
  Tool tool;
  ASSERT_EQ(tool.problem_of({"run", "--yes", "--yes", "--yes=false"}), "");
  EXPECT_FALSE(tool.yes);
}

TEST(Parser, AFlagTakesTheUsualWordsAndAnyNumber) {
  for (const auto& [text, is_set] : {std::pair{"on", true},
                                     {"No", false},
                                     {"0", false},
                                     {"2", true},
                                     {"99999999999999999999", true}}) {
    Tool tool;
    ASSERT_EQ(tool.problem_of({"run", std::string("--yes=") + text}), "");
    EXPECT_EQ(tool.yes, is_set) << text;
  }
}

TEST(Parser, WordsAfterTwoDashesStayAsTheyAre) {
  Tool tool;
  ASSERT_EQ(tool.problem_of({"run", "--", "sh", "-c", "[ -f a,b ]", "[]", "{}", "", "--yes="}), "");
  EXPECT_EQ(tool.words, (Words{"sh", "-c", "[ -f a,b ]", "[]", "{}", "", "--yes="}));
}

TEST(Parser, RefusesWithTheOptionAndTheCause) {
  for (const auto& [line, cause] : std::initializer_list<std::pair<const char*, const char*>>{
           {"run --port 65616", "--port: '65616' is too large"},
           {"run --port 0", "expected 1 to 9000"},
           {"run --port= 1", "--port: must not be empty"},
           {"run --size 99999999999t", "too large"},
           {"run --size 1kk", "expected a size"},
           {"run --yes=abc", "--yes: found 'abc', expected true or false"},
           {"run --no-start=x", "--no-start: found 'x'"},
           {"run --yes --no-start", "excludes"},
           {"run --save x", "requires --yes"},
           {"run --prot=1", "Did you mean '--port'?\nSee 'tool run --help'."},
           {"run a --prefix", "--prefix needs a value after it: --prefix TEXT"},
           {"run --format=json", "Did you mean '--output'?"},
           {"go", "Did you mean 'run --yes'?"},
           {"walk run", "unknown command 'walk'\nSee 'tool --help'."},
           {"-o json json run", "unknown command 'json'"},
           {"rnu", "Did you mean 'run'?"},
           {"walk", "unknown command 'walk'\n"}}) {
    EXPECT_THAT(Tool().problem_of(split(line, ' ')), HasSubstr(cause));
  }
}

TEST(Description, HelpShowsTheDefaultAndNotTheGivenValue) {
  Tool tool;
  EXPECT_THAT(*parse(tool.program, {"run", "--port=1", "-h"})->answer,
              HasSubstr("Port (1 to 9000) [80]"));
}

TEST(Description, AHiddenOptionWorksButIsNeverOffered) {
  Tool tool;
  const Command& run = tool.program.command_named("run");
  EXPECT_EQ(tool.problem_of({"run", "--secret"}), "");
  EXPECT_TRUE(run.has("--secret"));
  for (const std::string& text :
       {*parse(tool.program, {"run", "-h"})->answer, manual_page(run),
        complete(tool.program, {"run", "--"}).lines, tool.problem_of({"run", "--secrte"})}) {
    EXPECT_THAT(text, testing::Not(HasSubstr("secret")));
  }
}

TEST(Description, NoTextBecomesARequestOfRoff) {
  EXPECT_THAT(manual_page(Tool().program.command_named("run")), HasSubstr("\n\\&.a \\eb\n"));
}

TEST(Description, CompletesByThePlaceInTheLine) {
  const Tool tool;
  EXPECT_EQ(complete(tool.program, {"-o", "run", ""}).lines, "run\tRun it\n");
  EXPECT_EQ(complete(tool.program, {"run", "--output=j"}).lines, "--output=json\t\n");
  EXPECT_EQ(complete(tool.program, {"run", "--yes", "--save", ""}).lines, ":files\n");
  EXPECT_EQ(complete(tool.program, {"run", "--", "--y"}).lines, "");
}

}  // namespace
}  // namespace paxledger::arguments
