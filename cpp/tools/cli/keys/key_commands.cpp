// put, get, delete and increment.
#include <fmt/format.h>

#include <iostream>
#include <memory>
#include <utility>

#include "base/try.hpp"
#include "client/keys/reads.hpp"
#include "tools/cli/keys/key_options.hpp"
#include "tools/cli/keys/value_output.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

struct KeyArguments {
  std::string key;
  std::string value;
  std::optional<std::uint64_t> if_revision;
  ReceiptArguments receipt;
  ReadArguments read;
  bool raw = false;
  std::optional<std::string> prefix;
  bool all = false;
  bool topics_and_locks = false;
  std::uint64_t lease = 0;
  std::uint64_t ttl_ms = 0;
  std::string guard;
  std::int64_t amount = 1;
};

// Returns the error of a call for one key.
Error error_of(const KeyArguments& arguments, const client::Outcome& outcome) {
  Error error = outcome.error();
  const std::string key = shorten(arguments.key);
  if (outcome.reason == Reason::lock_lost) return error;
  if (outcome.code == ErrorCode::not_found && arguments.lease == 0) error.message = key;
  if (outcome.code == ErrorCode::compare_failed) {
    const std::uint64_t revision = outcome.revision.value();
    const std::uint64_t expected = arguments.if_revision.value_or(0);
    error.message = revision == 0
                        ? fmt::format("{} does not exist; expected revision {}", key, expected)
                        : fmt::format("{} has revision {}; expected {}", key, revision, expected);
  }
  return error;
}

Result<ExitCode> write_key(const CommonOptions& options, const KeyArguments& arguments,
                           bool removes) {
  ASSIGN_OR_RETURN(connection, connect(options));
  ASSIGN_OR_RETURN(value, value_or_input(arguments.value));
  const kv::Step step{.kind = removes ? kv::Step::Kind::remove : kv::Step::Kind::put,
                      .keys = {arguments.key},
                      .value = value,
                      .lease = LeaseId(arguments.lease),
                      .ttl_ms = arguments.ttl_ms};
  const auto start = [&](const auto& terms, const auto& done) {
    client::write_key(*connection.client, step, std::optional<Revision>(arguments.if_revision),
                      terms, {}, done);
  };
  ASSIGN_OR_RETURN(executed, run_write(connection, arguments.receipt, arguments.guard, start));
  const client::Outcome& outcome = executed.put;
  if (!outcome.ok()) return report(options, error_of(arguments, outcome), outcome.outcome_unknown);
  Json json;
  set_bytes(json, "key", arguments.key);
  const char* done = removes ? "deleted" : "put";
  std::string text = fmt::format("{} {}", done, shorten(arguments.key));
  if (outcome.revision != Revision(0)) {
    json["revision"] = outcome.revision.value();
    text += fmt::format(", revision {}", outcome.revision.value());
  }
  json["height"] = outcome.height.value();
  return print_write(options, arguments.receipt, executed, std::move(json), std::move(text));
}

Result<ExitCode> delete_prefix(const CommonOptions& options, const KeyArguments& arguments) {
  const auto range = kv::KeyRange::of_prefix(arguments.prefix.value_or(""));
  if (!arguments.all) {
    const auto bounded =
        client::check_deletion_is_bounded(range, arguments.prefix, "use `delete --all`");
    if (!bounded) return Error{ErrorCode::configuration, bounded.error().message};
  }
  ASSIGN_OR_RETURN(connection, connect(options));
  const auto start = [&](client::WriteTerms terms, const auto& done) {
    if (!arguments.all && !arguments.topics_and_locks) {
      terms.deletions.push_back({range, "add --topics-and-locks"});
    }
    client::remove_range(*connection.client, range, terms, {}, done);
  };
  const client::Outcome outcome = run_write(connection, {}, arguments.guard, start)->put;
  if (!outcome.ok()) return report(options, outcome.error(), outcome.outcome_unknown);
  const std::uint64_t count = outcome.count;
  return print(options,
               {{"deleted", count},
                {"revision", outcome.revision.value()},
                {"height", outcome.height.value()}},
               fmt::format("deleted {} key{}, revision {}", count, count == 1 ? "" : "s",
                           outcome.revision.value()));
}

Result<ExitCode> increment(const CommonOptions& options, Connection& connection,
                           const KeyArguments& arguments) {
  const client::Outcome sum = client::await([&](const auto& done) {
    client::increment(*connection.client, {arguments.key, arguments.amount}, arguments.ttl_ms,
                      guards_of(arguments.guard), {}, done);
  });
  if (!sum.ok()) return report(options, sum.error(), sum.outcome_unknown);
  Json json{{"revision", sum.revision.value()}, {"height", sum.height.value()}};
  set_bytes(json, "key", arguments.key);
  set_bytes(json, "value", sum.value.view());
  return print(options, json, escape(sum.value.view()));
}

// With --verify it adds the checkpoint to `json`.
Result<client::Outcome> read_key(const CommonOptions& options, const KeyArguments& arguments,
                                 Json& json) {
  ASSIGN_OR_RETURN(moment, arguments.read.moment());
  ASSIGN_OR_RETURN(connection, connect(options));
  ASSIGN_OR_RETURN(call, connection.call_to(arguments.read.node));
  if (!arguments.read.verify) {
    const client::KeyRead read{arguments.key, arguments.read.mode(), moment};
    return client::await(
        [&](const auto& done) { client::read_key(*connection.client, read, call, done); });
  }
  ASSIGN_OR_RETURN(verifier, connection.verifier(arguments.read.keys));
  const auto proven = verifier->get(arguments.key, call);
  if (proven) say_verified(options, json, proven->checkpoint.height, proven->note);
  return client::outcome_of(proven);
}

