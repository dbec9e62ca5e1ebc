#include "servers/node/http/http_server.hpp"

#include <microhttpd.h>
#include <openssl/crypto.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstring>
#include <string_view>
#include <utility>
#include <vector>

#include "network/net/polling/descriptors.hpp"
#include "network/net/sockets/page_refusal.hpp"
#include "servers/node/clock.hpp"

namespace paxledger::node {
namespace {

// A connection gets this much memory for the request and the response headers.
constexpr std::size_t kConnectionBytesMax = 16 << 10;

constexpr const char* kText = "text/plain; charset=utf-8";
constexpr const char* kJson = "application/json";
constexpr const char* kMetrics = "text/plain; version=0.0.4; charset=utf-8";

struct Answer {
  unsigned status = 200;
  const char* content_type = kText;
  std::string body;
};

struct Page {
  const char* path;
  Answer (*render)(const Report& report);
};
Answer livez(const Report& /*report*/) {
  return {200, kText, "ok\n"};
}
Answer readyz(const Report& report) {
  const auto reason = not_ready_because(report);
  return {reason ? 503U : 200U, kText, reason.value_or("ok") + "\n"};
}
Answer status(const Report& report) {
  return {200, kJson, status_json(report) + "\n"};
}
Answer metrics(const Report& report) {
  return {200, kMetrics, metrics_text(report)};
}
constexpr std::array<Page, 4> kPages{
    {{"/livez", livez}, {"/metrics", metrics}, {"/readyz", readyz}, {"/status", status}}};

MHD_Result send(MHD_Connection* connection, const Answer& answer) {
  // The library copies the body and leaves it alone, although its signature does not say so.
  const std::unique_ptr<MHD_Response, decltype(&MHD_destroy_response)> response(
      MHD_create_response_from_buffer(answer.body.size(), const_cast<char*>(answer.body.data()),
                                      MHD_RESPMEM_MUST_COPY),
      &MHD_destroy_response);
  const auto add = [&](const char* name, const char* value) {
    return MHD_add_response_header(response.get(), name, value) == MHD_YES;
  };
  if (!response || !add(MHD_HTTP_HEADER_CONTENT_TYPE, answer.content_type) ||
      !add(MHD_HTTP_HEADER_CONNECTION, "close")) {
    return MHD_NO;
  }
  if (answer.status == 401 && !add(MHD_HTTP_HEADER_WWW_AUTHENTICATE, "Bearer")) return MHD_NO;
  if (answer.status == 405 && !add(MHD_HTTP_HEADER_ALLOW, "GET, HEAD")) {
    return MHD_NO;
  }
  return MHD_queue_response(connection, answer.status, response.get());
}

}  // namespace

// The callbacks run in the thread of libmicrohttpd, one at a time.
class HttpServer::Impl {
 public:
  explicit Impl(Ask ask) : ask_(std::move(ask)) { open_.reserve(connections_max_ + 1); }

  Result<void> open(const net::Address& address, const std::string& token,
                    std::shared_ptr<net::LocalGuard> guard) {
    if (token.empty()) {
      guard_ = std::move(guard);
    } else {
      authorization_ = "Bearer " + token;
    }
    if (const auto name = net::SocketAddress::of(address)) {
      unsigned flags = MHD_USE_EPOLL_INTERNAL_THREAD;
      if (address.is_ipv6()) flags |= MHD_USE_DUAL_STACK;
      daemon_.reset(MHD_start_daemon(
          flags, address.port, nullptr, nullptr, &on_request, this, MHD_OPTION_SOCK_ADDR,
          name->raw(),
          // A quarter more, because it accepts several before it notices closed ones.
          MHD_OPTION_CONNECTION_LIMIT, connections_max_ + connections_max_ / 4,
          MHD_OPTION_CONNECTION_TIMEOUT, static_cast<unsigned>(kTimeout.count()),
          MHD_OPTION_CONNECTION_MEMORY_LIMIT, kConnectionBytesMax, MHD_OPTION_UNESCAPE_CALLBACK,
          &leave_escaped, nullptr, MHD_OPTION_NOTIFY_CONNECTION, &on_connection, this,
          MHD_OPTION_END));
    }
    if (daemon_) return {};
    return Error{ErrorCode::io, "cannot listen on " + address.text() +
                                    " (http): the port is in use or not allowed"};
  }

  void close() { daemon_.reset(); }

  [[nodiscard]] std::map<std::string, std::uint64_t> requests() const {
    std::map<std::string, std::uint64_t> counts{{"other", other_}};
    for (std::size_t i = 0; i < kPages.size(); ++i) counts.emplace(kPages[i].path, served_[i]);
    return counts;
  }

