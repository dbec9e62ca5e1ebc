#include "network/net/polling/loop.hpp"

#include <gtest/gtest.h>

#include <string>
#include <thread>

namespace paxledger::net {
namespace {

using namespace std::chrono_literals;

TEST(Loop, FlushesAfterAllOtherWorkOfATurn) {
  Loop loop;
  std::string order;
  loop.at_flush([&] { order += 'f'; });
  loop.post([&] {
    order += 'p';
    loop.defer([&] { loop.defer([&] { order += 'd'; }); });
  });
  loop.turn(0s);
  EXPECT_EQ(order, "pdf");
}

TEST(Loop, RunsTimersInOrderUnlessTheyAreDropped) {
  Loop loop;
  std::string order;
  Timer first = loop.after(1ms, [&] {
    order += '1';
    first = loop.after(2ms, [&] { loop.stop(); });
  });
  const Timer second = loop.after(2ms, [&] { order += '2'; });
  (void)loop.after(0ms, [&] { order += 'x'; });
  loop.run();
  EXPECT_EQ(order, "12");
  EXPECT_FALSE(second.is_pending());
}

TEST(Loop, LosesNoWakeUpOfAnotherThread) {
  Loop loop;
  std::atomic<int> count = 0;
  std::thread other([&] {
    for (int i = 0; i < 300; ++i) {
      loop.post([&] {
        ++count;
        count.notify_one();
      });
      count.wait(i);
    }
    loop.stop();
  });
  loop.run();
  other.join();
  EXPECT_EQ(count, 300);
}

}  // namespace
}  // namespace paxledger::net
