#include "tools/console/web_server.hpp"

#include <fmt/format.h>
#include <microhttpd.h>
#include <netinet/in.h>
#include <openssl/crypto.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <mutex>
#include <string_view>
#include <utility>

#include "base/invariant.hpp"
#include "base/json/text.hpp"
#include "base/try.hpp"
#include "tools/console/page.hpp"
#include "tools/console/token.hpp"

namespace paxledger::console {
namespace {

using Response = std::unique_ptr<MHD_Response, decltype(&MHD_destroy_response)>;

constexpr const char* kJson = "application/json";
constexpr const char* kHtml = "text/html; charset=utf-8";
constexpr const char* kText = "text/plain; charset=utf-8";
constexpr const char* kEventStream = "text/event-stream";
constexpr unsigned kConnectionTimeoutSeconds = 30;
constexpr auto kKeepAliveInterval = std::chrono::seconds(10);
constexpr std::size_t kStreamBlockBytes = 32 << 10;

constexpr std::string_view kTokenForm = R"(<!doctype html>
<html lang="en">
<title>Paxledger console</title>
<meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark">
<form style="font: 1rem/1.5 system-ui; max-width: 34rem; margin: 20vh auto; padding: 1rem">
  <h1>Paxledger console</h1>
  <p>This console needs its token. Open the link that <code>paxledger console</code> printed, or
  enter the token here. In a container, its log has the link, or names the file with the token.</p>
  <label>Token <input name="token" type="password" required autofocus></label>
  <button>Open</button>
</form>
)";

struct File {
  std::string_view path;
  const char* content_type;
  const std::string_view& content;
};
const std::array<File, 3> kFiles = {{
    {"/", kHtml, kIndexHtml},
    {"/console.js", "text/javascript; charset=utf-8", kConsoleJs},
    {"/console.css", "text/css; charset=utf-8", kConsoleCss},
}};

bool is_same_for_everybody(std::string_view path) {
  return path == "/console.js" || path == "/console.css";
}

std::string_view header(MHD_Connection* connection, const char* name) {
  const char* value = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);
  return value == nullptr ? std::string_view() : value;
}

MHD_Result send(MHD_Connection* connection, unsigned status, const char* content_type,
                Response response) {
  if (!response) return MHD_NO;
  const auto add = [&](const char* name, const char* value) {
    return MHD_add_response_header(response.get(), name, value) == MHD_YES;
  };
  // No other website may show the page in a frame and lead clicks to its buttons.
  const bool added = add(MHD_HTTP_HEADER_CONTENT_TYPE, content_type) &&
                     add(MHD_HTTP_HEADER_CACHE_CONTROL, "no-cache") &&
                     add("X-Content-Type-Options", "nosniff") &&
                     add("Referrer-Policy", "same-origin") &&
                     add("Content-Security-Policy", "frame-ancestors 'none'");
  return added ? MHD_queue_response(connection, status, response.get()) : MHD_NO;
}

MHD_Result send(MHD_Connection* connection, unsigned status, const char* content_type,
                std::string_view body) {
  // The library copies the body, although its signature does not say so.
  return send(connection, status, content_type,
              Response(MHD_create_response_from_buffer(body.size(), const_cast<char*>(body.data()),
                                                       MHD_RESPMEM_MUST_COPY),
                       &MHD_destroy_response));
}

const char* token_of(MHD_Connection* connection) {
  return MHD_lookup_connection_value(connection, MHD_GET_ARGUMENT_KIND, "token");
}

// The events for one connection.
struct Stream {
  std::shared_ptr<EventLog::Reader> reader;
  std::string text;
  std::size_t sent = 0;

  static ssize_t read(void* self, std::uint64_t /*position*/, char* buffer, std::size_t size) {
    Stream& stream = *static_cast<Stream*>(self);
    if (stream.sent == stream.text.size()) {
      auto next = stream.reader->next(kKeepAliveInterval);
      if (!next) return MHD_CONTENT_READER_END_OF_STREAM;
      stream.text = next->empty() ? ":\n\n" : std::move(*next);
      stream.sent = 0;
    }
    const std::size_t count = stream.text.copy(buffer, size, stream.sent);
    stream.sent += count;
    return static_cast<ssize_t>(count);
  }
  static void end(void* self) {
    const std::unique_ptr<Stream> stream(static_cast<Stream*>(self));
    stream->reader->end();
  }
};

}  // namespace

