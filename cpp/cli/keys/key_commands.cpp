// put, get, delete and scan.
#include <fmt/format.h>

#include <iostream>
#include <memory>
#include <utility>

#include "cli/commands.hpp"
#include "cli/connection.hpp"
#include "cli/terminal/escape.hpp"
#include "cli/terminal/format.hpp"
#include "cli/terminal/listing.hpp"
#include "cli/terminal/streams.hpp"
#include "client/receipt.hpp"
#include "client/scan.hpp"

namespace paxledger::cli {
namespace {

struct KeyArguments {
  std::string key;  // or a prefix
  std::string value;
  std::optional<std::uint64_t> if_revision;
  std::string consistency = "linearizable";
  std::optional<std::uint32_t> node;
  bool raw = false;
  bool full = false;
  std::optional<std::size_t> limit;
  bool verify = false;
  std::string keys;     // a cluster.pub
  std::string receipt;  // a file
};

kv::Consistency mode_of(const KeyArguments& arguments) {
  if (arguments.consistency == "local") return kv::Consistency::local;
  return arguments.consistency == "ledger" ? kv::Consistency::ledger
                                           : kv::Consistency::linearizable;
}

// The error of a call for one key.
Error error_of(const KeyArguments& arguments, const client::Outcome& outcome) {
  Error error = outcome.error();
  const std::string key = shorten(arguments.key);
  if (outcome.code == ErrorCode::not_found) error.message = key;
  if (outcome.code == ErrorCode::compare_failed) {
    const std::uint64_t revision = outcome.revision.value();
    const std::uint64_t expected = arguments.if_revision.value_or(0);
    error.message = revision == 0
                        ? fmt::format("{} does not exist; expected revision {}", key, expected)
                        : fmt::format("{} has revision {}; expected {}", key, revision, expected);
  }
  return error;
}

Result<client::ReceiptOutcome> execute(const Connection& connection, const KeyArguments& arguments,
                                       const kv::Operation& operation) {
  if (arguments.receipt.empty())
    return client::ReceiptOutcome{connection.client->execute(operation).get(), {}};
  if (auto checked = check_not_terminal(arguments.receipt, "a receipt"); !checked) {
    return checked.error();
  }
  const auto verifier = connection.verifier(arguments.keys);
  if (!verifier) return verifier.error();
  const auto put = [&](const std::optional<std::filesystem::path>& file) {
    const auto start = [&](auto done) {
      client::put_with_receipt(*verifier, std::get<kv::Put>(operation), file, {}, std::move(done));
    };
    return client::as_future<client::ReceiptOutcome>(start).get();
  };
  if (!is_stream(arguments.receipt)) return put(arguments.receipt);
  auto output = Output::open(arguments.receipt);
  if (!output) return output.error();
  client::ReceiptOutcome outcome = put(std::nullopt);
  output->stream() << outcome.bytes;
  if (auto written = output->finish(); !written) {
    outcome.receipt =
        Error{ErrorCode::io,
              fmt::format("the value was written with revision {}, but there is no receipt: {}",
                          outcome.put.revision.value(), written.error().message)};
  }
  return outcome;
}

// Reads no more of an endless input than is needed to refuse it.
Result<std::string> value_of(const KeyArguments& arguments) {
  if (arguments.value != "-") return arguments.value;
  auto input = net::InputFile::open(kStandardInput);
  auto value = input ? input->read(kv::kValueBytesMax + 1) : input.error();
  if (!value) return Error{ErrorCode::io, value.error().message + "; nothing was written"};
  if (value->size() <= kv::kValueBytesMax) return value;
  return Error{ErrorCode::too_large, "the value on standard input is too large: the limit is " +
                                         format_size(kv::kValueBytesMax)};
}

// The exit codes of most errors would promise that nothing was written.
ExitCode report_no_receipt(const CommonOptions& options, Json put, Error error) {
  if (error.code != ErrorCode::unverified) error.code = ErrorCode::io;
  if (!options.json()) return report(options, error);
  put.update({{"error", "no receipt"}, {"message", error.message}, {"outcome_unknown", false}});
  print(options, put, {});
  return exit_code_of(error.code);
}

Result<ExitCode> write_key(const CommonOptions& options, const KeyArguments& arguments,
                           bool removes) {
  const auto connection = connect(options);
  if (!connection) return connection.error();
  const auto value = value_of(arguments);
  if (!value) return value.error();
  kv::Put put{arguments.key, *value};
  if (arguments.if_revision) put.if_revision = Revision(*arguments.if_revision);
  const kv::Remove remove{arguments.key, Revision(arguments.if_revision.value_or(0))};
  const auto executed = execute(*connection, arguments, removes ? kv::Operation(remove) : put);
  if (!executed) return executed.error();
  const client::Outcome& outcome = executed->put;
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
  if (!executed->receipt) return report_no_receipt(options, json, executed->receipt.error());
  if (!arguments.receipt.empty()) {
    json["receipt"] = arguments.receipt;
    text += options.is_output_taken ? ", receipt on standard output"
                                    : ", receipt in " + escape(arguments.receipt);
  }
  return print(options, json, text);
}

void say_verified(const CommonOptions& options, Json& json, Height height,
                  const std::string& note) {
  json["verified"] = true;
  json["checkpoint"] = note;
  if (options.json()) return;
  std::cerr << fmt::format("verified against the signed checkpoint at height {}\n", height.value());
}

// With --verify it adds the checkpoint to `json`.
Result<client::Outcome> read_key(const CommonOptions& options, const KeyArguments& arguments,
                                 Json& json) {
  auto connection = connect(options);
  if (!connection) return connection.error();
  const auto call = connection->call_to(arguments.node);
  if (!call) return call.error();
  if (!arguments.verify)
    return connection->client->get(arguments.key, mode_of(arguments), *call).get();
  const auto verifier = connection->verifier(arguments.keys);
  if (!verifier) return verifier.error();
  const auto proven = (*verifier)->get(arguments.key, *call);
  if (proven) say_verified(options, json, proven->checkpoint.height, proven->note);
  return client::outcome_of(proven);
}

Result<ExitCode> get(const CommonOptions& options, const KeyArguments& arguments) {
  Json json;
  const auto read = read_key(options, arguments, json);
  if (!read) return read.error();
  const client::Outcome& outcome = *read;
  if (!outcome.ok()) return error_of(arguments, outcome);
  const std::string_view value = outcome.value.view();
  if (arguments.raw && !options.json()) {
    std::cout << value;
    return ExitCode::ok;
  }
  set_bytes(json, "key", arguments.key);
  set_bytes(json, "value", value);
  json["revision"] = outcome.revision.value();
  json["height"] = outcome.height.value();
  json["consistency"] = arguments.consistency;
  if (arguments.consistency == "local" && !options.json()) {
    std::cerr << fmt::format("local read at height {}; it may be stale\n", outcome.height.value());
  }
  // Text is printed as it is, anything else escaped.
  const bool is_text = escape_message(value) == value;
  return print(options, json, (is_text ? std::string(value) : escape(value)) + "\n");
}

Json item_json(const kv::ScanItem& item) {
  Json json;
  set_bytes(json, "key", item.key.view());
  set_bytes(json, "value", item.value.view());
  json["revision"] = item.revision.value();
  return json;
}

Result<ExitCode> scan(const CommonOptions& options, const KeyArguments& arguments) {
  auto connection = connect(options);
  if (!connection) return connection.error();
  const auto call = connection->call_to(arguments.node);
  if (!call) return call.error();
  client::Query query{.prefix = arguments.key,
                      .mode = mode_of(arguments),
                      .limit = arguments.limit.value_or(SIZE_MAX)};
  if (arguments.verify) {
    const auto verifier = connection->verifier(arguments.keys);
    if (!verifier) return verifier.error();
    query.verifier = *verifier;
  }
  const auto scanned = client::scan(*connection->client, std::move(query), *call);
  if (!scanned) return scanned.error();
  const auto cell = [&](const SharedBytes& bytes) {
    return arguments.full ? escape(bytes.view()) : shorten(bytes.view());
  };
  Listing listing(options);
  listing.open({{"height", scanned->height.value()}}, "items");
  listing.add_row({"KEY", "VALUE", "REVISION"});
  while (!scanned->pages->empty()) {
    const auto page = scanned->pages->pop();
    if (!page) return listing.fail(page.error());
    for (const kv::ScanItem& item : page->items) {
      if (options.json()) {
        listing.add_item(item_json(item));
      } else {
        listing.add_row({cell(item.key), cell(item.value), std::to_string(item.revision.value())});
      }
      if (auto flushed = listing.flush_if_large(); !flushed) return listing.fail(flushed.error());
    }
  }
  Json proof = Json::object();
  if (arguments.verify) say_verified(options, proof, scanned->height, scanned->note);
  listing.close(proof);
  return listing.finish();
}

constexpr const char* kKeysHelp = "File of `paxledger member keys` [those of the first use]";

void add_verify_options(CommandLine& line, CLI::App& app, KeyArguments& arguments) {
  auto* verify = app.add_flag("--verify", arguments.verify, "Demand a proof of the answer");
  add_keys_option(line, app, arguments.keys, kKeysHelp)->needs(verify->excludes("--consistency"));
}

}  // namespace

void add_key_commands(CommandLine& line) {
  const auto keys = std::make_shared<KeyArguments>();
  auto* put_app = line.add(line.app, "put", "Write a value", [keys](const CommonOptions& options) {
    return write_key(options, *keys, false);
  });
  put_app->add_option("key", keys->key)->required();
  line.inputs.push_back(
      put_app->add_option("value", keys->value, "The value; - reads standard input")->required());
  put_app->add_option("--if-revision", keys->if_revision,
                      "Only if the key has this revision; 0: only if it does not exist");
  auto* const receipt = line.add_output(*put_app, "--receipt", keys->receipt,
                                        "Save a proof of the write in this file");
  add_keys_option(line, *put_app, keys->keys, kKeysHelp)->needs(receipt);

  auto* get_app = line.add(line.app, "get", "Read a value",
                           [keys](const CommonOptions& options) { return get(options, *keys); });
  get_app->add_option("key", keys->key)->required();
  get_app->add_option("--consistency", keys->consistency, "How fresh the value must be")
      ->check(CLI::IsMember({"linearizable", "local", "ledger"}));
  get_app->add_option("--node", keys->node, "Ask only this node");
  get_app->add_flag("--raw", keys->raw, "Print the bytes of the value and nothing else");
  add_verify_options(line, *get_app, *keys);

  auto* delete_app =
      line.add(line.app, "delete", "Delete a key",
               [keys](const CommonOptions& options) { return write_key(options, *keys, true); });
  delete_app->add_option("key", keys->key)->required();
  delete_app->add_option("--if-revision", keys->if_revision, "Only if the key has this revision")
      ->check(CLI::Range(std::uint64_t{1}, UINT64_MAX));

  auto* scan_app = line.add(line.app, "scan", "List keys",
                            [keys](const CommonOptions& options) { return scan(options, *keys); });
  scan_app->add_option("prefix", keys->key, "Only keys that start with this");
  scan_app->add_option("--consistency", keys->consistency, "How fresh the values must be")
      ->check(CLI::IsMember({"linearizable", "local"}));
  scan_app->add_option("--node", keys->node, "Ask only this node");
  scan_app->add_flag("--full", keys->full, "Do not cut long keys and values");
  scan_app->add_option("--limit", keys->limit, "At most so many keys")
      ->check(CLI::Range(std::size_t{1}, SIZE_MAX).description(""));
  add_verify_options(line, *scan_app, *keys);
}

}  // namespace paxledger::cli
