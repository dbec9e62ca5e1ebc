// A backup asks again for what has timed out: three times in all, each with twice the time.
//
// It makes thousands of requests while nobody watches, so one slow answer must neither fail the run
// nor leave a gap in the file. The time doubles because a page may be too large for a slow link.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "client/transport/client.hpp"
#include "operations/backup/observer.hpp"

namespace paxledger::backup {

inline constexpr unsigned kAttemptsOfRequest = 3;

// Tells whether the time of a request ran out at a node that runs.
[[nodiscard]] bool has_timed_out(const Error& error);

// Repeats a request that any node may answer. `ask` takes client::CallOptions.
template <class Ask>
auto ask_with_retries(const client::Client& client, const Observer& observer, const Ask& ask) {
  Duration deadline = client.options().deadline;
  for (unsigned attempt = 1;; ++attempt) {
    auto answer = ask(client::CallOptions{.deadline = deadline});
    const bool is_last = attempt == kAttemptsOfRequest || observer.stop.stop_requested();
    if (answer || is_last || !has_timed_out(answer.error())) return answer;
    deadline *= 2;
  }
}

// Chooses the nodes for a series of requests that each go to one node.
//
// Invariants:
//  1. A node whose last request has timed out comes after the others.
//  2. After kAttemptsOfRequest timeouts in a row, a node is given up. So a silent node delays the
//     whole series by a bounded time.
class NodeChoice {
 public:
  // The endpoints that have ended one request, with a result or with an error other than a timeout.
  using Answered = std::set<std::size_t>;

  NodeChoice(const std::vector<std::size_t>& endpoints, Duration deadline);

  // Returns a call for each node that is left to ask, the best first.
  [[nodiscard]] std::vector<client::CallOptions> calls(const Answered& answered) const;
  // Returns the first of those.
  [[nodiscard]] std::optional<client::CallOptions> next(const Answered& answered) const;

  // Takes the end of a call, and adds its node to `answered` unless it has timed out.
  template <class Value>
  void note(const client::CallOptions& call, const Result<Value>& result, Answered& answered) {
    if (!result && has_timed_out(result.error())) return note_timeout(call, result.error());
    note_progress(call);
    answered.insert(*call.endpoint);
  }
  // Takes a part of an answer, which shows that the node works.
  void note_progress(const client::CallOptions& call);

  // Returns the last error of a node that was given up, if there is one.
  [[nodiscard]] const std::optional<Error>& silence() const { return silence_; }

 private:
  void note_timeout(const client::CallOptions& call, const Error& error);

  std::vector<std::size_t> endpoints_;
  Duration deadline_;
  std::map<std::size_t, unsigned> timeouts_;  // in a row, by endpoint
  std::optional<Error> silence_;
};

}  // namespace paxledger::backup
