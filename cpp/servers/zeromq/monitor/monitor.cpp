#include "servers/zeromq/monitor/monitor.hpp"

#include <microhttpd.h>
#include <openssl/crypto.h>
#include <sys/stat.h>
#include <unistd.h>

#include <mutex>
#include <numeric>
#include <utility>

#include "base/invariant.hpp"
#include "base/os/descriptor.hpp"
#include "base/try.hpp"
#include "network/config/configuration.hpp"
#include "network/config/secrets.hpp"
#include "network/net/service_manager.hpp"
#include "network/net/sockets/page_refusal.hpp"
#include "servers/zeromq/monitor/listeners.hpp"
#include "servers/zeromq/monitor/pages.hpp"
#include "servers/zeromq/monitor/subscriber_survey.hpp"

namespace paxledger::zeromq {
namespace {

using MonitorClock = std::chrono::steady_clock;
using HttpDaemon = std::unique_ptr<MHD_Daemon, void (*)(MHD_Daemon*)>;

constexpr unsigned kHttpConnectionsMax = 32;
constexpr unsigned kHttpTimeoutSeconds = 2;

struct HttpAnswer {
  unsigned status = 200;
  std::string body;
  const char* content_type = "text/plain; charset=utf-8";
};

MHD_Result send_answer(MHD_Connection* connection, HttpAnswer answer) {
  const std::unique_ptr<MHD_Response, decltype(&MHD_destroy_response)> response(
      MHD_create_response_from_buffer(answer.body.size(), answer.body.data(),
                                      MHD_RESPMEM_MUST_COPY),
      &MHD_destroy_response);
  if (!response) return MHD_NO;
  MHD_add_response_header(response.get(), MHD_HTTP_HEADER_CONTENT_TYPE, answer.content_type);
  MHD_add_response_header(response.get(), MHD_HTTP_HEADER_CONNECTION, "close");
  if (answer.status == 401) {
    MHD_add_response_header(response.get(), MHD_HTTP_HEADER_WWW_AUTHENTICATE, "Bearer");
  } else if (answer.status == 405) {
    MHD_add_response_header(response.get(), MHD_HTTP_HEADER_ALLOW, "GET, HEAD");
  }
  return MHD_queue_response(connection, answer.status, response.get());
}

bool is_probe_path(std::string_view path) {
  return path == "/livez" || path == "/readyz";
}

// Remembers when a counter last rose.
class LastRise {
 public:
  void observe(std::uint64_t count, MonitorClock::time_point now) {
    if (count > count_) time_ = now;
    count_ = count;
  }
  [[nodiscard]] std::optional<double> age_s(MonitorClock::time_point now) const {
    return count_ == 0 ? std::nullopt : std::optional(seconds_of(now - time_));
  }

 private:
  std::uint64_t count_ = 0;
  MonitorClock::time_point time_;
};

template <class Counts>
std::uint64_t sum_of(const Counts& counts) {
  return std::accumulate(counts.begin(), counts.end(), std::uint64_t{0});
}

// Returns 0 if there is no such file.
ino_t inode_of(const std::filesystem::path& file) {
  struct stat status {};
  return ::stat(file.c_str(), &status) == 0 ? status.st_ino : 0;
}

}  // namespace

class Monitor::Server {
 public:
  Server(MonitorOptions options, std::shared_ptr<net::LocalGuard> guard)
      : options_(std::move(options)), guard_(std::move(guard)) {}
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;
  ~Server() {
    if (has_socket_file()) ::unlink(options_.socket_file.c_str());
  }

  Result<void> open() {
    const bool has_file = !options_.socket_file.empty();
    if (options_.http) {
      ASSIGN_OR_RETURN(
          socket, listen_at_port(*options_.http, has_file && has_listener(options_.socket_file)));
      RETURN_IF_ERROR(serve(std::move(socket), &on_request<true>, at_port_));
    }
    return has_file ? take_socket_file() : Result<void>();
  }

