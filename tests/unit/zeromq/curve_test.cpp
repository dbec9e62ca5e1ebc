// The handshake and the boxes of CURVE, between two sessions. The end-to-end tests use libzmq.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>

#include "base/os/descriptor.hpp"
#include "servers/zeromq/sockets/session.hpp"

namespace paxledger::curve {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

// One end of a connection. Its output goes through a socket, which the test reads.
class CurveEnd {
 public:
  explicit CurveEnd(const Keys& keys)
      : session({}, std::make_unique<Handshake>(std::make_shared<Keys>(keys), Secrets::draw()),
                output) {
    std::array<int, 2> ends{};
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()), 0);
    socket = os::Descriptor(ends[0]);
    far_socket_ = os::Descriptor(ends[1]);

    // Both ends would wait for the other's greeting.
    std::string greeting;
    zmtp::append_greeting(greeting, zmtp::Mechanism::curve);
    receive(greeting);
    output.tail().erase(0, zmtp::kGreetingBytes);
  }

  std::string take_output() {
    std::string bytes;
    std::array<char, 4096> buffer{};
    for (;;) {
      EXPECT_TRUE(output.write_to(socket.get()));
      const ssize_t count = ::read(far_socket_.get(), buffer.data(), buffer.size());
      if (count <= 0) return bytes;
      bytes.append(buffer.data(), static_cast<std::size_t>(count));
    }
  }

  std::string sealed_frame(std::string_view body) {
    zmtp::append_frame(output.tail(), body, false);
    return take_output();
  }

  void receive(std::string bytes, std::size_t piece_bytes = SIZE_MAX) {
    for (std::span<char> rest(bytes); !rest.empty() && !has_failed;) {
      std::span<char> piece = rest.first(std::min(piece_bytes, rest.size()));
      rest = rest.subspan(piece.size());
      while (handle(session.next(piece))) {
      }
    }
  }

  zeromq::Output output;
  zeromq::Session session;
  os::Descriptor socket;
  std::vector<std::string> heard;  // each frame, and "ping"
  bool is_ready = false;
  bool has_failed = false;

 private:
  bool handle(zmtp::Event event) {
    if (event == zmtp::Event::ready) session.accept();
    is_ready = is_ready || event == zmtp::Event::ready;
    has_failed = event == zmtp::Event::failed;
    if (event == zmtp::Event::ping) heard.emplace_back("ping");
    if (event == zmtp::Event::message) {
      heard.insert(heard.end(), session.decoder().frames().begin(),
                   session.decoder().frames().end());
    }
    return event != zmtp::Event::none && !has_failed;
  }

  os::Descriptor far_socket_;
};

class Curve : public ::testing::Test {
 protected:
  // Returns all that the client has sent.
  static std::string shake_hands(CurveEnd& client, CurveEnd& server) {
    std::string sent;
    for (int round = 0; round < 2; ++round) {
      const std::string bytes = client.take_output();
      sent += bytes;
      server.receive(bytes);
      client.receive(server.take_output());
    }
    return sent;
  }

  const KeyPair front_ = KeyPair::of(Key::draw());
  const KeyPair program_ = KeyPair::of(Key::draw());
  const KeyPair stranger_ = KeyPair::of(Key::draw());
  Keys server_keys_{.own = front_, .peers = {program_.public_key}};
  Keys client_keys_{
      .own = program_, .peers = {front_.public_key}, .server_type = zmtp::SocketType::pull};
};

TEST_F(Curve, CarriesFramesInPiecesOfAnySize) {
  const std::vector<std::string> frames = {"", "a", std::string(222, 'b'), std::string(223, 'c'),
                                           std::string(1500, 'd')};
  std::string plain;
  zmtp::append_ping(plain, "");
  zmtp::append_message(plain, std::vector<std::string_view>(frames.begin(), frames.end()));
  std::vector<std::string> expected = frames;
  expected.insert(expected.begin(), "ping");

  CurveEnd client(client_keys_);
  CurveEnd server(server_keys_);
  shake_hands(client, server);
  for (std::size_t size = 1; size <= plain.size(); size += 1 + size / 50) {
    for (const auto& [from, to] : {std::pair{&client, &server}, std::pair{&server, &client}}) {
      for (std::size_t at = 0; at < plain.size(); at += size) {
        from->output.append_part(plain, at, std::min(size, plain.size() - at));
      }
      const std::string wire = from->take_output();
      EXPECT_THAT(wire, Not(HasSubstr("dddddddd")));
      to->receive(wire, size);
      ASSERT_EQ(std::exchange(to->heard, {}), expected) << "in pieces of " << size;
    }
  }
}

