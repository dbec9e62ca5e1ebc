// The calls that manage named subscribers, and the encoding of frames.
#include "core/recipes/frames.hpp"
#include "paxledger/client_state.hpp"

namespace paxledger {
namespace {

client::SubscriberKeys subscriber_keys(const std::string& topic, std::string_view subscriber) {
  check_name("subscriber", subscriber);
  return {topic, subscriber};
}

}  // namespace

client::SubscriberStart start_of(const std::optional<Moment>& since, bool only_new) {
  if (since && only_new) throw BadRequest("since and only_new exclude each other");
  if (since) return moment_of(since->revision, since->time);
  return only_new ? client::SubscriberStart(kv::Moment()) : std::nullopt;
}

bool Topic::add_subscriber(std::string_view subscriber, const Start& start) const {
  const auto create = [&](const auto& done) {
    client::create_subscriber(state_->owner->core(), subscriber_keys(state_->name, subscriber),
                              start_of(start.since, start.only_new), done);
  };
  return run(context_of("add_subscriber", state_->name), create).count > 0;
}

bool Topic::remove_subscriber(std::string_view subscriber) const {
  const auto remove = [&](const auto& done) {
    client::remove_subscriber(state_->owner->core(), subscriber_keys(state_->name, subscriber),
                              done);
  };
  return run(context_of("remove_subscriber", state_->name), remove).count > 0;
}

void Topic::rewind_subscriber(std::string_view subscriber, const Start& start) const {
  run(context_of("rewind_subscriber", state_->name), [&](const auto& done) {
    client::rewind_subscriber(state_->owner->core(), subscriber_keys(state_->name, subscriber),
                              start_of(start.since, start.only_new), done);
  });
}

std::map<std::string, std::map<std::string, SubscriberStatus>> subscribers_with(
    ClientState& owner, const std::string& prefix) {
  const auto list = [&](const auto& done) {
    client::list_subscribers(owner.core(), {prefix}, {}, done);
  };
  std::map<std::string, std::map<std::string, SubscriberStatus>> by_topic;
  for (const auto& each : fetch<std::vector<client::SubscriberStatus>>("subscribers: ", list)) {
    by_topic[each.topic][each.name] = {each.place.value(),
                                       each.lag,
                                       each.is_lag_exact,
                                       std::optional<Seconds>(each.age_s),
                                       each.holder,
                                       each.waiting,
                                       static_cast<SubscriberStatus::Pruning>(each.pruning)};
  }
  return by_topic;
}

std::map<std::string, SubscriberStatus> Topic::subscribers() const {
  return subscribers_with(*state_->owner, state_->core.prefix())[state_->name];
}

std::string encode_frames(const std::vector<std::string>& frames) {
  if (frames.empty() || frames.size() > recipes::kFramesMax) {
    throw BadRequest("a message has 1 to 1000 frames, not " + std::to_string(frames.size()));
  }
  const std::vector<std::string_view> views(frames.begin(), frames.end());
  if (const std::size_t bytes = recipes::encoded_size(views); bytes > kv::kMessageBytesMax)
    throw TooLarge("the message has " + std::to_string(bytes) +
                   " bytes; at most 67108864 (64 MiB) are allowed");
  std::string value;
  recipes::append_frames(value, views);
  return value;
}

std::vector<std::string> decode_frames(std::string_view value) {
  std::vector<std::string_view> views;
  recipes::decode_frames(value, views);
  return {views.begin(), views.end()};
}

}  // namespace paxledger
