#include "tools/cli/application.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <future>
#include <iostream>
#include <string>
#include <utility>
#include <vector>

#include "client/transport/client.hpp"
#include "tools/cli/terminal.hpp"
#include "unit/client/fake_node.hpp"

namespace paxledger::cli {
namespace {

struct Answer {
  int code = 0;
  std::string out;
  std::string err;
};

Answer say(std::vector<std::string> arguments) {
  testing::internal::CaptureStdout();
  testing::internal::CaptureStderr();
  Answer answer;
  answer.code = run(std::move(arguments));
  answer.out = testing::internal::GetCapturedStdout();
  answer.err = testing::internal::GetCapturedStderr();
  return answer;
}

TEST(CommandLine, RefusesAWrongCommandLine) {
  for (const std::vector<std::string>& arguments : std::vector<std::vector<std::string>>{
           {},
           {"nonsense"},
           {"put", "key"},
           {"put", "key", "value", "more"},
           {"get", "key", "--consistency", "eventual"},
           {"scan", "--consistency", "ledger"},
           {"put", "key", "value", "--if-revision", "x"},
           {"status", "-o", "yaml"},
           {"log", "--from", "0"},
           {"verify", "--data-dir", "a", "--history", "b"},
           {"fault"},
           {"fault", "cut", "1"},
           {"fault", "drop", "1", "2", "2"},
           {"get", "key", "--timeout", "5M"},
           {"down", "--endpoint", "127.0.0.1:1"},
           {"bench", "--workload", "delete"},
           {"bench", "--outstanding", "0"},
           {"bench", "--rate", "100", "--outstanding", "4"},
       }) {
    const Answer answer = say(arguments);
    EXPECT_EQ(answer.code, 2) << testing::PrintToString(arguments);
    EXPECT_FALSE(answer.err.empty()) << testing::PrintToString(arguments);
  }
}

TEST(CommandLine, RefusesNodesThatTheConfigurationDoesNotHave) {
  const std::string file = testing::TempDir() + "/paxledger-" + std::to_string(getpid()) + ".yaml";
  std::ofstream(file) << "cluster: test\ndata_dir: data\nfault_injection: true\nnodes:\n"
                         "  - {id: 1, peer: 'tcp://127.0.0.1:6201', client: "
                         "'tcp://127.0.0.1:6101', http: '127.0.0.1:6301'}\n"
                         "  - {id: 2, peer: 'tcp://127.0.0.1:6202', client: "
                         "'tcp://127.0.0.1:6102', http: '127.0.0.1:6302'}\n";
  for (std::vector<std::string> arguments : std::vector<std::vector<std::string>>{
           {"fault", "kill", "9"},
           {"fault", "cut", "1", "9"},
           {"fault", "cut", "9", "1"},
           {"get", "k", "--node", "9"},
           {"queue", "--node", "9"},
           {"log", "--node", "9"},
       }) {
    arguments.insert(arguments.end(), {"-f", file});
    const Answer answer = say(arguments);
    EXPECT_EQ(answer.code, 2) << testing::PrintToString(arguments);
    EXPECT_NE(answer.err.find("unknown node 9"), std::string::npos) << answer.err;
  }
  std::filesystem::remove(file);
}

TEST(CommandLine, TakesOptionsBeforeAndAfterTheCommand) {
  const std::vector<std::string> to = {"--endpoint", "127.0.0.1:1", "--timeout", "50ms", "-ojson"};
  std::vector<std::string> before = to;
  before.insert(before.end(), {"put", "k", "v"});
  std::vector<std::string> after = {"put"};
  after.insert(after.end(), to.begin(), to.end());
  after.insert(after.end(), {"--", "-k", "-v"});
  for (const auto& arguments : {before, after}) {
    const Answer answer = say(arguments);
    EXPECT_EQ(answer.code, 4);
    EXPECT_EQ(parse(answer.out)["error"], "no quorum") << answer.out << answer.err;
  }
}

// Runs a command whose standard output is `descriptor`, which it closes.
Answer say_to(int descriptor, std::vector<std::string> arguments) {
  testing::internal::CaptureStderr();
  (void)std::fflush(stdout);
  const int kept = dup(STDOUT_FILENO);
  EXPECT_EQ(dup2(descriptor, STDOUT_FILENO), STDOUT_FILENO);
  close(descriptor);
  Answer answer;
  answer.code = run(std::move(arguments));
  EXPECT_EQ(dup2(kept, STDOUT_FILENO), STDOUT_FILENO);
  close(kept);
  std::cout.clear();
  std::clearerr(stdout);
  answer.err = testing::internal::GetCapturedStderr();
  return answer;
}

TEST(CommandLine, AResultThatCannotBeWrittenIsAnError) {
  EXPECT_EQ(say_to(open("/dev/full", O_WRONLY | O_CLOEXEC), {"--version"}).code, 8);
  EXPECT_EQ(say_to(open("/dev/full", O_WRONLY | O_CLOEXEC), {"--help"}).code, 8);
  auto* const before = std::signal(SIGPIPE, SIG_IGN);  // as main() does
  std::array<int, 2> ends{};
  ASSERT_EQ(pipe2(ends.data(), O_CLOEXEC), 0);
  close(ends[0]);
  EXPECT_EQ(say_to(ends[1], {"--version"}).code, 8);
  (void)std::signal(SIGPIPE, before);
}

TEST(CommandLine, ATimeoutSaysWhetherTheOutcomeIsUnknown) {
  CommonOptions options;
  options.output = "json";
  for (const bool unknown : {false, true}) {
    testing::internal::CaptureStdout();
    EXPECT_EQ(report(options, {ErrorCode::timeout, "no answer"}, unknown), ExitCode::timeout);
    const Json json = parse(testing::internal::GetCapturedStdout());
    EXPECT_EQ(json["error"], unknown ? "timeout, outcome unknown" : "timeout");
    EXPECT_EQ(json["outcome_unknown"], unknown);
  }
}

TEST(CommandLine, LetsNoEscapeOfAnArgumentThroughToTheTerminal) {
  for (const std::vector<std::string>& arguments :
       std::vector<std::vector<std::string>>{{"\x1b[31m"},
                                             {"get", "k", "--consistency", "\x1b[31m"},
                                             {"get", "k", "--node", "\x1b[31m"},
                                             {"get", "k", "\x1b[31m"},
                                             {"get", "k", "-f", "\x1b[31m"}}) {
    const Answer answer = say(arguments);
    EXPECT_EQ(answer.code, 2);
    EXPECT_EQ(answer.err.find('\x1b'), std::string::npos);
    EXPECT_NE(answer.err.find("\\x1b[31m"), std::string::npos) << answer.err;
  }
}

TEST(CommandLine, RefusesKeysAndValuesBeyondTheirLimits) {
  const std::string endpoint = "tcp://127.0.0.1:1";
  EXPECT_EQ(say({"put", "", "v", "--endpoint", endpoint}).code, 6);
  EXPECT_EQ(say({"put", std::string(4097, 'k'), "v", "--endpoint", endpoint}).code, 6);
  EXPECT_EQ(say({"put", "k", std::string((2 << 20) + 1, 'v'), "--endpoint", endpoint}).code, 6);
}

// Takes connections, as the system does for a process that is paused, and never says a word.
class SilentNode {
 public:
  SilentNode() : socket_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    auto* const raw = reinterpret_cast<sockaddr*>(&address);
    socklen_t size = sizeof address;
    EXPECT_EQ(bind(socket_, raw, size), 0);
    EXPECT_EQ(listen(socket_, 8), 0);
    EXPECT_EQ(getsockname(socket_, raw, &size), 0);
    endpoint_ = "tcp://127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  }
  ~SilentNode() { close(socket_); }
  SilentNode(const SilentNode&) = delete;
  SilentNode& operator=(const SilentNode&) = delete;
  [[nodiscard]] const std::string& endpoint() const { return endpoint_; }

 private:
  int socket_;
  std::string endpoint_;
};

TEST(CommandLine, WaitsForSilentNodesNoLongerThanItsTimeout) {
  const SilentNode silent;
  const SilentNode witness_node;
  for (const auto& [command, code] :
       std::vector<std::pair<std::string, int>>{{"status", 4}, {"queue", 8}}) {
    // This has the default deadline, so it ends before a command that ignores its timeout.
    client::Options options;
    options.endpoints = {witness_node.endpoint()};
    const auto witness = client::Client::connect(std::move(options));
    ASSERT_TRUE(witness.ok());
    const auto earlier = (*witness)->get("k");
    const Answer answer = say({command, "--timeout", "200ms", "--endpoint",
                               silent.endpoint() + ",tcp://127.0.0.1:1," + silent.endpoint()});
    EXPECT_EQ(answer.code, code) << command;
    const std::string all = answer.out + answer.err;
    EXPECT_NE(all.find("does not answer"), std::string::npos) << all;
    EXPECT_NE(all.find("cannot connect"), std::string::npos) << all;
    EXPECT_EQ(earlier.wait_for(std::chrono::seconds(0)), std::future_status::timeout) << command;
  }
}

}  // namespace
}  // namespace paxledger::cli
