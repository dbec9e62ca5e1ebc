// verify: checks every chain, and compares them with each other; or checks a receipt or a backup.
//
// For a running cluster there are three steps. Each node checks its own files. Then the intact
// chains are compared by their hashes (divergence.hpp). Last come the files that are derived from
// the blocks (history_check.hpp). Data directories get the first two steps, in this process. A
// single file is recognized by its first bytes, in verify_file().
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <istream>
#include <memory>
#include <utility>
#include <vector>

#include "base/try.hpp"
#include "client/keys/block_reader.hpp"
#include "client/proofs/receipt.hpp"
#include "compat/old_directory.hpp"
#include "core/engine/checkpoints/snapshot.hpp"
#include "core/ledger/checkpoint.hpp"
#include "disk/storage/disk/posix_disk.hpp"
#include "disk/storage/recovery/verify.hpp"
#include "tools/backup/files/file_kind.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/history/block_view.hpp"
#include "tools/cli/history/divergence.hpp"
#include "tools/cli/history/export_file.hpp"
#include "tools/cli/history/history_check.hpp"
#include "tools/cli/history/outcome_check.hpp"
#include "tools/cli/history/past_options.hpp"
#include "tools/cli/recovery/backup_commands.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

// A node reads its whole chain from its disk.
constexpr auto kVerifyTimeout = std::chrono::minutes(10);

constexpr std::string_view kOutcomesUnchecked =
    "the outcomes are NOT checked: that needs all blocks from the first on";

constexpr std::string_view kRepairsItself =
    "the node repairs what its peers still have, and `paxledger status` shows what is left. "
    "Delete nothing, and verify again to compare it with the others";

// The chain of a node, a data directory or an export.
struct VerifiedChain {
  std::string name;
  std::string verdict = "intact";  // "repairing", "damaged", "diverged" or "not read"
  std::string error;               // why it is repairing or not read
  std::uint64_t blocks = 0;        // the intact ones
  std::uint64_t bytes = 0;
  std::uint64_t first = 1;  // the blocks below it are pruned
  std::uint64_t height = 0;
  std::string head;
  Json problems = Json::array();
  Json repair;
  std::vector<std::string> notes;  // what was not checked, and what happens next

  void add_problem(const char* kind, std::uint64_t at, const std::string& text) {
    verdict = kind;
    problems.push_back({{"file", ""}, {"offset", 0}, {"height", at}, {"text", text}});
  }
  void set_not_read(const Error& reason) {
    verdict = reason.code == ErrorCode::repairing ? "repairing" : "not read";
    error = reason.message;
  }
};

VerifiedChain not_read(const std::string& name, const Error& error) {
  VerifiedChain chain{.name = name};
  chain.set_not_read(error);
  return chain;
}

VerifiedChain chain_of(const std::string& name, const client::Outcome& answer) {
  if (!answer.ok()) return not_read(name, answer.error());
  const Json json = parse(answer.value.view());
  VerifiedChain chain{.name = name};
  chain.blocks = get_or(json, "blocks", std::uint64_t{0});
  chain.bytes = get_or(json, "bytes", std::uint64_t{0});
  chain.first = get_or(json, "first_block", chain.first);
  chain.height = get_or(json, "height", chain.blocks);
  chain.head = get_or(json, "head", std::string());
  if (json.contains("problems")) chain.problems = json["problems"];
  if (!chain.problems.empty()) {
    chain.verdict = "damaged";
    if (get_or(json, "repairing", false)) chain.notes.emplace_back(kRepairsItself);
  } else if (get_or(json, "repairing", false)) {
    chain.verdict = "repairing";
    chain.repair = json.value("repair", Json());
    chain.error = get_or(chain.repair, "reason", std::string());
  } else if (!get_or(json, "ok", false)) {
    chain.add_problem("damaged", 0, get_or(json, "error", std::string("no reason given")));
  }
  return chain;
}

VerifiedChain chain_of(const std::string& name, const Result<storage::VerifyReport>& report) {
  if (!report) return not_read(name, report.error());
  VerifiedChain chain{.name = name};
  chain.blocks = report->blocks;
  chain.bytes = report->bytes;
  chain.first = report->first.value();
  chain.height = report->height.value();
  chain.head = report->hash.hex();
  for (const auto& problem : report->problems) {
    chain.add_problem("damaged", problem.height.value(), problem.text);
    chain.problems.back()["file"] = problem.file;
    chain.problems.back()["offset"] = problem.offset;
  }
  return chain;
}

