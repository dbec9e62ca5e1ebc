// The calls for topics.
#include <cmath>

#include "client/bus/topic_edits.hpp"
#include "paxledger/client_state.hpp"

namespace paxledger {

std::uint64_t delay_ms_of(Seconds delay) {
  const double milliseconds = std::ceil(delay.count() * 1000);
  if (!(delay.count() >= 0) || milliseconds > kv::kLeaseMillisecondsMax)
    throw BadRequest("a delay must be 0 seconds to 365 days");
  return static_cast<std::uint64_t>(milliseconds);
}

kv::Publication publication_of(std::string_view topic, std::string_view value,
                               const PublishOptions& options) {
  return {topic, value, delay_ms_of(options.delay), options.id,
          options.id.empty() ? 0 : milliseconds_of(options.id_ttl)};
}

namespace {

std::map<std::string, TopicStatus> topics_with(ClientState& owner, const std::string& prefix) {
  const auto page = fetch<kv::TopicPage>(
      "topics: ", [&](const auto& done) { client::list_topics(owner.core(), prefix, {}, done); });
  std::map<std::string, TopicStatus> topics;
  for (const auto& [name, messages, delayed, retention, groups, bytes, lost] : page.topics) {
    TopicStatus& topic =
        topics[name] = {messages,
                        delayed,
                        {.until_acked = retention.until_acked, .is_default = retention.is_default},
                        {},
                        {},
                        bytes,
                        lost};
    if (retention.keep != 0) topic.retention.count = retention.keep;
    if (retention.keep_for_ms != 0)
      topic.retention.age = std::chrono::milliseconds(retention.keep_for_ms);
    for (const kv::GroupStatus& each : groups) {
      topic.groups[each.name] = {
          each.backlog,   each.waiting(), each.held,
          each.delayed,   each.dead,      std::optional<Seconds>(client::oldest_age_of(each)),
          each.is_blocked};
    }
  }
  return topics;
}

}  // namespace

std::map<std::string, TopicStatus> Client::topics(std::string_view prefix) {
  refuse_oversized("topics: the prefix", prefix.size());
  std::map<std::string, TopicStatus> all = topics_with(*state(), std::string(prefix));
  if (all.empty()) return all;
  for (auto& [topic, subscribers] : subscribers_with(*state(), std::string(prefix))) {
    all[topic].subscribers = std::move(subscribers);
  }
  return all;
}

Topic Client::topic(std::string_view name) {
  check_name("topic", name);
  return Topic(std::make_shared<Topic::State>(Topic::State{state(), std::string(name)}));
}

std::vector<DelayedMessage> Topic::delayed() const {
  std::vector<DelayedMessage> all;
  client::DelayedPage page;
  do {
    page = fetch<client::DelayedPage>(context_of("delayed", state_->name), [&](const auto& done) {
      state_->core.delayed(state_->owner->core(), page.next, done);
    });
    for (const auto& [number, due, left_ms, value] : page.messages) {
      all.push_back(
          {std::string(value.view()), number.value(), std::chrono::milliseconds(left_ms), due});
    }
  } while (!page.next.empty());
  return all;
}

bool Topic::cancel(const DelayedMessage& message) const {
  const auto start = [&](const auto& done) {
    state_->core.cancel(state_->owner->core(), Revision(message.revision), message.place, done);
  };
  return run(context_of("cancel", state_->name), start).count > 0;
}

bool Topic::cancel(std::uint64_t revision) const {
  return cancel(DelayedMessage{.revision = revision});
}

std::uint64_t Topic::purge() const {
  const auto start = [this](const auto& done) { state_->core.purge(state_->owner->core(), done); };
  return run(context_of("purge", state_->name), start).count;
}

// --- groups -------------------------------------------------------------------------------------

std::uint64_t Topic::State::edit(std::string_view call, std::string_view group,
                                 const kv::EditTopic::Edit& wanted) const {
  check_name("group", group);
  return run(context_of(call, name),
             [&](const auto& done) {
               client::change_group(owner->core(), core, group, wanted, done);
             })
      .count;
}

bool Topic::add_group(std::string_view group, bool only_new) const {
  return state_->edit("add_group", group,
                      {client::Topic::Action::add_group, only_new ? UINT64_MAX : 0}) > 0;
}

bool Topic::remove_group(std::string_view group) const {
  return state_->edit("remove_group", group, {client::Topic::Action::delete_group}) > 0;
}

void Topic::rewind(std::string_view group, std::uint64_t to) const {
  state_->edit("rewind", group, {client::Topic::Action::rewind, to});
}

std::map<std::string, GroupStatus> Topic::groups() const {
  return topics_with(*state_->owner, state_->core.prefix())[state_->name].groups;
}

std::vector<DeadMessage> Topic::dead(std::string_view group) const {
  check_name("group", group);
  std::vector<DeadMessage> all;
  for (client::DeadPage page{.next = Revision(1)}; page.next != Revision(0);) {
    page = fetch<client::DeadPage>(context_of("dead", state_->name), [&](const auto& done) {
      state_->core.dead(state_->owner->core(), group, page.next, done);
    });
    for (const auto& [number, value, attempt, error] : page.messages)
      all.push_back({std::string(value.view()), number.value(), attempt, error});
  }
  return all;
}

std::uint64_t Topic::retry_dead(std::string_view group,
                                std::optional<std::uint64_t> revision) const {
  return state_->edit(
      "retry_dead", group,
      {client::Topic::Action::retry_dead, revision.value_or(0), revision.value_or(UINT64_MAX)});
}

std::uint64_t Topic::drop_dead(std::string_view group,
                               std::optional<std::uint64_t> revision) const {
  return state_->edit(
      "drop_dead", group,
      {client::Topic::Action::drop_dead, revision.value_or(0), revision.value_or(UINT64_MAX)});
}

// --- retention ----------------------------------------------------------------------------------

void Topic::retain(const Retention& retention) const {
  if (retention.count == 0U) throw BadRequest("count must be at least 1");
  const kv::Retention kept{retention.count.value_or(0),
                           retention.age ? milliseconds_of(*retention.age) : 0,
                           retention.until_acked, retention.is_default};
  run("retain: ", [&](const auto& done) {
    client::change_retention(state_->owner->core(), state_->core, kept, done);
  });
}

std::uint64_t Topic::count() const {
  const auto start = [this](const auto& done) {
    state_->core.count(state_->owner->core(), {}, done);
  };
  return run(context_of("count", state_->name), start).count;
}

void Topic::remove() const {
  run(context_of("remove", state_->name),
      [this](const auto& done) { state_->core.remove(state_->owner->core(), {}, done); });
}

}  // namespace paxledger
