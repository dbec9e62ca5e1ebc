#include "network/net/status/status_server.hpp"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/time.h>

#include <array>
#include <future>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace paxledger::net {
namespace {

sockaddr_in loopback_at(std::uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

// Binds a free port of loopback, and writes its number.
os::Descriptor bind_free_port(std::uint16_t& port) {
  os::Descriptor socket(::socket(AF_INET, SOCK_STREAM, 0));
  sockaddr_in address = loopback_at(0);
  socklen_t size = sizeof address;
  EXPECT_EQ(::bind(socket.get(), reinterpret_cast<sockaddr*>(&address), size), 0);
  EXPECT_EQ(::getsockname(socket.get(), reinterpret_cast<sockaddr*>(&address), &size), 0);
  port = ntohs(address.sin_port);
  return socket;
}

// A connection to the server. Reading gives up after ten seconds.
class HttpCaller {
 public:
  explicit HttpCaller(std::uint16_t port) : socket_(::socket(AF_INET, SOCK_STREAM, 0)) {
    const sockaddr_in address = loopback_at(port);
    const timeval max_wait{10, 0};
    ::setsockopt(socket_.get(), SOL_SOCKET, SO_RCVTIMEO, &max_wait, sizeof max_wait);
    EXPECT_EQ(::connect(socket_.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address),
              0);
  }

  // False if the server has closed the connection.
  [[nodiscard]] bool say(std::string_view text) const {
    return ::send(socket_.get(), text.data(), text.size(), MSG_NOSIGNAL) ==
           static_cast<ssize_t>(text.size());
  }
  // Everything until the server closes.
  [[nodiscard]] std::string hear() const {
    std::string text;
    std::array<char, 4096> buffer{};
    for (;;) {
      const ssize_t count = ::recv(socket_.get(), buffer.data(), buffer.size(), 0);
      if (count <= 0) return text;
      text.append(buffer.data(), static_cast<std::size_t>(count));
    }
  }
  // The same, but sends a byte ten times a second, so that the server's timeout never comes.
  // Returns nothing if the server keeps the connection for ten seconds.
  [[nodiscard]] std::optional<std::string> hear_while_speaking() const {
    for (int turn = 0; turn < 100; ++turn) {
      pollfd closed{socket_.get(), POLLRDHUP, 0};
      if (::poll(&closed, 1, 100) > 0 || !say("b")) return hear();
    }
    return std::nullopt;
  }

 private:
  os::Descriptor socket_;
};

Result<std::string> render_sample_page(StatusPage page) {
  if (page == StatusPage::readyz) return Error{ErrorCode::io, "no leader is known"};
  if (page == StatusPage::status) return std::string("{}\n");
  return std::string(page == StatusPage::metrics ? "up 1\n" : "ok\n");
}

class StatusServerTest : public testing::Test {
 protected:
  StatusServerTest() { bind_free_port(address_.port); }

  [[nodiscard]] std::string request(const std::string& line,
                                    const std::string& headers = "Host: localhost") const {
    const HttpCaller caller(address_.port);
    EXPECT_TRUE(caller.say(line + " HTTP/1.1\r\n" + headers + "\r\n\r\n"));
    return caller.hear();
  }
  void expect_answer(const std::string& line, int status, const std::string& body) const {
    const std::string text = request(line);
    EXPECT_TRUE(text.starts_with("HTTP/1.1 " + std::to_string(status) + " ")) << line << text;
    const std::size_t head = text.find("\r\n\r\n");
    ASSERT_NE(head, std::string::npos) << line << text;
    EXPECT_EQ(text.substr(head + 4), body) << line;
  }

  Address address_{"127.0.0.1"};
  StatusServer server_{render_sample_page};
};

TEST_F(StatusServerTest, AnswersItsFourPaths) {
  ASSERT_TRUE(server_.open(address_).ok());
  expect_answer("GET /livez", 200, "ok\n");
  expect_answer("HEAD /livez", 200, "");
  expect_answer("GET /readyz", 503, "no leader is known\n");
  expect_answer("GET /status", 200, "{}\n");
  expect_answer("GET /metrics", 200, "up 1\n");
  EXPECT_NE(request("GET /status").find("Content-Type: application/json\r"), std::string::npos);
  EXPECT_NE(request("GET /metrics").find("text/plain; version=0.0.4"), std::string::npos);
  const std::string not_found = "not found; try /livez, /readyz, /status or /metrics\n";
  expect_answer("GET /other", 404, not_found);
  expect_answer("GET /livez%00x", 404, not_found);  // not cut off
  expect_answer("GET /livez%20", 404, not_found);
  expect_answer("POST /livez", 405, "only GET and HEAD are served\n");
  EXPECT_EQ(server_.requests().at("/livez"), 2u);
  EXPECT_EQ(server_.requests().at("other"), 4u);
}

TEST_F(StatusServerTest, AsksForItsToken) {
  ASSERT_TRUE(server_.open(address_, {.token = "secret"}).ok());
  EXPECT_TRUE(request("GET /status").starts_with("HTTP/1.1 401 "));
  const std::string header = "Host: node.example\r\nAuthorization: Bearer ";
  EXPECT_TRUE(request("GET /metrics", header + "secreT").starts_with("HTTP/1.1 401 "));
  EXPECT_TRUE(request("GET /metrics", header + "secret").starts_with("HTTP/1.1 200 "));
  expect_answer("GET /livez", 200, "ok\n");
  expect_answer("GET /readyz", 503, "no leader is known\n");
}

TEST_F(StatusServerTest, WithoutATokenOnlyTheProbesAnswerAForeignHost) {
  const auto guard = LocalGuard::open({.is_all = true}, LocalGuard::Setting::file);
  ASSERT_TRUE(guard.ok());
  ASSERT_TRUE(server_.open(address_, {.guard = *guard}).ok());
  expect_answer("GET /status", 200, "{}\n");
  for (const char* line : {"GET /status", "GET /metrics", "GET /other"}) {
    EXPECT_TRUE(request(line, "Host: node.example").starts_with("HTTP/1.1 403 ")) << line;
  }
  EXPECT_TRUE(request("GET /livez", "Host: node.example").starts_with("HTTP/1.1 200 "));
}

TEST_F(StatusServerTest, ServesASocketThatListensAlready) {
  os::Descriptor listener = bind_free_port(address_.port);
  ASSERT_EQ(::listen(listener.get(), 1), 0);
  ASSERT_TRUE(server_.open(std::move(listener), {.token = "secret"}).ok());
  expect_answer("GET /livez", 200, "ok\n");
  EXPECT_TRUE(request("GET /status").starts_with("HTTP/1.1 401 "));
}

TEST_F(StatusServerTest, NeitherWaitsForABodyNorKeepsTheConnection) {
  ASSERT_TRUE(server_.open(address_).ok());
  const auto answer_to = [&](const std::string& method) {
    const HttpCaller caller(address_.port);
    EXPECT_TRUE(caller.say(method + " /livez HTTP/1.1\r\nHost: localhost\r\n"
                                    "Content-Length: 9999999\r\n\r\n"));
    return caller.hear_while_speaking().value_or("the connection is kept");
  };
  EXPECT_TRUE(answer_to("GET").ends_with("ok\n"));
  const std::string refused = answer_to("POST");
  EXPECT_NE(refused.find("\r\nAllow: GET, HEAD\r\n"), std::string::npos) << refused;
  EXPECT_NE(refused.find("\r\nConnection: close\r\n"), std::string::npos) << refused;
}

TEST_F(StatusServerTest, RefusesAPortThatIsInUseAndNamesIt) {
  ASSERT_TRUE(server_.open(address_).ok());
  StatusServer second(render_sample_page);
  const auto opened = second.open(address_);
  ASSERT_FALSE(opened.ok());
  EXPECT_EQ(opened.error().code, ErrorCode::io);
  EXPECT_NE(opened.error().message.find(address_.text()), std::string::npos);
}

// Otherwise callers that send a byte now and then would keep all places.
TEST_F(StatusServerTest, TheOldestConnectionGivesWayToTheNewest) {
  ASSERT_TRUE(server_.open(address_).ok());
  std::vector<HttpCaller> slow;
  for (unsigned i = 0; i < 2 * StatusServer::kConnectionsMax; ++i) {
    slow.emplace_back(address_.port);
    EXPECT_TRUE(slow.back().say("GET /livez HTTP/1.1\r\nHost: localhost\r\nA: b"));
  }
  EXPECT_EQ(slow.front().hear_while_speaking(), "");
  expect_answer("GET /livez", 200, "ok\n");
  EXPECT_TRUE(slow.back().say("\r\n\r\n"));
  EXPECT_TRUE(slow.back().hear().ends_with("ok\n")) << "the newest outlasts the oldest";
}

TEST_F(StatusServerTest, ClosesWhoeverIsConnected) {
  ASSERT_TRUE(server_.open(address_).ok());
  const HttpCaller silent(address_.port);
  const HttpCaller slow(address_.port);
  EXPECT_TRUE(slow.say("GET /livez HTTP/1.1\r\nA: "));
  expect_answer("GET /livez", 200, "ok\n");
  auto heard = std::async(std::launch::async, [&] { return slow.hear_while_speaking(); });
  server_.close();
  EXPECT_EQ(heard.get(), "");
  EXPECT_EQ(silent.hear(), "");
  EXPECT_TRUE(server_.open(address_).ok()) << "the port is free again";
}

}  // namespace
}  // namespace paxledger::net
