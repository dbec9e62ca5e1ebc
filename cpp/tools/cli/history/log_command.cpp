// log and export: both read the blocks of one node, to show them or to write them to a file.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <iostream>
#include <memory>

#include "base/os/existing_file.hpp"
#include "base/os/replace_file.hpp"
#include "base/try.hpp"
#include "client/history/block_reader.hpp"
#include "core/ledger/block.hpp"
#include "core/ledger/chain.hpp"
#include "disk/storage/disk/posix_disk.hpp"
#include "network/config/quantities.hpp"
#include "old_data/old_directory.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/history/block_search.hpp"
#include "tools/cli/history/block_view.hpp"
#include "tools/cli/history/export_file.hpp"
#include "tools/cli/history/longest_chain.hpp"
#include "tools/cli/history/past_options.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

struct LogArguments {
  std::optional<std::uint32_t> node;
  std::optional<std::uint64_t> from;  // heights, both included
  std::optional<std::uint64_t> to;
  std::optional<std::uint64_t> last;  // without `from`
  std::optional<std::string> since;
  std::optional<std::string> until;
  bool full = false;
  bool before_upgrade = false;
  bool hides_housekeeping = false;

  [[nodiscard]] std::uint64_t count() const { return last.value_or(since ? UINT64_MAX : 10); }
};

// Reads the files of this machine twice: the first pass checks them, and finds the height.
Result<ExitCode> show_old_log(const CommonOptions& options, const LogArguments& arguments) {
  ASSIGN_OR_RETURN(cluster, local_cluster(options));
  const std::string data_dir = cluster->configuration().data_dir;
  storage::PosixDisk disk;
  ASSIGN_OR_RETURN(head, old_data::read_old_history(
                             disk, data_dir, [](const ledger::Block&) { return Result<void>(); }));
  const std::uint64_t last = std::min(arguments.to.value_or(head.value()), head.value());
  const std::uint64_t first = arguments.from.value_or(last - std::min(last, arguments.count()) + 1);
  Listing listing(options, Listing::Lines::allowed);
  listing.open({{"head", head.value()}}, "blocks");
  BlockLister lister{&listing, options.json(), arguments.full};
  const auto read = old_data::read_old_history(disk, data_dir, [&](const ledger::Block& block) {
    const std::uint64_t height = block.header.height.value();
    return height < first || height > last ? Result<void>() : lister(block);
  });
  if (!read) return listing.fail(read.error());
  listing.close();
  if (lister.blocks == 0) {
    listing.add_text(fmt::format("no blocks; the height is {}\n", head.value()));
  }
  return listing.finish();
}

// Chooses a node that has all acknowledged writes, or else the one that the user has named.
Result<client::CallOptions> fresh_source(client::Client& client, const client::CallOptions& call) {
  ASSIGN_OR_RETURN(source, client::find_chain_source(client, call));
  if (!source.is_confirmed) {
    std::cerr << "warning: no majority confirms that this chain has the newest writes\n";
  }
  return source.call;
}

// Searches backwards from `last` until it has seen `count` blocks that are not housekeeping.
// Returns the height of the earliest, or `lowest` if there are fewer.
Result<std::uint64_t> find_first_shown(client::Client& client, const client::CallOptions& call,
                                       std::uint64_t lowest, std::uint64_t last,
                                       std::uint64_t count) {
  constexpr std::uint64_t kStepMax = 1 << 16;
  for (std::uint64_t step = std::min(count, kStepMax); last >= lowest;
       step = std::min(2 * step, kStepMax)) {
    const std::uint64_t first = std::max(lowest, last - std::min(last, step) + 1);
    std::vector<std::uint64_t> shown;
    RETURN_IF_ERROR(read_blocks(client, call, Height(first), Height(last),
                                [&](const ledger::Block& block, const auto& /*outcomes*/) {
                                  if (!is_housekeeping(block))
                                    shown.push_back(block.header.height.value());
                                  return Result<void>();
                                }));
    if (shown.size() >= count) return shown[shown.size() - count];
    count -= shown.size();
    last = first - 1;
  }
  return lowest;
}

struct ShownBlocks {
  Height first;
  Height last;
};

