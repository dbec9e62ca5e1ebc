#include "client/bus/topic_edits.hpp"

#include "base/text.hpp"
#include "base/try.hpp"

namespace paxledger::client {
namespace {

std::string provisional_key_of(const kv::TopicKeys& topic) {
  return topic.prefix + "provisional";
}

kv::TopicKeys keys_of_topic(const Topic& topic) {
  return kv::TopicKeys(kv::topic_of(topic.prefix()));
}

struct TopicSurvey {
  Revision revision;
  bool has_until_acked = false;
  bool has_group = false;
  bool has_mark = false;  // the key `provisional`, even if it is void
  bool is_provisional = false;
};

Async<Result<TopicSurvey>> survey_topic(AsyncCalls calls, kv::TopicKeys topic, CallOptions call) {
  const kv::KeyRange groups = kv::KeyRange::of_prefix(topic.groups_prefix());
  const std::string gets = kv::TransactionWriter()
                               .then({.keys = {topic.retention_key()}})
                               .then({.keys = {provisional_key_of(topic)}})
                               .then({.keys = {topic.until_acked_key()}})
                               .then({.keys = kv::Keys::of(groups), .keys_only = true, .limit = 1})
                               .encode();
  const wire::ViewRequest request{.transaction = SharedBytes::copy_of(gets)};
  const Outcome outcome = co_await calls.view(request, call);
  if (!outcome.ok()) co_return outcome.error();
  CO_ASSIGN_OR_RETURN(found, kv::decode_results(gets, outcome.value.view()));

  const std::vector<kv::Entry> retention = found.results[0].decode_entries();
  const std::vector<kv::Entry> mark = found.results[1].decode_entries();
  TopicSurvey survey{.revision = outcome.revision,
                     .has_until_acked = !found.results[2].entries.empty(),
                     .has_group = !found.results[3].entries.empty(),
                     .has_mark = !mark.empty()};
  survey.is_provisional = survey.has_mark && !survey.has_until_acked && !retention.empty() &&
                          retention.front().value == mark.front().value;
  co_return survey;
}

Async<Outcome> remove_provisional_mark(AsyncCalls calls, kv::TopicKeys topic, CallOptions call) {
  const std::string key = provisional_key_of(topic);
  const std::string remove = kv::TransactionWriter().then({kv::Step::Kind::remove, {key}}).encode();
  Outcome outcome = co_await calls.commit(remove, call);
  co_return std::move(outcome);
}

Error until_acked_would_end(const kv::TopicKeys& topic) {
  return {ErrorCode::bad_request,
          "the topic " + in_quotes(kv::topic_of(topic.prefix)) +
              " keeps each message until it is acknowledged, and this limit would replace that "
              "rule. To have both, add until_acked (--until-acked). To replace it, first keep all "
              "messages, with retain() or --keep-all"};
}

Async<Outcome> retain_after_check(Client& client, Topic topic, kv::Retention retention) {
  const AsyncCalls calls(client);
  const CallOptions call{};
  const kv::TopicKeys keys = keys_of_topic(topic);
  const Result<TopicSurvey> survey = co_await survey_topic(calls, keys, call);
  if (!survey) co_return Outcome::of(survey.error());
  const bool has_limit = retention.keep != 0 || retention.keep_for_ms != 0;
  if (survey->has_until_acked && has_limit && !retention.until_acked)
    co_return Outcome::of(until_acked_would_end(keys));

  const auto retain = [&](const Client::Callback& done) { topic.retain(client, retention, done); };
  Outcome outcome = co_await result_of<Outcome>(retain);
  if (outcome.ok() && survey->has_mark)
    outcome = co_await remove_provisional_mark(calls, keys, call);
  co_return std::move(outcome);
}

Error rewind_into_future(std::uint64_t number, Revision next) {
  return {ErrorCode::bad_request,
          "cannot rewind to " + std::to_string(number) +
              ": that number is in the future, so the group would skip all its messages. To skip "
              "them, rewind to " +
              std::to_string(next.value())};
}

Async<Outcome> edit_group_with_checks(Client& client, Topic topic, std::string group,
                                      kv::EditTopic::Edit edit) {
  const AsyncCalls calls(client);
  const CallOptions call{};
  const kv::TopicKeys keys = keys_of_topic(topic);
  if (edit.action == Topic::Action::rewind) {
    const Result<TopicSurvey> survey = co_await survey_topic(calls, keys, call);
    if (!survey) co_return Outcome::of(survey.error());
    const Revision next = survey->revision.next();
    if (edit.first > next.value()) co_return Outcome::of(rewind_into_future(edit.first, next));
  }

  const auto send = [&](const Client::Callback& done) {
    topic.edit_group(client, group, edit, done);
  };
  Outcome outcome = co_await result_of<Outcome>(send);
  if (outcome.ok() && edit.action == Topic::Action::add_group) {
    const Result<bool> reviewed = co_await review_provisional_retention(calls, keys, call);
    if (!reviewed) co_return Outcome::of(reviewed.error());
  }
  co_return std::move(outcome);
}

}  // namespace

void change_retention(Client& client, const Topic& topic, const kv::Retention& retention,
                      const Client::Callback& done) {
  spawn(retain_after_check(client, topic, retention), done);
}

void change_group(Client& client, const Topic& topic, std::string_view group,
                  const kv::EditTopic::Edit& edit, const Client::Callback& done) {
  spawn(edit_group_with_checks(client, topic, std::string(group), edit), done);
}

// A group that is added at the same time either fails the condition, or finds the mark.
void set_provisional_retention(Client& client, const Topic& topic, std::uint64_t keep,
                               const Client::Callback& done) {
  using enum kv::Condition::Target;
  const kv::TopicKeys keys = keys_of_topic(topic);
  const kv::KeyRange groups = kv::KeyRange::of_prefix(keys.groups_prefix());
  const std::string text = kv::Retention{.keep = keep}.encode();
  const std::string write =
      kv::TransactionWriter()
          .when({.target = count, .keys = {keys.retention_key()}, .number = 0})
          .when({.target = count, .keys = kv::Keys::of(groups), .number = 0})
          .then({.kind = kv::Step::Kind::put, .keys = {keys.retention_key()}, .value = text})
          .then({.kind = kv::Step::Kind::put, .keys = {provisional_key_of(keys)}, .value = text})
          .encode();
  client.commit(write, {}, done);
}

Async<Result<bool>> review_provisional_retention(AsyncCalls calls, kv::TopicKeys topic,
                                                 CallOptions call) {
  CO_ASSIGN_OR_RETURN(survey, co_await survey_topic(calls, topic, call));
  if (!survey.is_provisional || !survey.has_group) co_return survey.is_provisional;

  // Unlike a transaction, this command is admitted at the data limit.
  const std::string body = kv::EditTopic::Edit{Topic::Action::retain_until_acked}.encode();
  const kv::Operation command = kv::EditTopic{{topic.prefix, body}};
  const Outcome replaced = co_await calls.execute(command, call);
  if (!replaced.ok()) co_return replaced.error();
  const Outcome unmarked = co_await remove_provisional_mark(calls, topic, call);
  if (!unmarked.ok()) co_return unmarked.error();
  co_return false;
}

}  // namespace paxledger::client
