#include "servers/node/http/http_server.hpp"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <future>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace paxledger::node {
namespace {

sockaddr_in loopback(std::uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

// A loopback port that was free a moment ago.
std::uint16_t free_port() {
  const int socket = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address = loopback(0);
  socklen_t size = sizeof address;
  EXPECT_EQ(::bind(socket, reinterpret_cast<sockaddr*>(&address), size), 0);
  EXPECT_EQ(::getsockname(socket, reinterpret_cast<sockaddr*>(&address), &size), 0);
  ::close(socket);
  return ntohs(address.sin_port);
}

// A connection to the server. Reading gives up after ten seconds.
class Caller {
 public:
  explicit Caller(std::uint16_t port) : socket_(::socket(AF_INET, SOCK_STREAM, 0)) {
    const sockaddr_in address = loopback(port);
    const timeval max_wait{10, 0};
    ::setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &max_wait, sizeof max_wait);
    EXPECT_EQ(::connect(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof address), 0);
  }
  Caller(Caller&& other) noexcept : socket_(std::exchange(other.socket_, -1)) {}
  Caller& operator=(Caller&&) = delete;
  Caller(const Caller&) = delete;
  Caller& operator=(const Caller&) = delete;
  ~Caller() {
    if (socket_ >= 0) ::close(socket_);
  }

  // False if the server has closed the connection.
  [[nodiscard]] bool say(std::string_view text) const {
    return ::send(socket_, text.data(), text.size(), MSG_NOSIGNAL) ==
           static_cast<ssize_t>(text.size());
  }
  // Everything until the server closes.
  [[nodiscard]] std::string hear() const {
    std::string text;
    char buffer[4096];
    for (;;) {
      const ssize_t count = ::recv(socket_, buffer, sizeof buffer, 0);
      if (count <= 0) return text;
      text.append(buffer, static_cast<std::size_t>(count));
    }
  }
  // The same, but sends a byte ten times a second, so that the server's timeout never comes.
  // Returns nothing if the server keeps the connection for ten seconds.
  [[nodiscard]] std::optional<std::string> hear_while_speaking() const {
    for (int turn = 0; turn < 100; ++turn) {
      pollfd closed{socket_, POLLRDHUP, 0};
      if (::poll(&closed, 1, 100) > 0 || !say("b")) return hear();
    }
    return std::nullopt;
  }

 private:
  int socket_;
};

class HttpServerTest : public testing::Test {
 protected:
  HttpServerTest() { report_->status.leader = NodeId(1); }

  std::string request(const std::string& line) const {
    const Caller caller(address_.port);
    EXPECT_TRUE(caller.say(line + " HTTP/1.1\r\nHost: localhost\r\n\r\n"));
    return caller.hear();
  }
  void expect_answer(const std::string& line, int status, const std::string& body) const {
    const std::string text = request(line);
    EXPECT_TRUE(text.starts_with("HTTP/1.1 " + std::to_string(status) + " ")) << line << text;
    const std::size_t head = text.find("\r\n\r\n");
    ASSERT_NE(head, std::string::npos) << line << text;
    EXPECT_EQ(text.substr(head + 4), body) << line;
  }

