// Moments, differences and undos (docs/guide/history.md).
//
//   for (const Difference& each : db.diff(op::prefix("config/"), "1h ago")) …
//   db.undo({.prefix = "config/", .since = "1h ago"});
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#pragma GCC visibility push(default)
namespace paxledger {

// A revision, a time, or a text such as "10m ago" or "2026-02-01 12:00Z".
struct Moment {
  template <class Number, class = std::enable_if_t<std::is_integral_v<Number>>>
  Moment(Number number) : revision(static_cast<std::uint64_t>(number)) {}  // NOLINT: implicit
  Moment(std::chrono::system_clock::time_point when) : time(when) {}       // NOLINT: implicit
  // Both throw BadRequest.
  Moment(const std::string& text);                         // NOLINT: implicit
  Moment(const char* text) : Moment(std::string(text)) {}  // NOLINT: implicit

  std::optional<std::uint64_t> revision;
  std::optional<std::chrono::system_clock::time_point> time;
};

// A key whose value or lease differs between two moments.
struct Difference {
  std::string key;
  std::optional<std::string> before;  // nothing: absent
  std::optional<std::string> after;
  // The following fields describe the key's last change.
  std::uint64_t revision = 0;
  std::chrono::system_clock::time_point time;
  std::string user;
};

struct Verification {
  // Save the signed answer in this file.
  std::string proof{};
  // Gets a sentence for each node that disagrees. By default it goes to standard error.
  std::function<void(const std::string&)> on_dissent{};
};

struct DiffOptions {
  std::optional<Moment> until{};  // by default now
  // Only keys that this user changed, as they were before that user's last changes in a row.
  std::optional<std::string> user{};
  std::optional<std::size_t> limit{};
  // Demand an answer that a majority of the voters has signed: `.verify = Verification{}`.
  std::optional<Verification> verify{};
  // For each page.
  std::optional<std::chrono::duration<double>> timeout{};
  std::optional<std::uint32_t> node{};  // as in ReadOptions
  // Only keys that were "deleted", "changed" or "created". Empty: all three.
  std::vector<std::string> only{};
  // Leaves out the keys that match one of these patterns, in which a star stands for any bytes.
  std::vector<std::string> exclude{};
};

// What to take back: a revision, or all changes since a moment; with neither, the last change of
// `key`. The key, the prefix and the user narrow it.
struct Undo {
  std::optional<std::uint64_t> revision{};
  std::optional<std::string> key{};
  std::optional<std::string> prefix{};
  std::optional<Moment> since{};
  std::optional<Moment> until{};  // CompareFailed if one of the keys has changed later
  std::optional<std::string> user{};
  // Both as in DiffOptions.
  std::vector<std::string> only{};
  std::vector<std::string> exclude{};
  // Takes the other keys back although some must be left alone. Otherwise that is a BadRequest.
  bool allow_partial = false;
  // Writes objects of Kubernetes too, which is otherwise a BadRequest.
  bool as_plain_keys = false;
};

class UndoPlan {
 public:
  // Each key gets its value `before` again.
  std::vector<Difference> changes;
  // With the reason, such as "it belongs to a lease".
  std::vector<std::pair<Difference, std::string>> left_alone;
  // Transactions. With more than one, the undo is not atomic.
  std::size_t steps = 0;
  // What an undo without a plan writes to standard error.
  std::vector<std::string> warnings;
  // Why undo() would throw BadRequest for this plan.
  std::optional<std::string> refusal;

 private:
  friend class Client;
  struct State;
  UndoPlan() = default;
  std::shared_ptr<const State> state_;
};

}  // namespace paxledger
#pragma GCC visibility pop
