#include "servers/zeromq/front.hpp"

#include <unistd.h>

#include <algorithm>
#include <future>

#include "base/logging/log.hpp"
#include "base/try.hpp"
#include "network/net/polling/descriptors.hpp"
#include "servers/zeromq/cluster_watch.hpp"
#include "servers/zeromq/entry.hpp"
#include "servers/zeromq/replaceable_driver.hpp"
#include "servers/zeromq/senders/adopted_journals.hpp"
#include "servers/zeromq/stopping.hpp"

namespace paxledger::zeromq {
namespace {

using namespace std::chrono_literals;

constexpr Duration kTickInterval = 100ms;
constexpr std::uint64_t kTicksBetweenSearches = 10;         // for journals of other fronts
constexpr std::size_t kCacheBytes = std::size_t{16} << 20;  // for the pages of all topics

bool may_pass(const Error& error) {
  return client::is_retryable(error.code) || is_lack_of_room(error.reason) ||
         error.reason == Reason::node_too_old;
}

class Front {
 public:
  Front(net::Loop& loop, client::Client& client, ReplaceableDriver& driver, JournalRoot& journals);

  [[nodiscard]] Result<void> open(const Setup& setup);
  void reload(const std::function<Result<FrontOptions>()>& read_options);
  [[nodiscard]] Result<void> stop();
  [[nodiscard]] bool has_work() const { return !entries_.empty() || !adopted_.empty(); }

 private:
  using Entries = std::vector<std::unique_ptr<Entry>>;

  [[nodiscard]] Result<void> change_to(const Setup& setup);
  [[nodiscard]] Result<void> try_new_addresses(const Setup& setup);
  [[nodiscard]] Result<void> take_over(const Setup& setup);
  [[nodiscard]] Result<void> watch_cluster(const FrontOptions& options);
  [[nodiscard]] Result<Entries> open_new_entries(const Setup& setup);
  [[nodiscard]] Result<void> open_monitor(const Setup& setup, const Entries& fresh);
  [[nodiscard]] Entries::iterator entry_for(const config::ZeromqEntry& settings);
  void end_leaving_entries();

  void on_cluster_heard(const ClusterNews& news);
  void start_what_is_prepared();
  void tick();
  [[nodiscard]] std::size_t connection_count() const;
  [[nodiscard]] std::size_t role_bytes() const;
  [[nodiscard]] Report report() const { return report_of(entries_); }
  [[nodiscard]] Report report_of(const Entries& entries) const;

  ReplaceableDriver& driver_;
  Services services_;
  const std::size_t connections_max_ = static_cast<std::size_t>(net::descriptor_limit()) / 2;
  FrontOptions options_;
  std::map<std::string, SharedFeed> feeds_;  // by topic
  AdoptedJournals adopted_{services_};
  Entries entries_;
  Entries leaving_;  // The settings no longer have them.
  std::unique_ptr<Monitor> monitor_;

