#include "client/transport/dispatch/cluster_check.hpp"

#include <utility>

namespace paxledger::client {
namespace {

// The questions have fixed ids, far above those of requests.
constexpr std::uint64_t kLocalQuestion = std::uint64_t{1} << 60;
constexpr std::uint64_t kLinearizableQuestion = kLocalQuestion + 1;
constexpr std::uint32_t kQuestionBudgetMs = 1000;
constexpr auto kQuestionLostAfter = std::chrono::seconds(3);
// A cluster without an instance gets one when its version rises, so ties ask again.
constexpr auto kQuestionPause = std::chrono::milliseconds(100);

}  // namespace

bool ClusterCheck::is_same_cluster(const ClusterCheck& other) const {
  return cluster_->id == other.cluster_->id && cluster_->instance == other.cluster_->instance;
}

ClusterCheck::Match ClusterCheck::match(const KnownCluster* wanted) const {
  const KnownCluster& found = *cluster_;
  if (wanted == nullptr || wanted == &found || wanted->id == ClusterId()) return Match::same;
  if (found.id == ClusterId()) return Match::unknown;
  if (found.id != wanted->id) return Match::other;
  if (wanted->instance.empty() || wanted->instance == found.instance) return Match::same;
  return found.instance.empty() && ruled_out_ != wanted->instance ? Match::unknown : Match::other;
}

const KnownCluster* ClusterCheck::obstacle_to(const Request& request) const {
  if (request.tie && match(request.tie->cluster.get()) != Match::same)
    return request.tie->cluster.get();
  const auto* const write = std::get_if<Write>(&request.body);
  const Match session = write == nullptr ? Match::same : match(write->cluster.get());
  // A node that serves no reads may forward writes, and no other cluster knows a random session.
  if (session == Match::same || (session == Match::unknown && is_refused_)) return nullptr;
  return write->cluster.get();
}

bool ClusterCheck::hold(std::uint64_t id, const KnownCluster& wanted, Clock::time_point now) {
  if (match(&wanted) != Match::unknown) return false;
  held_.insert(id);
  if (is_open_) return true;
  if (asked_at_) {
    sought_ = wanted.instance;
    ask(kv::Consistency::linearizable, now);
  } else {
    ask(kv::Consistency::local, now);
  }
  return true;
}

std::shared_ptr<const KnownCluster> ClusterCheck::tie_session(Clock::time_point now) {
  if (cluster_->id != ClusterId()) ask_for_instance(now);
  return cluster_;
}

void ClusterCheck::tie(ClusterTie& tie, Clock::time_point now) {
  if (tie.cluster && !tie.cluster->instance.empty()) return;
  tie.cluster = cluster_;
  const bool is_due = !asked_at_ || now - *asked_at_ >= kQuestionPause;
  if (cluster_->id != ClusterId() && is_due) ask_for_instance(now);
}

void ClusterCheck::ask_for_instance(Clock::time_point now) {
  if (cluster_->instance.empty() && !is_open_) ask(kv::Consistency::local, now);
}

void ClusterCheck::ask(kv::Consistency consistency, Clock::time_point now) {
  asked_at_ = now;
  is_open_ = true;
  unsent_ = {consistency == kv::Consistency::local ? kLocalQuestion : kLinearizableQuestion,
             kQuestionBudgetMs, consistency, SharedBytes::copy_of(kv::kIdBaseKey)};
}

bool ClusterCheck::is_question(std::uint64_t id) {
  return id == kLocalQuestion || id == kLinearizableQuestion;
}

ClusterCheck::Answer ClusterCheck::take_answer(const wire::ValueReply& reply) {
  const bool is_result = reply.code == ErrorCode::ok || reply.code == ErrorCode::not_found;
  const bool is_deciding = reply.id == kLinearizableQuestion;
  if (reply.code == ErrorCode::ok) cluster_->instance = reply.value.view();
  is_refused_ = !is_result && reply.code != ErrorCode::no_quorum;
  if (is_deciding && is_result) ruled_out_ = sought_;
  return {.released = release(), .is_failure = is_deciding && !is_result};
}

ClusterCheck::Held ClusterCheck::tick(const RequestTable& requests, Clock::time_point now) {
  if (!is_open_) return {};
  std::erase_if(held_, [&requests](std::uint64_t id) { return !requests.contains(id); });
  return now - *asked_at_ >= kQuestionLostAfter ? release() : Held();
}

ClusterCheck::Held ClusterCheck::release() {
  is_open_ = false;
  return std::exchange(held_, {});
}

}  // namespace paxledger::client
