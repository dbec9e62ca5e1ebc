// verify: checks every chain (operations/verify), or a single file, which it recognizes by its
// first bytes.
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <istream>
#include <memory>
#include <utility>
#include <vector>

#include "base/os/input_file.hpp"
#include "base/try.hpp"
#include "client/proofs/receipt.hpp"
#include "operations/backup/files/file_kind.hpp"
#include "operations/verify/directories.hpp"
#include "operations/verify/running_nodes.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/history/block_view.hpp"
#include "tools/cli/history/export_file.hpp"
#include "tools/cli/history/past_options.hpp"
#include "tools/cli/recovery/backup_commands.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

using verify::VerifiedChain;

std::string text_of(const std::vector<VerifiedChain>& chains) {
  Rows rows = {{"CHAIN", "VERDICT", "HEIGHT", "HEAD", "BLOCKS", "SIZE"}};
  std::string details;
  for (const VerifiedChain& chain : chains) {
    rows.push_back({escape_message(chain.name), chain.verdict, std::to_string(chain.height),
                    chain.head.substr(0, kHashDigits), std::to_string(chain.blocks),
                    format_size(chain.bytes)});
    if (chain.first > 1)
      details += fmt::format("{}: has no blocks below {}\n", chain.name, chain.first);
    if (!chain.error.empty()) details += fmt::format("{}: {}\n", chain.name, chain.error);
    for (const Json& problem : chain.problems) {
      const auto file = get_or(problem, "file", std::string());
      details += chain.name + ": ";
      if (!file.empty()) {
        details += fmt::format("{}, offset {}, block {}: ", file,
                               get_or(problem, "offset", std::uint64_t{0}),
                               get_or(problem, "height", std::uint64_t{0}));
      }
      details += get_or(problem, "text", std::string()) + "\n";
    }
    for (const std::string& note : chain.notes)
      details += fmt::format("{}: {}\n", chain.name, note);
  }
  return format_table(rows) + escape_message(details);
}

// The worst verdict decides.
ExitCode exit_code_for_chains(const std::vector<VerifiedChain>& chains) {
  const auto any = [&](std::string_view verdict) {
    return std::ranges::count(chains, verdict, &VerifiedChain::verdict) > 0;
  };
  if (any("damaged") || any("diverged")) return ExitCode::corrupt;
  if (any("not read")) return ExitCode::other;
  if (any("repairing")) return ExitCode::no_quorum;
  return ExitCode::ok;
}

ExitCode print_chains(const CommonOptions& options, const std::vector<VerifiedChain>& chains) {
  Json list = Json::array();
  for (const VerifiedChain& chain : chains) {
    Json& json = list.emplace_back(Json{{"name", chain.name},
                                        {"ok", chain.verdict == "intact"},
                                        {"verdict", chain.verdict},
                                        {"blocks", chain.blocks},
                                        {"bytes", chain.bytes},
                                        {"first_block", chain.first},
                                        {"height", chain.height},
                                        {"head", chain.head},
                                        {"problems", chain.problems}});
    if (!chain.error.empty()) json["error"] = chain.error;
    if (!chain.notes.empty()) json["notes"] = chain.notes;
    if (!chain.repair.is_null()) json["repair"] = chain.repair;
  }
  const ExitCode code = exit_code_for_chains(chains);
  print(options, {{"ok", code == ExitCode::ok}, {"chains", std::move(list)}}, text_of(chains));
  return code;
}

Result<ExitCode> verify_history(const CommonOptions& options, os::InputFile& file) {
  TextBuffer text(file);
  std::istream in(&text);
  const auto summary = verify_export(in);
  if (!text.status()) return text.status().error();
  if (!summary) return Error{summary.error().code, file.name() + ": " + summary.error().message};
  VerifiedChain chain{.name = file.name()};
  chain.first = summary->first.value();
  chain.height = summary->height.value();
  chain.blocks = chain.height + 1 - chain.first;
  chain.bytes = summary->bytes;
  chain.head = summary->hash.hex();
  if (summary->outcomes_missing > 0)
    chain.notes.push_back(fmt::format("{} operations have no outcome", summary->outcomes_missing));
  if (summary->outcomes_unchecked > 0) chain.notes.emplace_back(verify::kOutcomesUnchecked);
  if (!summary->problem.empty()) {
    chain.add_problem("damaged", summary->height.value() + 1, summary->problem);
  }
  return print_chains(options, {chain});
}

struct VerifyArguments {
  std::optional<std::uint32_t> node;
  std::string data_dir;  // of nodes that do not run
  std::string history;   // a file of `paxledger export`
  std::string file;      // a receipt, a backup, or one of those two
  std::string keys;      // a cluster.pub
  bool outcomes = false;
};

