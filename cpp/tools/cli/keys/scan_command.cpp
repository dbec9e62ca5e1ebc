// scan: lists or counts the keys of a range, now or at an earlier moment.
#include <memory>
#include <utility>

#include "base/try.hpp"
#include "client/history/diff.hpp"
#include "client/keys/reads.hpp"
#include "client/keys/scan.hpp"
#include "tools/cli/keys/key_options.hpp"
#include "tools/cli/keys/value_output.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

struct ScanArguments {
  ReadArguments read;
  std::string prefix;
  kv::KeyRange bounds;
  std::optional<std::size_t> limit;
  bool full = false;
  bool reverse = false;
  bool keys_only = false;
  bool count = false;
};

Result<ExitCode> count_keys(const CommonOptions& options, const ScanArguments& arguments,
                            client::Client& client, const client::CallOptions& call,
                            std::optional<Revision> revision) {
  const auto range = kv::KeyRange::of_prefix(arguments.prefix).intersection(arguments.bounds);
  const auto counted = client::await([&](const auto& done) {
    client::count(client, range, arguments.read.mode(), revision, call, done);
  });
  if (!counted.ok()) return counted.error();
  return print(options,
               {{"count", counted.count},
                {"revision", counted.revision.value()},
                {"height", counted.height.value()}},
               std::to_string(counted.count));
}

Result<void> list_item(const CommonOptions& options, const ScanArguments& arguments,
                       const kv::ScanItem& item, Listing& listing) {
  if (options.json()) {
    Json json;
    set_bytes(json, "key", item.key.view());
    if (!arguments.keys_only) set_bytes(json, "value", item.value.view());
    add_revisions(json, item.revision, item.created, item.version, item.lease);
    listing.add_item(json);
    return {};
  }
  if (arguments.keys_only) {
    const std::optional<std::string> key = field_text(item.key.view());
    if (!key) {
      return Error{ErrorCode::bad_request,
                   "the key " + escape(item.key.view()) +
                       " has a line break, so it would look like two keys; use -o jsonl"};
    }
    listing.add_text(*key + "\n");
    return {};
  }
  const auto cell = [&](const SharedBytes& bytes) {
    return arguments.full ? escape(bytes.view()) : shorten(bytes.view());
  };
  const auto known = [&item](std::uint64_t number) {
    return item.version == 0 ? "" : std::to_string(number);
  };
  listing.add_row({cell(item.key), cell(item.value), std::to_string(item.revision.value()),
                   known(item.created.value()), known(item.version)});
  return {};
}

Result<ExitCode> scan_keys(const CommonOptions& options, Connection& connection,
                           const ScanArguments& arguments) {
  ASSIGN_OR_RETURN(call, connection.call_to(arguments.read.node));
  ASSIGN_OR_RETURN(moment, arguments.read.moment());
  if (moment.time) {
    ASSIGN_OR_RETURN(found, client::await<Result<Revision>>([&](const auto& done) {
                       client::find_revision(*connection.client, moment, call, done);
                     }));
    moment.revision = found;
  }
  if (arguments.count)
    return count_keys(options, arguments, *connection.client, call, moment.revision);
  client::Query query{.prefix = arguments.prefix,
                      .mode = arguments.read.mode(),
                      .limit = arguments.limit.value_or(SIZE_MAX),
                      .bounds = arguments.bounds,
                      .keys_only = arguments.keys_only,
                      .reverse = arguments.reverse,
                      .revision = moment.revision,
                      .streams = true};
  if (arguments.read.verify) {
    ASSIGN_OR_RETURN(verifier, connection.verifier(arguments.read.keys));
    query.verifier = verifier;
  }
  ASSIGN_OR_RETURN(scanned, client::scan(*connection.client, std::move(query), call));
  Listing listing(options, Listing::Lines::allowed);
  listing.open({{"height", scanned.height.value()}}, "items");
  if (!arguments.keys_only) listing.add_row({"KEY", "VALUE", "REVISION", "CREATED", "VERSION"});
  while (!scanned.pages->empty()) {
    const auto page = scanned.pages->pop();
    if (!page) return listing.fail(page.error());
    for (const kv::ScanItem& item : page->items) {
      if (auto listed = list_item(options, arguments, item, listing); !listed)
        return listing.fail(listed.error());
      if (auto flushed = listing.flush_if_large(); !flushed) return listing.fail(flushed.error());
    }
  }
  Json proof = Json::object();
  if (arguments.read.verify) say_verified(options, proof, scanned.height, scanned.note);
  listing.close(proof);
  return listing.finish();
}

}  // namespace

void add_scan_command(CommandLine& line) {
  const auto scan = std::make_shared<ScanArguments>();
  Command& command = line.add("scan", "List keys", scan_keys, scan);
  command.option("prefix,--prefix", scan->prefix, kPrefixHelp).may_be_empty();
  command.option("--start", scan->bounds.from, "Only keys from this one on");
  command.option("--stop", scan->bounds.to, "Only keys below this one");
  command.option("--consistency", scan->read.consistency, "How fresh the values must be")
      .one_of({"linearizable", "local"});
  command.option("--full", scan->full, "Do not cut long keys and values");
  add_limit(command, scan->limit, "keys");
  add_read_options(command, scan->read, "The keys at this revision");
  command.option("--reverse", scan->reverse, "The last key first").excludes({"--verify"});
  command.option("--keys-only", scan->keys_only, "One key per line, without values");
  command.option("--count", scan->count, "Only the number of keys")
      .excludes({"--verify", "--limit", "--keys-only"});
  command.example("List the keys with a prefix", "paxledger scan config/");
  command.example("List them as they were an hour ago", "paxledger scan config/ --at 1h");
  command.synonyms = {"ls", "list", "range"};
}

}  // namespace paxledger::cli
