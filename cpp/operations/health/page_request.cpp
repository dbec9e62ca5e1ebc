#include "operations/health/page_request.hpp"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>

#include "base/bytes.hpp"
#include "base/text.hpp"
#include "base/try.hpp"

namespace paxledger::health {
namespace {

constexpr std::size_t kFrontAnswerBytesMax = std::size_t{16} << 20;
constexpr std::size_t kRefusalBytesShown = 256;

}  // namespace

PageRequest::PageRequest(int family)
    : socket_(::socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)) {}

Result<std::string> PageRequest::get(std::string_view path, const std::string& token) {
  const std::string request = "GET " + std::string(path) + " HTTP/1.0\r\n" +
                              (token.empty() ? "" : "Authorization: Bearer " + token + "\r\n") +
                              "\r\n";
  if (!await(POLLOUT)) return Error{ErrorCode::io, "no connection"};
  if (::send(socket_.get(), request.data(), request.size(), MSG_NOSIGNAL) < 0) return failure();
  ASSIGN_OR_RETURN(answer, read_to_end());
  const std::string_view first_line = std::string_view(answer).substr(0, answer.find('\r'));
  const auto has_status = [&](std::string_view code) {
    return first_line.find(code) != std::string_view::npos;
  };
  if (const std::size_t end_of_head = answer.find("\r\n\r\n"); end_of_head != std::string::npos) {
    std::string body = answer.substr(end_of_head + 4);
    if (has_status(" 200 ")) return body;
    if (has_status(" 403 "))
      return Error{ErrorCode::io, printable(trimmed(body), kRefusalBytesShown)};
  }
  if (has_status(" 401 ")) {
    return Error{ErrorCode::io, "it needs its token; name that with --zeromq-token-file"};
  }
  return Error{ErrorCode::io, "it answers \"" + printable(first_line) + "\""};
}

Error PageRequest::failure() {
  return {ErrorCode::io, std::strerror(errno)};
}

Result<std::string> PageRequest::read_to_end() {
  std::string answer;
  std::array<char, 16384> buffer{};
  while (answer.size() < kFrontAnswerBytesMax) {
    if (!await(POLLIN)) return Error{ErrorCode::timeout, "no answer"};
    const ssize_t size = ::read(socket_.get(), buffer.data(), buffer.size());
    if (size < 0) return failure();
    if (size == 0) break;
    answer.append(buffer.data(), static_cast<std::size_t>(size));
  }
  return answer;
}

bool PageRequest::await(short events) const {
  for (;;) {
    const auto left = (until_ - std::chrono::steady_clock::now()) / std::chrono::milliseconds(1);
    pollfd watched{socket_.get(), events, 0};
    const int ready = left > 0 ? ::poll(&watched, 1, static_cast<int>(left)) : 0;
    if (ready >= 0 || errno != EINTR) return ready > 0;
  }
}

Result<std::string> fetch_page(const net::Address& http, std::string_view path,
                               const std::string& token) {
  ASSIGN_OR_RETURN(addresses, net::resolve(http));
  Result<std::string> answer = Error{ErrorCode::io, "it has no address"};
  for (const net::Address& address : addresses) {
    const auto name = net::SocketAddress::of(address);
    if (!name) continue;
    PageRequest request(name->storage.ss_family);
    const bool is_begun =
        ::connect(request.socket(), name->raw(), name->length) == 0 || errno == EINPROGRESS;
    answer = is_begun ? request.get(path, token) : PageRequest::failure();
    if (answer) break;
  }
  return answer;
}

}  // namespace paxledger::health
