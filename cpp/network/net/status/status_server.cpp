#include "network/net/status/status_server.hpp"

#include <microhttpd.h>
#include <openssl/crypto.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstring>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "network/net/addresses/foreign_host.hpp"
#include "network/net/polling/descriptors.hpp"

namespace paxledger::net {
namespace {

// A connection gets this much memory for the request and the response headers.
constexpr std::size_t kConnectionBytesMax = 16 << 10;

constexpr const char* kPlainText = "text/plain; charset=utf-8";

struct Route {
  StatusPage page;
  std::string_view path;
  const char* content_type;
  bool is_probe;
};
constexpr std::array<Route, 4> kRoutes{{
    {StatusPage::livez, "/livez", kPlainText, true},
    {StatusPage::readyz, "/readyz", kPlainText, true},
    {StatusPage::status, "/status", "application/json", false},
    {StatusPage::metrics, "/metrics", "text/plain; version=0.0.4; charset=utf-8", false},
}};

struct HttpAnswer {
  unsigned status = 200;
  std::string body;
  const char* content_type = kPlainText;
};

MHD_Result send_answer(MHD_Connection* connection, HttpAnswer answer) {
  const std::unique_ptr<MHD_Response, decltype(&MHD_destroy_response)> response(
      MHD_create_response_from_buffer(answer.body.size(), answer.body.data(),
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
  if (answer.status == 405 && !add(MHD_HTTP_HEADER_ALLOW, "GET, HEAD")) return MHD_NO;
  return MHD_queue_response(connection, answer.status, response.get());
}

int socket_of(MHD_Connection* connection) {
  return MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
}

// Returns null if the request has no such header.
const char* header_of(MHD_Connection* connection, const char* name) {
  return MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);
}

bool has_token(MHD_Connection* connection, const std::string& token) {
  const std::string wanted = "Bearer " + token;
  const char* const header = header_of(connection, MHD_HTTP_HEADER_AUTHORIZATION);
  const std::string_view given = header == nullptr ? "" : header;
  return given.size() == wanted.size() &&
         CRYPTO_memcmp(given.data(), wanted.data(), given.size()) == 0;
}

std::optional<HttpAnswer> refusal_of(MHD_Connection* connection, const StatusAccess& access) {
  if (!access.token.empty()) {
    if (has_token(connection, access.token)) return std::nullopt;
    return HttpAnswer{401, "the header Authorization lacks this server's token\n"};
  }
  if (!access.guard) return std::nullopt;
  if (const auto refused = access.guard->refusal(socket_of(connection))) {
    return HttpAnswer{403, *refused + "\n"};
  }
  const char* const host = header_of(connection, MHD_HTTP_HEADER_HOST);
  if (host == nullptr || !is_foreign_host(host)) return std::nullopt;
  return HttpAnswer{
      403, "the host name " + printable(host) +
               " is refused; use localhost or an IP address, or give this server a token\n"};
}

// Disables unescaping: the library would end a path at an escaped NUL.
std::size_t leave_escaped(void* /*context*/, MHD_Connection* /*connection*/, char* text) noexcept {
  return std::strlen(text);
}

}  // namespace

// The callbacks run in the thread of libmicrohttpd, one at a time.
class StatusServer::Impl {
 public:
  explicit Impl(Render render) : render_(std::move(render)) { open_.reserve(connections_max_ + 1); }

  // `option` and its `value` tell the library where to listen.
  template <class Value>
  bool start(StatusAccess access, unsigned flags, std::uint16_t port, MHD_OPTION option,
             Value value) {
    close();
    access_ = std::move(access);
    daemon_.reset(MHD_start_daemon(
        flags | MHD_USE_EPOLL_INTERNAL_THREAD | MHD_USE_ITC, port, nullptr, nullptr, &on_request,
        this, option, value,
        // A quarter more, because it accepts several before it notices closed ones.
        MHD_OPTION_CONNECTION_LIMIT, connections_max_ + connections_max_ / 4,
        MHD_OPTION_CONNECTION_TIMEOUT, static_cast<unsigned>(kTimeout.count()),
        MHD_OPTION_CONNECTION_MEMORY_LIMIT, kConnectionBytesMax, MHD_OPTION_UNESCAPE_CALLBACK,
        &leave_escaped, nullptr, MHD_OPTION_NOTIFY_CONNECTION, &on_connection, this,
        MHD_OPTION_END));
    return daemon_ != nullptr;
  }