// The server's callbacks run in the threads of connections.
class WebServer::Impl {
 public:
  Impl(Source& source, config::Address address, Rights rights, std::string token,
       std::shared_ptr<net::LocalGuard> guard)
      : source_(source),
        address_(std::move(address)),
        rights_(rights),
        token_(std::move(token)),
        guard_(std::move(guard)),
        is_published_(!guard_) {}
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;
  ~Impl() { source_.close(); }  // ends what the connections wait for

  Result<void> open() {
    const std::lock_guard opening(address_mutex_);
    ASSIGN_OR_RETURN(local, net::resolve_local(address_));
    if (const auto name = net::SocketAddress::of(local)) {
      unsigned flags =
          MHD_USE_INTERNAL_POLLING_THREAD | MHD_USE_THREAD_PER_CONNECTION | MHD_USE_POLL;
      if (local.is_ipv6()) flags |= MHD_USE_DUAL_STACK;
      daemon_.reset(MHD_start_daemon(
          flags, address_.port, nullptr, nullptr, &on_request, this, MHD_OPTION_SOCK_ADDR,
          name->raw(), MHD_OPTION_CONNECTION_LIMIT, kConnectionsMax, MHD_OPTION_CONNECTION_TIMEOUT,
          kConnectionTimeoutSeconds, MHD_OPTION_NOTIFY_COMPLETED, &on_completed, this,
          MHD_OPTION_NOTIFY_CONNECTION, &on_connection, this, MHD_OPTION_END));
    }
    if (!daemon_) {
      return Error{ErrorCode::io, fmt::format("cannot listen on {}: the port is in use or not "
                                              "allowed",
                                              address_.text())};
    }
    const auto* info = MHD_get_daemon_info(daemon_.get(), MHD_DAEMON_INFO_BIND_PORT);
    address_.port = info->port;
    return {};
  }

  [[nodiscard]] std::string url() const {
    return rights_ == Rights::all && !is_published_ ? url_without_token() : url_with_token();
  }
  [[nodiscard]] std::string url_with_token() const { return address_.http() + "/?token=" + token_; }
  [[nodiscard]] std::string url_without_token() const { return address_.http(); }

 private:
  static MHD_Result on_request(void* self, MHD_Connection* connection, const char* path,
                               const char* method, const char* /*version*/, const char* data,
                               std::size_t* size, void** context) noexcept {
    try {
      // Called once for the headers, then for each part of the body, and at its end.
      if (*context == nullptr) {
        *context = new std::string();
        return MHD_YES;
      }
      auto& body = *static_cast<std::string*>(*context);
      if (*size != 0) {
        if (body.size() + *size > kBodyBytesMax) return MHD_NO;
        body.append(data, std::exchange(*size, 0));
        return MHD_YES;
      }
      return static_cast<Impl*>(self)->answer(connection, path, method, body);
    } catch (...) {
      return MHD_NO;  // ends the connection
    }
  }

  // The context of a connection is why the guard refuses it, or null.
  static void on_connection(void* self, MHD_Connection* connection, void** context,
                            MHD_ConnectionNotificationCode code) noexcept {
    if (code == MHD_CONNECTION_NOTIFY_CLOSED) {
      const std::unique_ptr<std::string> ended(static_cast<std::string*>(*context));
      return;
    }
    const std::shared_ptr<net::LocalGuard>& guard = static_cast<Impl*>(self)->guard_;
    const int socket =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    if (const auto refused = guard ? guard->refusal(socket) : std::nullopt) {
      *context = std::make_unique<std::string>(*refused + "\n").release();
    }
  }

  static void on_completed(void* /*self*/, MHD_Connection* /*connection*/, void** context,
                           MHD_RequestTerminationCode /*code*/) noexcept {
    delete static_cast<std::string*>(std::exchange(*context, nullptr));
  }

