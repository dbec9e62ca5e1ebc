// work: runs a command for each message of a group.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <atomic>

#include "base/os/descriptor.hpp"
#include "base/try.hpp"
#include "client/bus/worker.hpp"
#include "tools/cli/coordination/job.hpp"
#include "tools/cli/coordination/topic_arguments.hpp"
#include "tools/cli/coordination/waiting.hpp"

namespace paxledger::cli {
namespace {

struct WorkArguments : TopicArguments {
  std::vector<std::string> command;
  Duration idle{0};
  bool has_idle = false;
  bool replies = false;
};

// One write for each line keeps the lines of several threads apart.
void print_worker_warning(const std::string& text) {
  std::ignore = os::write_fully(STDERR_FILENO, "paxledger: " + text + "\n");
}

// A mistyped group would run every job a second time. Errors are left to the member.
void note_new_group(client::Client& client, const WorkArguments& arguments) {
  constexpr std::size_t kNamedMax = 10;
  const auto topic = find_topic(client, arguments.name);
  if (!topic || topic->groups.empty()) return;
  std::vector<std::string> others;
  for (const kv::GroupStatus& group : topic->groups) {
    if (group.name == *arguments.group) return;
    if (others.size() < kNamedMax) others.push_back(shorten(group.name));
  }
  if (topic->groups.size() > kNamedMax) others.emplace_back("and more");
  print_worker_warning(
      fmt::format("the group {} is new, and gets its own copy of each message; {} already has: {}",
                  shorten(*arguments.group), shorten(arguments.name), fmt::join(others, ", ")));
}

Result<ExitCode> work_on_topic(const CommonOptions& options, const WorkArguments& arguments) {
  // Check the command first, or a typing error would make every message a dead letter.
  RETURN_IF_ERROR(find_command(arguments.command.front()));
  std::ignore = std::signal(SIGCHLD, SIG_DFL);  // if it is ignored, exit codes are lost
  EndSignals signals{SIGINT, SIGTERM, SIGHUP};
  ASSIGN_OR_RETURN(connection, connect_to_topic(options, arguments));
  note_new_group(*connection.client, arguments);
  client::MemberSettings settings = arguments.member;
  settings.backoff_ms_max = std::max(settings.backoff_ms, settings.backoff_ms_max);
  if (arguments.has_idle) {
    settings.idle_ms = std::chrono::ceil<std::chrono::milliseconds>(arguments.idle).count();
  }
  const auto member =
      client::Member::open(*connection.client, arguments.name, *arguments.group, settings);
  client::Work work{settings.concurrency};
  std::atomic<int> received = 0;  // signals
  using Failure = std::optional<client::JobFailure>;
  work.handle = [&](const std::shared_ptr<client::Message>& message) -> Failure {
    const auto error = run_job(arguments.command, *message, arguments.replies);
    if (!error) return std::nullopt;
    print_worker_warning(fmt::format("message {} failed in attempt {}: {}",
                                     message->number().value(), message->attempt(),
                                     escape(*error)));
    if (message->ending() && !message->is_overdue() && !settings.keeps_in_outage && received < 2)
      print_worker_warning("with --keep-in-outage, commands run on while no node answers");
    return client::JobFailure{*error};
  };
  work.must_stop = [&] {
    if (signals.take() != 0 && ++received == 2)
      member->close([](const auto&) {});  // which kills the commands
    return received > 0;
  };
  work.warn = print_worker_warning;
  RETURN_IF_ERROR(client::work(*member, work));
  return ExitCode::ok;
}

}  // namespace

void add_work_command(CommandLine& line) {
  const auto work = std::make_shared<WorkArguments>();
  client::MemberSettings& member = work->member;
  member = {.attempts_max = 5,
            .backoff_ms = 1000,
            .backoff_ms_max = 60'000,
            .concurrency = 1,
            .keeps_overdue = true};
  Command& command =
      line.add("work", "Run a command for each message of a topic", work_on_topic, work);
  command.option("topic", work->name, "The name of the topic").required();
  command
      .option("command", work->command,
              "After --. It reads the message; exit code 0 acknowledges it")
      .required()
      .may_be_empty();
  add_member_options(command, *work).required();
  command.option("--reply", work->replies, "The output of the command is the reply to `request`");
  command.option("--concurrency", member.concurrency, "Commands at a time")
      .between(1, client::kConcurrencyMax);
  command.option("--max-attempts", member.attempts_max,
                 "Failures after which a message is dead; 0 is no limit");
  add_ttl(command, "--backoff", member.backoff_ms, "The delay after the first failure; it doubles");
  add_ttl(command, "--backoff-max", member.backoff_ms_max, "The longest delay");
  add_ttl(command, "--ack-within", member.ack_within_ms,
          "Kill a command after this time; `echo >&3` starts the time again");
  command.option("--keep-in-outage", member.keeps_in_outage,
                 "Let commands run on while no node answers, and keep their messages");
  command.option("--idle", work->idle, "End after this time without a message, if no job is left")
      .check([work](const std::string& /*value*/) {
        work->has_idle = true;
        return std::string();
      });
  command.notes =
      "With --idle, it waits for jobs that await a retry or are held by another worker. Delayed "
      "and dead jobs do not count; `paxledger topic` shows them.";
  command.example("Pass each job to a program, until none has come for a second",
                  "paxledger work jobs --group workers --idle 1s -- cat");
}

}  // namespace paxledger::cli