 private:
  // The library calls this after the headers. Answering now refuses a body.
  static MHD_Result on_request(void* self, MHD_Connection* connection, const char* path,
                               const char* method, const char* /*version*/, const char* /*body*/,
                               std::size_t* /*body_size*/, void** /*context*/) noexcept {
    try {
      Impl& server = *static_cast<Impl*>(self);
      if (!is_probe(path) && !server.is_authorized(connection)) {
        ++server.other_;
        return send(connection, {401, kText, "the header Authorization lacks this node's token\n"});
      }
      if (auto refused = is_probe(path) ? std::nullopt : server.refusal_of_guard(connection)) {
        ++server.other_;
        return send(connection, {403, kText, std::move(*refused)});
      }
      return send(connection, server.answer(path, method));
    } catch (...) {
      return MHD_NO;  // ends the connection
    }
  }

  // A supervisor and a load balancer have no token.
  static bool is_probe(std::string_view path) { return path == "/livez" || path == "/readyz"; }

  [[nodiscard]] bool is_authorized(MHD_Connection* connection) const {
    if (authorization_.empty()) return true;
    const char* const header =
        MHD_lookup_connection_value(connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_AUTHORIZATION);
    const std::string_view given = header == nullptr ? "" : header;
    return given.size() == authorization_.size() &&
           CRYPTO_memcmp(given.data(), authorization_.data(), given.size()) == 0;
  }

  [[nodiscard]] std::optional<std::string> refusal_of_guard(MHD_Connection* connection) const {
    if (!guard_) return std::nullopt;
    return net::page_refusal(
        *guard_, MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd,
        MHD_lookup_connection_value(connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_HOST));
  }

  // Disables unescaping: the library would end a path at an escaped NUL.
  static std::size_t leave_escaped(void* /*context*/, MHD_Connection* /*connection*/,
                                   char* text) noexcept {
    return std::strlen(text);
  }

  // The library's timeout restarts with every byte, and at its connection limit it stops accepting.
  // So close the oldest connection instead.
  static void on_connection(void* self, MHD_Connection* connection, void** /*context*/,
                            MHD_ConnectionNotificationCode code) noexcept {
    Impl& server = *static_cast<Impl*>(self);
    std::vector<int>& open = server.open_;
    const int socket =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    if (code == MHD_CONNECTION_NOTIFY_CLOSED) {
      std::erase(open, socket);
      return;
    }
    open.push_back(socket);
    if (open.size() <= server.connections_max_) return;
    ::shutdown(open.front(), SHUT_RDWR);  // the library sees its end, and closes it
    open.erase(open.begin());
  }

  Answer answer(std::string_view path, std::string_view method) {
    const auto* page = std::find_if(kPages.begin(), kPages.end(),
                                    [&](const Page& each) { return path == each.path; });
    if (page == kPages.end()) {
      ++other_;
      return {404, kText, "not found; try /livez, /readyz, /status or /metrics\n"};
    }
    if (method != "GET" && method != "HEAD") {
      ++other_;
      return {405, kText, "only GET and HEAD are served\n"};
    }
    ++served_[static_cast<std::size_t>(page - kPages.begin())];
    if (const auto& current = report()) return page->render(*current);
    return {503, kText, "the event loop does not respond\n"};
  }

  // Reuses a report for a tenth of the time that it took: long enough for all requests that waited
  // meanwhile, but too short to hide a later change from its caller.
  const std::optional<Report>& report() {
    const Instant asked = monotonic_now();
    if (asked >= report_until_) {
      report_ = ask_();
      const Instant answered = monotonic_now();
      report_until_ = answered + (answered - asked) / 10;
    }
    return report_;
  }

  const unsigned connections_max_ =
      std::min(kConnectionsMax, static_cast<unsigned>(net::descriptor_limit()) / 8);
  Ask ask_;
  // /status and /metrics need this header, unless it is empty.
  std::string authorization_;
  std::shared_ptr<net::LocalGuard> guard_;  // protects them without a token
  std::optional<Report> report_;
  Instant report_until_;
  std::vector<int> open_;  // sockets of connections, the oldest first
  std::array<std::atomic<std::uint64_t>, kPages.size()> served_{};
  std::atomic<std::uint64_t> other_ = 0;
  // Declared last, so that its thread ends before the members that it uses.
  std::unique_ptr<MHD_Daemon, decltype(&MHD_stop_daemon)> daemon_{nullptr, &MHD_stop_daemon};
};

HttpServer::HttpServer(Ask ask) : impl_(std::make_unique<Impl>(std::move(ask))) {}
HttpServer::~HttpServer() = default;
Result<void> HttpServer::open(const net::Address& address, const std::string& token,
                              std::shared_ptr<net::LocalGuard> guard) {
  return impl_->open(address, token, std::move(guard));
}
void HttpServer::close() {
  impl_->close();
}
std::map<std::string, std::uint64_t> HttpServer::requests() const {
  return impl_->requests();
}

}  // namespace paxledger::node
