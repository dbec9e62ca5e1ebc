// lock, elect and leader.
//
// `lock` and `elect` acquire a client::Hold, which renews its lease in the background. A command
// runs under a Supervisor, and this process keeps telling it how long the lock is certain.
#include <fmt/format.h>
#include <unistd.h>

#include "base/try.hpp"
#include "client/coordination/locks.hpp"
#include "client/coordination/overview.hpp"
#include "tools/cli/coordination/supervisor.hpp"
#include "tools/cli/coordination/waiting.hpp"
#include "tools/cli/keys/key_options.hpp"
#include "tools/cli/keys/value_output.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

struct LockArguments {
  std::string name;
  std::optional<std::string> value;
  std::vector<std::string> command;
  std::uint64_t ttl_ms = 10'000;
  Duration wait = Duration::max();
  bool follow = false;
};

Error lock_lost(const LockArguments& arguments, const client::Hold& hold, const char* consequence) {
  return {ErrorCode::compare_failed,
          fmt::format("lost the lock {}: {}{}", shorten(arguments.name),
                      hold.ending().value_or(std::string(client::kNotRenewed)), consequence)};
}

void close_and_die(client::Client& client) {
  client.close();
  die_of_interrupt();
}

Supervisor::End run_under_lock(client::Hold& hold, const Supervisor& supervisor,
                               EndSignals& signals) {
  const recipes::Claim claim = hold.claim();
  for (;;) {
    // The time is taken first, so that a pause in between cannot lengthen it.
    const Duration now = Supervisor::now();
    supervisor.extend(now + hold.left(), claim.key, claim.token.value());
    if (const int signal = signals.take()) {
      // A terminal signals the whole job, but tells only the session's leader of a hangup.
      const bool is_for_leader = signal == SIGHUP && ::getsid(0) == ::getpid();
      supervisor.pass_on(signal, signals.is_from_terminal() && !is_for_leader);
    }
    if (const auto end = supervisor.wait(std::chrono::milliseconds(20))) return *end;
  }
}

Result<ExitCode> keep_lock(const CommonOptions& options, const LockArguments& arguments,
                           client::Hold& hold, EndSignals& signals) {
  const recipes::Claim claim = hold.claim();
  Json json{{"token", claim.token.value()}, {"lease", claim.lease.value()}};
  set_bytes(json, "key", claim.key);
  print(options, json, escape(claim.key));
  RETURN_IF_ERROR(flush_output());
  const auto ended =
      client::as_future<bool>([&](const auto& done) { hold.when_ended([done] { done(true); }); });
  if (await_unless_signalled(ended, signals)) return lock_lost(arguments, hold, "");
  return exit_code_after(signals);
}

Result<ExitCode> take_lock(const CommonOptions& options, const LockArguments& arguments) {
  RETURN_IF_ERROR(recipes::check_name("lock", arguments.name));
  EndSignals signals{SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2};
  std::optional<Supervisor> supervisor;
  if (!arguments.command.empty()) {
    const Duration grace = std::min<Duration>(std::chrono::milliseconds(arguments.ttl_ms) / 10,
                                              std::chrono::seconds(10));
    ASSIGN_OR_RETURN(started, Supervisor::start(arguments.command, grace));
    supervisor.emplace(std::move(started));
  }
  ASSIGN_OR_RETURN(connection, connect(options));
  const auto hold = std::make_shared<client::Hold>(*connection.client);
  const auto max_wait =
      arguments.wait == Duration::max() ? std::nullopt : std::optional(arguments.wait);
  const client::Outcome outcome = await_hold(*hold, signals, [&](const auto& done) {
    client::acquire(*hold, arguments.name, arguments.value, arguments.ttl_ms, max_wait, done);
  });
  if (const int signal = signals.arrived()) {
    if (outcome.ok()) release_hold(*hold);
    if (signal == SIGINT && signals.is_from_terminal()) close_and_die(*connection.client);
    return exit_code_for_signal(signal);
  }
  if (outcome.code == ErrorCode::not_found) {
    return Error{ErrorCode::timeout,
                 fmt::format("did not get the lock {} in time", shorten(arguments.name))};
  }
  if (!outcome.ok()) return outcome.error();
  const auto end = supervisor ? run_under_lock(*hold, *supervisor, signals) : Supervisor::End();
  Result<ExitCode> ended = static_cast<ExitCode>(end.code);
  if (end.was_stopped) ended = lock_lost(arguments, *hold, "; the command was stopped");
  if (!supervisor) ended = keep_lock(options, arguments, *hold, signals);
  release_hold(*hold);
  if (ended && end.signal == SIGINT) close_and_die(*connection.client);
  return ended;
}

void print_leader(const CommonOptions& options, std::optional<std::string_view> value,
                  Revision token, Json json = Json::object()) {
  json["token"] = value ? Json(token.value()) : Json(nullptr);
  if (value) set_bytes(json, "value", *value);
  print(options, json, value ? field_text(*value).value_or(escape(*value)) : "(nobody)");
}

Result<ExitCode> show_leader(const CommonOptions& options, const LockArguments& arguments) {
  RETURN_IF_ERROR(recipes::check_name("lock", arguments.name));
  EndSignals signals{SIGINT, SIGTERM};
  ASSIGN_OR_RETURN(connection, connect(options));
  ASSIGN_OR_RETURN(status, client::lock_status(*connection.client, arguments.name));
  if (!status.holder && !arguments.follow)
    return Error{ErrorCode::not_found, "nobody holds " + shorten(arguments.name)};
  Revision token = status.holder ? status.holder->created : Revision(0);
  print_leader(options, status.holder ? std::optional(status.holder->value.view()) : std::nullopt,
               token, {{"waiting", status.waiting}});
  if (!arguments.follow) return ExitCode::ok;

  const auto tell = [&](const client::Change& leader) {
    if (std::exchange(token, leader.entry.created) == leader.entry.created) return;
    print_leader(options, leader.deleted ? std::nullopt : std::optional(leader.entry.value), token);
  };
  const Following leaders{
      .query = client::leaders_of(arguments.name), .print = tell, .whole = true};
  return follow_watch(*connection.client, leaders, signals);
}

}  // namespace

void add_lock_commands(CommandLine& line) {
  const auto lock = std::make_shared<LockArguments>();
  const auto take = [lock](const CommonOptions& options) { return take_lock(options, *lock); };
  Command& locking = line.add("lock", "Run a command while holding a lock", take);
  locking.option("name", lock->name, "The name of the lock").required();
  locking.example("Run one deployment at a time",
                  "paxledger lock deploy --wait 1m -- echo deploying");

  Command& electing =
      line.add("elect", "Become the leader of an election, and publish a value", take);
  electing.option("name", lock->name, "The name of the election").required();
  electing.option("value", lock->value, "What `leader` shows").required().may_be_empty();
  electing.example("Lead while a command runs", "paxledger elect scheduler host-1 -- echo leading");

  for (Command* const each : {&locking, &electing}) {
    each->option("command", lock->command, "After --; without one, hold it until Ctrl-C")
        .may_be_empty();
    add_ttl(*each, "--ttl", lock->ttl_ms, "How long others wait after this process has died");
    each->option("--wait", lock->wait, "Give up after this time [never]");
  }

  Command& leader =
      line.add("leader", "Show who leads an election, or holds a lock", show_leader, lock);
  leader.option("name", lock->name, "The name of the election or lock").required();
  leader.option("--follow", lock->follow, "Also show each later leader");
  leader.example("Follow an election until Ctrl-C", "paxledger leader scheduler --follow");
}

}  // namespace paxledger::cli
