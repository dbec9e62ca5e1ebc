// txn: reads a transaction as JSON, runs it, and prints its results.
#include <fmt/format.h>

#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "base/json/text.hpp"
#include "base/os/input_file.hpp"
#include "base/os/text_file.hpp"
#include "base/try.hpp"
#include "tools/cli/keys/key_options.hpp"
#include "tools/cli/keys/transaction_json.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

struct TransactionArguments {
  std::string file{os::kStandardInput};
  ReceiptArguments receipt;
  std::string guard;
};

// Adds one line for each step, and one for each entry.
void add_result_lines(const kv::StepResult& transaction, const std::string& indent,
                      std::string& text) {
  using Kind = kv::Step::Kind;
  for (const kv::StepResult& result : transaction.results) {
    const kv::Step& step = result.step;
    const std::string key = shorten(step.keys.from);
    const std::string keys = fmt::format("{} key{}", result.count, result.count == 1 ? "" : "s");
    text += "\n" + indent;
    if (step.kind == Kind::transaction) {
      text += result.succeeded ? "transaction succeeded" : "transaction: conditions failed";
      add_result_lines(result, indent + "  ", text);
    } else if (step.increments) {
      text += "incremented " + key;
    } else if (step.kind == Kind::put) {
      text += "put " + key + (step.numbered ? "<revision>" : "");
    } else if (step.keys.to) {
      text += (step.kind == Kind::remove ? "deleted " : "found ") + keys;
    } else if (result.count == 0) {
      text += "not found: " + key;
    } else {
      text += (step.kind == Kind::remove ? "deleted " : "found ") + key;
    }
    for (const kv::Entry& entry : result.decode_entries()) {
      text += fmt::format("\n{}  {}{}, revision {}", indent, shorten(entry.key),
                          step.keys_only ? "" : " \"" + shorten(entry.value) + "\"",
                          entry.revision.value());
    }
  }
}

// The parser keeps only the last of two members with one name, which could drop a condition.
Result<void> check_members_are_unique(const std::string& text) {
  using Event = Json::parse_event_t;
  std::vector<std::set<std::string>> open_objects;
  Result<void> checked;
  const auto visit = [&](int /*depth*/, Event event, const Json& parsed) {
    if (event == Event::object_start) open_objects.emplace_back();
    if (event == Event::object_end) open_objects.pop_back();
    if (event == Event::key && !open_objects.back().insert(parsed.get<std::string>()).second) {
      checked = Error{ErrorCode::bad_request,
                      fmt::format("an object has the member \"{}\" twice; merge them into one",
                                  printable(parsed.get<std::string>(), 200))};
    }
    // The parser searches an array after each object that it adds, so finished ones are dropped.
    return event != Event::object_end;
  };
  const Json unused = Json::parse(text, visit);
  return checked;
}

Result<TypedTransaction> read_transaction(const std::string& path) {
  ASSIGN_OR_RETURN(text, os::read_whole_file(path));
  try {
    const std::string decoded = os::decode_text(text);
    RETURN_IF_ERROR(check_members_are_unique(decoded));
    return transaction_from_json(json::parse_or_throw<Json>(decoded));
  } catch (const Json::exception& error) {
    const std::string_view what = error.what();  // begins with an id in brackets
    return Error{ErrorCode::bad_request,
                 "the transaction is not JSON: " + printable(what.substr(what.find(']') + 2), 200)};
  }
}

Result<ExitCode> run_transaction(const CommonOptions& options,
                                 const TransactionArguments& arguments) {
  const auto typed = read_transaction(arguments.file);
  if (!typed) return Error{typed.error().code, typed.error().message + "; nothing was written"};
  ASSIGN_OR_RETURN(connection, connect(options));
  const auto start = [&](client::WriteTerms terms, const auto& done) {
    terms.deletions = typed->deletions;
    client::commit(*connection.client, typed->bytes, terms, {}, done);
  };
  ASSIGN_OR_RETURN(executed, run_write(connection, arguments.receipt, arguments.guard, start));
  const client::Outcome& outcome = executed.put;
  if (!outcome.ok()) return report(options, outcome.error(), outcome.outcome_unknown);
  ASSIGN_OR_RETURN(result, kv::decode_results(typed->bytes, outcome.value.view()));
  Json json = results_json(result);
  json.update({{"revision", outcome.revision.value()}, {"height", outcome.height.value()}});
  std::string text =
      fmt::format("{}, revision {}", result.succeeded ? "succeeded" : "conditions failed",
                  outcome.revision.value());
  add_result_lines(result, "", text);
  const ExitCode code =
      print_write(options, arguments.receipt, executed, std::move(json), std::move(text));
  return code != ExitCode::ok || result.succeeded ? code : ExitCode::compare_failed;
}

}  // namespace

void add_transaction_command(CommandLine& line) {
  const auto arguments = std::make_shared<TransactionArguments>();
  Command& command = line.add("txn", "Run a transaction", run_transaction, arguments);
  command.option("from", arguments->file, "JSON with when, then and otherwise [standard input]")
      .input();
  add_guard_option(command, arguments->guard);
  add_receipt_options(command, arguments->receipt);
  command.example("Run one from standard input",
                  R"(echo '{"then": [{"op": "put", "key": "a", "value": "1"}]}' | paxledger txn)");
  command.synonyms = {"transaction"};
}

}  // namespace paxledger::cli
