// Changes, watches, leases and locks. They may outlive their client, and then throw
// ClosedError.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "paxledger/transaction.hpp"

#pragma GCC visibility push(default)
namespace paxledger {

struct ClientState;

// A put or a remove that took effect.
struct Change {
  std::string key;
  std::string value;
  std::uint64_t revision = 0;
  bool deleted = false;
  // `time`, `user` and `height` are set only for changes from the history.
  std::chrono::system_clock::time_point time;  // when the leader proposed it, by its clock
  std::string user;                            // empty in a cluster without keys
  std::uint64_t created = 0;                   // as in Entry
  std::uint64_t version = 0;
  std::uint64_t height = 0;  // of its block
  std::uint64_t lease = 0;
  bool expired = false;             // deleted because the time of its lease was up
  std::optional<Entry> previous{};  // with WatchOptions::previous, if the key existed
};

struct WatchOptions {
  // Begin after this revision, as far back as the ledger is kept. By default, now.
  std::optional<std::uint64_t> after{};
  // Instead: begin with the present keys.
  bool initial = false;
  bool previous = false;
  // For the start.
  std::optional<std::chrono::duration<double>> timeout{};
  std::optional<std::uint32_t> node{};  // as in ReadOptions
};

// Every change of a range, once and in order, whichever nodes fail meanwhile. One thread reads it;
// any may close it.
class Watch {
 public:
  Watch(Watch&& other) noexcept = default;
  Watch& operator=(Watch&& other) noexcept = default;
  ~Watch() = default;

  // The next change; nothing if none comes in time. Throws Pruned, Unauthorized, or ClosedError
  // once the watch or its client is closed.
  std::optional<Change> next(std::optional<std::chrono::duration<double>> timeout = {});
  // Does the same for all changes of the next revision, or for all present keys.
  std::vector<Change> next_batch(std::optional<std::chrono::duration<double>> timeout = {});
  // The revision after which a new watch resumes this one. A partly read revision is repeated.
  // Nothing while present keys are left.
  [[nodiscard]] std::optional<std::uint64_t> revision() const;
  void close();

 private:
  friend ClientState;
  struct State;
  explicit Watch(std::shared_ptr<State> state) : state_(std::move(state)) {}
  std::shared_ptr<State> state_;
};

struct CacheOptions {
  // For loading the keys.
  std::optional<std::chrono::duration<double>> timeout{};
  // 1 second to a day. With std::nullopt, the cache serves its last values through any outage.
  std::optional<std::chrono::duration<double>> max_age = std::chrono::seconds(60);
};

// Keys in memory that follow their changes. If no node has confirmed them for `max_age`, get() and
// copy() throw NoQuorum until the cache has caught up. Any number of threads may read it.
class Cache {
 public:
  [[nodiscard]] std::optional<std::string> get(std::string_view key) const;
  // All keys and values of one revision.
  [[nodiscard]] std::map<std::string, std::string, std::less<>> copy() const;
  [[nodiscard]] std::uint64_t revision() const;
  // Waits until it has a revision, such as that of a put to it. False if the time is up first.
  bool wait(std::uint64_t wanted, std::optional<std::chrono::duration<double>> timeout = {}) const;

 private:
  friend class Client;
  struct State;
  explicit Cache(std::shared_ptr<State> state) : state_(std::move(state)) {}
  std::shared_ptr<State> state_;
};

// A lease that is renewed in the background, and revoked when it is destroyed or its client closes.
class Lease {
 public:
  Lease(Lease&& other) noexcept = default;
  Lease& operator=(Lease&& other) noexcept = default;
  ~Lease() = default;

  [[nodiscard]] std::uint64_t id() const;
  // For how long it is certain to last, unless somebody revokes it; zero once it is lost.
  [[nodiscard]] std::chrono::duration<double> remaining() const;
  // Returns whether it has ended within that time.
  bool wait_lost(std::optional<std::chrono::duration<double>> timeout = {}) const;
  // Deletes its keys. Unlike the destructor, it throws LockLost if the lease was lost before. If no
  // node answers, it throws, and the client tries on.
  void revoke();

 protected:
  friend ClientState;
  struct State;
  explicit Lease(std::shared_ptr<State> state) : state_(std::move(state)) {}
  std::shared_ptr<State> state_;
};

struct LeaseStatus {
  std::uint64_t id = 0;
  std::chrono::duration<double> ttl{};
  std::chrono::duration<double> remaining{};
  std::string owner;  // empty in a cluster without keys
  std::uint64_t key_count = 0;
  std::vector<std::string> keys;  // the first 16
};

// A lock that was acquired. It is released when it is destroyed.
//
// A paused holder can lose it unawares. So until its release, it guards the writes and publishes
// that the acquiring thread makes with the same client: they throw LockLost once it is lost. Other
// threads pass it as `guard`, and other systems get its token.
class Lock : public Lease {
 public:
  // Above that of every earlier holder.
  [[nodiscard]] std::uint64_t token() const;
  // For `paxledger put --guard`.
  [[nodiscard]] std::string key() const;
  [[nodiscard]] bool held() const { return remaining().count() > 0; }
  // Throws LockLost unless it is held.
  void check() const;
  // Waits for the pending writes of the acquiring thread, as the destructor does, and releases the
  // lock. Unlike the destructor, it throws LockLost if the lock was lost before.
  void release();

 private:
  friend ClientState;
  explicit Lock(std::shared_ptr<State> state) : Lease(std::move(state)) {}
};

struct LockOptions {
  // How long after its holder has died the lock passes to others.
  std::chrono::duration<double> ttl = std::chrono::seconds(10);
  // How long to wait; by default for ever.
  std::optional<std::chrono::duration<double>> timeout{};
};

// A lock whose holder tells who it is.
class Election {
 public:
  // Waits until this client leads. Throws Timeout.
  [[nodiscard]] Lock lead(std::string_view value, const LockOptions& options = {}) const;
  [[nodiscard]] std::optional<std::string> leader() const;
  // The watch yields the present leader, and then each later one; `deleted` while there is none.
  [[nodiscard]] Watch observe() const;

 private:
  friend class Client;
  Election(std::shared_ptr<ClientState> client, std::string_view name)
      : client_(std::move(client)), name_(name) {}
  std::shared_ptr<ClientState> client_;
  std::string name_;
};

}  // namespace paxledger
#pragma GCC visibility pop
