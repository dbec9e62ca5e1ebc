#include "tools/console/event_log.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/json/text.hpp"
#include "base/os/wall_clock.hpp"

namespace paxledger::console {
namespace {

std::int64_t milliseconds_since_1970() {
  return static_cast<std::int64_t>(os::wall_now().microseconds() / 1000);
}

}  // namespace

void EventLog::add(const char* type, Json fields, Keep keep, const std::string& key) {
  fields["type"] = type;
  if (!fields.contains("time")) fields["time"] = milliseconds_since_1970();
  std::string text = json::to_text(fields);
  text.pop_back();
  const auto now = Clock::now();
  const std::lock_guard locked(mutex_);
  for (auto reader = readers_.begin(); reader != readers_.end();) {
    (*reader)->append(text + "}");
    reader = (*reader)->ended_ ? readers_.erase(reader) : std::next(reader);
  }
  Event event{now, key, std::move(text)};
  if (keep == Keep::latest) {
    latest_.insert_or_assign(key, std::move(event));
  } else if (keep == Keep::history) {
    history_.push_back(std::move(event));
  }
  while (!history_.empty() && now - history_.front().added > kHistory) {
    Event& oldest = history_.front();
    if (!oldest.key.empty()) latest_.insert_or_assign(oldest.key, std::move(oldest));
    history_.pop_front();
  }
}

std::shared_ptr<EventLog::Reader> EventLog::read(const Json& first) {
  auto reader = std::make_shared<Reader>(*this);
  const std::lock_guard locked(mutex_);
  reader->append(json::to_text(first));
  std::vector<const Event*> kept;
  kept.reserve(latest_.size() + history_.size());
  for (const auto& [key, event] : latest_) kept.push_back(&event);
  for (const Event& event : history_) kept.push_back(&event);
  std::stable_sort(kept.begin(), kept.end(),
                   [](const Event* a, const Event* b) { return a->added < b->added; });
  for (const Event* event : kept) reader->append(event->text + R"(,"replay":true})");
  reader->ended_ = closed_;
  if (!closed_) readers_.insert(reader);
  return reader;
}

bool EventLog::has_readers() {
  const std::lock_guard locked(mutex_);
  return !readers_.empty();
}

void EventLog::clear() {
  const std::lock_guard locked(mutex_);
  latest_.clear();
  history_.clear();
}

void EventLog::close() {
  const std::lock_guard locked(mutex_);
  closed_ = true;
  for (const auto& reader : readers_) {
    reader->ended_ = true;
    reader->changed_.notify_all();
  }
  readers_.clear();
}

void EventLog::Reader::append(const std::string& event) {
  ended_ = ended_ || unread_.size() + event.size() > kUnreadMax;
  if (!ended_) unread_ += "data: " + event + "\n\n";
  changed_.notify_all();
}

std::optional<std::string> EventLog::Reader::next(std::chrono::milliseconds max_wait) {
  std::unique_lock locked(log_.mutex_);
  changed_.wait_for(locked, max_wait, [this] { return ended_ || !unread_.empty(); });
  if (ended_) return std::nullopt;
  return std::exchange(unread_, {});
}

void EventLog::Reader::end() {
  const std::lock_guard locked(log_.mutex_);
  ended_ = true;
  std::erase_if(log_.readers_, [this](const auto& reader) { return reader.get() == this; });
}

}  // namespace paxledger::console
