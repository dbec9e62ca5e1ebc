#include "servers/zeromq/front.hpp"

#include <unistd.h>

#include <algorithm>
#include <list>

#include "base/logging/log.hpp"
#include "base/try.hpp"
#include "network/net/polling/descriptors.hpp"
#include "servers/zeromq/cluster_watch.hpp"
#include "servers/zeromq/entry.hpp"
#include "servers/zeromq/report/last_reports.hpp"

namespace paxledger::zeromq {
namespace {

using namespace std::chrono_literals;

constexpr Duration kTickInterval = 100ms;
constexpr std::size_t kCacheBytes = std::size_t{16} << 20;  // for the pages of all topics
// All connections together hold at most this much of unfinished messages, prefixes and replies.
constexpr std::size_t kConnectionBytesMax = std::size_t{256} << 20;

// Returns null if no address of the front needs a guard.
Result<std::shared_ptr<net::LocalGuard>> open_guard(const FrontOptions& options) {
  const auto needs_guard = [](const auto& entry) { return entry.address.needs_guard(); };
  const bool has_open_pages = options.monitor.http && options.monitor.token.empty();
  if (!has_open_pages && std::ranges::none_of(options.entries, needs_guard)) {
    return std::shared_ptr<net::LocalGuard>();
  }
  return net::LocalGuard::open(options.local_users, net::LocalGuard::Setting::file_or_option);
}

bool may_pass(const Error& error) {
  return client::is_retryable(error.code) || is_lack_of_room(error.reason) ||
         error.reason == Reason::node_too_old;
}

class Front {
 public:
  Front(const FrontOptions& options, net::Loop& loop, client::Client& client);

  [[nodiscard]] Result<void> open();
  void run_until(const std::function<bool()>& is_done, Instant deadline = Instant::never());
  [[nodiscard]] Result<void> stop();
  void on_cluster_heard(const ClusterNews& news);
  [[nodiscard]] Report report() const;

 private:
  void tick();
  void limit_memory();
  void stop_side(Side side, Instant shut_at, Instant give_up_at);
  [[nodiscard]] std::size_t connection_count() const;
  [[nodiscard]] bool has_stored_all() const;

  const FrontOptions& options_;
  Services services_;
  const std::size_t connections_max_ = static_cast<std::size_t>(net::descriptor_limit()) / 2;
  std::map<std::string, SharedFeed> feeds_;  // by topic
  std::list<Entry> entries_;
  std::unique_ptr<Monitor> monitor_;