// Adds a problem to every intact chain that tells another history than the majority.
Result<void> compare(
    std::vector<VerifiedChain>& chains,
    const std::function<Result<std::string>(std::size_t chain, std::uint64_t height)>& hash_at) {
  std::vector<std::size_t> intact;
  std::vector<ComparedChain> compared;
  for (std::size_t i = 0; i < chains.size(); ++i) {
    if (chains[i].verdict != "intact") continue;
    intact.push_back(i);
    compared.push_back({chains[i].height,
                        [&, i](std::uint64_t height) {
                          return height == chains[i].height ? Result<std::string>(chains[i].head)
                                                            : hash_at(i, height);
                        },
                        std::max<std::uint64_t>(1, std::min(chains[i].first, chains[i].height))});
  }
  ASSIGN_OR_RETURN(divergences, find_divergences(compared, chains.size()));
  for (std::size_t i = 0; i < intact.size(); ++i) {
    const auto& divergence = divergences[i];
    if (!divergence) continue;
    chains[intact[i]].add_problem(
        "diverged", divergence->height,
        fmt::format("block {} has the hash {}, but {} has {}", divergence->height, divergence->hash,
                    chains[intact[divergence->other]].name, divergence->other_hash));
  }
  return {};
}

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

// Returns the directories of nodes in `root`, or else `root` itself.
std::vector<std::string> data_directories(const std::string& root) {
  std::vector<std::string> found;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(root, error)) {
    if (entry.is_directory(error) && entry.path().filename().string().starts_with("node-")) {
      found.push_back(entry.path());
    }
  }
  std::sort(found.begin(), found.end());
  if (found.empty()) found.push_back(root);
  return found;
}

// Checks the entries against the checkpoint. The head ties the snapshot to the cluster's blocks.
Result<storage::ChainHead> decode_snapshot(storage::SnapshotReader& reader) {
  std::optional<engine::SnapshotDecoder> decoder;
  RETURN_IF_ERROR(reader.read_all([&](const SharedBytes& piece) -> Result<void> {
    if (!decoder) {
      const auto record = ledger::decode_checkpoint(piece.view());
      decoder.emplace(record ? record->checkpoint.cluster : ClusterId());
    }
    return decoder->add(piece.view());
  }));
  if (!decoder) return Error{ErrorCode::damaged, "it is empty"};
  ASSIGN_OR_RETURN(state, decoder->finish());
  return storage::ChainHead{state.height(), state.head().hash};
}

// Verifies and compares directories that all have today's format, or all the old one.
Result<std::vector<VerifiedChain>> verify_alike(storage::Disk& disk,
                                                const std::vector<std::string>& directories,
                                                bool are_old) {
  std::vector<VerifiedChain> chains;
  std::vector<Result<storage::VerifyReport>> reports;
  for (const std::string& directory : directories) {
    const auto progress = [&](std::uint64_t done, std::uint64_t total) {
      show_progress(
          fmt::format("{} of {} checked in {}", format_size(done), format_size(total), directory));
    };
    show_progress("checking " + directory);
    reports.push_back(are_old
                          ? compat::verify_old_directory(disk, directory)
                          : storage::verify_directory(disk, directory, progress, decode_snapshot));
    chains.push_back(chain_of(directory, reports.back()));
    const auto derived = disk.list(storage::DirectoryPaths{directory}.history());
    if (derived && !derived->empty())
      chains.back().notes.emplace_back("its folder history is checked only while the node runs");
  }
  RETURN_IF_ERROR(compare(chains, [&](std::size_t i, std::uint64_t height) {
    return Result<std::string>(reports[i]->hashes[height - chains[i].first].hex());
  }));
  return chains;
}

Result<ExitCode> verify_directories(const CommonOptions& options, const std::string& root) {
  storage::PosixDisk disk;
  std::vector<VerifiedChain> chains;
  for (const bool are_old : {false, true}) {
    auto directories = data_directories(root);
    std::erase_if(directories, [&](const std::string& directory) {
      return compat::is_old_directory(disk, directory) != are_old;
    });
    if (directories.empty()) continue;
    ASSIGN_OR_RETURN(alike, verify_alike(disk, directories, are_old));
    chains.insert(chains.end(), alike.begin(), alike.end());
  }
  return print_chains(options, chains);
}

