#include "client/transport/dispatch/nearness_survey.hpp"

#include <algorithm>
#include <vector>

namespace paxledger::client {
namespace {

// A program that ends sooner needs no survey.
constexpr Duration kSurveyDelay = std::chrono::milliseconds(500);
constexpr Duration kSurveyPause = std::chrono::seconds(1);
constexpr int kSurveyPauseDoublingsMax = 6;
// The quickest of these answers counts. The first may include a handshake.
constexpr int kSurveySamples = 4;

}  // namespace

void NearnessSurvey::plan(Clock::time_point now) {
  due_at_ = std::min(due_at_, now + kSurveyDelay);
  repeats_ = 0;
  survey_.measured.reset();
}

void NearnessSurvey::plan_repeat(Clock::time_point now) {
  due_at_ = now + kSurveyPause * (1 << repeats_);
  repeats_ = std::min(repeats_ + 1, kSurveyPauseDoublingsMax);
}

void NearnessSurvey::cancel() {
  due_at_ = kNever;
  repeats_ = 0;
}

void NearnessSurvey::begin(std::size_t present) {
  survey_ = {};
  survey_.tried.set(present);
  survey_.measured.set(present);
}

SearchStep NearnessSurvey::take_present(const DistanceSample& sample) {
  survey_.to_present = std::min(survey_.to_present, sample.round_trip);
  if (survey_.to_present <= kDistanceSlack) {
    cancel();
    return SearchStep::stay;
  }
  if (survey_.candidate) return SearchStep::ask_candidate;
  return ++survey_.samples < kSurveySamples ? SearchStep::ask_present : SearchStep::next_candidate;
}

SearchStep NearnessSurvey::take_candidate(const DistanceSample& sample, bool is_same_cluster) {
  // A node without a leader cannot serve, however near it is.
  if (sample.leader == kNobody) return SearchStep::next_candidate;
  survey_.to_candidate = std::min(survey_.to_candidate, sample.round_trip);
  if (++survey_.samples < kSurveySamples) return SearchStep::ask_present;
  if (is_no_further(survey_.to_present, survey_.to_candidate)) {
    survey_.measured.set(*survey_.candidate);
    return SearchStep::next_candidate;
  }
  return is_same_cluster ? SearchStep::move : SearchStep::next_candidate;
}

std::optional<std::size_t> NearnessSurvey::next_candidate(const Links& links, Prng& prng,
                                                          Clock::time_point now) {
  std::vector<std::size_t> candidates;
  bool is_complete = true;
  for (std::size_t endpoint = 0; endpoint < links.size(); ++endpoint) {
    const Link& link = links[endpoint];
    // The next connection to such a node plans another survey.
    if (link.is_down() || !link.other_cluster.empty()) continue;
    is_complete &= survey_.measured[endpoint];
    if (!survey_.tried[endpoint] && !link.is_suspect(now) && !link.is_avoided(now))
      candidates.push_back(endpoint);
  }
  if (candidates.empty()) {
    if (is_complete) cancel();
    return std::nullopt;
  }
  survey_.candidate = candidates[prng.below(candidates.size())];
  survey_.tried.set(*survey_.candidate);
  survey_.samples = 0;
  survey_.to_candidate = Duration::max();
  return survey_.candidate;
}

}  // namespace paxledger::client
