// Clusters that replace each other: after a restore or a wipe, a new one has the old addresses.
//
// A session, and a request with a ClusterTie, mean something in one cluster only. The cluster of a
// connection never changes. So on a new connection, they wait for one read of kv::kIdBaseKey.
#include <utility>

#include "client/transport/dispatcher.hpp"

namespace paxledger::client {
namespace {

// The questions have fixed ids, far above those of requests.
constexpr std::uint64_t kLocalQuestion = std::uint64_t{1} << 60;
constexpr std::uint64_t kLinearizableQuestion = kLocalQuestion + 1;
constexpr std::uint32_t kQuestionBudgetMs = 1000;
constexpr auto kQuestionLostAfter = std::chrono::seconds(3);
// A cluster without an instance gets one when its version rises.
constexpr auto kQuestionPause = std::chrono::milliseconds(100);

}  // namespace

Dispatcher::Match Dispatcher::match(const KnownCluster* wanted, const Link& link) {
  const KnownCluster& found = *link.cluster;
  if (wanted == nullptr || wanted == &found || wanted->id == ClusterId()) return Match::same;
  if (found.id == ClusterId()) return Match::unknown;
  if (found.id != wanted->id) return Match::other;
  if (wanted->instance.empty() || wanted->instance == found.instance) return Match::same;
  return found.instance.empty() && link.inquiry.ruled_out != wanted->instance ? Match::unknown
                                                                              : Match::other;
}

// Returns the cluster that the request needs, or null if the node is known to belong to it.
const KnownCluster* Dispatcher::obstructing_cluster(const Request& request, const Link& link) {
  if (request.tie && match(request.tie->cluster.get(), link) != Match::same)
    return request.tie->cluster.get();
  const auto* const write = std::get_if<Write>(&request.body);
  const Match session = write == nullptr ? Match::same : match(write->cluster.get(), link);
  // A node that serves no reads may forward writes, and no other cluster knows a random session.
  if (session == Match::same || (session == Match::unknown && link.inquiry.is_refused))
    return nullptr;
  return write->cluster.get();
}

// Handles a request that may not go to its node. It waits until the node has named its cluster, or
// gets a session of that cluster, or goes to another node.
void Dispatcher::divert(std::uint64_t id, const KnownCluster& wanted, Clock::time_point now) {
  Request& request = requests_.at(id);
  const std::size_t endpoint = request.endpoint;
  Link& link = links_[endpoint];
  if (match(&wanted, link) == Match::unknown) {
    link.inquiry.held.insert(id);
    request.answers.asked.set(endpoint);
    if (link.inquiry.is_open) return;
    if (!link.inquiry.asked_at) return ask_for_cluster(link, kv::Consistency::local, now);
    // A node without the key lags, or is of a cluster that has none yet.
    link.inquiry.sought = wanted.instance;
    return ask_for_cluster(link, kv::Consistency::linearizable, now);
  }
  if (!link.other_cluster.empty() && !request.only_endpoint) return dispatch(id, now);
  auto* const write = std::get_if<Write>(&request.body);
  const bool is_tied = request.tie && request.tie->cluster;
  // A write moves only once, for nodes of both clusters may answer.
  if (write != nullptr && !is_tied && !request.is_unknown() && !closing_ &&
      !std::exchange(write->has_moved, true)) {
    preferred_ = request.next_endpoint = endpoint;
    drop_session_of(*write);
    return move_to_new_session(id, now);
  }
  request.unable.set(endpoint);
  request.is_cluster_replaced = true;
  request.inability = {
      ErrorCode::pruned,
      options_.endpoints[endpoint] +
          " is a node of another cluster now, as after a restore or a wipe; start over"};
  dispatch(id, now);
}

void Dispatcher::ask_for_cluster(Link& link, kv::Consistency consistency, Clock::time_point now) {
  link.inquiry.asked_at = now;
  link.inquiry.is_open = true;
  link.question = {consistency == kv::Consistency::local ? kLocalQuestion : kLinearizableQuestion,
                   kQuestionBudgetMs, consistency, SharedBytes::copy_of(kv::kIdBaseKey)};
}

bool Dispatcher::take_cluster(std::size_t endpoint, const wire::ValueReply& reply,
                              Clock::time_point now) {
  if (reply.id != kLocalQuestion && reply.id != kLinearizableQuestion) return false;
  Link& link = links_[endpoint];
  const bool is_result = reply.code == ErrorCode::ok || reply.code == ErrorCode::not_found;
  if (reply.code == ErrorCode::ok) link.cluster->instance = reply.value.view();
  link.inquiry.is_refused = !is_result && reply.code != ErrorCode::no_quorum;
  if (reply.id == kLinearizableQuestion && is_result) link.inquiry.ruled_out = link.inquiry.sought;
  const auto held = link.inquiry.held;
  end_inquiry(link);
  if (reply.id == kLocalQuestion || is_result) return true;
  // What the node says to the question, it would have said to those that wait for it.
  for (const std::uint64_t id : held) {
    const auto found = requests_.find(id);
    if (found == requests_.end()) continue;
    Request& request = found->second;
    if (request.phase != Phase::queued || request.endpoint != endpoint ||
        obstructing_cluster(request, link) == nullptr)
      continue;
    request.answers.answered.set(endpoint);
    request.answers.last =
        Error{reply.code, reply.message + " (" + options_.endpoints[endpoint] + ")"};
    if (is_refusal(reply.code) || reply.code == ErrorCode::timeout) {
      refused(id, reply.code, now);
    } else {
      fail(id, {reply.code, reply.message}, now);
    }
  }
  return true;
}

// Ties the session, or the tie of the request, to the cluster in which the request has succeeded.
void Dispatcher::note_cluster(const Request& request, bool opened_session, Clock::time_point now) {
  if (!opened_session && !request.tie) return;
  Link& link = links_[request.answers.endpoint];
  auto& known = opened_session ? session_cluster_ : request.tie->cluster;
  if (opened_session || !known || known->instance.empty()) known = link.cluster;
  const Inquiry& inquiry = link.inquiry;
  const bool is_due =
      opened_session || !inquiry.asked_at || now - *inquiry.asked_at >= kQuestionPause;
  if (known->id != ClusterId() && known->instance.empty() && is_due && !inquiry.is_open)
    ask_for_cluster(link, kv::Consistency::local, now);
}

void Dispatcher::tend_inquiry(Link& link, Clock::time_point now) {
  if (!link.inquiry.is_open) return;
  std::erase_if(link.inquiry.held, [this](std::uint64_t id) { return !requests_.contains(id); });
  if (now - *link.inquiry.asked_at >= kQuestionLostAfter) end_inquiry(link);
}

void Dispatcher::end_inquiry(Link& link) {
  link.inquiry.is_open = false;
  const auto held = std::exchange(link.inquiry.held, {});
  link.queue.insert(link.queue.begin(), held.begin(), held.end());
}

}  // namespace paxledger::client
