#include "tools/cli/keys/key_options.hpp"

#include <fmt/format.h>

#include <cstdlib>
#include <iostream>
#include <utility>

#include "base/os/input_file.hpp"
#include "base/try.hpp"
#include "client/coordination/locks.hpp"
#include "tools/cli/history/past_options.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

constexpr const char* kKeysHelp = "File of `paxledger member keys` [those of the first use]";

// The exit codes of most errors would promise that nothing was written.
ExitCode report_no_receipt(const CommonOptions& options, Json put, Error error) {
  if (error.code != ErrorCode::unverified) error.code = ErrorCode::io;
  if (!options.json()) return report(options, error);
  put.update({{"error", "no receipt"}, {"message", error.message}, {"outcome_unknown", false}});
  print(options, put, {});
  return exit_code_of(error.code);
}

Result<std::string> read_standard_input(std::size_t bytes_max) {
  ASSIGN_OR_RETURN(input, os::InputFile::open(kStandardInput));
  return input.read(bytes_max);
}

}  // namespace

kv::Consistency ReadArguments::mode() const {
  if (consistency == "local") return kv::Consistency::local;
  return consistency == "ledger" ? kv::Consistency::ledger : kv::Consistency::linearizable;
}

Result<kv::Moment> ReadArguments::moment() const {
  return revision ? kv::Moment{Revision(*revision), {}} : moment_of("--at", at);
}

void add_read_options(Command& command, ReadArguments& arguments, const char* revision_help) {
  command.option("--node", arguments.node, "Ask only this node");
  command.option("--verify", arguments.verify, "Demand a proof of the answer")
      .excludes({"--consistency"});
  add_keys_option(command, arguments.keys, kKeysHelp).needs("--verify");
  command.option("--revision", arguments.revision, revision_help)
      .excludes({"--verify", "--consistency"});
  add_moment(command, "--at", arguments.at, "The same at any moment")
      .excludes({"--revision", "--verify", "--consistency"});
}

void say_verified(const CommonOptions& options, Json& json, Height height,
                  const std::string& note) {
  json["verified"] = true;
  json["checkpoint"] = note;
  if (options.json()) return;
  std::cerr << fmt::format("verified against the signed checkpoint at height {}\n", height.value());
}

void add_revisions(Json& json, Revision revision, Revision created, std::uint64_t version,
                   LeaseId lease) {
  json["revision"] = revision.value();
  if (version == 0) return;
  json["created"] = created.value();
  json["version"] = version;
  if (lease != kNoLease) json["lease"] = lease.value();
}

// Reads no more of an endless input than is needed to refuse it.
Result<std::string> value_or_input(const std::string& argument, std::size_t bytes_max) {
  if (argument != "-") return argument;
  auto value = read_standard_input(bytes_max + 1);
  if (!value) return Error{ErrorCode::io, value.error().message + "; nothing was written"};
  if (value->size() <= bytes_max) return value;
  return Error{ErrorCode::too_large,
               "the value on standard input is too large: the limit is " + format_size(bytes_max)};
}

void add_guard_option(Command& command, std::string& key) {
  const auto is_lock = [](const std::string& text) {
    if (client::guard_of_key(text)) return "";
    return "expected the key of a lock, which `paxledger lock` puts into $PAXLEDGER_LOCK";
  };
  command.option("--guard", key, "Only while this lock is held [$PAXLEDGER_LOCK]").check(is_lock);
}

std::vector<client::Guard> guards_of(const std::string& option) {
  if (const auto named = client::guard_of_key(option)) return {*named};
  const char* const variable = std::getenv("PAXLEDGER_LOCK");
  auto enclosing = client::guard_of_key(variable == nullptr ? "" : variable);
  if (!enclosing) return {};
  enclosing->lost.message += ". To write without that lock, unset PAXLEDGER_LOCK";
  return {*enclosing};
}

Result<void> check_enclosing_lock(const CommonOptions& options, const Connection& connection) {
  const client::WriteTerms terms{guards_of({})};
  if (terms.guards.empty()) return {};
  if (!connection.client) {
    ASSIGN_OR_RETURN(connected, connect(options));
    return check_enclosing_lock(options, connected);
  }
  const auto checked = client::await<client::ReceiptOutcome>([&](const auto& done) {
    client::commit(*connection.client, kv::TransactionWriter().encode(), terms, {}, done);
  });
  if (!checked.put.ok()) return checked.put.error();
  return {};
}

void add_receipt_options(Command& command, ReceiptArguments& arguments) {
  command.option("--receipt", arguments.file, "Save a proof of the write in this file").output();
  add_keys_option(command, arguments.keys, kKeysHelp).needs("--receipt");
}

Result<client::ReceiptOutcome> run_write(const Connection& connection,
                                         const ReceiptArguments& receipt, const std::string& guard,
                                         const StartWrite& start) {
  client::WriteTerms terms{guards_of(guard)};
  const auto put = [&](const std::optional<std::filesystem::path>& file) {
    terms.receipt_file = file;
    return client::await<client::ReceiptOutcome>([&](const auto& done) { start(terms, done); });
  };
  if (receipt.file.empty()) return put(std::nullopt);
  RETURN_IF_ERROR(check_not_terminal(receipt.file, "a receipt"));
  ASSIGN_OR_RETURN(verifier, connection.verifier(receipt.keys));
  terms.verifier = verifier;
  if (!is_stream(receipt.file)) return put(receipt.file);
  ASSIGN_OR_RETURN(output, Output::open(receipt.file));
  client::ReceiptOutcome outcome = put(std::nullopt);
  output.stream() << outcome.bytes;
  if (auto written = output.finish(); !written) {
    outcome.receipt =
        Error{ErrorCode::io,
              fmt::format("the value was written with revision {}, but there is no receipt: {}",
                          outcome.put.revision.value(), written.error().message)};
  }
  return outcome;
}

ExitCode print_write(const CommonOptions& options, const ReceiptArguments& receipt,
                     const client::ReceiptOutcome& outcome, Json json, std::string text) {
  if (!outcome.receipt) return report_no_receipt(options, std::move(json), outcome.receipt.error());
  if (receipt.file.empty()) return print(options, json, text);
  std::string where = ", no receipt, for nothing changed";
  if (!outcome.bytes.empty()) {
    json["receipt"] = receipt.file;
    where = options.is_output_taken ? ", receipt on standard output"
                                    : ", receipt in " + escape(receipt.file);
  }
  return print(options, json, text.insert(std::min(text.find('\n'), text.size()), where));
}

}  // namespace paxledger::cli
