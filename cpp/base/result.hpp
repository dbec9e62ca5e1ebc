// Errors are values. Result<T> holds a T or an Error.
#pragma once

#include <cstdint>
#include <new>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "base/invariant.hpp"

namespace paxledger {

// The errors of Paxledger. The first group is the public set: the same numbers stand on the wire,
// the same words in C++, Python, JSON and on the command line. The second group never leaves a
// process.
enum class ErrorCode : std::uint8_t {
  ok = 0,
  not_found = 1,        // the key is not there
  compare_failed = 2,   // the key's revision is not the expected one
  no_quorum = 3,        // no majority could be reached; the request had no effect
  timeout = 4,          // the deadline passed; the outcome is unknown
  overloaded = 5,       // a queue is full; the request had no effect
  too_large = 6,        // a key, a value, a batch or the data is over its limit; no effect
  session_expired = 7,  // the session is not, or no longer, known; this copy of the command had no
                        // effect, but an earlier one may have
  unauthorized = 8,     // not allowed here
  bad_request = 9,      // malformed, or not of this protocol; no effect
  shutting_down = 10,   // the node is stopping; no effect
  repairing = 11,       // the node repairs its history and serves no reads; ask another node
  pruned = 12,          // the block, state or checkpoint is no longer kept

  io = 64,             // the operating system refused a file or socket operation
  damaged = 65,        // stored bytes are not what was written
  configuration = 66,  // cluster.yaml or an option is wrong
  disk_full = 67,      // no room for a write; nothing that was on the disk has changed
  unverified = 68,     // a proof or a signature was refused
};

// The word for a code, e.g. "no quorum".
[[nodiscard]] std::string_view to_string(ErrorCode code);

// Whether the request had no effect, and may succeed at another node or later.
[[nodiscard]] constexpr bool is_refusal(ErrorCode code) {
  return code == ErrorCode::no_quorum || code == ErrorCode::overloaded ||
         code == ErrorCode::shutting_down || code == ErrorCode::repairing;
}

// Which case of its code an error is. Code branches on this, never on the message.
// Never reuse a number.
enum class Reason : std::uint8_t {
  none = 0,

  // The state machine gives these, and stores their numbers (core/kv/commands/refusal.hpp).
  key_written_twice = 1,
  too_many_keys_read = 2,
  too_many_bytes_read = 3,
  block_read_too_much = 4,
  unknown_lease = 5,
  lease_of_another_user = 6,
  lease_of_one_key = 7,
  too_many_keys_of_lease = 8,
  too_many_leases = 9,
  ranges_too_deep = 10,
  not_a_number = 11,
  number_out_of_range = 12,
  no_group = 13,
  too_many_groups = 14,
  invalid_cursor = 15,
  invalid_retention = 16,
  lease_has_other_keys = 17,
  fronts_changed = 18,
  front_locked = 19,
  too_many_groups_to_purge = 20,
  mirrored = 21,  // the cluster is a mirror, whose keys only etcd writes
  message_not_held = 22,
  upload_lost = 23,   // a part of a large message has expired
  out_of_order = 24,  // an append has not run, because the one that it follows has not succeeded

  // A node gives these.
  data_limit = 64,
  results_lost = 65,    // the transaction has run, but what it read is no longer kept
  bad_sector = 66,      // the drive cannot read these bytes; never leaves a process
  gap = 67,             // a mirror has not seen that state of etcd
  message_limit = 68,   // the topic has used up its share of `limits.message_bytes`
  client_too_old = 69,  // the request is for topics in the form of cluster version 5
  node_too_old = 128,   // the node, or each one that could be asked, lacks this kind of request

  // A client gives these. They never leave a process.
  cannot_connect = 129,
  lock_lost = 130,  // or a message is no longer held
  conflict = 131,   // a transaction gave up, because others kept changing what it had read
  out_of_descriptors = 132,
  history_changed = 133,  // two signed checkpoints contradict each other
  closed = 134,           // the watch, subscription or cache was closed, or its client

