#include "client/bus/topic_edits.hpp"

#include "base/text.hpp"
#include "base/try.hpp"
#include "client/transport/async_calls.hpp"

namespace paxledger::client {
namespace {

kv::TopicKeys keys_of_topic(const Topic& topic) {
  return kv::TopicKeys(kv::topic_of(topic.prefix()));
}

struct TopicSurvey {
  Revision revision;
  bool has_until_acked = false;
};

Async<Result<TopicSurvey>> survey_topic(AsyncCalls calls, kv::TopicKeys topic, CallOptions call) {
  const std::string get =
      kv::TransactionWriter().then({.keys = {topic.until_acked_key()}}).encode();
  const wire::ViewRequest request{.transaction = SharedBytes::copy_of(get)};
  const Outcome outcome = co_await calls.view(request, call);
  if (!outcome.ok()) co_return outcome.error();
  CO_ASSIGN_OR_RETURN(found, kv::decode_results(get, outcome.value.view()));
  co_return TopicSurvey{outcome.revision, !found.results[0].entries.empty()};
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
  co_return std::move(outcome);
}

}  // namespace

void change_retention(Client& client, const Topic& topic, const kv::Retention& retention,
                      const Client::Callback& done) {
  const bool has_rule = retention.keep != 0 || retention.keep_for_ms != 0 || retention.until_acked;
  if (retention.is_default && has_rule) {
    return done(Outcome::of({ErrorCode::bad_request,
                             "the default retention excludes a count, an age and until_acked"}));
  }
  spawn(retain_after_check(client, topic, retention), done);
}

void change_group(Client& client, const Topic& topic, std::string_view group,
                  const kv::EditTopic::Edit& edit, const Client::Callback& done) {
  spawn(edit_group_with_checks(client, topic, std::string(group), edit), done);
}

}  // namespace paxledger::client