TEST_F(Curve, EncryptsOnlyWhatTheSocketTakes) {
  CurveEnd client(client_keys_);
  CurveEnd server(server_keys_);
  shake_hands(client, server);
  const std::string body(1'500'000, 'x');
  const auto page = std::make_shared<std::string>();
  zmtp::append_frame(*page, body, false);

  server.output.append(SharedBytes(page, *page));
  ASSERT_TRUE(server.output.write_to(server.socket.get()));
  EXPECT_EQ(page.use_count(), 2);
  client.receive(server.take_output());
  EXPECT_EQ(page.use_count(), 1);
  EXPECT_TRUE(client.heard == std::vector{body});
}

TEST_F(Curve, NeverReportsAChangedFrame) {
  constexpr std::size_t kFrameBytes = 2 + 33 + 5;
  // The flags of the outer header mean nothing.
  for (std::size_t at = 1; at < kFrameBytes; ++at) {
    CurveEnd client(client_keys_);
    CurveEnd server(server_keys_);
    shake_hands(client, server);
    std::string wire = client.sealed_frame("first");
    ASSERT_EQ(wire.size(), kFrameBytes);
    wire[at] ^= 1;
    server.receive(wire + client.sealed_frame("second"), 1 + at % 7);
    EXPECT_THAT(server.heard, IsEmpty()) << at;
    EXPECT_EQ(server.session.refusal().reason, zeromq::PeerRefusal::wrong_key) << at;
  }
}

TEST_F(Curve, RefusesARepeatedDroppedOrReflectedFrame) {
  for (const std::string_view fault : {"repeated", "dropped", "reflected"}) {
    CurveEnd client(client_keys_);
    CurveEnd server(server_keys_);
    shake_hands(client, server);
    const std::string first = client.sealed_frame("first");
    server.receive(first);
    client.sealed_frame("second");
    server.sealed_frame("nonce 2");
    server.sealed_frame("nonce 3");
    if (fault == "repeated") server.receive(first);
    if (fault == "dropped") server.receive(client.sealed_frame("third"));
    if (fault == "reflected") server.receive(server.sealed_frame("nonce 4, as the second has"));
    EXPECT_THAT(server.heard, ElementsAre("first")) << fault;
    EXPECT_TRUE(server.has_failed) << fault;
  }
}

TEST_F(Curve, RefusesARecordedHandshake) {
  CurveEnd client(client_keys_);
  CurveEnd server(server_keys_);
  CurveEnd later(server_keys_);
  later.receive(shake_hands(client, server));
  EXPECT_TRUE(server.is_ready);
  EXPECT_FALSE(later.is_ready);
  EXPECT_THAT(later.session.refusal().why, HasSubstr("cookie"));
}

TEST_F(Curve, RefusesAnAdmittedKeyWithoutItsSecret) {
  client_keys_.own.secret_key = stranger_.secret_key;
  CurveEnd client(client_keys_);
  CurveEnd server(server_keys_);
  shake_hands(client, server);
  EXPECT_FALSE(server.is_ready);
  EXPECT_THAT(server.session.refusal().why, HasSubstr("does not have its secret key"));
}

TEST_F(Curve, TellsWhetherNewKeysAdmitThePeer) {
  CurveEnd client(client_keys_);
  CurveEnd server(server_keys_);
  const Keys more{.own = stranger_, .peers = {stranger_.public_key, program_.public_key}};
  const Keys others{.own = front_, .peers = {stranger_.public_key}};
  const Keys any{.own = front_};
  EXPECT_TRUE(server.session.is_admitted_by(&server_keys_));
  EXPECT_FALSE(server.session.is_admitted_by(&others));

  shake_hands(client, server);
  EXPECT_TRUE(server.session.is_admitted_by(&more));
  EXPECT_TRUE(server.session.is_admitted_by(&any));
  EXPECT_FALSE(server.session.is_admitted_by(&others));
  EXPECT_FALSE(server.session.is_admitted_by(nullptr));
  EXPECT_TRUE(client.session.is_admitted_by(&client_keys_));
  EXPECT_FALSE(client.session.is_admitted_by(&any));
}

}  // namespace
}  // namespace paxledger::curve
