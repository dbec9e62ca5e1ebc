#include "servers/node/service/pending_requests.hpp"

#include <string>

namespace paxledger::node {

Result<RequestKey> PendingRequests::add(const Request& request) {
  if (requests_.size() >= requests_max_) {
    return Error{ErrorCode::overloaded, "the node has " + std::to_string(requests_max_) +
                                            " unanswered requests (limits.pending_requests)"};
  }
  std::size_t& of_connection = per_connection_[request.connection];
  if (of_connection >= per_connection_max_) {
    return Error{ErrorCode::overloaded, "the connection has " +
                                            std::to_string(per_connection_max_) +
                                            " unanswered requests (limits.client_outstanding)"};
  }
  ++of_connection;
  last_key_ = last_key_.next();
  requests_.insert(last_key_, request);
  return last_key_;
}

std::optional<PendingRequests::Request> PendingRequests::take(RequestKey key) {
  const Request* const found = requests_.find(key);
  if (found == nullptr) return std::nullopt;
  const Request request = *found;
  requests_.erase(key);
  const auto of_connection = per_connection_.find(request.connection);
  if (--of_connection->second == 0) per_connection_.erase(of_connection);
  return request;
}

std::vector<PendingRequests::Request> PendingRequests::take_all() {
  std::vector<Request> all;
  all.reserve(requests_.size());
  requests_.for_each([&all](RequestKey, const Request& request) { all.push_back(request); });
  requests_ = {};
  per_connection_.clear();
  return all;
}

}  // namespace paxledger::node
