// import: checks the keys of a file, and then writes them.
#include <fmt/format.h>

#include <memory>
#include <utility>

#include "base/os/input_file.hpp"
#include "base/try.hpp"
#include "client/keys/reads.hpp"
#include "operations/importer/checked_keys.hpp"
#include "operations/importer/encoding.hpp"
#include "operations/importer/import_writer.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/keys/key_options.hpp"

namespace paxledger::cli {
namespace {

using importer::ImportedKey;
using importer::ImportFilter;

struct ImportArguments {
  std::string file;
  importer::ImportPlan plan;
  ImportFilter::Choices choices;
  bool dry_run = false;
};

importer::Observer terminal_observer() {
  return {[](const std::string& text) { say("warning: " + text); }, show_progress};
}

Result<Revision> revision_of_cluster(const Result<Connection>& connection, std::string_view key) {
  if (!connection) return connection.error();
  const auto read = client::await([&](const auto& done) {
    client::count(*connection->client, kv::KeyRange::of_key(key), kv::Consistency::linearizable, {},
                  {}, done);
  });
  if (!read.ok()) return read.error();
  return read.revision;
}

std::string import_summary(std::uint64_t count, const ImportFilter& filter) {
  return fmt::format("{} key{}{}", count, count == 1 ? "" : "s",
                     filter.skipped() > 0 ? fmt::format(", skipped {}", filter.skipped()) : "");
}

Result<ExitCode> preview_import(const CommonOptions& options, const ImportArguments& arguments,
                                os::InputFile& file, ImportFilter& filter) {
  Listing listing(options, Listing::Lines::allowed);
  listing.open({{"dry_run", true}}, "items");
  listing.add_row({"KEY", "VALUE"});
  std::uint64_t count = 0;
  const auto listed = read_checked_keys(
      file, arguments.plan, filter, terminal_observer(), [&](const ImportedKey& each) {
        ++count;
        if (options.json()) {
          Json item;
          set_bytes(item, "key", each.key);
          set_bytes(item, "value", each.value);
          listing.add_item(item);
        } else {
          listing.add_row({escape(each.key), shorten(each.value)});
        }
        return listing.flush_if_large();
      });
  if (!listed)
    return listing.fail({listed.error().code, file.name() + ": " + listed.error().message});
  listing.close({{"count", count}, {"skipped", filter.skipped()}});
  auto finished = listing.finish();
  if (!options.json()) say("would import " + import_summary(count, filter));
  return finished;
}

Result<ExitCode> import_keys(const CommonOptions& options, const ImportArguments& arguments) {
  ASSIGN_OR_RETURN(file, os::InputFile::open(arguments.file));
  const auto connection = connect(options);
  ImportFilter filter(
      [&connection](std::string_view key) { return revision_of_cluster(connection, key); },
      arguments.choices);
  if (arguments.dry_run) return preview_import(options, arguments, file, filter);
  if (!connection) return connection.error();

  importer::ImportWriter writer(*connection->client, terminal_observer(), guards_of({}));
  auto done = read_checked_keys(file, arguments.plan, filter, terminal_observer(),
                                [&writer](const ImportedKey& each) { return writer.add(each); });
  if (auto sent = writer.send(); !sent) done = sent;
  Json counts{{"imported", writer.written}};
  if (filter.skipped() > 0) counts["skipped"] = filter.skipped();
  if (done) return print(options, counts, "imported " + import_summary(writer.written, filter));

  const Error error{done.error().code, fmt::format("{}: {}; {}", file.name(), done.error().message,
                                                   writer.progress())};
  if (options.json()) {
    Json json = error_json(error, writer.is_unknown);
    json.update(counts);
    print(options, json, {});
  } else {
    report(options, error, writer.is_unknown);
  }
  // The exit codes of most errors would promise that nothing was written.
  return writer.written > 0 && !writer.is_unknown ? ExitCode::other : exit_code_of(error.code);
}

}  // namespace

void add_import_command(CommandLine& line) {
  const auto arguments = std::make_shared<ImportArguments>();
  importer::ImportFormat& format = arguments->plan.format;
  const auto set_columns = [&format](const std::string& text) {
    for (const std::string& each : split(text, ',')) format.columns.emplace_back(trimmed(each));
    return format.columns.size() == 2 ? "" : "expected two titles or numbers, such as 1,2";
  };
  const auto is_encoding = [](const std::string& name) {
    const auto decoder = importer::decoder_for(name);
    return decoder ? std::string() : decoder.error().message;
  };
  Command& command = line.add("import", "Write the keys of a file", import_keys, arguments);
  command
      .option("from", arguments->file,
              "CSV, .env, .properties, JSON, YAML, or an export; - is standard input")
      .input()
      .required();
  command.option("--prefix", arguments->plan.prefix, "Put this before each key");
  command.option("--dry-run", arguments->dry_run, "List the keys, and write nothing");
  command.option("--format", format.name, "How to read the file [by its name and content]")
      .one_of({"csv", "env", "properties", "json", "jsonl", "yaml", "etcd", "consul"});
  command
      .option("--encoding", format.encoding, "Such as windows-1252, for the CSV of Excel [UTF-8]")
      .check(is_encoding);
  command.option("--columns", "For CSV: two titles, or numbers if it has no header [key,value]")
      .check(set_columns);
  command
      .option("--document", format.document,
              "For YAML with profiles: read only this document, from 1 on [all]")
      .positive();
  command.option("--stream", arguments->plan.stream,
                 "Write while reading, up to the first wrong line");
  command
      .option("--leased", arguments->choices.leased,
              "Keys with a lease: make them permanent, or skip them [refuse]")
      .one_of({"keep", "skip"});
  command
      .option("--topics", arguments->choices.topics,
              "Keys of topics: write them, or skip them [refuse]")
      .one_of({"keep", "skip"});
  command.example("See how a file would be read", "paxledger import settings.csv --dry-run");
  command.example("Import a table that Excel saved",
                  "paxledger import settings.csv --prefix config/ --encoding windows-1252");
}

}  // namespace paxledger::cli
