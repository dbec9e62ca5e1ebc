#include "servers/zeromq/monitor/subscriber_survey.hpp"

#include <set>
#include <utility>

#include "core/kv/topics/keys.hpp"

namespace paxledger::zeromq {

void SubscriberSurvey::begin(client::Client& client, std::optional<Duration> history) {
  client_ = &client;
  history_ = history;
}

void SubscriberSurvey::refresh(const Report& report) {
  std::set<std::string> prefixes;
  {
    const std::scoped_lock lock(mutex_);
    const auto now = std::chrono::steady_clock::now();
    if (client_ == nullptr || under_way_ > 0 || now < due_) return;
    due_ = now + kInterval;
    for (const EntryReport& entry : report.entries) {
      prefixes.insert(may_list_all_ ? "" : kv::TopicKeys(entry.topic).prefix);
    }
    under_way_ = prefixes.size();
  }
  for (const std::string& prefix : prefixes) {
    client::list_subscribers(*client_, {prefix, history_}, {},
                             [self = shared_from_this(), prefix](Result<Listing> listing) {
                               self->store(prefix, std::move(listing));
                             });
  }
}

void SubscriberSurvey::store(const std::string& prefix, Result<Listing> listing) {
  const std::scoped_lock lock(mutex_);
  --under_way_;
  if (!listing && listing.error().code == ErrorCode::unauthorized && may_list_all_) {
    may_list_all_ = false;
    due_ = {};
  }
  listings_[prefix] = listing ? std::move(*listing) : Listing();
}

std::vector<client::SubscriberStatus> SubscriberSurvey::latest() const {
  const std::scoped_lock lock(mutex_);
  Listing all;
  for (const auto& [prefix, each] : listings_) all.insert(all.end(), each.begin(), each.end());
  return all;
}

}  // namespace paxledger::zeromq
