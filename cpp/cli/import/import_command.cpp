// import: checks the keys of a file, and then writes them.
#include <fmt/format.h>

#include <memory>
#include <utility>

#include "cli/commands.hpp"
#include "cli/connection.hpp"
#include "cli/import/formats.hpp"
#include "cli/import/import_filter.hpp"
#include "client/keys/put_batch.hpp"
#include "client/transport/request.hpp"
#include "client/transport/spool.hpp"
#include "config/argument_checks.hpp"

namespace paxledger::cli {
namespace {

struct ImportArguments {
  std::string file;
  ImportFormat format;
  ImportFilter::Choices choices;
  std::string prefix;
  bool dry_run = false;
  bool stream = false;
};

// Keys that wait until the whole file is checked, in bounded memory.
class CheckedKeys {
 public:
  Result<void> add(const ImportedKey& each) {
    // A key has no version yet, so that field carries its line.
    page_.items.push_back({.key = SharedBytes::copy_of(each.key),
                           .value = SharedBytes::copy_of(each.value),
                           .version = each.line});
    page_bytes_ += sizeof(kv::ScanItem) + each.key.size() + each.value.size();
    return page_bytes_ < kBytesPerPage ? Result<void>() : end_page();
  }

  Result<void> drain(const KeySink& sink) {
    if (auto ended = end_page(); !ended) return ended;
    while (!spool_.empty()) {
      const auto page = spool_.pop();
      if (!page) return page.error();
      for (const kv::ScanItem& item : page->items) {
        auto taken =
            sink({item.version, std::string(item.key.view()), std::string(item.value.view())});
        if (!taken) return taken;
      }
    }
    return {};
  }

 private:
  static constexpr std::size_t kBytesPerPage = std::size_t{1} << 20;

  Result<void> end_page() {
    page_bytes_ = 0;
    return spool_.push(std::exchange(page_, {}));
  }

  client::Spool spool_;
  client::Page page_;
  std::size_t page_bytes_ = 0;
};

// Invariant: the first `written` keys are written, and no later one unless the outcome of the last
// batch is unknown.
class ImportWriter {
 public:
  explicit ImportWriter(client::Client& client) : client_(client) {}

  Result<void> add(const ImportedKey& each) {
    auto added = batch_.add(each.key, each.value);
    if (added && !*added) {
      if (auto sent = send(); !sent) return sent;
      added = batch_.add(each.key, each.value);
    }
    if (!added) return added.error();
    batch_line_ = each.line;
    return {};
  }

  Result<void> send() {
    const std::size_t count = batch_.size();
    if (count == 0) return {};
    const auto outcome =
        client::await([this](const auto& done) { batch_.send(client_, {}, done); });
    is_unknown = outcome.outcome_unknown;
    if (!outcome.ok()) {
      return Error{outcome.code, fmt::format("the batch up to line {} failed ({})", batch_line_,
                                             outcome.error().message)};
    }
    written += count;
    written_line_ = batch_line_;
    show_progress(fmt::format("imported {} keys", written));
    return {};
  }

  [[nodiscard]] std::string progress() const {
    if (written == 0) return is_unknown ? "no other key was written" : "no key was written";
    return fmt::format("the first {} keys were written, up to line {}{}", written, written_line_,
                       is_unknown ? ", and perhaps that batch" : "");
  }

  std::uint64_t written = 0;
  bool is_unknown = false;

 private:
  client::Client& client_;
  client::PutBatch batch_;
  std::uint64_t batch_line_ = 0;  // the last in the batch
  std::uint64_t written_line_ = 0;
};

// Gives `sink` the keys to write. Without --stream, it gets none from a file with an error.
Result<void> read_checked_keys(net::InputFile& file, const ImportArguments& arguments,
                               ImportFilter& filter, const KeySink& sink) {
  CheckedKeys checked;
  auto read = read_import_file(file, arguments.format, [&](ImportedKey each) -> Result<void> {
    if (!each.key.empty()) each.key.insert(0, arguments.prefix);
    const auto fits = client::check_sizes(each.key, each.value);
    const auto admitted = fits ? filter.admit(each.key, each.value, each.has_lease) : fits.error();
    if (!admitted) return line_error(each.line, admitted.error().message, admitted.error().code);
    if (!*admitted) return {};
    return arguments.stream ? sink(std::move(each)) : checked.add(each);
  });
  if (read || arguments.stream) filter.warn();
  return read ? checked.drain(sink) : read;
}

std::string import_summary(std::uint64_t count, const ImportFilter& filter) {
  return fmt::format("{} key{}{}", count, count == 1 ? "" : "s",
                     filter.skipped() > 0 ? fmt::format(", skipped {}", filter.skipped()) : "");
}

Result<ExitCode> preview_import(const CommonOptions& options, const ImportArguments& arguments,
                                net::InputFile& file, ImportFilter& filter) {
  Listing listing(options, Listing::Lines::allowed);
  listing.open({{"dry_run", true}}, "items");
  listing.add_row({"KEY", "VALUE"});
  std::uint64_t count = 0;
  const auto listed = read_checked_keys(file, arguments, filter, [&](const ImportedKey& each) {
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
  auto file = net::InputFile::open(arguments.file);
  if (!file) return file.error();
  const auto connection = connect(options);
  ImportFilter filter(connection, arguments.choices);
  if (arguments.dry_run) return preview_import(options, arguments, *file, filter);
  if (!connection) return connection.error();

  ImportWriter writer(*connection->client);
  auto done = read_checked_keys(*file, arguments, filter,
                                [&writer](const ImportedKey& each) { return writer.add(each); });
  if (auto sent = writer.send(); !sent) done = sent;
  Json counts{{"imported", writer.written}};
  if (filter.skipped() > 0) counts["skipped"] = filter.skipped();
  if (done) return print(options, counts, "imported " + import_summary(writer.written, filter));

  const Error error{done.error().code, fmt::format("{}: {}; {}", file->name(), done.error().message,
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
  auto* app = line.add(line.app, "import", "Write the keys of a file", import_keys, arguments);
  line.add_input(*app, "from", arguments->file,
                 "CSV, .env, JSON, YAML, or an export; - is standard input")
      ->required();
  app->add_option("--prefix", arguments->prefix, "Put this before each key")
      ->check([](const std::string& text) { return text.empty() ? config::kMustNotBeEmpty : ""; });
  app->add_flag("--dry-run", arguments->dry_run, "List the keys, and write nothing");
  app->add_option("--format", arguments->format.name, "[by the name and content of the file]")
      ->check(CLI::IsMember({"csv", "env", "json", "jsonl", "yaml", "etcd", "consul"}));
  const auto set_columns = [arguments](const std::string& text) {
    if (std::ranges::count(text, ',') != 1)
      throw CLI::ValidationError("--columns", "expected two titles or numbers, such as 1,2");
    const std::size_t comma = text.find(',');
    arguments->format.columns = {std::string(trimmed(text.substr(0, comma))),
                                 std::string(trimmed(text.substr(comma + 1)))};
  };
  app->add_option_function<std::string>(
      "--columns", set_columns, "Of CSV: two titles, or numbers if it has no header [key,value]");
  app->add_flag("--stream", arguments->stream, "Write while reading, up to the first wrong line");
  app->add_option("--leased", arguments->choices.leased,
                  "Keys with a lease: make them permanent, or skip them")
      ->check(CLI::IsMember({"keep", "skip"}));
  app->add_option("--topics", arguments->choices.topics,
                  "Keys of topics: write them unchecked, or skip them")
      ->check(CLI::IsMember({"keep", "skip"}));
}

}  // namespace paxledger::cli