Result<ShownBlocks> choose_blocks(client::Client& client, const client::CallOptions& call,
                                  const LogArguments& arguments, Height head) {
  ASSIGN_OR_RETURN(since, moment_of("--since", arguments.since));
  ASSIGN_OR_RETURN(until, moment_of("--until", arguments.until));
  ASSIGN_OR_RETURN(oldest, find_first_height(client, call));
  std::uint64_t last = std::min(arguments.to.value_or(head.value()), head.value());
  if (arguments.until) {
    ASSIGN_OR_RETURN(later, first_block_after(client, call, until, oldest, head));
    last = later.value() - 1;
  }
  if (arguments.from) return ShownBlocks{Height(*arguments.from), Height(last)};

  // If the last block is pruned, let the node say so.
  std::uint64_t lowest = oldest.value();
  if (arguments.to || arguments.until) lowest = std::min(lowest, last);
  if (arguments.since && last >= oldest.value()) {
    ASSIGN_OR_RETURN(later, first_block_after(client, call, since, oldest, head));
    if (later == oldest && oldest > Height(1))
      say(fmt::format("warning: the blocks below {} are pruned", oldest.value()));
    lowest = later.value();
  }
  const std::uint64_t count = arguments.count();
  if (!arguments.hides_housekeeping || count == UINT64_MAX)
    return ShownBlocks{Height(std::max(lowest, last - std::min(last, count) + 1)), Height(last)};
  ASSIGN_OR_RETURN(first,
                   find_first_shown(client, call, std::max<std::uint64_t>(lowest, 1), last, count));
  return ShownBlocks{Height(first), Height(last)};
}

Result<ExitCode> show_log(const CommonOptions& options, const LogArguments& arguments) {
  if (arguments.before_upgrade) return show_old_log(options, arguments);
  ASSIGN_OR_RETURN(connection, connect(options));
  ASSIGN_OR_RETURN(wanted, connection.call_to(arguments.node));
  client::Client& client = *connection.client;
  ASSIGN_OR_RETURN(call, fresh_source(client, wanted));
  ASSIGN_OR_RETURN(head, read_height(client, call));
  ASSIGN_OR_RETURN(shown, choose_blocks(client, call, arguments, head));
  Listing listing(options, Listing::Lines::allowed);
  listing.open({{"head", head.value()}}, "blocks");
  BlockLister lister{&listing,
                     options.json(),
                     arguments.full,
                     true,
                     arguments.hides_housekeeping,
                     connection.configuration ? &*connection.configuration : nullptr};
  const auto read = read_blocks(client, call, shown.first, shown.last, std::ref(lister));
  if (!read) return listing.fail(read.error());
  listing.close();
  if (lister.blocks == 0) {
    listing.add_text(fmt::format("no blocks; the height is {}\n", head.value()));
  }
  return listing.finish();
}

Result<Height> first_to_export(client::Client& client, const client::CallOptions& call,
                               Height head) {
  ASSIGN_OR_RETURN(first, read_first_height(client, call));
  if (first <= std::max(head, Height(1))) return first;
  return Error{ErrorCode::pruned,
               "the node has only a snapshot yet; choose another one with --node"};
}

// All blocks of an export come from one node, so that they belong to one history.
struct ExportSource {
  client::CallOptions call;
  std::string cluster;
};

Result<ExportSource> choose_export_source(Connection& connection,
                                          const std::optional<std::uint32_t>& node) {
  ASSIGN_OR_RETURN(any, connection.call_to(node));
  ASSIGN_OR_RETURN(endpoints, connection.select(node));
  ASSIGN_OR_RETURN(source, fresh_source(*connection.client, any));
  if (source.endpoint) endpoints = {*source.endpoint};
  const auto answers = connection.ask(
      "status", endpoints,
      std::min(connection.status_timeout, source.deadline.value_or(Duration::max())));
  const auto found = std::find_if(answers.begin(), answers.end(),
                                  [](const client::Outcome& answer) { return answer.ok(); });
  if (found == answers.end()) return answers.front().error();
  return ExportSource{{.endpoint = endpoints[static_cast<std::size_t>(found - answers.begin())]},
                      status_in(*found).cluster};
}

// Writes a file in place, or a stream.
Result<ExportSummary> write_export(client::Client& client, const ExportSource& source,
                                   const std::string& file) {
  const client::CallOptions& call = source.call;
  ASSIGN_OR_RETURN(head, read_height(client, call));
  ASSIGN_OR_RETURN(first, first_to_export(client, call, head));

  ASSIGN_OR_RETURN(output, Output::open(file));
  const bool fills_terminal = is_standard_output(file) && ::isatty(STDOUT_FILENO) == 1;
  write_export_header(output.stream(), source.cluster, first, head);
  ledger::Chain chain(ledger::cluster_id(source.cluster));
  const auto write = [&](const ledger::Block& block,
                         const client::Outcomes& outcomes) -> Result<void> {
    RETURN_IF_ERROR(link_exported(chain, first, block));
    if (!fills_terminal) {
      show_progress(fmt::format("exporting block {} of {}", chain.height().value(), head.value()));
    }
    write_export_block(output.stream(), block, outcomes);
    return output.check();
  };
  RETURN_IF_ERROR(read_blocks(client, call, first, head, write));
  RETURN_IF_ERROR(output.finish());
  return ExportSummary{.first = first, .height = chain.height(), .hash = chain.hash()};
}