  std::optional<Error> cluster_error_;  // the last word of the ClusterWatch
  std::optional<Revision> heard_revision_;
  net::Timer tick_timer_;
  std::uint64_t ticks_ = 0;
};

Front::Front(const FrontOptions& options, net::Loop& loop, client::Client& client)
    : options_(options), services_{.loop = loop, .client = client} {
  std::set<std::string> topics;
  for (const config::ZeromqEntry& entry : options.entries) topics.insert(entry.topic);
  for (const std::string& topic : topics) {
    feeds_.try_emplace(topic, services_, topic, kCacheBytes / topics.size());
  }
  const Entry::Hooks hooks{
      .has_room_for_connection = [this] { return connection_count() < connections_max_; }};
  for (const config::ZeromqEntry& entry : options.entries) {
    entries_.emplace_back(services_, entry, feeds_.at(entry.topic), hooks);
  }
}

// A cluster that refuses the front ends the start. One that is down, full or too old does not: the
// front then buffers, and programs lose less than if nothing listened.
Result<void> Front::open() {
  run_until([this] { return heard_revision_ || cluster_error_; }, services_.loop.now() + 3s);
  if (cluster_error_ && !may_pass(*cluster_error_)) return *cluster_error_;
  ASSIGN_OR_RETURN(guard, open_guard(options_));
  for (Entry& entry : entries_) RETURN_IF_ERROR(entry.open(options_.lock_folder, guard));
  ASSIGN_OR_RETURN(monitor, Monitor::open(options_.monitor, report(), guard));
  monitor_ = std::move(monitor);
  if (options_.monitor.http) monitor_->show_subscribers(services_.client);
  for (const Entry& entry : entries_) logging::info("serving {}", entry.settings().label());
  tick();
  return {};
}

void Front::on_cluster_heard(const ClusterNews& news) {
  if (news.error && !cluster_error_ && monitor_) logging::warn("{}", news.error->message);
  if (!news.error && cluster_error_) logging::info("the cluster answers again");
  cluster_error_ = news.error;
  if (!news.revision) return;

  // A cluster that was wiped gives the same revisions to other messages.
  if (news.revision < std::exchange(heard_revision_, news.revision)) {
    services_.timeline = {};
    for (auto& [topic, feed] : feeds_) feed.forget_pages();
  }
  services_.heard_at = services_.loop.now();
  services_.timeline.note(*news.revision, services_.heard_at);
  for (Entry& entry : entries_) {
    if (news.prepared.contains(entry.settings().topic)) entry.start();
  }
}

// Errands end on other threads, which do not wake the loop. So a wait with a deadline looks often.
void Front::run_until(const std::function<bool()>& is_done, Instant deadline) {
  const Duration wait_max = deadline == Instant::never() ? kTickInterval : Duration(5ms);
  while (!is_done() && services_.loop.now() < deadline) services_.loop.turn(wait_max);
}

void Front::tick() {
  tick_timer_ = services_.loop.after(kTickInterval, [this] { tick(); });
  for (auto& [topic, feed] : feeds_) feed.tick();
  for (Entry& entry : entries_) entry.tick();
  limit_memory();
  if (++ticks_ % (Monitor::kUpdateInterval / kTickInterval) == 0) monitor_->update(report());
}

void Front::limit_memory() {
  std::vector<Connection*> holders;
  std::size_t bytes = 0;
  for (const Entry& entry : entries_) {
    for (const auto& [id, connection] : entry.connections()) {
      if (connection->held_bytes() > 0) holders.push_back(connection.get());
      bytes += connection->held_bytes();
    }
  }
  if (bytes <= kConnectionBytesMax) return;
  std::ranges::sort(holders, {}, &Connection::held_bytes);
  for (; bytes > kConnectionBytesMax; holders.pop_back()) {
    bytes -= holders.back()->held_bytes();
    holders.back()->refuse(PeerRefusal::too_many_connections,
                           "the connections hold 256 MiB of unfinished messages, prefixes and "
                           "unread replies, and this one held the most");
  }
}

std::size_t Front::connection_count() const {
  std::size_t count = 0;
  for (const Entry& entry : entries_) count += entry.connections().size();
  return count;
}

Report Front::report() const {
  Report report{.version = PAXLEDGER_VERSION, .pid = ::getpid()};
  if (cluster_error_) report.cluster_problem = cluster_error_->message;
  for (const Entry& entry : entries_) {
    report.entries.push_back(entry.report());
    if (report.cluster_problem.empty()) report.cluster_problem = entry.publisher().problem();
  }
  return report;
}

// --- stopping -----------------------------------------------------------------------------------

bool Front::has_stored_all() const {
  return std::ranges::all_of(entries_,
                             [](const Entry& entry) { return entry.publisher().queue().empty(); });
}

// The roles end their connections when they are done. Those that are not by `shut_at` get no more
// output, and are read until their programs hang up.
void Front::stop_side(Side side, Instant shut_at, Instant give_up_at) {
  const auto is_done = [&] {
    for (Entry& entry : entries_) entry.hand_over_if_done();
    const auto is_busy = [side](const Entry& entry) { return entry.has_connections(side); };
    return std::ranges::none_of(entries_, is_busy) && has_stored_all();
  };
  for (Entry& entry : entries_) entry.drain(side);
  run_until(is_done, shut_at);
  for (Entry& entry : entries_) entry.shut(side);
  run_until(is_done, give_up_at);
}

Result<void> Front::stop() {
  logging::info("stopping");
  const Instant began = services_.loop.now();
  // A front that stops needs room for what waits in its sockets.
  services_.backlogs.limit = 2 * BacklogSum::kBytesMax;
  for (Entry& entry : entries_) entry.review_backlog();
  stop_side(Side::senders, began + 4s, began + 5s);
  for (Entry& entry : entries_) entry.reset_senders();
  // The subscribers get the last messages that were stored.
  run_until([] { return false; }, services_.loop.now() + 20ms);
  const Instant readers_began = services_.loop.now();
  stop_side(Side::readers, readers_began + 1500ms, began + 7s);

  for (Entry& entry : entries_) entry.finish();
  run_until([this] { return services_.errands.empty(); }, services_.loop.now() + 1s);
  const std::uint64_t unconfirmed = report().held().messages;
  if (unconfirmed == 0) {
    logging::info("stopped with all messages stored");
    return {};
  }
  return Error{ErrorCode::timeout, "stopped with " + std::to_string(unconfirmed) +
                                       " messages that the cluster has not confirmed"};
}

}  // namespace

Result<void> serve(const FrontOptions& options, client::Client& client,
                   const std::function<bool()>& must_stop) {
  net::Loop loop;
  Front front(options, loop, client);
  const Callbacks callbacks(loop);
  const auto heard = [&front](const ClusterNews& news) { front.on_cluster_heard(news); };
  const ClusterWatch watch(client, options.entries, callbacks.posted(heard));

  Result<void> served = front.open();
  if (served) {
    Instant ask_at;
    front.run_until([&] {
      if (loop.now() < ask_at) return false;
      ask_at = loop.now() + kTickInterval / 2;
      return must_stop();
    });
    served = front.stop();
  }
  if (const std::filesystem::path& socket = options.monitor.socket_file; !socket.empty()) {
    leave_last_report(socket.parent_path(), front.report());
  }
  client.close();  // Closing ends the calls of the watch, and all callbacks.
  return served;
}

}  // namespace paxledger::zeromq
