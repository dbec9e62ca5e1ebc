// Changes, watches and leases: what Client::history, Client::watch and Client::lease return.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "paxledger/transaction.hpp"

#pragma GCC visibility push(default)
namespace paxledger {

// A put or a remove that took effect.
struct Change {
  std::string key;
  std::string value;
  std::uint64_t revision = 0;
  bool deleted = false;
  // These two and `height` only from the history.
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
};

// Every change of a range, once and in order, whichever nodes fail meanwhile. One thread reads it;
// any may close it.
class Watch {
 public:
  Watch(Watch&& other) noexcept;
  Watch& operator=(Watch&& other) noexcept;
  ~Watch();

  // The next change; nothing if none comes in time. Throws Pruned, Unauthorized, or ClosedError
  // once the watch or its client is closed.
  std::optional<Change> next(std::optional<std::chrono::duration<double>> timeout = {});
  // The same for all changes of the next revision, or for all present keys.
  std::vector<Change> next_batch(std::optional<std::chrono::duration<double>> timeout = {});
  // A watch after this revision goes on where this one stands. Within a revision, it repeats that.
  // Nothing while present keys are left.
  [[nodiscard]] std::optional<std::uint64_t> revision() const;
  void close();

 private:
  friend class Client;
  struct State;
  explicit Watch(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

// A lease that is renewed in the background, and revoked when it is destroyed or its client closes.
class Lease {
 public:
  Lease(Lease&& other) noexcept;
  Lease& operator=(Lease&& other) noexcept;
  ~Lease();

  [[nodiscard]] std::uint64_t id() const;
  // For how long it is certain to last, unless somebody revokes it; zero once it is lost.
  [[nodiscard]] std::chrono::duration<double> remaining() const;
  // Returns whether it has ended within that time.
  bool wait_lost(std::optional<std::chrono::duration<double>> timeout = {}) const;
  // Deletes its keys. If no node answers, it throws, and the client tries on.
  void revoke();

 private:
  friend class Client;
  struct State;
  explicit Lease(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

struct LeaseStatus {
  std::uint64_t id = 0;
  std::chrono::duration<double> ttl{};
  std::chrono::duration<double> remaining{};
  std::string owner;  // empty in a cluster without keys
  std::uint64_t key_count = 0;
  std::vector<std::string> keys;  // the first 16
};

}  // namespace paxledger
#pragma GCC visibility pop