  // The numbers from 192 on belong to the etcd front (servers/etcd/service/errors.cpp).
};

// Whether a write was refused for lack of room, and may succeed once there is more.
[[nodiscard]] constexpr bool is_lack_of_room(Reason reason) {
  return reason == Reason::data_limit || reason == Reason::message_limit;
}

struct Error {
  ErrorCode code = ErrorCode::bad_request;
  std::string message;  // what happened, where, and what was expected; never empty in a Result
  Reason reason = Reason::none;
  std::uint64_t history_start = 0;  // with `pruned`: the history begins after it; 0 if unknown
};

template <class T>
class Result;

// A success, or an Error. The error is on the heap, so a success costs one null pointer, and the
// code that copies and frees errors is compiled once instead of at every `return`.
template <>
class [[nodiscard]] Result<void> {
 public:
  Result() = default;
  // Precondition: the error has a message.
  Result(const Error& error) : error_(copy_to_heap(error)) {}  // NOLINT: implicit
  Result(const Result& other) noexcept : error_(other.copy_of_error()) {}
  // Moving copies too, so that a failure never turns into a success.
  Result(Result&& other) noexcept : error_(other.copy_of_error()) {}
  Result& operator=(Result other) noexcept {
    std::swap(error_, other.error_);
    return *this;
  }
  ~Result() {
    if (!ok()) free_from_heap(error_);
  }

  [[nodiscard]] bool ok() const { return error_ == nullptr; }
  explicit operator bool() const { return ok(); }
  // Precondition: !ok().
  [[nodiscard]] const Error& error() const;

 private:
  [[nodiscard]] const Error* copy_of_error() const {
    return ok() ? nullptr : copy_to_heap(*error_);
  }
  [[gnu::returns_nonnull]] static const Error* copy_to_heap(const Error& error);
  static void free_from_heap(const Error* error) noexcept;

  const Error* error_ = nullptr;
};

// A value, or an Error. It does not use std::variant, which is slow to compile for each of the
// hundreds of types that functions return.
//
// Invariant: `value_` is alive exactly if `status_` is a success.
template <class T>
class [[nodiscard]] Result {
 public:
  Result(T value) : value_(std::move(value)) {}  // NOLINT: implicit
  // Precondition: the error has a message.
  Result(const Error& error) : status_(error) {}  // NOLINT: implicit
  Result(const Result& other) requires std::is_copy_constructible_v<T> : status_(other.status_) {
    if (other.ok()) ::new (&value_) T(other.value_);
  }
  // NOLINTNEXTLINE(performance-move-constructor-init): `other` keeps its status.
  Result(Result&& other) noexcept : status_(other.status_) {
    if (other.ok()) ::new (&value_) T(std::move(other.value_));
  }
  // NOLINTNEXTLINE(performance-unnecessary-value-param): it moves the value out.
  Result& operator=(Result other) noexcept {
    if (ok()) value_.~T();
    if (other.ok()) ::new (&value_) T(std::move(other.value_));
    status_ = other.status_;
    return *this;
  }
  ~Result() {
    if (ok()) value_.~T();
  }

  [[nodiscard]] bool ok() const { return status_.ok(); }
  explicit operator bool() const { return ok(); }

  // Precondition: ok().
  T& value() & {
    invariant(ok(), "Result::value() is asked of an error");
    return value_;
  }
  const T& value() const& {
    invariant(ok(), "Result::value() is asked of an error");
    return value_;
  }
  T&& value() && { return std::move(value()); }
  T* operator->() { return &value(); }
  const T* operator->() const { return &value(); }
  T& operator*() & { return value(); }
  const T& operator*() const& { return value(); }
  T&& operator*() && { return std::move(value()); }

  // Precondition: !ok().
  [[nodiscard]] const Error& error() const { return status_.error(); }

 private:
  Result<void> status_;
  union {
    T value_;
  };
};

}  // namespace paxledger