// A cluster that began again without its data has the old name, but not the last exported block.
// An export has no signatures, so nothing tells the two apart once that block is pruned.
Result<void> check_continues_export(client::Client& client, const ExportSource& source,
                                    const std::string& file) {
  const auto last = last_exported_block(file);
  if (!last) return {};
  const Error refusal = os::not_replaced(
      file, "an export that this node's ledger does not continue, as after a loss of its data");
  const auto compare = [&](const ledger::Block& block, const client::Outcomes& /*outcomes*/) {
    return block.hash == last->hash ? Result<void>() : Result<void>(refusal);
  };
  auto read = read_blocks(client, source.call, last->header.height, last->header.height, compare);
  if (read || read.error().code == ErrorCode::pruned) return {};
  if (read.error().code == ErrorCode::bad_request) return refusal;
  return read;
}

// An earlier export stays until the new one is complete.
Result<ExportSummary> replace_export(client::Client& client, const ExportSource& source,
                                     const std::string& file) {
  RETURN_IF_ERROR(check_export_file(file, source.cluster));
  RETURN_IF_ERROR(check_continues_export(client, source, file));
  ExportSummary summary;
  const auto write = [&](const std::string& partial) -> Result<void> {
    ASSIGN_OR_RETURN(written, write_export(client, source, partial));
    summary = std::move(written);
    return {};
  };
  const std::filesystem::path target =
      std::filesystem::is_symlink(file) ? std::filesystem::weakly_canonical(file).string() : file;
  RETURN_IF_ERROR(os::replace_file_with(
      target, write, {.sync = os::Sync::file_and_readable_folder, .is_private = true}));
  return summary;
}

Result<ExitCode> export_chain(const CommonOptions& options, const std::string& file,
                              const std::optional<std::uint32_t>& node) {
  ASSIGN_OR_RETURN(connection, connect(options));
  ASSIGN_OR_RETURN(source, choose_export_source(connection, node));
  const bool is_in_place = is_stream(file) || options.is_output_taken;
  ASSIGN_OR_RETURN(made, is_in_place ? write_export(*connection.client, source, file)
                                     : replace_export(*connection.client, source, file));
  const std::uint64_t first = made.first.value();
  const std::string pruned = first > 1 ? fmt::format("; those below {} are pruned", first) : "";
  return print(
      options,
      {{"file", file},
       {"first_block", first},
       {"height", made.height.value()},
       {"head", made.hash.hex()}},
      fmt::format("exported {} blocks to {}{}; head {}", made.height.value() + 1 - first,
                  options.is_output_taken ? "standard output" : file, pruned, made.hash.hex()));
}

}  // namespace

void add_log_commands(CommandLine& line) {
  const auto log = std::make_shared<LogArguments>();
  Command& command = line.add("log", "Show the ledger as a chain of blocks", show_log, log);
  const auto is_height = [](const std::string& text) {
    const bool fits = config::parse_decimal<std::uint64_t>(text).value_or(0) <= std::uint64_t{1}
                                                                                    << 62;
    return fits ? std::string() : "'" + text + "' is too large";
  };
  add_moment(command, "--since", log->since, "Only blocks after this moment")
      .excludes({"--from", "--before-upgrade"});
  add_moment(command, "--until", log->until, "Only blocks up to this moment [now]")
      .excludes({"--to", "--before-upgrade"});
  command
      .option("--last,--limit", log->last,
              "The largest number of blocks, the newest [10; with --since: all]")
      .positive()
      .check(is_height)
      .excludes({"--from"});
  command.option("--from", log->from, "First height").positive().check(is_height);
  command.option("--to", log->to, "Last height [the newest block]").positive().check(is_height);
  command.option("--node", log->node, "Ask only this node");
  command.option("--full", log->full, "Do not cut hashes, keys, values and operations");
  command.option("--before-upgrade", log->before_upgrade, "Show the chain that `upgrade` has kept")
      .excludes({"--node"});
  command
      .option("--no-housekeeping", log->hides_housekeeping,
              "Hide sessions, checkpoints, no-ops and changes of the cluster")
      .excludes({"--before-upgrade"});
  command.example("Show what clients did in the last five minutes",
                  "paxledger log --since 5m --no-housekeeping");

  const auto file = std::make_shared<std::string>();
  Command& saving = line.add(
      "export", "Write all blocks of the ledger to a file",
      [=](const CommonOptions& options) { return export_chain(options, *file, log->node); });
  saving.option("to", *file, "The file; - is standard output").output().required();
  saving.option("--node", log->node, "Ask only this node");
  saving.example("Save the ledger for an auditor", "paxledger export ledger.jsonl");
}

}  // namespace paxledger::cli