  MHD_Result answer(MHD_Connection* connection, std::string_view path, std::string_view method,
                    const std::string& body) const {
    if (is_published_ && path == "/" && !has_token(connection)) {
      return send(connection, 403, kHtml, kTokenForm);
    }
    const auto* refused_user = static_cast<const std::string*>(
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context);
    if (refused_user != nullptr && !is_same_for_everybody(path) && !has_token(connection)) {
      return send(connection, 403, kText, *refused_user);
    }
    if (const char* problem = refusal(connection, path)) {
      return send(connection, 403, kText, problem);
    }
    if (method == "POST" && path == "/command") {
      if (!header(connection, MHD_HTTP_HEADER_CONTENT_TYPE).starts_with(kJson)) {
        return send(connection, 415, kText, "a command is application/json\n");
      }
      return send(connection, 200, kJson, json::to_text(run(connection, json::parse<Json>(body))));
    }
    if (method != "GET") return send(connection, 405, kText, "only GET, and POST /command\n");
    if (path == "/events") return stream(connection);
    const auto* file = std::find_if(kFiles.begin(), kFiles.end(),
                                    [&](const File& each) { return each.path == path; });
    if (file == kFiles.end()) return send(connection, 404, kText, "not found\n");
    return send(connection, 200, file->content_type, file->content);
  }

  Json run(MHD_Connection* connection, const Json& command) const {
    if (!has_token(connection)) {
      if (const auto refused = source_.refusal_without_token(command)) return {{"error", *refused}};
    }
    return source_.run(command, rights_of(connection));
  }

  // Why the request is not served, or null.
  const char* refusal(MHD_Connection* connection, std::string_view path) const {
    const std::string_view host = header(connection, MHD_HTTP_HEADER_HOST);
    const std::string_view origin = header(connection, MHD_HTTP_HEADER_ORIGIN);
    if (!origin.empty() && origin != "http://" + std::string(host)) {
      return "another website may not use the console\n";
    }
    if (!is_published_) {
      const std::lock_guard opened(address_mutex_);
      const std::string port = ":" + std::to_string(address_.port);
      const bool is_here = host == address_.text() || host == "localhost" + port;
      if (!is_here) return "the console has another address\n";
      if (rights_ == Rights::all || token_of(connection) == nullptr) return nullptr;
    }
    if (is_same_for_everybody(path) || has_token(connection)) return nullptr;
    return "open the link that `paxledger console` printed, with its token\n";
  }

  MHD_Result stream(MHD_Connection* connection) const {
    auto stream =
        std::make_unique<Stream>(Stream{source_.read_events(rights_of(connection)), {}, 0});
    Response response(MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, kStreamBlockBytes,
                                                        &Stream::read, stream.get(), &Stream::end),
                      &MHD_destroy_response);
    if (response) (void)stream.release();  // Stream::end() deletes it
    return send(connection, 200, kEventStream, std::move(response));
  }

  bool has_token(MHD_Connection* connection) const {
    const char* const given = token_of(connection);
    return given != nullptr && std::string_view(given).size() == token_.size() &&
           CRYPTO_memcmp(given, token_.data(), token_.size()) == 0;
  }

  Rights rights_of(MHD_Connection* connection) const {
    return rights_ == Rights::all || has_token(connection) ? rights_ : Rights::watch;
  }

  Source& source_;
  mutable std::mutex address_mutex_;  // a request can come before open() has noted the port
  config::Address address_;
  const Rights rights_;
  const std::string token_;
  const std::shared_ptr<net::LocalGuard> guard_;  // null if it is published
  const bool is_published_;
  // Last, so that its threads end before what they use.
  std::unique_ptr<MHD_Daemon, decltype(&MHD_stop_daemon)> daemon_{nullptr, &MHD_stop_daemon};
};

WebServer::WebServer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
WebServer::~WebServer() = default;

Result<std::unique_ptr<WebServer>> WebServer::open(Source& source, const config::Address& address,
                                                   Rights rights,
                                                   std::shared_ptr<net::LocalGuard> guard) {
  invariant(guard != nullptr, "a console on loopback has a guard");
  auto impl = std::make_unique<Impl>(source, address, rights, make_token(), std::move(guard));
  RETURN_IF_ERROR(impl->open());
  return std::unique_ptr<WebServer>(new WebServer(std::move(impl)));
}

Result<std::unique_ptr<WebServer>> WebServer::publish(Source& source,
                                                      const config::Address& address, Rights rights,
                                                      std::string token) {
  invariant(!token.empty(), "a published console has a token");
  auto impl = std::make_unique<Impl>(source, address, rights, std::move(token), nullptr);
  RETURN_IF_ERROR(impl->open());
  return std::unique_ptr<WebServer>(new WebServer(std::move(impl)));
}

std::string WebServer::url() const {
  return impl_->url();
}

std::string WebServer::url_with_token() const {
  return impl_->url_with_token();
}

std::string WebServer::url_without_token() const {
  return impl_->url_without_token();
}

}  // namespace paxledger::console
