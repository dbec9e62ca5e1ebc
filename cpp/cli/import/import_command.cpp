// import: writes the keys of `scan -o jsonl`.
#include <fmt/format.h>

#include <istream>
#include <memory>
#include <vector>

#include "base/text.hpp"
#include "cli/commands.hpp"
#include "cli/connection.hpp"
#include "cli/import/import_filter.hpp"
#include "cli/terminal.hpp"
#include "client/keys/put_batch.hpp"

namespace paxledger::cli {
namespace {

// The longest key and value, with six characters for each byte.
constexpr std::size_t kImportLineBytesMax = 6 * (kv::kKeyBytesMax + kv::kValueBytesMax) + 4096;

// Invariant: all lines up to `written_line_` are written, and no later one unless the outcome of
// the last batch is unknown.
class Import {
 public:
  Import(client::Client& client, std::istream& in, ImportFilter& filter)
      : client_(client), in_(in), filter_(filter) {}

  // Writes all lines before the first that is wrong.
  Result<void> run() {
    std::vector<char> buffer(kImportLineBytesMax);
    while (in_.peek() != std::istream::traits_type::eof()) {
      ++line_;
      in_.getline(buffer.data(), std::ssize(buffer));
      const auto size = static_cast<std::size_t>(in_.gcount()) - (in_.good() ? 1 : 0);
      auto taken = in_.fail()
                       ? Error{ErrorCode::too_large, "it is longer than any key with its value"}
                       : take({buffer.data(), size});
      if (taken) continue;
      if (has_failed_) return taken;
      if (auto sent = send(); !sent) return sent;
      return Error{taken.error().code, fmt::format("line {}: {}", line_, taken.error().message)};
    }
    return send();
  }

  [[nodiscard]] std::string progress() const {
    std::string text = written == 0 ? "no line was written"
                                    : fmt::format("the lines up to {} were written ({} keys)",
                                                  written_line_, written);
    return is_unknown ? fmt::format("{}, and perhaps those up to {}", text, batch_line_) : text;
  }

  std::uint64_t written = 0;  // keys
  bool is_unknown = false;

 private:
  Result<void> take(std::string_view line) {
    if (trimmed(line).empty()) return {};
    const Json json = parse(line);
    if (!json.is_object())
      return Error{ErrorCode::bad_request, R"(expected JSON such as {"key": "a", "value": "1"})"};
    const auto key = need_bytes(json, "key");
    const auto value = key ? need_bytes(json, "value") : key;
    const bool has_lease = get_or(json, "lease", std::uint64_t{0}) != 0;
    const auto admitted = value ? filter_.admit(*key, *value, has_lease) : value.error();
    if (!admitted) return admitted.error();
    if (!*admitted) return {};
    auto added = batch_.add(*key, *value);
    if (added && !*added) {
      if (auto sent = send(); !sent) return sent;
      added = batch_.add(*key, *value);
    }
    if (!added) return added.error();
    batch_line_ = line_;
    return {};
  }

  Result<void> send() {
    const std::size_t count = batch_.size();
    if (count == 0) return {};
    const auto outcome = client::as_future<client::Outcome>([this](auto done) {
                           batch_.send(client_, {}, done);
                         }).get();
    has_failed_ = !outcome.ok();
    is_unknown = outcome.outcome_unknown;
    if (has_failed_) {
      // The message ends with what became of this batch alone.
      std::string message = outcome.error().message;
      if (message.ends_with("; nothing was written")) message.resize(message.rfind(';'));
      return Error{outcome.code,
                   fmt::format("lines {} to {}: {}", written_line_ + 1, batch_line_, message)};
    }
    written += count;
    written_line_ = batch_line_;
    show_progress(fmt::format("imported {} keys", written));
    return {};
  }

  client::Client& client_;
  std::istream& in_;
  ImportFilter& filter_;
  client::PutBatch batch_;
  std::uint64_t line_ = 0;
  std::uint64_t batch_line_ = 0;  // the last in the batch
  std::uint64_t written_line_ = 0;
  bool has_failed_ = false;
};

Result<ExitCode> import_keys(const CommonOptions& options, const std::string& path,
                             const ImportFilter::Choices& choices) {
  auto file = net::InputFile::open(path);
  if (!file) return file.error();
  const auto connection = connect(options);
  if (!connection) return connection.error();
  TextBuffer text(*file);
  std::istream in(&text);
  ImportFilter filter(*connection->client, choices);
  Import lines(*connection->client, in, filter);
  auto done = lines.run();
  if (!text.status()) done = text.status();
  filter.warn();
  Json counts{{"imported", lines.written}};
  if (filter.skipped() > 0) counts["skipped"] = filter.skipped();
  if (done) {
    return print(
        options, counts,
        fmt::format("imported {} key{}{}", lines.written, lines.written == 1 ? "" : "s",
                    filter.skipped() > 0 ? fmt::format(", skipped {}", filter.skipped()) : ""));
  }
  // The exit codes of most errors would promise that nothing was written.
  const bool is_partial = lines.written > 0 && !lines.is_unknown;
  const Error error{done.error().code, fmt::format("{}: {}; {}", file->name(), done.error().message,
                                                   lines.progress())};

  if (options.json()) {
    Json json = error_json(error, lines.is_unknown);
    json.update(counts);
    print(options, json, {});
  } else {
    report(options, error, lines.is_unknown);
  }
  return is_partial ? ExitCode::other : exit_code_of(error.code);
}

}  // namespace

void add_import_command(CommandLine& line) {
  const auto file = std::make_shared<std::string>();
  const auto choices = std::make_shared<ImportFilter::Choices>();
  auto* app = line.add(line.app, "import", "Write the keys of a file",
                       [file, choices](const CommonOptions& options) {
                         return import_keys(options, *file, *choices);
                       });
  line.add_input(*app, "from", *file, "File of `paxledger scan -o jsonl`; - is standard input")
      ->required();
  app->add_option("--leased", choices->leased,
                  "Keys with a lease: make them permanent, or skip them")
      ->check(CLI::IsMember({"keep", "skip"}));
  app->add_option("--topics", choices->topics, "Keys of topics: write them unchecked, or skip them")
      ->check(CLI::IsMember({"keep", "skip"}));
}

}  // namespace paxledger::cli
