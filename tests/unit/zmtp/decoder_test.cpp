#include "servers/zeromq/zmtp/decoder.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>

namespace paxledger::zmtp {
namespace {

using namespace std::string_literals;
using ::testing::ElementsAre;

std::string handshake_of(SocketType type) {
  std::string bytes;
  append_greeting(bytes);
  append_ready(bytes, type);
  return bytes;
}

std::string message_of(const std::vector<std::string_view>& frames) {
  std::string bytes;
  append_message(bytes, frames);
  return bytes;
}

std::string command_of(const std::string& body) {
  return "\4"s + static_cast<char>(body.size()) + body;
}

std::string describe(const Decoder& decoder, Event event) {
  constexpr std::array kEvents = {"",       "ready", "message", "too large", "subscribe",
                                  "cancel", "ping",  "pong",    "failed"};
  constexpr std::array kFailures = {"",         " not ZMTP", " old", " mechanism", " socket type",
                                    " refused", " malformed"};
  std::string text = kEvents.at(static_cast<std::size_t>(event));
  text += kFailures.at(static_cast<std::size_t>(decoder.failure()));
  if (event == Event::ready) text.append(" ").append(to_string(decoder.peer().type));
  if (event == Event::message || event == Event::too_large) {
    for (const std::string_view frame : decoder.frames()) text.append(" [").append(frame) += "]";
  }
  if (!decoder.data().empty()) text.append(" ").append(decoder.data());
  return text;
}

// Returns the events, after it has checked that pieces of every size give the same ones.
std::vector<std::string> events_of(std::string_view bytes, const Limits& limits = {}) {
  std::vector<std::string> whole;
  for (std::size_t size = bytes.size(); size > 0; --size) {
    Decoder decoder(limits);
    std::vector<std::string> events;
    for (std::size_t at = 0; at < bytes.size(); at += size) {
      std::string_view piece = bytes.substr(at, size);
      for (Event event = decoder.next(piece); event != Event::none; event = decoder.next(piece)) {
        events.push_back(describe(decoder, event));
      }
    }
    if (size == bytes.size()) whole = events;
    EXPECT_EQ(events, whole) << "in pieces of " << size;
  }
  return whole;
}

TEST(Protocol, WritesTheBytesOfTheSpecification) {
  EXPECT_EQ(handshake_of(SocketType::sub), "\xFF\0\0\0\0\0\0\0\0\x7F\3\1NULL"s +
                                               std::string(48, '\0') +
                                               "\4\x19\5READY\x0BSocket-Type\0\0\0\3SUB"s);
  EXPECT_EQ(message_of({"x", ""}), "\1\1x\0\0"s);
  const std::string body(256, 'x');
  EXPECT_EQ(message_of({body}), "\2\0\0\0\0\0\0\1\0"s + body);
}

TEST(Decoder, GivesEmptyShortAndLongFramesUnchanged) {
  const std::string large(300, 'x');
  EXPECT_THAT(events_of(handshake_of(SocketType::push) + message_of({""}) +
                        message_of({"", "a", "", large}) + message_of({large})),
              ElementsAre("ready PUSH", "message []", "message [] [a] [] [" + large + "]",
                          "message [" + large + "]"));
}

TEST(Decoder, ReadsTheTimeToLiveOfAPingInTenthsOfASecond) {
  const std::string stream = handshake_of(SocketType::pull) + command_of("\4PING\1\2");
  std::string_view bytes = stream;
  Decoder decoder;
  ASSERT_EQ(decoder.next(bytes), Event::ready);
  ASSERT_EQ(decoder.next(bytes), Event::ping);
  EXPECT_EQ(decoder.time_to_live(), std::chrono::milliseconds(25'800));
}

TEST(Decoder, TakesACommandBetweenTheFramesOfAMessage) {
  std::string bytes = handshake_of(SocketType::dealer);
  append_frame(bytes, "a", true);
  append_ping(bytes, "7");
  bytes += command_of("\3NEW");
  append_pong(bytes, "8");
  append_frame(bytes, "b", false);
  EXPECT_THAT(events_of(bytes), ElementsAre("ready DEALER", "ping 7", "pong 8", "message [a] [b]"));
}

TEST(Decoder, ReadsTheSubscriptionsOfBothVersionsOnlyFromSubscribers) {
  std::string bytes;
  append_subscription(bytes, "a", true);
  append_subscription(bytes, "b", false);
  bytes += command_of("\6CANCELa") + message_of({"\0b"s});
  EXPECT_THAT(events_of(handshake_of(SocketType::xsub) + bytes),
              ElementsAre("ready XSUB", "subscribe a", "subscribe b", "cancel a", "cancel b"));
  EXPECT_THAT(events_of(handshake_of(SocketType::pub) + bytes),
              ElementsAre("ready PUB", "message [\1b]", "message [\0b]"s));
}

TEST(Decoder, SkipsAMessageBeyondALimitAndKeepsItsFirstFrames) {
  EXPECT_THAT(events_of(handshake_of(SocketType::req) + message_of({"", "12345", "6"}) +
                            message_of({"", "1234"}) + message_of({"a", "b", "c", "d"}) +
                            message_of({"12345"}) + message_of({"e"}),
                        {.message_bytes = 4, .frames = 3}),
              ElementsAre("ready REQ", "too large []", "message [] [1234]", "too large [a] [b] [c]",
                          "too large", "message [e]"));
}

TEST(Decoder, KeepsNothingOfAnEndlessFrame) {
  Decoder decoder;
  const std::string start = handshake_of(SocketType::push) + "\2" + std::string(8, '\xFF');
  std::string_view bytes = start;
  ASSERT_EQ(decoder.next(bytes), Event::ready);
  EXPECT_FALSE(decoder.is_inside_message());
  ASSERT_EQ(decoder.next(bytes), Event::none);
  const std::string body(100'000, 'x');
  bytes = body;
  EXPECT_EQ(decoder.next(bytes), Event::none);
  EXPECT_TRUE(decoder.is_inside_message());
  EXPECT_EQ(decoder.held_bytes(), 0U);
}

TEST(Decoder, TellsWhetherThePeerHasTheCommandsOfVersion31) {
  for (const char minor : {'\0', '\1'}) {
    std::string handshake = handshake_of(SocketType::pull);
    handshake[11] = minor;
    std::string_view bytes = handshake;
    Decoder decoder;
    ASSERT_EQ(decoder.next(bytes), Event::ready);
    EXPECT_EQ(decoder.peer().has_commands, minor == 1);
  }
}

TEST(Decoder, NamesWhatIsWrongWithAHandshakeAndIgnoresTheRest) {
  const std::string good = handshake_of(SocketType::push);
  const std::string greeting = good.substr(0, kGreetingBytes);
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"GET / HTTP/1.1\r\n", "failed not ZMTP"},
      {"\xFF\0\0\0\0\0\0\0\1\0"s, "failed not ZMTP"},
      {greeting.substr(0, 10) + "\1", "failed old"},
      {std::string(greeting).replace(12, 5, "CURVE"), "failed mechanism CURVE"},
      {greeting + message_of({"early"}), "failed malformed"},
      {greeting + command_of("\5READY"), "failed malformed"},
      {greeting + command_of("\5READY\x0BSocket-Type\0\0\0\5PUB"s), "failed malformed"},
      {greeting + command_of("\5READY\x0Bsocket-type\0\0\0\5RADIO"s), "failed socket type RADIO"},
      {greeting + command_of("\5ERROR\2no"), "failed refused no"},
      {greeting + "\6" + std::string(8, '\1'), "failed malformed"},
  };
  for (const auto& [bytes, failure] : cases) {
    EXPECT_THAT(events_of(bytes + good), ElementsAre(failure));
  }
}

}  // namespace
}  // namespace paxledger::zmtp
