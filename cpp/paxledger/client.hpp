// The client of Paxledger for C++ programs. docs/guide/cpp.md is its guide.
//
//   paxledger::Client db("cluster.yaml");
//   db.put("alice", "555-0100");
//   std::optional<std::string> number = db.get("alice");
//
// Keys and values are bytes. Calls block until the answer arrives, and throw the exceptions of
// errors.hpp. When a node fails, the client repeats the call at another one until its timeout; the
// cluster applies a write once.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "paxledger/errors.hpp"

#pragma GCC visibility push(default)
namespace paxledger {

// A key with its value and its place in the history.
struct Entry {
  std::string key;
  std::string value;
  std::uint64_t revision = 0;  // of the key's last change
  std::uint64_t height = 0;    // of the chain that was read
};

enum class Consistency : std::uint8_t {
  linearizable,  // sees every write that was acknowledged before the call
  local,         // sees what one node has applied, maybe long ago
  ledger,        // linearizable, and records the read as a block; not for scans
};

struct ClientOptions {
  // For each call that names none; at most a day.
  std::chrono::duration<double> timeout = std::chrono::seconds(5);
  // The cluster's name; nodes of another cluster then refuse. By default that of the file.
  std::string cluster{};
  // A cluster.pub with the keys that must have signed verified reads. By default the client trusts
  // the keys that the nodes name on first use.
  std::string keys{};
  // Where to remember the keys and the newest checkpoint for later clients.
  std::string trust_file{};
};

struct WriteOptions {
  // Only if the key has this revision. For put, 0 means: only if it does not exist.
  std::optional<std::uint64_t> if_revision{};
  std::optional<std::chrono::duration<double>> timeout{};
};

struct ReadOptions {
  // Demand a proof of the answer. Such a read is linearizable.
  bool verify = false;
  Consistency consistency = Consistency::linearizable;
  std::optional<std::chrono::duration<double>> timeout{};
};

struct ScanOptions {
  // At most so many entries; at least 1.
  std::optional<std::size_t> limit{};
  // Demand a proof that the entries are right and that none is missing.
  bool verify = false;
  Consistency consistency = Consistency::linearizable;
  // For each page of entries.
  std::optional<std::chrono::duration<double>> timeout{};
};

// The entries of one state, in the order of their keys' bytes: a range that can be read once. What
// exceeds 16 MiB waits in a temporary file. It may outlive its client.
class Scan {
 public:
  class Iterator {
   public:
    using iterator_category = std::input_iterator_tag;
    using value_type = Entry;
    using difference_type = std::ptrdiff_t;
    using pointer = const Entry*;
    using reference = const Entry&;

    Iterator() = default;
    reference operator*() const { return *entry_; }
    pointer operator->() const { return entry_.get(); }
    // Throws ProcessError if the temporary file cannot be read.
    Iterator& operator++();
    Iterator operator++(int);
    bool operator==(const Iterator& other) const { return entry_ == other.entry_; }
    bool operator!=(const Iterator& other) const { return entry_ != other.entry_; }

   private:
    friend Scan;
    struct Pages;
    std::shared_ptr<Pages> pages_;
    std::shared_ptr<const Entry> entry_;  // null at the end
  };

  Scan(Scan&&) noexcept = default;
  Scan& operator=(Scan&&) noexcept = default;

  // The first entry that no iterator has passed yet.
  [[nodiscard]] Iterator begin() const;
  [[nodiscard]] Iterator end() const { return {}; }

 private:
  friend class Client;
  using Pages = Iterator::Pages;
  explicit Scan(std::shared_ptr<Pages> pages);
  std::shared_ptr<Pages> pages_;
};

// Any number of threads may use a client at once. It belongs to the process that opened it.
class Client {
 public:
  // `address` is a cluster.yaml, a user's credentials file, or nodes such as "db1:7101,db2:7101".
  // The client connects when it is first used. Throws BadRequest, ConfigurationError.
  explicit Client(const std::string& address, const ClientOptions& options = {});
  explicit Client(const std::vector<std::string>& addresses, const ClientOptions& options = {});
  Client(std::initializer_list<std::string> addresses, const ClientOptions& options = {});

  Client(Client&& other) noexcept;
  Client& operator=(Client&& other) noexcept;
  ~Client();

  // Stores a value, and returns the key's new revision.
  std::uint64_t put(std::string_view key, std::string_view value, const WriteOptions& options = {});
  // Deletes a key, and returns whether it existed.
  bool remove(std::string_view key, const WriteOptions& options = {});

  // Returns the value of a key, or nothing if it does not exist.
  std::optional<std::string> get(std::string_view key, const ReadOptions& options = {});
  // Returns the value with its revision. Throws NotFound.
  Entry entry(std::string_view key, const ReadOptions& options = {});
  // Fetches all entries whose keys begin with `prefix`.
  Scan scan(std::string_view prefix = {}, const ScanOptions& options = {});

  // Ends the calls of other threads, and waits at most 250 ms for the cluster to close the session.
  // Closing twice does nothing. The destructor closes, too.
  void close();

 private:
  struct State;
  [[nodiscard]] State& usable() const;
  std::unique_ptr<State> state_;
};

}  // namespace paxledger
#pragma GCC visibility pop