  void store(Report report) {
    const auto now = MonitorClock::now();
    const std::scoped_lock lock(mutex_);
    events_.resize(report.entries.size());
    for (std::size_t i = 0; i < events_.size(); ++i) {
      const EntryReport& entry = report.entries[i];
      events_[i].refused_message.observe(sum_of(entry.refused_messages), now);
      events_[i].refused_peer.observe(sum_of(entry.refused_peers), now);
      events_[i].gap.observe(entry.gaps, now);
    }
    report_ = std::move(report);
    reported_ = now;
  }

  SubscriberSurvey& subscribers() { return *subscribers_; }
  [[nodiscard]] std::optional<Duration> history() const { return options_.history; }

  // A later front may have taken the file, and ended since.
  void regain_socket_file() {
    const std::filesystem::path& file = options_.socket_file;
    if (!file.empty() && !has_socket_file() && !has_listener(file)) (void)take_socket_file();
  }

 private:
  struct Events {
    LastRise refused_message;
    LastRise refused_peer;
    LastRise gap;
  };

  [[nodiscard]] bool has_socket_file() const {
    return socket_inode_ != 0 && inode_of(options_.socket_file) == socket_inode_;
  }

  Result<void> take_socket_file() {
    ASSIGN_OR_RETURN(socket, listen_at_file(options_.socket_file));
    socket_inode_ = inode_of(options_.socket_file);
    return serve(std::move(socket), &on_request<false>, at_file_);
  }

  // libmicrohttpd closes the socket.
  Result<void> serve(os::Descriptor socket, MHD_AccessHandlerCallback handler, HttpDaemon& daemon) {
    daemon.reset(MHD_start_daemon(
        MHD_USE_EPOLL_INTERNAL_THREAD | MHD_USE_ITC, 0, nullptr, nullptr, handler, this,
        MHD_OPTION_LISTEN_SOCKET, socket.release(), MHD_OPTION_CONNECTION_LIMIT,
        kHttpConnectionsMax, MHD_OPTION_CONNECTION_TIMEOUT, kHttpTimeoutSeconds, MHD_OPTION_END));
    if (daemon) return {};
    return Error{ErrorCode::io, "cannot start the thread that serves the front's status"};
  }

  // The rights of its folder protect the socket file, so only the port is checked.
  template <bool kIsPort>
  static MHD_Result on_request(void* self, MHD_Connection* connection, const char* path,
                               const char* method, const char* /*version*/, const char* /*body*/,
                               std::size_t* /*body_size*/, void** /*context*/) noexcept {
    try {
      const Server& server = *static_cast<Server*>(self);
      auto refused = kIsPort && !is_probe_path(path) ? server.refusal(connection) : std::nullopt;
      return send_answer(connection, refused ? std::move(*refused) : server.answer(path, method));
    } catch (...) {
      return MHD_NO;  // ends the connection
    }
  }

  [[nodiscard]] std::optional<HttpAnswer> refusal(MHD_Connection* connection) const {
    if (!options_.token.empty()) {
      if (has_token(connection)) return std::nullopt;
      return HttpAnswer{401, "the header Authorization lacks this front's token\n"};
    }
    auto refused = net::page_refusal(
        *guard_, MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd,
        MHD_lookup_connection_value(connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_HOST));
    return refused ? std::optional(HttpAnswer{403, std::move(*refused)}) : std::nullopt;
  }

  [[nodiscard]] bool has_token(MHD_Connection* connection) const {
    const std::string wanted = "Bearer " + options_.token;
    const char* const header =
        MHD_lookup_connection_value(connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_AUTHORIZATION);
    const std::string_view given = header == nullptr ? "" : header;
    return given.size() == wanted.size() &&
           CRYPTO_memcmp(given.data(), wanted.data(), given.size()) == 0;
  }

  [[nodiscard]] HttpAnswer answer(std::string_view path, std::string_view method) const {
    if (!is_probe_path(path) && path != "/status" && path != "/metrics") {
      return {404, "not found; try /livez, /readyz, /status or /metrics\n"};
    }
    if (method != "GET" && method != "HEAD") return {405, "only GET and HEAD are served\n"};
    const DatedReport dated = dated_report();
    if (path == "/status") return {200, status_page(dated), "application/json"};
    if (path == "/metrics") {
      return {200, metrics_page(dated) + subscriber_metrics(subscribers_->latest()),
              "text/plain; version=0.0.4; charset=utf-8"};
    }
    if (dated.is_stalled) return {503, "the event loop does not respond\n"};
    if (path == "/readyz" && !dated.report.cluster_problem.empty()) {
      return {503, "the cluster takes no writes of this front\n"};
    }
    return {200, "ok\n"};
  }

