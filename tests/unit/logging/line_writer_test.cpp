#include "base/logging/line_writer.hpp"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <future>
#include <optional>
#include <stdexcept>

#include "base/invariant.hpp"
#include "base/logging/log.hpp"
#include "base/watchdog/watchdog.hpp"

namespace paxledger::logging {
namespace {

using namespace std::chrono_literals;

// Returns both ends of a pipe that takes no further byte.
std::array<int, 2> full_pipe() {
  std::array<int, 2> ends{};
  invariant(::pipe2(ends.data(), O_NONBLOCK) == 0, "a test can make a pipe");
  const std::string page(4096, '.');
  while (::write(ends[1], page.data(), page.size()) > 0) continue;
  for (const int end : ends) ::fcntl(end, F_SETFL, 0);
  return ends;
}

std::string read_to_end(int descriptor) {
  std::string text;
  std::array<char, 4096> buffer{};
  for (;;) {
    const auto count = ::read(descriptor, buffer.data(), buffer.size());
    if (count <= 0) return text;
    text.append(buffer.data(), static_cast<std::size_t>(count));
  }
}

// The parameter has the flags of the descriptor.
class LinesIntoAFullPipe : public testing::TestWithParam<int> {};
INSTANTIATE_TEST_SUITE_P(Flags, LinesIntoAFullPipe, testing::Values(0, O_NONBLOCK));

TEST_P(LinesIntoAFullPipe, AreDroppedAndCountedExceptAFatalOne) {
  const auto [out, in] = full_pipe();
  ::fcntl(in, F_SETFL, GetParam());
  std::uint64_t gap = 0;
  std::optional<LineWriter> writer(std::in_place, in, [&](std::uint64_t count) { gap += count; });
  constexpr std::size_t kFittingLines = LineWriter::kQueuedBytesMax / 1024;
  for (std::size_t i = 0; i < kFittingLines + 7; ++i) writer->write(std::string(1023, 'x') + "\n");
  writer->write("fatal\n", LineWriter::Kind::fatal);
  EXPECT_EQ(writer->dropped(), 7U);
  EXPECT_FALSE(writer->flush(10ms));
  while (watchdog::state_of("stderr").wait < 10ms) std::this_thread::sleep_for(1ms);

  auto reading = std::async(std::launch::async, read_to_end, out);
  EXPECT_TRUE(writer->flush(60s));
  writer.reset();
  ::close(in);
  const std::string text = reading.get();
  ::close(out);
  EXPECT_EQ(std::ranges::count(text, '\n'), kFittingLines + 1);
  EXPECT_THAT(text, testing::EndsWith("x\nfatal\n"));
  EXPECT_EQ(gap, 7U);
}

TEST(LineWriter, AClosedPipeCostsTheLinesAndNotTheProcess) {
  const auto [out, in] = full_pipe();
  ::close(out);
  {
    LineWriter writer(in, [](std::uint64_t /*count*/) { ADD_FAILURE() << "nothing got through"; });
    writer.write("one\n");
    writer.write("two\n");
    EXPECT_TRUE(writer.flush(60s));
    EXPECT_EQ(writer.dropped(), 2U);
  }
  ::close(in);
}

void log_a_line() {
  start("test", "%v", "info");
  info("before");
}

TEST(LogDeathTest, TheLastLinesGetOutHoweverTheProcessEnds) {
  EXPECT_EXIT((log_a_line(), std::exit(3)), testing::ExitedWithCode(3), "before\n");
  EXPECT_DEATH((log_a_line(), invariant(false, "it holds")),
               "before\npaxledger: invariant broken at .*: it holds\n");
  const auto throws = [] { throw std::runtime_error("no room"); };
  EXPECT_DEATH((log_a_line(), std::thread(throws).join()), "before\npaxledger: .*: no room\n");
}

TEST(LogDeathTest, ABrokenInvariantEndsTheProcessAlthoughStandardErrorHangs) {
  const auto hang_and_break = [] {
    ::dup2(full_pipe()[1], STDERR_FILENO);
    log_a_line();
    invariant(false, "it holds");
  };
  EXPECT_EXIT(hang_and_break(), testing::KilledBySignal(SIGABRT), "");
}

}  // namespace
}  // namespace paxledger::logging
