#include "operations/backup/save/timeouts.hpp"

namespace paxledger::backup {

// The client repeats a refused request until the deadline, and then reports the last refusal.
bool has_timed_out(const Error& error) {
  if (error.reason == Reason::cannot_connect) return false;
  return error.code == ErrorCode::timeout || error.code == ErrorCode::no_quorum ||
         error.code == ErrorCode::overloaded;
}

NodeChoice::NodeChoice(const std::vector<std::size_t>& endpoints, Duration deadline)
    : endpoints_(endpoints), deadline_(deadline) {
  for (const std::size_t endpoint : endpoints) timeouts_[endpoint] = 0;
}

std::vector<client::CallOptions> NodeChoice::calls(const Answered& answered) const {
  std::vector<client::CallOptions> found;
  Duration deadline = deadline_;
  for (unsigned timeouts = 0; timeouts < kAttemptsOfRequest; ++timeouts) {
    for (const std::size_t endpoint : endpoints_) {
      if (timeouts_.at(endpoint) != timeouts || answered.contains(endpoint)) continue;
      found.push_back({.deadline = deadline, .endpoint = endpoint});
    }
    deadline *= 2;
  }
  return found;
}

std::optional<client::CallOptions> NodeChoice::next(const Answered& answered) const {
  const std::vector<client::CallOptions> left = calls(answered);
  if (left.empty()) return std::nullopt;
  return left.front();
}

void NodeChoice::note_progress(const client::CallOptions& call) {
  timeouts_.at(*call.endpoint) = 0;
}

void NodeChoice::note_timeout(const client::CallOptions& call, const Error& error) {
  unsigned& timeouts = timeouts_.at(*call.endpoint);
  ++timeouts;
  if (timeouts == kAttemptsOfRequest) silence_ = error;
}

}  // namespace paxledger::backup