  std::uint64_t watch_round_ = 0;
  std::optional<ClusterNews> news_;  // the last of that round
  std::optional<Revision> heard_revision_;
  std::uint64_t reloads_ = 0;
  std::string reload_problem_;
  std::uint64_t unsaved_ = 0;  // messages that entries have ended with, outside the journal
  net::Timer tick_timer_;
  std::uint64_t ticks_ = 0;
  Callbacks callbacks_{services_.loop};
  ClusterWatch watch_;
};

Front::Front(net::Loop& loop, client::Client& client, ReplaceableDriver& driver,
             JournalRoot& journals)
    : driver_(driver),
      services_{.loop = loop, .client = client, .journals = journals},
      watch_(client,
             callbacks_.posted([this](const ClusterNews& news) { on_cluster_heard(news); })) {}

// --- settings -----------------------------------------------------------------------------------

Result<void> Front::open(const Setup& setup) {
  RETURN_IF_ERROR(services_.journals.open());
  services_.journal_room.limit = services_.journals.measure_room(0);
  adopted_.search();
  RETURN_IF_ERROR(take_over(setup));
  tick();
  return {};
}

void Front::reload(const std::function<Result<FrontOptions>()>& read_options) {
  auto loading = std::async(std::launch::async, [&read_options]() -> Result<Setup> {
    ASSIGN_OR_RETURN(options, read_options());
    return Setup::load(std::move(options));
  });
  const auto is_loaded = [&loading] { return loading.wait_for(0s) == std::future_status::ready; };
  run_until(services_.loop, is_loaded, Instant::never());
  const Result<Setup> setup = loading.get();
  const Result<void> changed = setup ? change_to(*setup) : setup.error();
  if (changed) {
    logging::info("has read its settings again");
  } else {
    logging::warn("keeps its old settings: {}", changed.error().message);
  }
  reload_problem_ = changed ? "" : changed.error().message;
  ++reloads_;
  monitor_->update(report());
}

Result<void> Front::change_to(const Setup& setup) {
  const JournalOptions& journal = setup.options.journal;
  if (journal.dir != options_.journal.dir || journal.bytes_max != options_.journal.bytes_max)
    return Error{ErrorCode::configuration, "another journal needs a new process of the front"};
  Result<void> taken = try_new_addresses(setup);
  if (taken) taken = take_over(setup);
  if (!taken) std::ignore = watch_cluster(options_);
  end_leaving_entries();
  return taken;
}

// Otherwise, an edit that fails at a port would leave its subscribers and groups in the cluster.
Result<void> Front::try_new_addresses(const Setup& setup) {
  for (const config::ZeromqEntry& entry : setup.options.entries) {
    const auto has_its_port = [&entry](const config::ZeromqEntry& old) {
      return old.address == entry.address ||
             (!old.address.is_ipc() && old.address.tcp.port == entry.address.tcp.port);
    };
    if (entry.connects || std::ranges::any_of(options_.entries, has_its_port)) continue;
    Listener listener(services_.loop, entry.address, {});
    if (const Result<void> opened = listener.open(false); !opened)
      return Error{opened.error().code, entry.label() + ": " + opened.error().message};
  }
  return {};
}

// All that can fail comes first. New entries open before old ones close, so that a program whose
// entry has changed connects again at once.
Result<void> Front::take_over(const Setup& setup) {
  RETURN_IF_ERROR(watch_cluster(setup.options));
  ASSIGN_OR_RETURN(fresh, open_new_entries(setup));
  RETURN_IF_ERROR(open_monitor(setup, fresh));

  for (std::size_t i = 0; i < fresh.size(); ++i) {
    const config::ZeromqEntry& settings = setup.options.entries[i];
    if (fresh[i]) {
      logging::info("serving {}", settings.label());
      continue;
    }
    const auto kept = entry_for(settings);
    fresh[i] = std::move(*kept);
    entries_.erase(kept);
    fresh[i]->readmit(settings, setup.admissions[i]);
  }
  leaving_ = std::exchange(entries_, std::move(fresh));
  options_ = setup.options;
  services_.journals.set_reserve(options_.journal.reserve);
  start_what_is_prepared();
  monitor_->update(report());
  return {};
}

// A cluster that refuses the entries is an error. One that is down, full or too old is not: the
// front then fills its journal, and programs lose less than if nothing listened.
Result<void> Front::watch_cluster(const FrontOptions& options) {
  RETURN_IF_ERROR(driver_.use(options.cluster));
  watch_round_ = watch_.watch(options.entries);
  news_.reset();
  // After a crash, programs lose what they send until the entries listen again.
  const Duration patience = !monitor_ && !adopted_.empty() ? 300ms : 3000ms;
  run_until(
      services_.loop, [this] { return news_.has_value(); }, services_.loop.now() + patience);
  if (news_ && news_->error && !may_pass(*news_->error)) return *news_->error;
  return {};
}

Front::Entries::iterator Front::entry_for(const config::ZeromqEntry& settings) {
  return std::ranges::find_if(entries_,
                              [&](const auto& entry) { return entry->can_serve(settings); });
}

// The result has null where an entry stays. The loop does not turn, so none has a connection yet.
Result<Front::Entries> Front::open_new_entries(const Setup& setup) {
  std::set<std::string> topics;
  for (const config::ZeromqEntry& settings : setup.options.entries) topics.insert(settings.topic);
  const Entry::Hooks hooks{
      .has_room_for_connection = [this] { return connection_count() < connections_max_; },
      .search_journals = [this] { adopted_.search(); }};
  Entries fresh(setup.options.entries.size());
  for (std::size_t i = 0; i < fresh.size(); ++i) {
    const config::ZeromqEntry& settings = setup.options.entries[i];
    if (entry_for(settings) != entries_.end()) continue;
    const std::string& topic = settings.topic;
    feeds_.try_emplace(topic, services_, topic, kCacheBytes / topics.size());
    fresh[i] = std::make_unique<Entry>(services_, settings, feeds_.at(topic), hooks);
    RETURN_IF_ERROR(fresh[i]->open(setup.options.lock_folder, setup.admissions[i]));
  }
  return fresh;
}

Result<void> Front::open_monitor(const Setup& setup, const Entries& fresh) {
  const FrontOptions& options = setup.options;
  const bool has_same_users = options.local_users.words() == options_.local_users.words();
  if (monitor_ && options.monitor == options_.monitor && has_same_users) return {};
  ASSIGN_OR_RETURN(monitor, Monitor::open(options.monitor, report_of(monitor_ ? entries_ : fresh),
                                          setup.guard, monitor_.get()));
  if (options.monitor.http) monitor->show_subscribers(services_.client);
  monitor_ = std::move(monitor);
  return {};
}

// An entry keeps its address lock until another can adopt its journal.
void Front::end_leaving_entries() {
  stop_entries(services_.loop, leaving_);
  const auto has_no_errands = [this] { return leaving_.empty() || services_.errands.empty(); };
  run_until(services_.loop, has_no_errands, services_.loop.now() + 1s);
  const auto is_closed = [this] { return !services_.journals.is_closing(); };
  run_until(services_.loop, is_closed, services_.loop.now() + 5s);
  for (const auto& entry : leaving_) unsaved_ += entry->journal().unsaved_count();
  leaving_.clear();
  adopted_.search();
  std::erase_if(feeds_, [this](const auto& feed) {
    return std::ranges::count(options_.entries, feed.first, &config::ZeromqEntry::topic) == 0;
  });
}

// --- serving ------------------------------------------------------------------------------------

void Front::on_cluster_heard(const ClusterNews& news) {
  if (news.round != watch_round_) return;
  const bool had_error = news_ && news_->error;
  if (news.error && !had_error && monitor_) logging::warn("{}", news.error->message);
  if (!news.error && had_error) logging::info("the cluster answers again");
  news_ = news;
  if (!news.revision) return;

  // A cluster that was wiped gives the same revisions to other messages.
  if (news.revision < std::exchange(heard_revision_, news.revision)) {
    services_.timeline = {};
    for (auto& [topic, feed] : feeds_) feed.forget_pages();
  }
  services_.heard_at = services_.loop.now();
  services_.timeline.note(*news.revision, services_.heard_at);
  start_what_is_prepared();
}

void Front::start_what_is_prepared() {
  if (!monitor_) return;  // The front does not know its entries yet.
  const auto is_ready = [this](const std::string& topic) {
    return (news_ && news_->prepared.contains(topic)) ||
           std::ranges::count(options_.entries, topic, &config::ZeromqEntry::topic) == 0;
  };
  adopted_.start(is_ready);
  for (const auto& entry : entries_) {
    if (is_ready(entry->settings().topic)) entry->start();
  }
}

void Front::tick() {
  tick_timer_ = services_.loop.after(kTickInterval, [this] { tick(); });
  services_.journal_room.limit = services_.journals.measure_room(services_.journal_room.bytes);
  if (++ticks_ % kTicksBetweenSearches == 0) adopted_.search();
  start_what_is_prepared();
  adopted_.tick();
  services_.large_inputs.tick(role_bytes());
  for (auto& [topic, feed] : feeds_) feed.tick();
  for (const auto& entry : entries_) entry->tick();
  for (const auto& entry : leaving_) entry->tick();
  if (ticks_ % (Monitor::kUpdateInterval / kTickInterval) == 0) monitor_->update(report());
}

std::size_t Front::connection_count() const {
  std::size_t count = 0;
  for (const auto& entry : entries_) count += entry->connections().size();
  return count;
}

std::size_t Front::role_bytes() const {
  std::size_t bytes = 0;
  for (const auto& entry : entries_) {
    for (const auto& [id, connection] : entry->connections()) {
      if (connection->role() != nullptr) bytes += connection->role()->held_bytes();
    }
  }
  return bytes;
}

Report Front::report_of(const Entries& entries) const {
  Report report{.version = PAXLEDGER_VERSION,
                .pid = ::getpid(),
                .journal_dir = services_.journals.options().dir,
                .journal_bytes_max = services_.journals.bytes_max(),
                .journal_problem = services_.journals.problem(),
                .reloads = reloads_,
                .reload_problem = reload_problem_};
  if (news_ && news_->error) report.cluster_problem = news_->error->message;
  for (const auto& entry : entries) entry->add_to(report);
  adopted_.add_to(report);
  return report;
}

Result<void> Front::stop() {
  logging::info("stopping");
  stop_entries(services_.loop, entries_);
  const std::uint64_t waiting = report().held().messages;
  std::uint64_t unsaved = 0;
  for (const auto& entry : entries_) unsaved += entry->journal().unsaved_count();
  tick_timer_.cancel();
  callbacks_.drop_all();
  adopted_.close();
  const auto is_done = [this] {
    return !services_.journals.is_closing() && services_.errands.empty();
  };
  run_until(services_.loop, is_done, services_.loop.now() + 1s);

  if (waiting == 0) logging::info("stopped with all messages stored");
  if (waiting > unsaved) {
    logging::info("stopped with {} messages in {}, which the next front stores", waiting - unsaved,
                  services_.journals.options().dir.string());
  }
  if (unsaved + unsaved_ == 0) return {};
  return Error{ErrorCode::timeout,
               "lost " + std::to_string(unsaved + unsaved_) +
                   " messages, because the journal could not be written, or was deleted"};
}

}  // namespace

Result<void> serve(FrontOptions options, const std::function<Result<FrontOptions>()>& read_options,
                   const std::function<Order()>& next_order) {
  ASSIGN_OR_RETURN(setup, Setup::load(std::move(options)));
  net::Loop loop;
  auto own_driver = std::make_unique<ReplaceableDriver>();
  ReplaceableDriver& driver = *own_driver;
  RETURN_IF_ERROR(driver.use(setup.options.cluster));
  client::Client client(setup.options.cluster, client::Host::real(), std::move(own_driver));
  JournalRoot journals(setup.options.journal);
  Front front(loop, client, driver, journals);

  Result<void> served = front.open(setup);
  if (served) {
    for (Order order = Order::none; order != Order::stop && front.has_work();
         order = next_order()) {
      if (order == Order::reload) front.reload(read_options);
      const Instant ask_at = loop.now() + kTickInterval / 2;
      while (loop.now() < ask_at) loop.turn(kTickInterval);
    }
    served = front.stop();
  }
  journals.finish();
  client.close();  // Closing ends the calls of the watch, and all callbacks.
  return served;
}

}  // namespace paxledger::zeromq
