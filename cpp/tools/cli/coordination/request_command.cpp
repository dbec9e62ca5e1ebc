// request: publishes a message, and prints the reply of its worker.
#include <iostream>

#include "base/try.hpp"
#include "client/bus/replies.hpp"
#include "tools/cli/coordination/frame_options.hpp"
#include "tools/cli/coordination/topic_arguments.hpp"
#include "tools/cli/keys/key_options.hpp"
#include "tools/cli/keys/value_output.hpp"

namespace paxledger::cli {
namespace {

struct RequestArguments : TopicArguments {
  MessageInput message;
  std::optional<std::uint64_t> earlier;
  bool has_frames = false;
  bool raw = false;
};

Result<ExitCode> print_reply(const CommonOptions& options, const RequestArguments& arguments,
                             const client::Answer& answer) {
  const std::string_view value = answer.value.view();
  if (arguments.raw && !options.json()) {
    std::cout << value;
    return ExitCode::ok;
  }
  Json json{{"request", answer.request.value()}};
  set_message(json, value, arguments.has_frames);
  if (options.json()) return print(options, json, {});
  if (!arguments.has_frames) {
    print_value(value);
    return ExitCode::ok;
  }
  const auto line = line_of(fields_of(value, true), /*has_frames=*/true, /*escapes=*/false);
  if (line) return print(options, json, *line);
  return Error{ErrorCode::bad_request,
               "a frame of the reply has a tab or a line break; read it with -o json --reply-to " +
                   std::to_string(answer.request.value())};
}

ExitCode report_no_reply(CommonOptions options, const client::Answer& answer) {
  using enum client::Answer::Kind;
  Error cause = answer.outcome.error();
  if (answer.kind == timed_out) {
    cause.message += "; wait again with --reply-to " + std::to_string(answer.request.value());
  }
  if (answer.kind == failed) cause.code = ErrorCode::io;  // to exit as after other errors
  options.amend = [&answer](Json& json) {
    if (answer.request != Revision(0)) json["request"] = answer.request.value();
    if (answer.kind == timed_out) json["taken"] = answer.is_taken ? Json(*answer.is_taken) : Json();
    if (answer.kind != failed) return;
    json["error"] = "request failed";
    set_bytes(json, "handler_error", answer.value.view());
  };
  return report(options, cause, answer.outcome.outcome_unknown || answer.kind == timed_out);
}

Result<ExitCode> send_request(const CommonOptions& options, const RequestArguments& arguments) {
  constexpr Duration kDefaultWait = std::chrono::seconds(30);
  if (!arguments.message.is_given() && !arguments.earlier) {
    return Error{ErrorCode::configuration, "value is required, or --frame, or --reply-to"};
  }
  ASSIGN_OR_RETURN(connection, connect_to_topic(options, arguments));
  ASSIGN_OR_RETURN(value, arguments.message.read());
  const Duration timeout = options.timeout > Duration::zero() ? options.timeout : kDefaultWait;
  const auto replies = std::make_shared<client::Replies>(*connection.client, arguments.name,
                                                         arguments.group.value_or(""));
  const auto answer = client::await<client::Answer>([&](const auto& done) {
    if (arguments.earlier) return replies->wait(Revision(*arguments.earlier), timeout, done);
    return replies->request(value, timeout, done, guards_of({}));
  });
  if (answer.kind != client::Answer::Kind::replied) return report_no_reply(options, answer);
  return print_reply(options, arguments, answer);
}

}  // namespace

void add_request_command(CommandLine& line) {
  const auto request = std::make_shared<RequestArguments>();
  Command& command = line.add("request", "Publish a message, and print the reply of its worker",
                              send_request, request);
  command.option("topic", request->name, "The name of the topic").required();
  add_message_input(command, request->message);
  command.option("--reply-to", request->earlier, "Print the reply to this earlier message instead")
      .positive()
      .excludes({"value", "--frame"});
  command.option("--group", request->group, "The group that replies, if the topic has others too");
  add_frames_option(command, request->has_frames);
  command.option("--raw", request->raw, "Print the bytes of the reply, and nothing else")
      .excludes({"--frames"});
  command.notes = "It waits for 30s, or for --timeout. A request that has failed has exit code 8.";
  command.example("Start a worker, and ask it",
                  "paxledger work upper --group workers --reply --idle 2s -- tr a-z A-Z & "
                  "paxledger request upper cat");
}

}  // namespace paxledger::cli