Result<ExitCode> verify_receipt_file(const CommonOptions& options, os::InputFile& file,
                                     const std::string& keys_file) {
  constexpr std::size_t kReceiptBytesMax = std::size_t{1} << 26;
  if (keys_file.empty()) {
    return Error{ErrorCode::configuration,
                 "a receipt requires --keys, with what `paxledger member keys` printed"};
  }
  ASSIGN_OR_RETURN(keys, client::read_keys(keys_file));
  ASSIGN_OR_RETURN(bytes, file.read(kReceiptBytesMax));
  ASSIGN_OR_RETURN(write, client::verify_receipt(bytes, keys));
  const std::string time = format_time(write.time.microseconds());
  Json json{{"ok", true}};
  std::string what = fmt::format("put {} {}", escape(write.key), shorten(write.value));
  if (write.key.empty()) {
    kv::TransactionWriter writes;
    for (ByteReader in(write.value); !in.empty();) writes.then(kv::read_step(in));
    const std::string command =
        kv::encode_command({kv::Transaction{writes.encode()}, SessionId(1), Sequence(1)});
    json["writes"] = operation_json(command)["then"];
    what = operation_text(command, true);
  } else {
    set_bytes(json, "key", write.key);
    set_bytes(json, "value", write.value);
  }
  json["revision"] = write.revision.value();
  json["height"] = write.height.value();
  json["time"] = time;
  return print(options, json,
               fmt::format("valid receipt: {}, revision {}, block {}, {}", what,
                           write.revision.value(), write.height.value(), time));
}

// Finds the kind of a file from its first bytes, and verifies it.
Result<ExitCode> verify_file(const CommonOptions& options, const VerifyArguments& arguments) {
  const bool is_history = !arguments.history.empty();
  std::error_code missing;
  if (std::filesystem::is_directory(arguments.file, missing) && arguments.file != kStandardInput) {
    return Error{ErrorCode::configuration,
                 fmt::format("{} is a folder; use `paxledger verify --data-dir {}`", arguments.file,
                             shell_word(arguments.file))};
  }
  ASSIGN_OR_RETURN(file, os::InputFile::open(is_history ? arguments.history : arguments.file));
  ASSIGN_OR_RETURN(start, file.peek(backup::kFileStartBytes));
  for (const std::string_view magic : {client::kIncrementReceiptMagic, client::kAnswerMagic}) {
    RETURN_IF_ERROR(backup::check_version(start, magic));
  }
  using backup::FileKind;
  const FileKind kind = backup::kind_of_file(start);
  if (kind == FileKind::history && !arguments.keys.empty()) {
    return Error{ErrorCode::configuration,
                 "--keys is for receipts and backups; the signatures in an export are not checked"};
  }
  if (kind == FileKind::history ||
      (is_history && (kind == FileKind::unknown || kind == FileKind::empty))) {
    return verify_history(options, file);
  }
  if (!is_history && kind == FileKind::backup) return verify_backup(options, file, arguments.keys);
  if (!is_history && kind == FileKind::history_backup)
    return verify_history_backup(options, file, arguments.keys);
  if (!is_history && kind == FileKind::answer)
    return verify_answer_file(options, file, arguments.keys);
  if (!is_history && kind == FileKind::receipt)
    return verify_receipt_file(options, file, arguments.keys);
  return Error{
      is_history || !arguments.keys.empty() ? ErrorCode::unverified : ErrorCode::configuration,
      fmt::format(
          "{} is {}, not {}", file.name(), describe(kind),
          is_history ? "a file of `paxledger export`" : "a receipt, a backup or an export")};
}

Result<ExitCode> run_verify(const CommonOptions& options, const VerifyArguments& arguments) {
  if (!arguments.file.empty() || !arguments.history.empty()) return verify_file(options, arguments);
  if (!arguments.data_dir.empty()) {
    ASSIGN_OR_RETURN(chains, verify::verify_directories(arguments.data_dir, show_progress));
    return print_chains(options, chains);
  }
  ASSIGN_OR_RETURN(connection, connect(options));
  ASSIGN_OR_RETURN(endpoints, connection.select(arguments.node));
  const verify::NodeCheck check{.applies_blocks = arguments.outcomes,
                                .asks_first = options.timeout > Duration::zero(),
                                .progress = show_progress};
  ASSIGN_OR_RETURN(chains, verify::verify_nodes(connection, endpoints, check));
  return print_chains(options, chains);
}

}  // namespace

void add_verify_command(CommandLine& line) {
  const auto arguments = std::make_shared<VerifyArguments>();
  Command& command = line.add("verify", "Verify the ledger of every node, a receipt or a backup",
                              run_verify, arguments);
  command.option("--node", arguments->node, "Only this node");
  command.option("--data-dir", arguments->data_dir, "Data directory of nodes that do not run")
      .path()
      .excludes({"--node"});
  command.option("--history", arguments->history, "File of `paxledger export`")
      .input()
      .excludes({"--node", "--data-dir"});
  command
      .option("proof", arguments->file,
              "File of `paxledger put --receipt`, `history --save`, `backup` or `export`")
      .input()
      .excludes({"--node", "--data-dir", "--history"});
  command
      .option("--outcomes", arguments->outcomes,
              "Also apply the blocks of each node here, and compare")
      .excludes({"--data-dir", "proof", "--history"});
  add_keys_option(command, arguments->keys, "File of `paxledger member keys`").needs("proof");
  command.example("Let every node check its files", "paxledger verify");
  command.example("Check a file, without a cluster", "paxledger verify ledger.jsonl");
}

}  // namespace paxledger::cli
