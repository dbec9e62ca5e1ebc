// Something that a client has for as long as it renews a lease: the lease itself, a lock, or a
// message. It runs the recipe that gets it (recipes/recipe.hpp).
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "client/transport/background.hpp"
#include "recipes/recipe.hpp"

namespace paxledger::client {

// Thread-safe. Call grant() or run() once. From then on it lasts until it is released or lost, or
// its client closes, whether or not anybody keeps this object.
//
// Invariant: once release() was called, no lease of it is renewed, and each is revoked as soon as
// it is known.
class Hold : public std::enable_shared_from_this<Hold> {
 public:
  explicit Hold(Client& client) : background_(client.background()) {}
  Hold(const Hold&) = delete;
  Hold& operator=(const Hold&) = delete;
  virtual ~Hold() = default;

  void grant(std::uint64_t ttl_ms, const CallOptions& call, Client::Callback done);
  // `call` is for each request. The code is not_found if it would have to wait for others beyond
  // `patience`. From then on the cluster has a second for each answer; if it never gave one, the
  // code is timeout. The revision is Claim::message, or else Claim::token.
  void run(std::unique_ptr<recipes::Recipe> recipe, std::optional<Duration> patience,
           const CallOptions& call, Client::Callback done);

  // Also ends a wait. If it fails, the client tries on, and so does another call.
  virtual void release(Client::Callback done);
  // Its key was deleted, and with that its lease.
  void forget();

  [[nodiscard]] Host& host() const { return background_->host(); }
  [[nodiscard]] recipes::Claim claim() const;
  // For how long it is certain to last, unless somebody revokes it; zero once it has ended.
  [[nodiscard]] Duration left() const;
  // Why it has ended; nothing while it lasts, or is waited for.
  [[nodiscard]] std::optional<std::string> ending() const;
  // Calls `ended` when it may have.
  void when_ended(std::function<void()> waiter);

 protected:
  enum class Stage : std::uint8_t { unused, waiting, held, ended };

  // Instead of run(): it has this key, under a lease that somebody else renews and ends.
  void adopt(recipes::Claim claim);
  // From now on it hears if that key is deleted.
  void watch_adopted();
  void end(const std::string& reason, Outcome outcome);
  virtual void ended() {}

  const std::shared_ptr<Background> background_;
  Stage stage_ = Stage::unused;
  recipes::Claim claim_;
  bool shares_lease_ = false;

 private:
  using Step = std::function<void()>;

  void start_over();
  void send(const std::string& transaction);
  void take(const std::string& transaction, LeaseClock::time_point sent, const Outcome& outcome);
  void fail(const std::string& transaction, const Outcome& outcome);
  void keep(LeaseClock::time_point sent, std::uint64_t ttl_ms);
  void proceed(recipes::Move move, Revision revision);
  void probe(std::vector<LeaseId> leases, const std::map<LeaseId, ClusterTime>& deadlines,
             const Step& then);
  void await_change(const kv::ChangeQuery& query, const Step& then);
  void watch_own_key(Revision after);
  // Runs a step after a pause, unless this has started over or ended by then.
  void later(Duration pause, Step step);
  // If the time is up, ends this and returns true.
  [[nodiscard]] bool runs_out();
  void watch_the_time();
  void answer(Outcome outcome);

  std::unique_ptr<recipes::Recipe> recipe_;
  std::optional<Clock::time_point> until_;
  CallOptions call_;
  Client::Callback done_;
  Client::Callback leaving_;       // that of a caller whose time is up
  Clock::time_point answered_at_;  // the last transaction
  std::uint64_t round_ = 0;        // steps of earlier rounds are dropped
  bool is_sending_ = false;        // a request that may grant a lease
  bool is_revoked_ = false;        // for certain, or it is lost
  Client::Callback released_;      // waits for that request
  bool is_watched_ = false;
  std::string ending_;
  Waiters waiters_;
};

}  // namespace paxledger::client