  const net::Address address_{"127.0.0.1", free_port()};
  std::optional<Report> report_ = Report{};
  HttpServer server_{[this] { return report_; }};
};

TEST_F(HttpServerTest, AnswersItsFourPaths) {
  ASSERT_TRUE(server_.open(address_).ok());
  expect_answer("GET /livez", 200, "ok\n");
  expect_answer("HEAD /livez", 200, "");
  expect_answer("GET /readyz", 200, "ok\n");
  expect_answer("GET /status", 200, status_json(*report_) + "\n");
  expect_answer("GET /metrics", 200, metrics_text(*report_));
  expect_answer("GET /other", 404, "not found; try /livez, /readyz, /status or /metrics\n");
  const std::string not_found = "not found; try /livez, /readyz, /status or /metrics\n";
  expect_answer("GET /livez%00x", 404, not_found);  // not cut off
  expect_answer("GET /livez%20", 404, not_found);
  expect_answer("POST /livez", 405, "only GET and HEAD are served\n");
  EXPECT_EQ(server_.requests().at("/livez"), 2u);
  EXPECT_EQ(server_.requests().at("other"), 4u);
}

TEST_F(HttpServerTest, AsksForItsToken) {
  ASSERT_TRUE(server_.open(address_, "secret").ok());
  EXPECT_TRUE(request("GET /status").starts_with("HTTP/1.1 401 "));
  EXPECT_TRUE(request("GET /metrics HTTP/1.1\r\nAuthorization: Bearer secreT\r\nX:")
                  .starts_with("HTTP/1.1 401 "));
  EXPECT_TRUE(request("GET /metrics HTTP/1.1\r\nAuthorization: Bearer secret\r\nX:")
                  .starts_with("HTTP/1.1 200 "));
  expect_answer("GET /livez", 200, "ok\n");
  expect_answer("GET /readyz", 200, "ok\n");
}

TEST_F(HttpServerTest, NeitherWaitsForABodyNorKeepsTheConnection) {
  ASSERT_TRUE(server_.open(address_).ok());
  const auto answer_to = [&](const std::string& method) {
    const Caller caller(address_.port);
    EXPECT_TRUE(caller.say(method + " /livez HTTP/1.1\r\nHost: localhost\r\n"
                                    "Content-Length: 9999999\r\n\r\n"));
    return caller.hear_while_speaking().value_or("the connection is kept");
  };
  EXPECT_TRUE(answer_to("GET").ends_with("ok\n"));
  const std::string refused = answer_to("POST");
  EXPECT_NE(refused.find("\r\nAllow: GET, HEAD\r\n"), std::string::npos) << refused;
  EXPECT_NE(refused.find("\r\nConnection: close\r\n"), std::string::npos) << refused;
}

TEST_F(HttpServerTest, LivezFailsWhenTheEventLoopDoesNotAnswer) {
  report_.reset();
  ASSERT_TRUE(server_.open(address_).ok());
  expect_answer("GET /livez", 503, "the event loop does not respond\n");
}

TEST_F(HttpServerTest, RefusesAPortThatIsInUseAndNamesIt) {
  ASSERT_TRUE(server_.open(address_).ok());
  HttpServer second([] { return std::optional<Report>(); });
  const auto opened = second.open(address_);
  ASSERT_FALSE(opened.ok());
  EXPECT_EQ(opened.error().code, ErrorCode::io);
  EXPECT_NE(opened.error().message.find(address_.text()), std::string::npos);
}

// Or else who speaks a little now and then would keep all places, as it is never silent for long.
TEST_F(HttpServerTest, TheOldestConnectionGivesWayToTheNewest) {
  ASSERT_TRUE(server_.open(address_).ok());
  std::vector<Caller> slow;
  for (unsigned i = 0; i < 2 * HttpServer::kConnectionsMax; ++i) {
    slow.emplace_back(address_.port);
    EXPECT_TRUE(slow.back().say("GET /livez HTTP/1.1\r\nHost: localhost\r\nA: b"));
  }
  EXPECT_EQ(slow.front().hear_while_speaking(), "");
  expect_answer("GET /livez", 200, "ok\n");
  EXPECT_TRUE(slow.back().say("\r\n\r\n"));
  EXPECT_TRUE(slow.back().hear().ends_with("ok\n")) << "the newest outlasts the oldest";
}

TEST_F(HttpServerTest, ClosesWhoeverIsConnected) {
  ASSERT_TRUE(server_.open(address_).ok());
  const Caller silent(address_.port);
  const Caller slow(address_.port);
  EXPECT_TRUE(slow.say("GET /livez HTTP/1.1\r\nA: "));
  expect_answer("GET /livez", 200, "ok\n");
  auto heard = std::async(std::launch::async, [&] { return slow.hear_while_speaking(); });
  server_.close();
  EXPECT_EQ(heard.get(), "");
  EXPECT_EQ(silent.hear(), "");
  EXPECT_TRUE(server_.open(address_).ok()) << "the port is free again";
}

// Otherwise each request would wait until the event loop has not answered all before it.
TEST_F(HttpServerTest, AsksAnEventLoopThatDoesNotAnswerOnceForAllWhoWait) {
  std::promise<void> never;
  std::atomic<int> asked = 0;
  HttpServer server([&, answer = never.get_future().share()]() -> std::optional<Report> {
    ++asked;
    answer.wait_for(std::chrono::milliseconds(500));
    return std::nullopt;
  });
  ASSERT_TRUE(server.open(address_).ok());
  std::vector<Caller> callers;
  for (int i = 0; i < 40; ++i) {
    callers.emplace_back(address_.port);
    EXPECT_TRUE(callers.back().say("GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n"));
  }
  for (const Caller& each : callers) EXPECT_TRUE(each.hear().starts_with("HTTP/1.1 503 "));
  EXPECT_LT(asked, 10);
}

}  // namespace
}  // namespace paxledger::node