  void close() { daemon_.reset(); }

  [[nodiscard]] std::map<std::string, std::uint64_t> requests() const {
    std::map<std::string, std::uint64_t> counts{{"other", other_}};
    for (const Route& route : kRoutes) {
      counts.emplace(route.path, served_.at(static_cast<std::size_t>(route.page)));
    }
    return counts;
  }

 private:
  // The library calls this after the headers. Answering now refuses a body.
  static MHD_Result on_request(void* self, MHD_Connection* connection, const char* path,
                               const char* method, const char* /*version*/, const char* /*body*/,
                               std::size_t* /*body_size*/, void** /*context*/) noexcept {
    try {
      return send_answer(connection, static_cast<Impl*>(self)->answer(connection, path, method));
    } catch (...) {
      return MHD_NO;  // ends the connection
    }
  }

  // The library's timeout restarts with every byte, and at its connection limit it stops accepting.
  // So close the oldest connection instead.
  static void on_connection(void* self, MHD_Connection* connection, void** /*context*/,
                            MHD_ConnectionNotificationCode code) noexcept {
    Impl& server = *static_cast<Impl*>(self);
    std::vector<int>& open = server.open_;
    if (code == MHD_CONNECTION_NOTIFY_CLOSED) {
      std::erase(open, socket_of(connection));
      return;
    }
    open.push_back(socket_of(connection));
    if (open.size() <= server.connections_max_) return;
    ::shutdown(open.front(), SHUT_RDWR);  // the library sees its end, and closes it
    open.erase(open.begin());
  }

  HttpAnswer answer(MHD_Connection* connection, std::string_view path, std::string_view method) {
    const auto* const route = std::ranges::find(kRoutes, path, &Route::path);
    const bool is_known = route != kRoutes.end();
    if (!is_known || !route->is_probe) {
      if (auto refused = refusal_of(connection, access_)) return refuse(std::move(*refused));
    }
    if (!is_known) return refuse({404, "not found; try /livez, /readyz, /status or /metrics\n"});
    if (method != "GET" && method != "HEAD") return refuse({405, "only GET and HEAD are served\n"});
    ++served_.at(static_cast<std::size_t>(route->page));
    auto body = render_(route->page);
    if (!body) return {503, body.error().message + "\n"};
    return {200, std::move(*body), route->content_type};
  }

  HttpAnswer refuse(HttpAnswer refusal) {
    ++other_;
    return refusal;
  }

  const unsigned connections_max_ =
      std::min(kConnectionsMax, static_cast<unsigned>(descriptor_limit()) / 8);
  Render render_;
  StatusAccess access_;
  std::vector<int> open_;  // sockets of connections, the oldest first
  std::array<std::atomic<std::uint64_t>, kRoutes.size()> served_{};  // by page
  std::atomic<std::uint64_t> other_ = 0;
  // Declared last, so that its thread ends before the members that it uses.
  std::unique_ptr<MHD_Daemon, decltype(&MHD_stop_daemon)> daemon_{nullptr, &MHD_stop_daemon};
};

StatusServer::StatusServer(Render render) : impl_(std::make_unique<Impl>(std::move(render))) {}

StatusServer::~StatusServer() = default;

Result<void> StatusServer::open(const Address& address, StatusAccess access) {
  const auto name = SocketAddress::of(address);
  const unsigned flags = address.is_ipv6() ? MHD_USE_DUAL_STACK : MHD_NO_FLAG;
  if (name &&
      impl_->start(std::move(access), flags, address.port, MHD_OPTION_SOCK_ADDR, name->raw())) {
    return {};
  }
  return Error{ErrorCode::io,
               "cannot listen on " + address.text() + " (http): the port is in use or not allowed"};
}

Result<void> StatusServer::open(os::Descriptor listener, StatusAccess access) {
  // The library closes the socket.
  if (impl_->start(std::move(access), 0, 0, MHD_OPTION_LISTEN_SOCKET, listener.release())) {
    return {};
  }
  return Error{ErrorCode::io, "cannot start the thread that serves the status"};
}

void StatusServer::close() {
  impl_->close();
}

std::map<std::string, std::uint64_t> StatusServer::requests() const {
  return impl_->requests();
}

}  // namespace paxledger::net
