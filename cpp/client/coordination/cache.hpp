// A copy of a range of keys in memory, which a watch keeps up to date.
#pragma once

#include <map>
#include <mutex>

#include "client/coordination/watch.hpp"

namespace paxledger::client {

// Thread-safe. It follows on the file thread of its client, whether or not anybody reads it. If the
// changes that it needs are pruned, or its cluster is replaced, it loads all keys again.
//
// Each answer to its watch confirms the copy, also one without changes. In an outage none comes.
// Once the last one is older than `max_age`, reads fail until the next one arrives.
//
// Invariant: its keys are those of one revision.
class Cache : public std::enable_shared_from_this<Cache> {
 public:
  struct Copy {
    std::map<std::string, std::string, std::less<>> values;
    Revision revision;
  };

  static constexpr Duration kMaxAgeMin = std::chrono::seconds(1);

  Cache(Client& client, kv::KeyRange range, std::optional<Duration> max_age, CallOptions call)
      : background_(client.background()),
        range_(std::move(range)),
        max_age_(max_age),
        call_(std::move(call)) {}

  // Calls `done` once it has the present keys. Errors: bad_request for a `max_age` below
  // kMaxAgeMin, and those of a watch.
  void load(const Client::Callback& done);
  // Returns what `look` makes of the copy. Errors: no_quorum while the copy is too old;
  // Reason::closed and unauthorized, which are final.
  template <class Look>
  [[nodiscard]] Result<std::invoke_result_t<Look, const Copy&>> read(Look look) const {
    const std::lock_guard lock(mutex_);
    if (error_) return *error_;
    if (max_age_ && background_->lease_now() - confirmed_at_ > *max_age_) return too_old();
    return look(copy_);
  }
  // Returns the revision of the copy, however old that is. Errors: the final ones of read().
  [[nodiscard]] Result<Revision> revision() const;
  // Calls `reached` when the cache may have this revision, or an error. The callback runs under the
  // mutex of the cache, so it must not use the cache.
  void when_reached(Revision revision, std::function<void()> reached);
  void close() { end({ErrorCode::shutting_down, "the cache is closed", Reason::closed}); }

 private:
  // Returns a callback that runs the task on the file thread, if the cache still exists by then.
  [[nodiscard]] std::function<void()> on_file_thread(std::function<void()> task,
                                                     Duration delay = {});
  Detached load_and_follow(Client::Callback done);
  void follow();
  void apply(const Changes& changes, std::optional<Revision> through);
  void reload_or_end(const Error& error);
  void end(const Error& error);
  [[nodiscard]] std::shared_ptr<Watch> current_watch() const;
  [[nodiscard]] Error too_old() const;  // needs the mutex

  const std::shared_ptr<Background> background_;
  const kv::KeyRange range_;
  const std::optional<Duration> max_age_;
  const CallOptions call_;

  mutable std::mutex mutex_;  // guards what follows; lock the background first, if at all
  std::shared_ptr<Watch> watch_;
  Copy copy_;
  LeaseClock::time_point confirmed_at_;  // This clock also runs while the machine sleeps.
  std::optional<Error> error_;
  Waiters waiters_;
};

}  // namespace paxledger::client
