#include "operations/tracer/tracer.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/bytes.hpp"
#include "base/os/wall_clock.hpp"
#include "base/try.hpp"

namespace paxledger::tracer {
namespace {

using client::Clock;
using std::chrono::microseconds;
using trace::EventKind;

// A node that refuses is asked less often. It may learn of the user.
constexpr Duration kRefusedInterval = std::chrono::milliseconds(500);
constexpr std::size_t kReasonBytesMax = 200;

bool is_refused(const Error& error) {
  return error.code == ErrorCode::bad_request || error.code == ErrorCode::unauthorized ||
         error.code == ErrorCode::damaged;
}

struct Notice {
  std::string name;
  std::string text;
};

Notice notice_of(const Error& error) {
  if (is_refused(error)) {
    return {"refused", "cannot be traced: " + printable(error.message, kReasonBytesMax)};
  }
  if (error.code == ErrorCode::io) return {"unreachable", "cannot be reached"};
  return {"silent", "does not answer"};
}

void sort_by_time(std::vector<trace::Event>& events) {
  std::ranges::stable_sort(events, {}, &trace::Event::time);
}

}  // namespace

Result<std::unique_ptr<Tracer>> Tracer::start(client::Options options, Settings settings) {
  options.balance = false;
  ASSIGN_OR_RETURN(connected, client::Client::connect(std::move(options)));
  return std::make_unique<Tracer>(std::move(connected), std::move(settings));
}

Tracer::Tracer(std::unique_ptr<client::Client> client, Settings settings)
    : client_(std::move(client)), settings_(std::move(settings)) {
  for (const Target& target : settings_.targets) sources_.push_back({.target = target});
  thread_ = std::thread([this] { run(); });
}

void Tracer::stop() {
  std::call_once(stopped_, [this] {
    {
      const std::lock_guard lock(mutex_);
      stopping_ = true;
    }
    changed_.notify_all();
    thread_.join();
    client_->close();  // Closing runs the last callbacks, which use this object.
  });
}

// --- the thread ------------------------------------------------------------------------------

void Tracer::run() {
  std::unique_lock lock(mutex_);
  const auto has_answer = [](const Source& source) { return source.answer.has_value(); };
  while (!stopping_) {
    Clock::time_point wake_at = Clock::now() + kRefusedInterval;
    for (Source& source : sources_) {
      if (source.answer) read_answer(source, lock);
      if (!source.is_asked && source.ask_at <= Clock::now()) ask(source, lock);
      if (!source.is_asked) wake_at = std::min(wake_at, source.ask_at);
    }
    changed_.wait_until(lock, wake_at,
                        [&] { return stopping_ || std::ranges::any_of(sources_, has_answer); });
  }
}

void Tracer::ask(Source& source, std::unique_lock<std::mutex>& lock) {
  const Clock::time_point now = Clock::now();
  const auto age = duration_cast<microseconds>(now - began_);
  const std::string query = trace::encode_query(
      {source.cursor, static_cast<std::uint64_t>(age.count()), settings_.heartbeats});
  source.is_asked = true;
  source.asked_at = os::wall_now();
  // All nodes are asked at the same ticks, so that the thread seldom wakes.
  source.ask_at = now + kInterval - (now - began_) % kInterval;
  const client::CallOptions call{.endpoint = source.target.endpoint};
  lock.unlock();  // The callback may run at once.
  client_->admin("trace", query, call, [this, &source](client::Outcome outcome) {
    const std::lock_guard held(mutex_);
    source.answer = Answer{std::move(outcome), os::wall_now()};
    changed_.notify_all();
  });
  lock.lock();
}

void Tracer::read_answer(Source& source, std::unique_lock<std::mutex>& lock) {
  const auto [outcome, at] = *std::exchange(source.answer, std::nullopt);
  lock.unlock();  // The I/O thread of the process must not wait for the parser.
  Result<trace::Page> page =
      outcome.ok() ? trace::parse_page(outcome.value.view()) : Result<trace::Page>(outcome.error());
  lock.lock();
  source.is_asked = false;
  if (page) {
    take_page(source, std::move(*page), at);
  } else {
    take_failure(source, page.error(), at);
  }
}

void Tracer::take_page(Source& source, trace::Page page, Timestamp answered_at) {
  source.target.node = page.node;
  source.clock.observe(source.asked_at, page.now, answered_at);
  source.cursor = page.cursor;
  source.failure.reset();
  source.notice.clear();
  for (trace::Event& event : page.events) {
    event.time = source.clock.to_local(event.time);
    source.reached = std::max(source.reached, event.time);
    add(source, std::move(event));
  }
  source.heard_at = page.more ? source.reached : source.clock.to_local(page.now);
  if (page.more) {
    source.ask_at = Clock::now();
  } else {
    source.reached = std::max(source.reached, source.asked_at);
  }
}

void Tracer::take_failure(Source& source, const Error& error, Timestamp answered_at) {
  // A busy node keeps its events for the next request.
  if (error.code == ErrorCode::overloaded) return;
  const bool is_first = !source.failure;
  source.failure = error;
  if (is_refused(error)) source.ask_at = Clock::now() + kRefusedInterval;
  // A connection that has just broken also ends with `timeout`. The next request tells which it is.
  if (is_first && error.code == ErrorCode::timeout) return;
  source.reached = std::max(source.reached, source.asked_at);

  auto [name, text] = notice_of(error);
  if (std::exchange(source.notice, name) == name) return;
  if (source.heard_at && !is_refused(error)) text += "; its last events may be missing";
  if (source.target.node == kNobody) {
    text = client_->options().endpoints[source.target.endpoint] + " " + text;
  }
  const Timestamp since = is_refused(error) ? answered_at : source.heard_at.value_or(answered_at);
  add(source, {.kind = EventKind::notice,
               .time = since,
               .node = source.target.node,
               .name = std::move(name),
               .summary = {.note = std::move(text)}});
}

void Tracer::add(Source& source, trace::Event event) {
  if (events_.size() >= settings_.events_max) {
    source.dropped += event.kind == EventKind::gap ? event.id : 1;
    source.dropped_at = event.time;
    return;
  }
  events_.push_back(std::move(event));
}

trace::Event Tracer::gap_of(const Source& source) const {
  return {.kind = EventKind::gap,
          .time = source.dropped_at,
          .node = source.target.node,
          .id = source.dropped,
          .summary = {.note = "dropped " + std::to_string(source.dropped) +
                              " events, because the trace was full with " +
                              std::to_string(settings_.events_max)}};
}

// --- readers ---------------------------------------------------------------------------------

bool Tracer::has_reached(Timestamp time, const std::vector<NodeId>& nodes) const {
  const std::lock_guard lock(mutex_);
  return stopping_ || std::ranges::all_of(sources_, [&](const Source& source) {
           const bool is_meant = nodes.empty() || std::ranges::count(nodes, source.target.node) > 0;
           return !is_meant || source.reached >= time;
         });
}

Result<void> Tracer::check_allowed() const {
  const std::lock_guard lock(mutex_);
  const auto may_serve = [](const Source& source) { return !source.failure; };
  if (std::ranges::any_of(sources_, may_serve)) return {};
  for (const Source& source : sources_) {
    if (source.failure && is_refused(*source.failure)) return *source.failure;
  }
  return {};
}

Result<void> Tracer::check_any_answered() const {
  const std::lock_guard lock(mutex_);
  std::string reasons;
  for (const Source& source : sources_) {
    if (source.heard_at) return {};
    if (source.failure) reasons += "; " + source.failure->message;
  }
  return Error{ErrorCode::no_quorum, "no node answers" + reasons};
}

std::vector<trace::Event> Tracer::events() const {
  std::unique_lock lock(mutex_);
  std::vector<trace::Event> all = events_;
  for (const Source& source : sources_) {
    if (source.dropped > 0) all.push_back(gap_of(source));
  }
  lock.unlock();
  sort_by_time(all);
  return all;
}

std::vector<trace::Event> Tracer::take(Timestamp time) {
  std::unique_lock lock(mutex_);
  for (Source& source : sources_) {
    if (source.dropped > 0) events_.push_back(gap_of(source));
    source.dropped = 0;
  }
  const auto later = std::ranges::stable_partition(
      events_, [time](const trace::Event& event) { return event.time <= time; });
  std::vector<trace::Event> taken(std::make_move_iterator(events_.begin()),
                                  std::make_move_iterator(later.begin()));
  events_.erase(events_.begin(), later.begin());
  lock.unlock();
  sort_by_time(taken);
  return taken;
}

}  // namespace paxledger::tracer
