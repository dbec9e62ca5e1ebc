// The ways in which the programs publish. sim/checks/queue_check.hpp has the rules.
#include "client/bus/publish_stream.hpp"
#include "client/bus/topics.hpp"
#include "client/bus/upload.hpp"
#include "sim/activities/activities.hpp"

namespace paxledger::sim {
namespace {

std::string next_job(Program& program) {
  return std::to_string(program.observations().writes.next_number());
}

// The client joins some of these calls into one command.
Async<void> publish_at_once(Program& program, const client::Topic& topic, std::size_t count) {
  using Ended = std::vector<std::pair<std::string, client::Outcome>>;
  const auto ended = std::make_shared<Ended>();
  for (std::size_t i = 0; i < count; ++i) {
    const std::string value = next_job(program);
    const kv::Publication job{.value = value,
                              .delay_ms = program.prng().chance(1, 5) ? kQueueDelayMs : 0};
    topic.publish(program.client(), job, {}, [ended, value](const client::Outcome& outcome) {
      ended->emplace_back(value, outcome);
    });
  }
  while (ended->size() < count) co_await program.sleep(20);
  for (const auto& [value, outcome] : *ended) {
    if (program.record("publish", outcome)) updated_queue_check(program).published(value);
  }
}

// The stream has one batch, which may become a range, or several under way together.
Async<void> publish_in_order(Program& program, const client::Topic& topic) {
  const auto stream = std::make_shared<client::PublishStream>(
      program.client(), client::PublishStream::Settings{.topic = topic.prefix()});
  const bool is_split = program.prng().chance(1, 2);
  std::vector<std::string> values;
  for (std::uint64_t left = program.prng().between(4, 6); left > 0; --left) {
    const std::string value = next_job(program);
    if (!values.empty()) updated_queue_check(program).must_follow(value, values.back());
    values.push_back(value);
    if (!stream->add(value)) break;
    if (is_split && program.prng().chance(2, 3)) stream->flush();
  }
  const auto finish = [&](const auto& done) { stream->when_written(done); };
  const client::Outcome outcome = co_await program.call(finish);
  const bool is_whole = program.record("stream", outcome);
  for (std::size_t i = 0; i < (is_whole ? values.size() : outcome.count); ++i)
    updated_queue_check(program).published(values.at(i));
}

}  // namespace

// Topic::publish() would do the same with several mebibytes.
Async<bool> publish_large(Program& program, const client::Topic& topic, std::string value) {
  const auto upload = [&](const auto& done) {
    spawn(client::upload_parts(program.client(), topic.prefix(), SharedBytes(value), {}), done);
  };
  const Result<std::string> manifest = co_await program.call<Result<std::string>>(upload);
  if (!program.record("upload", manifest)) co_return false;
  const auto send = [&](const auto& done) {
    client::MessageBatch batch;
    std::ignore = batch.add({.topic = topic.prefix(), .value = *manifest, .is_large = true});
    batch.send(program.client(), {}, done);
  };
  const client::Outcome outcome = co_await program.call(send);
  co_return program.record("large message", outcome);
}

Async<void> publish_some_jobs(Program& program, const client::Topic& topic) {
  Prng& prng = program.prng();
  if (prng.chance(1, 3)) {
    co_await publish_in_order(program, topic);
  } else if (prng.chance(1, 6)) {
    const std::string value = next_job(program);
    const bool is_published = co_await publish_large(program, topic, value);
    if (is_published) updated_queue_check(program).published(value);
  } else {
    const std::size_t count = prng.chance(1, 5) ? 7 : 1;
    co_await publish_at_once(program, topic, count);
  }
}

}  // namespace paxledger::sim
