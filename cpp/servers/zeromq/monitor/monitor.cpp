#include "servers/zeromq/monitor/monitor.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <map>
#include <mutex>
#include <utility>

#include "base/invariant.hpp"
#include "base/try.hpp"
#include "network/config/configuration.hpp"
#include "network/config/secrets.hpp"
#include "network/net/service_manager.hpp"
#include "network/net/status/status_server.hpp"
#include "servers/zeromq/monitor/listeners.hpp"
#include "servers/zeromq/monitor/metrics.hpp"
#include "servers/zeromq/monitor/subscriber_survey.hpp"

namespace paxledger::zeromq {
namespace {

using MonitorClock = std::chrono::steady_clock;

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

  void continue_times_of(const Server& previous) {
    started_ = previous.started_;
    events_ = previous.events_;
  }

  Result<void> open(const Server* previous) {
    const bool has_file = !options_.socket_file.empty();
    if (options_.http) {
      const auto before = previous != nullptr ? previous->options_.http : std::nullopt;
      const bool is_shared = previous != nullptr ? before && before->port == options_.http->port
                                                 : has_file && has_listener(options_.socket_file);
      ASSIGN_OR_RETURN(socket, listen_at_port(*options_.http, is_shared));
      RETURN_IF_ERROR(at_port_.open(std::move(socket), {options_.token, guard_}));
    }
    return has_file ? take_socket_file() : Result<void>();
  }

  void store(Report report) {
    const auto now = MonitorClock::now();
    const std::scoped_lock lock(mutex_);
    for (const EntryReport& entry : report.entries) {
      Events& events = events_[{entry.address, entry.topic}];
      events.refused_message.observe(sum_of(entry.refused_messages), now);
      events.refused_peer.observe(sum_of(entry.refused_peers), now);
      events.gap.observe(entry.gaps, now);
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
    return at_file_.open(std::move(socket));  // The rights of its folder protect it.
  }

  // The threads of both servers call this.
  [[nodiscard]] Result<std::string> render(net::StatusPage page) const {
    const Report report = dated_report();
    if (page == net::StatusPage::status) return report.json() + "\n";
    if (page == net::StatusPage::metrics) {
      return front_metrics(report) + subscriber_metrics(subscribers_->latest());
    }
    if (report.is_stalled) return Error{ErrorCode::timeout, "the event loop does not respond"};
    if (page == net::StatusPage::readyz && !report.cluster_problem.empty()) {
      return Error{ErrorCode::io, "the cluster takes no writes of this front"};
    }
    return std::string("ok\n");
  }

  [[nodiscard]] Report dated_report() const {
    const std::scoped_lock lock(mutex_);
    const auto now = MonitorClock::now();
    Report report = report_;
    report.uptime_s = seconds_of(now - started_);
    report.age_s = seconds_of(now - reported_);
    report.is_stalled = now - reported_ > kStallTime;
    for (EntryReport& entry : report.entries) {
      const Events& events = events_.at({entry.address, entry.topic});
      entry.refused_message_age_s = events.refused_message.age_s(now);
      entry.refused_peer_age_s = events.refused_peer.age_s(now);
      entry.gap_age_s = events.gap.age_s(now);
    }
    return report;
  }

  const MonitorOptions options_;
  const std::shared_ptr<net::LocalGuard> guard_;
  MonitorClock::time_point started_ = MonitorClock::now();
  const std::shared_ptr<SubscriberSurvey> subscribers_ = std::make_shared<SubscriberSurvey>();
  ino_t socket_inode_ = 0;
  mutable std::mutex mutex_;  // guards the next three
  Report report_;
  MonitorClock::time_point reported_;
  std::map<std::pair<std::string, std::string>, Events> events_;  // by address and topic
  // Declared last, so that their threads end before the members that they use.
  net::StatusServer at_port_{[this](net::StatusPage page) { return render(page); }};
  net::StatusServer at_file_{[this](net::StatusPage page) { return render(page); }};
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
                                               std::shared_ptr<net::LocalGuard> guard,
                                               const Monitor* previous) {
  invariant(!options.http || !options.token.empty() || guard, "pages have a token or a guard");
  auto server = std::make_unique<Server>(options, std::move(guard));
  if (previous != nullptr) server->continue_times_of(*previous->server_);
  server->store(std::move(first));
  RETURN_IF_ERROR(server->open(previous != nullptr ? previous->server_.get() : nullptr));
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
