#include "tools/cli/history/export_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <istream>
#include <ostream>

#include "base/bytes.hpp"
#include "base/os/existing_file.hpp"
#include "base/text.hpp"
#include "base/try.hpp"
#include "core/ledger/chain.hpp"
#include "old_data/old_export.hpp"
#include "operations/verify/outcome_check.hpp"
#include "tools/cli/history/block_view.hpp"

namespace paxledger::cli {
namespace {

constexpr unsigned kFormatVersion = 4;

// Reads the next line that is not blank. `number` counts the blank ones too.
bool next_line(std::istream& in, std::string& line, std::uint64_t& number) {
  do {
    ++number;
    if (!std::getline(in, line)) return false;
  } while (trimmed(line).empty());
  return true;
}

// Removes the outcomes from a line, and returns how many it had.
std::size_t take_outcomes(Json& line) {
  std::size_t count = 0;
  if (!line.contains("operations") || !line["operations"].is_array()) return count;
  for (Json& operation : line["operations"])
    count += operation.is_object() ? operation.erase("outcome") : 0;
  return count;
}

// Checks the block in a line, appends it to the chain, and returns its size. `check` is null if
// the outcomes cannot be derived.
Result<std::uint64_t> append_line(ledger::Chain& chain, verify::OutcomeCheck* check,
                                  ExportSummary& summary, const std::string& line) {
  Json json = parse(line);
  if (!json.is_object()) return Error{ErrorCode::damaged, "it is not one JSON object"};
  const auto bytes = from_hex(get_or(json, "bytes", std::string()));
  if (!bytes) return Error{ErrorCode::damaged, "`bytes` is not hexadecimal"};
  ASSIGN_OR_RETURN(block, ledger::decode_block(SharedBytes(*bytes)));
  // People read the other fields, so none may tell something else than the block.
  const Json told = json.value("operations", Json());
  const bool has_outcomes = take_outcomes(json) > 0;
  const Json expected = block_json(block);
  for (const auto& [name, value] : expected.items()) {
    const auto member = json.find(name);
    if (member == json.end() || nlohmann::json(*member) != nlohmann::json(value)) {
      return Error{ErrorCode::damaged, "`" + name + "` does not match `bytes`"};
    }
  }
  ledger::Chain longer = chain;
  RETURN_IF_ERROR(link_exported(longer, summary.first, block));
  if (!has_outcomes) summary.outcomes_missing += block.header.op_count;
  if (has_outcomes && check == nullptr) summary.outcomes_unchecked += block.header.op_count;
  ASSIGN_OR_RETURN(derived, check == nullptr ? client::Outcomes() : check->derive(block));
  if (has_outcomes && derived &&
      nlohmann::json(told) != nlohmann::json(block_json(block, derived)["operations"])) {
    return Error{ErrorCode::damaged, "an `outcome` is not what follows from the blocks"};
  }
  chain = longer;
  return bytes->size();
}

}  // namespace

Result<void> check_export_file(const std::string& file, std::string_view cluster) {
  constexpr std::size_t kHeaderBytesMax = 1024;
  ASSIGN_OR_RETURN(start, os::read_existing_start(file, kHeaderBytesMax));
  if (start.empty()) return {};
  const Json header = parse(start.substr(0, start.find('\n')));
  if (!header.contains("paxledger_chain")) return os::not_replaced(file, "not an export");
  const auto origin = get_or(header, "cluster", std::string());
  if (origin == cluster) return {};
  return os::not_replaced(file, fmt::format("an export of the cluster \"{}\"", printable(origin)));
}

std::optional<ledger::Block> last_exported_block(const std::string& file) {
  std::ifstream in(file);
  std::string last;
  std::uint64_t number = 0;
  for (std::string line; next_line(in, line, number);) last.swap(line);
  const Json json = parse(last);
  if (!json.is_object()) return std::nullopt;
  const auto bytes = from_hex(get_or(json, "bytes", std::string()));
  if (!bytes) return std::nullopt;
  auto block = ledger::decode_block(SharedBytes(*bytes));
  if (!block) return std::nullopt;
  return std::move(*block);
}

void write_export_header(std::ostream& out, std::string_view cluster, Height first, Height last) {
  Json header{
      {"paxledger_chain", kFormatVersion}, {"cluster", cluster}, {"last_block", last.value()}};
  if (first > Height(1)) header["first_block"] = first.value();
  out << dump(header) << "\n";
}

Result<void> link_exported(ledger::Chain& chain, Height first, const ledger::Block& block) {
  if (chain.height().next() < first)
    chain = ledger::Chain(Height(first.value() - 1), block.header.previous);
  return chain.append(block);
}

void write_export_block(std::ostream& out, const ledger::Block& block,
                        const client::Outcomes& outcomes) {
  Json json = block_json(block, outcomes);
  json["bytes"] = to_hex(ledger::encode_block(block));
  out << dump(json) << "\n";
}

Result<ExportSummary> verify_export(std::istream& in) {
  ExportSummary summary;
  std::string line;
  std::uint64_t number = 0;
  if (!next_line(in, line, number) && !in.bad()) {
    summary.problem = "the file is empty";
    return summary;
  }
  const Json header = parse(line);
  const auto version = get_or(header, "paxledger_chain", std::uint64_t{0});
  if (version > kFormatVersion) {
    return Error{ErrorCode::configuration,
                 fmt::format("the export has version {}, and this program reads up to {}; use the "
                             "newer release that wrote it",
                             version, kFormatVersion)};
  }
  if (version < 1) {
    summary.problem = "line 1: not the header of an export";
    return summary;
  }
  const bool is_old = version == 1 && !header.contains("last_block");
  if (!is_old) {
    summary.first = std::max(Height(1), Height(get_or(header, "first_block", std::uint64_t{1})));
  }
  const ClusterId cluster = ledger::cluster_id(get_or(header, "cluster", std::string()));
  ledger::Chain chain(cluster);
  verify::OutcomeCheck check(cluster);
  const bool can_check = !is_old && summary.first == Height(1);
  old_data::OldHead old{.hash = chain.hash()};
  while (next_line(in, line, number)) {
    const auto size = is_old ? old_data::append_old_export_line(old, line)
                             : append_line(chain, can_check ? &check : nullptr, summary, line);
    if (!size) {
      if (size.error().code == ErrorCode::configuration) return size.error();
      summary.problem = fmt::format("line {}: {}", number, size.error().message);
      break;
    }
    summary.bytes += *size;
  }
  if (version == 1) summary.outcomes_missing = 0;  // that version has none
  if (in.bad()) return Error{ErrorCode::io, "cannot read the whole file"};
  if (is_old) chain = ledger::Chain(old.height, old.hash);
  summary.height = std::max(chain.height(), Height(summary.first.value() - 1));
  summary.hash = chain.hash();
  const auto last = get_or(header, "last_block", std::uint64_t{0});
  if (!is_old && summary.problem.empty() && summary.height.value() != last) {
    summary.problem = fmt::format("the file ends with block {}, but its header says {}",
                                  summary.height.value(), last);
  }
  return summary;
}

}  // namespace paxledger::cli
