// Transactions that are functions.
//
// The function reads from one revision, and its writes wait here. They are committed on the
// condition that all it read is unchanged: each key has its revision, and each scanned range has as
// many keys, none of them newer.
#pragma once

#include <map>
#include <mutex>

#include "client/keys/reads.hpp"
#include "client/keys/scan.hpp"
#include "client/keys/writes.hpp"
#include "client/transport/request.hpp"

namespace paxledger::client {

// One run of the function. Thread-safe, and no call waits.
class Attempt : public std::enable_shared_from_this<Attempt> {
 public:
  // No attempt begins after `until`. `call` is for each request.
  Attempt(std::vector<Guard> guards, Clock::time_point until, const CallOptions& call,
          int number = 1)
      : guards_(std::move(guards)), until_(until), call_(call.tied()), number_(number) {}

  // Reads see its own writes, with the revision 0. Errors: pruned, if its revision is too old by
  // now; leave the function then, and commit() asks for another attempt.
  void get_many(Client& client, const std::vector<std::string>& keys, const Done<Entries>& done);
  // Of the query it takes bounds, limit, keys_only and reverse.
  void scan(Client& client, const Query& query, const Done<Entries>& done);

  // A put, or a delete of a key or a range.
  void write(const kv::Step& step);
  void publish(const kv::Publication& message);
  // The steps of a transaction whose conditions the guard implies. Once for each guard.
  struct Part {
    Guard guard;
    std::string transaction;
    std::function<void()> committed;
  };
  void include(const Part& part);

  // If needs_another() of the outcome, run the function again with next(); a random pause has
  // passed by then. Errors: Reason::conflict, those of the guards and of the call.
  void commit(Client& client, const Client::Callback& done);
  [[nodiscard]] static bool needs_another(const Outcome& outcome) {
    return outcome.code == ErrorCode::compare_failed && outcome.reason == Reason::none;
  }
  [[nodiscard]] std::shared_ptr<Attempt> next() const {
    return std::make_shared<Attempt>(guards_, until_, CallOptions{call_.deadline}, number_ + 1);
  }

 private:
  struct Put {
    SharedBytes value;
    LeaseId lease;
    std::uint64_t ttl_ms = 0;
  };

  void fail(const Error& error, const Done<Entries>& done);
  void pause(Client& client, const Client::Callback& done) const;
  // These need the mutex.
  [[nodiscard]] bool is_own(const std::string& key) const;
  // The first answer sets the revision. A read that began before it may have to be repeated.
  [[nodiscard]] bool accepts(Revision revision);
  [[nodiscard]] Result<Entries> merge(const Query& query, const Scanned& scanned);
  [[nodiscard]] std::string encode() const;

  const std::vector<Guard> guards_;
  const Clock::time_point until_;
  const CallOptions call_;
  const int number_;
  std::atomic<bool> is_outdated_ = false;

  std::mutex mutex_;  // guards what follows
  std::optional<Revision> revision_;
  kv::TransactionWriter conditions_;
  std::map<std::string, std::optional<kv::ScanItem>> read_;
  std::map<std::string, std::optional<Put>> written_;  // after removed_
  std::vector<kv::KeyRange> removed_;
  std::map<std::string, Part> parts_;
  std::string publications_;
};

}  // namespace paxledger::client
