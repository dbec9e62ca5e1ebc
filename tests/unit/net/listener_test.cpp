#include "network/net/sockets/listener.hpp"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <list>

#include "network/net/addresses/address.hpp"
#include "network/net/sockets/intake.hpp"
#include "network/net/sockets/monitor.hpp"
#include "unit/net/greeting.hpp"
#include "unit/net/sockets.hpp"

namespace paxledger::net {
namespace {

constexpr std::size_t kMebibyte = std::size_t{1} << 20;

// With and without keys.
class ListenerTest : public testing::TestWithParam<bool> {
 protected:
  struct Sender {
    Sender(ListenerTest& test, const Listener& to)
        : socket(test.senders_.open(zmq::socket_type::dealer, {}).value()),
          closed(Monitor::open(test.senders_, socket, ZMQ_EVENT_DISCONNECTED).value()) {
      EXPECT_TRUE(!GetParam() || use_keys(socket, draw_key_pair(), test.keys_.public_key).ok());
      socket.set(zmq::sockopt::immediate, false);
      socket.set(zmq::sockopt::routing_id, "the same for all");  // which must not matter
      socket.connect(to.endpoint());
    }
    Sender(const Sender&) = delete;
    Sender& operator=(const Sender&) = delete;
    ~Sender() { Monitor::stop(socket); }

    void say(std::size_t frames, std::size_t frame_bytes) {
      // Without a copy: a reader that starts seconds late would rightly lose its connections.
      static std::string bytes(kMebibyte, 'x');
      ASSERT_LE(frame_bytes, bytes.size());
      for (; frames > 0; --frames) {
        const auto flags = frames > 1 ? zmq::send_flags::sndmore : zmq::send_flags::none;
        ASSERT_TRUE(
            socket.send(zmq::message_t(bytes.data(), frame_bytes, nullptr), flags).has_value());
      }
    }
    bool is_closed_soon() {
      return test::eventually([&] { return closed.next().has_value(); });
    }

    zmq::socket_t socket;
    Monitor closed;
  };

  Listener listen(int first_refused = 10'000) {
    return Listener::open(context_,
                          {.endpoint = "tcp://127.0.0.1:0",
                           .keys = GetParam() ? std::optional(keys_) : std::nullopt,
                           .domain = "test",
                           .bounds = {.messages_received_max = 4, .frame_bytes_max = 2 * kMebibyte},
                           .first_refused = first_refused})
        .value();
  }
  bool hears(Listener& listener) {
    return test::eventually([&] { return listener.read(reader_) == FrameReader::Got::message; });
  }

  Context context_ = Context::create().value();
  Context senders_ = Context::create().value();
  KeyPair keys_ = draw_key_pair();
  FrameReader reader_;
};

TEST_P(ListenerTest, ClosesAConnectionWhoseMessageHasTooManyLargeOrTinyFrames) {
  Listener listener = listen();
  for (const auto& [frames, frame_bytes] : {std::pair{std::size_t{16}, kMebibyte}, {120'000, 1}}) {
    Sender sender(*this, listener);
    sender.say(frames, frame_bytes);
    EXPECT_TRUE(sender.is_closed_soon());
    EXPECT_EQ(listener.read(reader_), FrameReader::Got::nothing);
  }
}

TEST_P(ListenerTest, ClosesNoConnectionWhileSendersAreFasterThanTheReader) {
  Listener listener = listen();
  std::list<Sender> senders;
  constexpr int kPackets = 8;
  while (senders.size() * kPackets * kMebibyte < 3 * Intake::kSharedBytes) {
    senders.emplace_back(*this, listener);
    for (int i = 0; i < kPackets; ++i) senders.back().say(1, kMebibyte);
  }
  for (std::size_t i = 0; i < senders.size() * kPackets; ++i) ASSERT_TRUE(hears(listener)) << i;
  for (int i = 0; i < 3 * kPackets; ++i) {
    senders.front().say(1, kMebibyte);
    ASSERT_TRUE(hears(listener));
  }
  for (Sender& sender : senders) EXPECT_FALSE(sender.closed.next().has_value());
}

TEST_P(ListenerTest, ClosesConnectionsBeyondItsShareOfDescriptors) {
  const Listener full = listen(0);
  Listener other = listen();
  Sender refused(*this, full);
  Sender served(*this, other);
  served.say(1, 1);
  EXPECT_TRUE(refused.is_closed_soon());
  EXPECT_TRUE(hears(other));
}

// In this order, libzmq by itself closes before it names its mechanism.
TEST_P(ListenerTest, NamesItsMechanismBeforeItClosesForAnotherOne) {
  const Listener listener = listen();
  SocketAddress address = *SocketAddress::of(*parse_endpoint(listener.endpoint()));
  const int connection = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  ASSERT_EQ(::connect(connection, address.raw(), address.length), 0);
  const auto say = [&](const std::string& bytes) {
    EXPECT_EQ(::send(connection, bytes.data(), bytes.size(), MSG_NOSIGNAL), std::ssize(bytes));
  };
  const auto hear = [&](std::size_t count) {
    std::string bytes(count, '?');
    EXPECT_EQ(::recv(connection, bytes.data(), count, MSG_WAITALL), std::ssize(bytes));
    return bytes;
  };

  constexpr std::size_t kSignatureBytes = 10;
  constexpr std::size_t kMajorVersionEnd = 11;
  const std::string ours = test::greeting(GetParam() ? "NULL" : "CURVE");
  say(ours.substr(0, kSignatureBytes));
  hear(kMajorVersionEnd);
  say(ours.substr(kSignatureBytes));
  const std::string rest = hear(ours.size() - kMajorVersionEnd);
  EXPECT_NE(rest.find(GetParam() ? "CURVE" : "NULL"), std::string::npos);
  ::close(connection);
}

INSTANTIATE_TEST_SUITE_P(Keys, ListenerTest, testing::Bool());

}  // namespace
}  // namespace paxledger::net