Result<ExitCode> get(const CommonOptions& options, const KeyArguments& arguments) {
  Json json;
  ASSIGN_OR_RETURN(outcome, read_key(options, arguments, json));
  if (!outcome.ok()) return error_of(arguments, outcome);
  const std::string_view value = outcome.value.view();
  if (arguments.raw && !options.json()) {
    std::cout << value;
    return ExitCode::ok;
  }
  set_bytes(json, "key", arguments.key);
  set_bytes(json, "value", value);
  add_revisions(json, outcome.revision, outcome.created, outcome.version, outcome.lease);
  json["height"] = outcome.height.value();
  json["consistency"] = arguments.read.consistency;
  if (arguments.read.consistency == "local" && !options.json()) {
    std::cerr << fmt::format("local read at height {}; it may be stale\n", outcome.height.value());
  }
  if (options.json()) return print(options, json, {});
  print_value(value);
  return ExitCode::ok;
}

// The client refuses an empty key, with its own exit code.
Option& add_key(Command& command, KeyArguments& arguments, const char* help = "The key") {
  return command.option("key", arguments.key, help).may_be_empty();
}

void add_put_command(CommandLine& line, const std::shared_ptr<KeyArguments>& keys) {
  const auto run = [keys](const CommonOptions& options) {
    return write_key(options, *keys, false);
  };
  Command& command = line.add("put", "Write a value", run);
  add_key(command, *keys).required();
  Option& value = command.option("value", keys->value, "The value; - reads standard input")
                      .required()
                      .may_be_empty();
  value.stream = Option::Stream::input;
  command.option("--if-revision", keys->if_revision,
                 "Only if the key has this revision; 0: only if it does not exist");
  add_ttl(command, "--ttl", keys->ttl_ms, "Delete it after this time");
  command.option("--lease", keys->lease, "Delete it when this lease ends")
      .positive()
      .excludes({"--ttl"});
  add_guard_option(command, keys->guard);
  add_receipt_options(command, keys->receipt);
  command.example("Write a value", "paxledger put config/timeout 30");
  command.example("Create a key that expires, unless it exists",
                  "paxledger put session/17 alice --ttl 1h --if-revision 0");
  command.synonyms = {"set", "write"};
}

void add_delete_command(CommandLine& line, const std::shared_ptr<KeyArguments>& keys) {
  const auto run = [keys, &line](const CommonOptions& options) -> Result<ExitCode> {
    if (keys->prefix || keys->all) return delete_prefix(options, *keys);
    if (line.program.command_named("delete").has("key")) return write_key(options, *keys, true);
    return Error{ErrorCode::configuration, "key is required, or --prefix"};
  };
  Command& command = line.add("delete", "Delete a key, or all with a prefix", run);
  add_key(command, *keys);
  command.option("--if-revision", keys->if_revision, "Only if the key has this revision")
      .positive();
  command.option("--prefix", keys->prefix, "All keys that start with this, atomically")
      .may_be_empty()
      .excludes({"key", "--if-revision"});
  command.option("--all", keys->all, "All keys, also those of topics and locks")
      .excludes({"key", "--if-revision", "--prefix"});
  command
      .option("--topics-and-locks", keys->topics_and_locks,
              "Also their keys, which no undo brings back")
      .needs("--prefix");
  add_guard_option(command, keys->guard);
  command.example("Delete a key", "paxledger delete session/17");
  command.example("Delete many", "paxledger delete --prefix session/");
  command.synonyms = {"rm", "remove"};
}

}  // namespace

void add_key_commands(CommandLine& line) {
  const auto keys = std::make_shared<KeyArguments>();
  add_put_command(line, keys);
  add_delete_command(line, keys);

  Command& command = line.add("get", "Read a value", get, keys);
  command.habits = {{"--prefix", "scan PREFIX"},         {"--from-key", "scan --start KEY"},
                    {"--keys-only", "scan --keys-only"}, {"--count-only", "scan --count"},
                    {"--limit", "scan --limit"},         {"--print-value-only", "--raw"}};
  add_key(command, *keys).required();
  command.option("--consistency", keys->read.consistency, "How fresh the value must be")
      .one_of({"linearizable", "local", "ledger"});
  command.option("--raw", keys->raw, "Print the bytes of the value and nothing else");
  add_read_options(command, keys->read, "What the key had at this revision");
  command.example("Read the present value", "paxledger get config/timeout");
  command.example("Read the value at revision 1", "paxledger get config/timeout --at 1");

  Command& adding = line.add("increment", "Add to a number, and print the result", increment, keys);
  add_key(adding, *keys, "If it does not exist, it counts as 0").required();
  adding.option("amount", keys->amount, "May be negative");
  add_ttl(adding, "--ttl", keys->ttl_ms, "If this creates the key, delete it after this time");
  adding.example("Count a visit", "paxledger increment visits");
  adding.example("Count the logins of one minute", "paxledger increment logins/alice --ttl 1m");
}

}  // namespace paxledger::cli