  [[nodiscard]] DatedReport dated_report() const {
    const std::scoped_lock lock(mutex_);
    const auto now = MonitorClock::now();
    DatedReport dated{.report = report_,
                      .uptime_s = seconds_of(now - started_),
                      .age_s = seconds_of(now - reported_),
                      .is_stalled = now - reported_ > kStallTime};
    for (const Events& each : events_) {
      dated.ages.push_back(
          {each.refused_message.age_s(now), each.refused_peer.age_s(now), each.gap.age_s(now)});
    }
    return dated;
  }

  const MonitorOptions options_;
  const std::shared_ptr<net::LocalGuard> guard_;
  const MonitorClock::time_point started_ = MonitorClock::now();
  const std::shared_ptr<SubscriberSurvey> subscribers_ = std::make_shared<SubscriberSurvey>();
  ino_t socket_inode_ = 0;
  mutable std::mutex mutex_;  // guards the next three
  Report report_;
  MonitorClock::time_point reported_;
  std::vector<Events> events_;  // one for each entry
  // Declared last, so that their threads end before the members that they use.
  HttpDaemon at_port_{nullptr, &MHD_stop_daemon};
  HttpDaemon at_file_{nullptr, &MHD_stop_daemon};
};

Result<MonitorOptions> MonitorOptions::of_cluster(const config::Configuration& cluster) {
  MonitorOptions options{.http = cluster.zeromq.http, .history = cluster.history.age_max};
  // The credentials of a user have no data folder of their own.
  if (cluster.secret_key.empty()) options.socket_file = cluster.zeromq_socket();
  if (!options.http) return options;
  ASSIGN_OR_RETURN(token, cluster.read_http_token(*options.http));
  options.token = std::move(token);
  return options;
}

Result<MonitorOptions> MonitorOptions::of_options(const std::string& http,
                                                  const std::filesystem::path& token_file) {
  constexpr std::size_t kTokenCharactersMin = 16;
  const auto refuse = [](std::string text) {
    return Error{ErrorCode::configuration, std::move(text)};
  };
  MonitorOptions options;
  if (!token_file.empty()) {
    ASSIGN_OR_RETURN(token, config::read_secret(token_file));
    if (token.size() < kTokenCharactersMin) {
      return refuse(token_file.string() + ": found no token of at least 16 characters");
    }
    options.token = std::move(token);
  }
  if (http.empty()) return options;
  auto address = net::parse_address(http.substr(http.starts_with("http://") ? 7 : 0));
  if (!address) {
    return refuse("--http: expected an address such as 127.0.0.1:7190, but " +
                  address.error().message);
  }
  if (address->host == "localhost") address->host = "127.0.0.1";
  if (!address->is_loopback() && options.token.empty()) {
    return refuse("--http: " + address->text() +
                  " is not a loopback address, so it needs --http-token-file");
  }
  options.http = *address;
  return options;
}

Result<std::unique_ptr<Monitor>> Monitor::open(const MonitorOptions& options, Report first,
                                               std::shared_ptr<net::LocalGuard> guard) {
  invariant(!options.http || !options.token.empty() || guard, "pages have a token or a guard");
  auto server = std::make_unique<Server>(options, std::move(guard));
  server->store(std::move(first));
  RETURN_IF_ERROR(server->open());
  net::notify_started();
  return std::unique_ptr<Monitor>(new Monitor(std::move(server)));
}

Monitor::Monitor(std::unique_ptr<Server> server) : server_(std::move(server)) {}

Monitor::~Monitor() = default;

void Monitor::show_subscribers(client::Client& client) {
  server_->subscribers().begin(client, server_->history());
}

void Monitor::update(Report report) {
  server_->subscribers().refresh(report);
  server_->store(std::move(report));
  server_->regain_socket_file();
}

}  // namespace paxledger::zeromq
