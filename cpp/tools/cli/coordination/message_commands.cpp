// publish and subscribe.
#include <fmt/format.h>
#include <unistd.h>

#include <cstring>
#include <iostream>

#include "base/try.hpp"
#include "tools/cli/coordination/topic_arguments.hpp"
#include "tools/cli/coordination/waiting.hpp"
#include "tools/cli/keys/key_options.hpp"

namespace paxledger::cli {
namespace {

struct MessageArguments : TopicArguments {
  std::optional<std::string> value;
  bool has_lines = false;
  Duration delay{0};
  std::string id;
  std::uint64_t id_ms = 120'000;
  std::optional<std::size_t> limit;
};

// Publishes what has arrived before it reads more, so that it can follow a pipe.
client::Outcome publish_lines(client::Client& client, kv::Publication message,
                              std::uint64_t& count) {
  TextDecoder decoder;
  std::string piece(std::size_t{256} << 10, '\0');
  std::string text;
  for (ssize_t size = 1; size > 0;) {
    size = ::read(STDIN_FILENO, piece.data(), piece.size());
    if (size < 0)
      return client::Outcome::of(
          {ErrorCode::io, fmt::format("cannot read standard input: {}", std::strerror(errno))});
    text += decoder.add({piece.data(), static_cast<std::size_t>(size)}, size == 0);
    if (size == 0) text += '\n';
    std::string_view rest = text;
    while (rest.find('\n') != std::string::npos) {
      client::MessageBatch batch;
      for (std::size_t end = rest.find('\n'); end != std::string::npos; end = rest.find('\n')) {
        message.value = rest.substr(0, end);
        if (end > 0 && !batch.add(message)) break;
        rest.remove_prefix(end + 1);
      }
      const std::size_t lines = batch.size();
      if (lines == 0) break;
      auto outcome = client::await([&](const auto& done) { batch.send(client, {}, done); });
      if (!outcome.ok()) return outcome;
      count += lines;
    }
    if (rest.size() > kv::kValueBytesMax)
      return client::Outcome::of({ErrorCode::too_large, "a line has more than 2 MiB"});
    text.erase(0, text.size() - rest.size());
  }
  return {};
}

Result<ExitCode> publish(const CommonOptions& options, const MessageArguments& arguments) {
  if (!arguments.value && !arguments.has_lines)
    return Error{ErrorCode::configuration, "value is required, or --lines"};
  ASSIGN_OR_RETURN(connection, connect_to_topic(options, arguments));
  ASSIGN_OR_RETURN(value, value_or_input(arguments.value.value_or("")));
  const client::Topic topic(arguments.name);
  const auto delay_ms = std::chrono::ceil<std::chrono::milliseconds>(arguments.delay).count();
  const kv::Publication message{topic.prefix(), value, static_cast<std::uint64_t>(delay_ms),
                                arguments.id, arguments.id.empty() ? 0 : arguments.id_ms};
  if (arguments.has_lines) {
    std::uint64_t count = 0;
    const client::Outcome outcome = publish_lines(*connection.client, message, count);
    const std::string text = fmt::format("published {} message{} to {}", count,
                                         count == 1 ? "" : "s", shorten(arguments.name));
    if (outcome.ok()) return print(options, {{"published", count}}, text);
    return report(options, {outcome.code, text + ", then: " + outcome.error().message},
                  outcome.outcome_unknown);
  }
  const client::Outcome outcome = client::await(
      [&](const auto& done) { topic.publish(*connection.client, message, {}, done); });
  if (!outcome.ok()) return report(options, outcome.error(), outcome.outcome_unknown);
  return print(options, {{"revision", outcome.revision.value()}},
               fmt::format("published to {}, revision {}", shorten(arguments.name),
                           outcome.revision.value()));
}

// `attempt` is 0 without a group.
void print_message(const CommonOptions& options, Revision revision, std::string_view value,
                   std::uint64_t attempt) {
  Json json{{"revision", revision.value()}};
  set_bytes(json, "value", value);
  if (attempt != 0) json["attempt"] = attempt;
  std::cout << (options.json() ? dump(json) : escape(value)) << '\n';
}

// A message is acknowledged once it is written out.
Result<void> read_in_group(const CommonOptions& options, std::size_t count, client::Member& member,
                           EndSignals& signals) {
  for (; count > 0; --count) {
    const auto fetch = std::make_shared<client::Fetch>(client::Fetch{1});
    auto fetched = client::as_future<client::Outcome>(
        [&](const auto& done) { member.fetch(fetch, {}, done); });
    if (!await_unless_signalled(fetched, signals)) {
      member.cancel(fetch, [](const auto&) {});
      return {};
    }
    if (const client::Outcome outcome = fetched.get(); !outcome.ok()) return outcome.error();
    client::Message& message = *fetch->messages.front();
    const recipes::Claim claim = message.claim();
    RETURN_IF_ERROR(flush_output());
    print_message(options, claim.message, claim.value, claim.attempt);
    RETURN_IF_ERROR(flush_output());
    const auto acked = client::await([&](const auto& done) { message.settle({}, done); });
    if (!acked.ok()) release_hold(message);  // the message comes again
  }
  return {};
}

Result<ExitCode> subscribe(const CommonOptions& options, const MessageArguments& arguments) {
  // A member of a group may have a message to give back.
  auto signals =
      arguments.group ? EndSignals{SIGINT, SIGTERM, SIGHUP} : EndSignals{SIGINT, SIGTERM};
  ASSIGN_OR_RETURN(connection, connect_to_topic(options, arguments));
  if (!arguments.group) {
    const auto print_change = [&](const client::Change& message) {
      print_message(options, message.entry.revision, message.entry.value, 0);
    };
    const auto messages = client::Topic(arguments.name).messages(arguments.member.skips_old);
    return follow_watch(*connection.client, {messages, print_change, arguments.limit}, signals);
  }
  const auto member =
      client::Member::open(*connection.client, arguments.name, *arguments.group, arguments.member);
  const auto read = read_in_group(options, arguments.limit.value_or(SIZE_MAX), *member, signals);
  client::as_future<client::Outcome>([&](const auto& done) {
    member->close(done);
  }).wait_for(std::chrono::seconds(1));
  if (!read) return read.error();
  return exit_code_after(signals);
}

}  // namespace

void add_message_commands(CommandLine& line) {
  const auto topic = std::make_shared<MessageArguments>();
  Command& sending = line.add("publish", "Add a message to a topic", publish, topic);
  sending.option("topic", topic->name, "The name of the topic").required();
  Option& value =
      sending.option("value", topic->value, "The message; - reads standard input").may_be_empty();
  value.stream = Option::Stream::input;
  sending.option("--delay", topic->delay, "Deliver it only after this time");
  sending.option("--id", topic->id, "Drop it if a message with this id was published lately");
  add_ttl(sending, "--id-ttl", topic->id_ms, "How long the id is remembered").needs("--id");
  sending
      .option("--lines", topic->has_lines,
              "A message for each line of standard input that is not empty")
      .excludes({"value", "--id"});
  sending.example("Add a job", "paxledger publish jobs 'resize 17.jpg'");
  sending.example("Add one for each line", "seq 3 | paxledger publish jobs --lines");

  Command& reading =
      line.add("subscribe", "Print the messages of a topic, one per line", subscribe, topic);
  reading.option("topic", topic->name, "The name of the topic").required();
  add_member_options(reading, *topic);
  add_limit(reading, topic->limit, "messages");
  reading.example("Take the next message of a consumer group",
                  "paxledger subscribe jobs --group audit --limit 1");
}

}  // namespace paxledger::cli