Result<ExitCode> verify_history(const CommonOptions& options, net::InputFile& file) {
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
  if (summary->outcomes_unchecked > 0) chain.notes.emplace_back(kOutcomesUnchecked);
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

Result<ExitCode> verify_receipt_file(const CommonOptions& options, net::InputFile& file,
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
  ASSIGN_OR_RETURN(file, net::InputFile::open(is_history ? arguments.history : arguments.file));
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

// Compares the outcomes that a node tells with those that follow from its blocks.
void check_outcomes(Connection& connection, std::size_t endpoint, VerifiedChain& chain) {
  if (chain.verdict != "intact") return;
  if (chain.first > 1) {
    chain.notes.emplace_back(kOutcomesUnchecked);
    return;
  }
  const auto status = connection.ask("status", {endpoint}).front();
  if (!status.ok()) {
    chain = not_read(chain.name, status.error());
    return;
  }
  OutcomeCheck check(ledger::cluster_id(status_in(status).cluster));
  std::uint64_t missing = 0;
  const auto compare_block = [&](const ledger::Block& block,
                                 const client::Outcomes& told) -> Result<void> {
    const std::uint64_t height = block.header.height.value();
    show_progress(fmt::format("{}: outcomes of block {} of {}", chain.name, height, chain.height));
    ASSIGN_OR_RETURN(derived, check.derive(block));
    if (!told) missing += block.header.op_count;
    if (told && !agree(*told, *derived) && chain.problems.empty()) {
      chain.add_problem("damaged", height,
                        fmt::format("the outcomes of block {} are not what follows from the "
                                    "blocks{}",
                                    height, kHistoryAdvice));
    }
    return {};
  };
  const auto read = read_blocks(*connection.client, {.endpoint = endpoint}, Height(1),
                                Height(chain.height), compare_block);
  if (!read) chain = not_read(chain.name, read.error());
  if (missing > 0) chain.notes.push_back(fmt::format("{} operations have no outcome", missing));
}

void check_derived_files(Connection& connection, const std::vector<std::size_t>& endpoints,
                         bool always_derives, std::vector<VerifiedChain>& chains) {
  std::vector<std::size_t> asked;
  std::vector<VerifiedChain*> intact;
  for (std::size_t i = 0; i < chains.size(); ++i) {
    if (chains[i].verdict != "intact") continue;
    asked.push_back(endpoints[i]);
    intact.push_back(&chains[i]);
  }
  const auto findings = check_histories(connection, asked, always_derives, kVerifyTimeout);
  for (std::size_t i = 0; i < intact.size(); ++i) {
    if (findings[i].failure) intact[i]->set_not_read(*findings[i].failure);
    for (const std::string& text : findings[i].problems) intact[i]->add_problem("damaged", 0, text);
    std::ranges::copy(findings[i].notes, std::back_inserter(intact[i]->notes));
  }
}

// A check takes as long as the history needs. So --timeout is for a node's first sign of life.
std::vector<client::Outcome> ask_to_verify(const CommonOptions& options, Connection& connection,
                                           const std::vector<std::size_t>& endpoints) {
  if (options.timeout == Duration::zero())
    return connection.ask("verify", endpoints, kVerifyTimeout);
  auto answers = connection.ask("status", endpoints);
  std::vector<std::size_t> answering;
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    if (answers[i].ok()) answering.push_back(endpoints[i]);
  }
  auto checks = connection.ask("verify", answering, kVerifyTimeout);
  for (std::size_t next = 0; client::Outcome & answer : answers) {
    if (answer.ok()) answer = std::move(checks[next++]);
  }
  return answers;
}

Result<ExitCode> verify(const CommonOptions& options, const VerifyArguments& arguments) {
  if (!arguments.file.empty() || !arguments.history.empty()) return verify_file(options, arguments);
  if (!arguments.data_dir.empty()) return verify_directories(options, arguments.data_dir);
  ASSIGN_OR_RETURN(connection, connect(options));
  ASSIGN_OR_RETURN(endpoints, connection.select(arguments.node));
  show_progress("waiting while the nodes check their histories");
  const auto answers = ask_to_verify(options, connection, endpoints);
  std::vector<VerifiedChain> chains;
  chains.reserve(endpoints.size());
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    chains.push_back(chain_of(connection.name(endpoints[i]), answers[i]));
  }
  const auto hash_at = [&](std::size_t i, std::uint64_t height) -> Result<std::string> {
    std::string hash;
    const auto keep_hash = [&](const ledger::Block& block, const auto& /*outcomes*/) {
      hash = block.hash.hex();
      return Result<void>();
    };
    RETURN_IF_ERROR(read_blocks(*connection.client, {.endpoint = endpoints[i]}, Height(height),
                                Height(height), keep_hash));
    return hash;
  };
  RETURN_IF_ERROR(compare(chains, hash_at));
  for (std::size_t i = 0; arguments.outcomes && i < chains.size(); ++i)
    check_outcomes(connection, endpoints[i], chains[i]);
  check_derived_files(connection, endpoints, arguments.outcomes, chains);
  return print_chains(options, chains);
}

}  // namespace

void add_verify_command(CommandLine& line) {
  const auto arguments = std::make_shared<VerifyArguments>();
  Command& command = line.add("verify", "Verify the ledger of every node, a receipt or a backup",
                              verify, arguments);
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
