// The exceptions of paxledger::Client, named as in Python.
//
// A write that throws Timeout may have been applied. One that throws ReceiptError was applied.
// put_many, publish_many, a Publisher and an undo of several steps may have written a part,
// whatever they throw. In all other cases, nothing was changed.
#pragma once

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#pragma GCC visibility push(default)
namespace paxledger {

// The base of all. what() names the call, the key and the cause.
class Exception : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
  // Whether a write may have been applied nevertheless, or may yet be.
  [[nodiscard]] virtual bool outcome_unknown() const { return false; }

  std::size_t written = 0;  // of the items of put_many, publish_many or a Publisher
  // If the history has changed: the remembered and the received signed checkpoint.
  std::vector<std::string> evidence{};
};

// No answer came in time.
class Timeout : public Exception {
 public:
  Timeout(const std::string& message, bool outcome_unknown)
      : Exception(message), outcome_unknown_(outcome_unknown) {}
  [[nodiscard]] bool outcome_unknown() const override { return outcome_unknown_; }

 private:
  bool outcome_unknown_;
};

// A request has no reply yet. It stays in its topic, and Topic::reply_to() waits again.
class ReplyTimeout : public Timeout {
 public:
  ReplyTimeout(const std::string& message, std::uint64_t request, std::optional<bool> taken)
      : Timeout(message, true), request_(request), taken_(taken) {}
  [[nodiscard]] std::uint64_t request() const { return request_; }
  // Whether a worker has taken it; nothing if the cluster did not tell in time.
  [[nodiscard]] std::optional<bool> taken() const { return taken_; }

 private:
  std::uint64_t request_;
  std::optional<bool> taken_;
};

// A request is a dead letter: its handler has rejected it, or has failed in every attempt.
class RequestFailed : public Exception {
 public:
  RequestFailed(const std::string& message, std::uint64_t request, std::string error)
      : Exception(message), request_(request), error_(std::move(error)) {}
  [[nodiscard]] std::uint64_t request() const { return request_; }
  // The last error of the handler.
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  std::uint64_t request_;
  std::string error_;
};

// The key has another revision than `if_revision`.
class CompareFailed : public Exception {
 public:
  CompareFailed(const std::string& message, std::uint64_t revision)
      : Exception(message), revision_(revision) {}
  // The revision that the key has; 0 if it does not exist.
  [[nodiscard]] std::uint64_t revision() const { return revision_; }

 private:
  std::uint64_t revision_;
};

// The write was applied, but there is no receipt for it.
class ReceiptError : public Exception {
 public:
  ReceiptError(const std::string& message, std::uint64_t revision)
      : Exception(message), revision_(revision) {}
  [[nodiscard]] std::uint64_t revision() const { return revision_; }

 private:
  std::uint64_t revision_;
};

// clang-format off
// Client::transact gave up: others kept changing what it read.
struct Conflict : CompareFailed { using CompareFailed::CompareFailed; };
// A lock, a lease or a message is no longer this client's.
struct LockLost : Exception { using Exception::Exception; };
// The key does not exist.
struct NotFound : Exception { using Exception::Exception; };
// No reply will come: the request was purged or deleted, or acknowledged without a reply.
struct RequestDropped : NotFound { using NotFound::NotFound; };
// No node can be reached, or none can reach a majority.
struct NoQuorum : Exception { using Exception::Exception; };
// A queue is full. Ask again later.
struct Overloaded : Exception { using Exception::Exception; };
// A key has over 4 KiB, a value over 2 MiB, or the data is at its limit.
struct TooLarge : Exception { using Exception::Exception; };
// The data is at its limit. The same write may succeed once there is room.
struct DataLimit : TooLarge { using TooLarge::TooLarge; };
// The cluster no longer knows the client's session.
struct SessionExpired : Exception { using Exception::Exception; };
// The user may not do this.
struct Unauthorized : Exception { using Exception::Exception; };
// An address, a key or an option is invalid.
struct BadRequest : Exception { using Exception::Exception; };
// The node, or this client, is stopping.
struct ShuttingDown : Exception { using Exception::Exception; };
// The node repairs its history and serves no reads.
struct Repairing : Exception { using Exception::Exception; };
// The nodes no longer have the state or the checkpoint that the call needs.
struct Pruned : Exception { using Exception::Exception; };
// A proof is wrong, or the history has changed since the last one.
struct VerificationError : Exception { using Exception::Exception; };
// A file or a socket failed.
struct ProcessError : Exception { using Exception::Exception; };
// Stored data is damaged.
struct CorruptionError : Exception { using Exception::Exception; };
// A cluster.yaml, credentials file or cluster.pub is missing or invalid.
struct ConfigurationError : Exception { using Exception::Exception; };
// The client was closed or moved from.
struct ClosedError : Exception { using Exception::Exception; };
// A scan, watch, lease, lock or subscription was used in a fork of the process that made it.
struct ForkedError : Exception { using Exception::Exception; };
// clang-format on

}  // namespace paxledger
#pragma GCC visibility pop
