// publish and subscribe.
#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <cstring>
#include <iostream>

#include "base/os/text_file.hpp"
#include "base/try.hpp"
#include "client/bus/publish_stream.hpp"
#include "client/bus/subscription.hpp"
#include "tools/cli/coordination/frame_options.hpp"
#include "tools/cli/coordination/output_reader.hpp"
#include "tools/cli/coordination/topic_arguments.hpp"
#include "tools/cli/coordination/topic_subscribers.hpp"
#include "tools/cli/coordination/waiting.hpp"
#include "tools/cli/history/past_options.hpp"
#include "tools/cli/keys/key_options.hpp"

namespace paxledger::cli {
namespace {

struct MessageArguments : TopicArguments {
  MessageInput message;
  bool has_lines = false;
  Duration delay{0};
  std::string id;
  std::uint64_t id_ms = 120'000;
};

struct SubscribeArguments : TopicArguments {
  std::optional<std::string> prefix;
  std::optional<std::string> since;
  std::optional<std::string> subscriber;
  std::optional<std::size_t> limit;
  bool has_frames = false;
  bool escapes = false;
  bool has_ttl = false;
};

bool has_waiting_input() {
  pollfd input{.fd = STDIN_FILENO, .events = POLLIN};
  return ::poll(&input, 1, 0) > 0;
}

// Adds the lines of standard input, until that ends or the stream fails. Before it waits for input,
// it waits for the lines that it has, so that it follows a pipe, and notices a failure.
Result<void> add_lines(client::PublishStream& stream) {
  const auto has_room = [&stream] {
    return client::await([&](const auto& done) { stream.when_room(done); }).ok();
  };
  os::TextDecoder decoder;
  std::string piece(std::size_t{256} << 10, '\0');
  std::string text;  // the beginning of a line
  for (ssize_t size = 1; size > 0;) {
    if (!has_waiting_input() &&
        !client::await([&](const auto& done) { stream.when_written(done); }).ok()) {
      return {};
    }
    size = ::read(STDIN_FILENO, piece.data(), piece.size());
    if (size < 0)
      return Error{ErrorCode::io,
                   fmt::format("cannot read standard input: {}", std::strerror(errno))};
    const std::size_t searched = text.size();
    text += decoder.add({piece.data(), static_cast<std::size_t>(size)}, size == 0);
    if (size == 0) text += '\n';
    std::string_view rest = text;
    for (std::size_t end = rest.find('\n', searched); end != std::string::npos;
         end = rest.find('\n')) {
      if (end > 0 && !stream.add(rest.substr(0, end)) && !has_room()) return {};
      rest.remove_prefix(end + 1);
    }
    if (rest.size() > kv::kMessageBytesMax)
      return Error{ErrorCode::too_large, "a line has more than 64 MiB"};
    text.erase(0, text.size() - rest.size());
  }
  return {};
}

client::Outcome publish_lines(client::Client& client, const kv::Publication& message,
                              std::uint64_t& count) {
  const auto stream = std::make_shared<client::PublishStream>(
      client, client::PublishStream::Settings{.topic = std::string(message.topic),
                                              .delay_ms = message.delay_ms,
                                              .guards = guards_of({})});
  const Result<void> added = add_lines(*stream);
  auto outcome = client::await([&](const auto& done) { stream->when_written(done); });
  count = stream->written();
  if (outcome.ok() && !added) return client::Outcome::of(added.error());
  return outcome;
}

Result<ExitCode> publish(const CommonOptions& options, const MessageArguments& arguments) {
  if (!arguments.message.is_given() && !arguments.has_lines)
    return Error{ErrorCode::configuration, "value is required, or --lines, or --frame"};
  ASSIGN_OR_RETURN(connection, connect_to_topic(options, arguments));
  ASSIGN_OR_RETURN(value, arguments.message.read());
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
  const client::Outcome outcome = client::await([&](const auto& done) {
    topic.publish(*connection.client, message, {}, done, guards_of({}));
  });
  if (!outcome.ok()) return report(options, outcome.error(), outcome.outcome_unknown);
  return print(options, {{"revision", outcome.revision.value()}},
               fmt::format("published to {}, revision {}", shorten(arguments.name),
                           outcome.revision.value()));
}

// `attempt` is 0 without a group.
Result<void> print_message(const CommonOptions& options, const SubscribeArguments& arguments,
                           const client::FeedMessage& message, std::uint64_t attempt = 0) {
  if (!options.json()) {
    std::vector<std::string_view> fields = fields_of(message.value, arguments.has_frames);
    if (arguments.prefix) fields.insert(fields.begin(), message.topic);
    const auto line = line_of(fields, arguments.has_frames, arguments.escapes);
    if (!line) {
      return Error{
          ErrorCode::bad_request,
          fmt::format(
              "message {} has a line break{}, so it would look like two; use -o json, or --escape",
              message.number.value(),
              fields.size() > 1 || arguments.has_frames ? " or a tab" : "")};
    }
    std::cout << *line << '\n';
    return {};
  }
  Json json{{"revision", message.number.value()}};
  if (arguments.prefix) set_bytes(json, "topic", message.topic);
  set_message(json, message.value, arguments.has_frames);
  if (attempt != 0) json["attempt"] = attempt;
  std::cout << dump(json) << '\n';
  return {};
}

// A message is acknowledged once it is written out, and the reader of a pipe has taken it.
Result<void> read_in_group(const CommonOptions& options, const SubscribeArguments& arguments,
                           client::Member& member, EndSignals& signals) {
  for (std::size_t left = arguments.limit.value_or(SIZE_MAX); left > 0; --left) {
    const auto fetch = std::make_shared<client::Fetch>(client::Fetch{1});
    auto fetched = client::as_future<client::Outcome>(
        [&](const auto& done) { member.fetch(fetch, {}, done); });
    if (!await_unless_signalled(fetched, signals)) {
      member.cancel(fetch, [](const auto&) {});
      return {};
    }
    if (const client::Outcome outcome = fetched.get(); !outcome.ok()) return outcome.error();
    client::Message& message = *fetch->messages.front();
    RETURN_IF_ERROR(flush_output());
    RETURN_IF_ERROR(print_message(options, arguments,
                                  {message.number(), arguments.name, message.value()},
                                  message.attempt()));
    ASSIGN_OR_RETURN(is_read, await_output_read(signals));
    if (!is_read) return {};
    const auto acked = client::await([&](const auto& done) { message.settle({}, done); });
    if (!acked.ok()) release_hold(message);  // the message comes again
  }
  return {};
}

// Prints up to `count` of the messages that have arrived, and moves a subscriber's place once they
// are read. Returns their number.
Result<std::size_t> print_arrived(const CommonOptions& options, const SubscribeArguments& arguments,
                                  client::Subscription& subscription, std::size_t count,
                                  EndSignals& signals) {
  std::size_t printed = 0;
  std::optional<client::Subscription::Delivery> last;
  auto next = subscription.wait(std::chrono::milliseconds(50));
  for (; next && *next; next = subscription.take()) {
    if (const auto written = print_message(options, arguments, **next); !written) {
      next = written.error();
      break;
    }
    last = std::move(*next);
    if (++printed == count) break;
  }
  if (last && arguments.subscriber) {
    ASSIGN_OR_RETURN(is_read, await_output_read(signals));
    if (is_read) RETURN_IF_ERROR(subscription.ack(last->number, last->round));
  } else {
    RETURN_IF_ERROR(flush_output());
  }
  if (!next) return next.error();
  return printed;
}

Result<void> print_subscription(const CommonOptions& options, const SubscribeArguments& arguments,
                                client::Subscription& subscription, EndSignals& signals) {
  auto started =
      client::as_future<client::Outcome>([&](const auto& done) { subscription.start(done); });
  if (!await_unless_signalled(started, signals)) return {};
  if (const client::Outcome outcome = started.get(); !outcome.ok()) return outcome.error();
  // A program such as `head -1` takes all lines that are in its pipe, and then uses only the first.
  const std::size_t at_once = arguments.subscriber && can_output_lose_bytes() ? 1 : 1024;
  for (std::size_t left = arguments.limit.value_or(SIZE_MAX); left > 0 && signals.arrived() == 0;) {
    ASSIGN_OR_RETURN(
        printed, print_arrived(options, arguments, subscription, std::min(left, at_once), signals));
    left -= printed;
  }
  return {};
}

Result<void> read_without_group(const CommonOptions& options, const SubscribeArguments& arguments,
                                client::Client& client, EndSignals& signals) {
  client::SubscriptionQuery query{.topic = arguments.prefix.value_or(arguments.name),
                                  .is_prefix = arguments.prefix.has_value(),
                                  .subscriber = arguments.subscriber,
                                  .ttl_ms = arguments.member.ttl_ms};
  if (arguments.since || arguments.member.skips_old) {
    ASSIGN_OR_RETURN(since, reader_start_of(arguments.since));
    query.since = since;
  }
  ASSIGN_OR_RETURN(subscription, client::Subscription::open(client, std::move(query)));
  Result<void> printed = print_subscription(options, arguments, *subscription, signals);
  const auto closed = client::await([&](const auto& done) { subscription->close(done); });
  if (!printed || closed.ok()) return printed;
  return Error{closed.code, "the last messages may come again, because the place is not stored: " +
                                closed.error().message};
}

Result<ExitCode> subscribe(const CommonOptions& options, const SubscribeArguments& arguments) {
  if (arguments.name.empty() && !arguments.prefix) {
    return Error{ErrorCode::configuration, "topic is required, or --prefix"};
  }
  const bool has_place = arguments.group || arguments.subscriber;
  if (arguments.has_ttl && !has_place) {
    return Error{ErrorCode::configuration, "--ttl requires --group or --subscriber"};
  }
  // A group member may have a message to give back, and a subscriber a position to store.
  auto signals = has_place ? EndSignals{SIGINT, SIGTERM, SIGHUP} : EndSignals{SIGINT, SIGTERM};
  ASSIGN_OR_RETURN(connection,
                   arguments.prefix ? connect(options) : connect_to_topic(options, arguments));
  if (!arguments.group) {
    RETURN_IF_ERROR(read_without_group(options, arguments, *connection.client, signals));
    return exit_code_after(signals, arguments.limit);
  }
  const auto member =
      client::Member::open(*connection.client, arguments.name, *arguments.group, arguments.member);
  const auto read = read_in_group(options, arguments, *member, signals);
  client::as_future<client::Outcome>([&](const auto& done) {
    member->close(done);
  }).wait_for(std::chrono::seconds(1));
  if (!read) return read.error();
  return exit_code_after(signals, arguments.limit);
}

void add_subscribe_command(CommandLine& line) {
  const auto reader = std::make_shared<SubscribeArguments>();
  Command& command =
      line.add("subscribe", "Print the messages of a topic, one per line", subscribe, reader);
  command.option("topic", reader->name, "The name of the topic");
  add_member_options(command, *reader);
  command.option_named("--ttl").check([reader](const std::string& /*value*/) {
    reader->has_ttl = true;
    return std::string();
  });
  add_moment(command, "--since", reader->since,
             "Begin after this moment, also beyond the retention; `all` for all that is left")
      .excludes({"--group", "--new"});
  command
      .option("--subscriber", reader->subscriber,
              "Continue at the stored place of this name; --since and --new apply if it is new")
      .excludes({"--group"});
  command.option("--prefix", reader->prefix, "All topics whose names start with this, in one order")
      .may_be_empty()
      .excludes({"topic", "--group", "--subscriber"});
  add_frames_option(command, reader->has_frames);
  command.option("--escape", reader->escapes,
                 "Write escapes such as \\n into a file or a pipe, too");
  add_limit(command, reader->limit, "messages");
  command.example("Take the next message of a consumer group",
                  "paxledger subscribe jobs --group audit --limit 1");
  command.example("Replay the last hour", "paxledger subscribe jobs --since 1h --limit 1");
}

}  // namespace

void add_message_commands(CommandLine& line) {
  const auto topic = std::make_shared<MessageArguments>();
  Command& sending = line.add("publish", "Add a message to a topic", publish, topic);
  sending.option("topic", topic->name, "The name of the topic").required();
  add_message_input(sending, topic->message);
  sending.option("--delay", topic->delay, "Deliver it only after this time");
  sending.option("--id", topic->id, "Drop it if a message with this id was published lately");
  add_ttl(sending, "--id-ttl", topic->id_ms, "How long the id is remembered").needs("--id");
  sending
      .option("--lines", topic->has_lines,
              "A message for each line of standard input that is not empty")
      .excludes({"value", "--frame", "--id"});
  sending.example("Add a job", "paxledger publish jobs 'resize 17.jpg'");
  sending.example("Add one for each line", "seq 3 | paxledger publish jobs --lines");
  add_subscribe_command(line);
}

}  // namespace paxledger::cli
