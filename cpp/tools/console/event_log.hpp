// What happened in the cluster, for any number of readers (docs/spec/console.md).
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>

namespace paxledger::console {

using Json = nlohmann::json;

// How long an event is repeated to new readers.
enum class Keep : std::uint8_t {
  no,
  latest,   // until the next event with the same key
  history,  // two minutes; the newest one with its key longer
};

// Threads: any.
//
// Invariants:
//  1. A reader first gets what is kept, in order, and then every later event once.
//  2. A reader that has more than kUnreadMax bytes to read is ended. It can begin again.
class EventLog {
 public:
  static constexpr auto kHistory = std::chrono::minutes(2);
  static constexpr std::size_t kUnreadMax = std::size_t{1} << 20;

  class Reader;

  // Adds "type" and, if it is missing, "time" to the fields of the event. An empty key means none.
  void add(const char* type, Json fields, Keep keep, const std::string& key = {});

  // `first` is the event that a reader gets before all others.
  [[nodiscard]] std::shared_ptr<Reader> read(const Json& first);

  [[nodiscard]] bool has_readers();

  // Forgets what is kept for new readers.
  void clear();

  // Ends all readers.
  void close();

 private:
  using Clock = std::chrono::steady_clock;
  struct Event {
    Clock::time_point added;
    std::string key;
    std::string text;  // JSON, without the last brace
  };

  std::mutex mutex_;
  std::map<std::string, Event> latest_;  // by key
  std::deque<Event> history_;
  std::set<std::shared_ptr<Reader>> readers_;
  bool closed_ = false;
};

// Threads: one.
class EventLog::Reader {
 public:
  explicit Reader(EventLog& log) : log_(log) {}

  // What was not read yet, as text of server-sent events; empty if nothing happens for `max_wait`.
  // Nothing at the end.
  [[nodiscard]] std::optional<std::string> next(std::chrono::milliseconds max_wait);
  // The reader gets no more events.
  void end();

 private:
  friend class EventLog;
  void append(const std::string& event);  // with log_.mutex_

  EventLog& log_;
  std::condition_variable changed_;
  std::string unread_;
  bool ended_ = false;
};

}  // namespace paxledger::console
