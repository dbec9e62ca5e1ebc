#include "operations/verify/running_nodes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "base/try.hpp"
#include "client/history/block_reader.hpp"
#include "operations/verify/history_check.hpp"
#include "operations/verify/outcome_check.hpp"

namespace paxledger::verify {
namespace {

using terminal::get_or;

// A node reads its whole chain from its disk.
constexpr auto kVerifyTimeout = std::chrono::minutes(10);

constexpr std::string_view kRepairsItself =
    "the node repairs what its peers still have, and `paxledger status` shows what is left. "
    "Delete nothing, and verify again to compare it with the others";

VerifiedChain chain_of(const std::string& name, const client::Outcome& answer) {
  if (!answer.ok()) return not_read(name, answer.error());
  const Json json = terminal::parse(answer.value.view());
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

// Compares the outcomes that a node tells with those that follow from its blocks.
void check_outcomes(admin::Connection& connection, std::size_t endpoint, VerifiedChain& chain,
                    const admin::Progress& progress) {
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
  OutcomeCheck check(ledger::cluster_id(admin::status_in(status).cluster));
  std::uint64_t missing = 0;
  const auto compare_block = [&](const ledger::Block& block,
                                 const client::Outcomes& told) -> Result<void> {
    const std::uint64_t height = block.header.height.value();
    progress(fmt::format("{}: outcomes of block {} of {}", chain.name, height, chain.height));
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

void check_derived_files(admin::Connection& connection, const std::vector<std::size_t>& endpoints,
                         const NodeCheck& check, std::vector<VerifiedChain>& chains) {
  std::vector<std::size_t> asked;
  std::vector<VerifiedChain*> intact;
  for (std::size_t i = 0; i < chains.size(); ++i) {
    if (chains[i].verdict != "intact") continue;
    asked.push_back(endpoints[i]);
    intact.push_back(&chains[i]);
  }
  const auto findings =
      check_histories(connection, asked, check.applies_blocks, kVerifyTimeout, check.progress);
  for (std::size_t i = 0; i < intact.size(); ++i) {
    if (findings[i].failure) intact[i]->set_not_read(*findings[i].failure);
    for (const std::string& text : findings[i].problems) intact[i]->add_problem("damaged", 0, text);
    std::ranges::copy(findings[i].notes, std::back_inserter(intact[i]->notes));
  }
}

// A check takes as long as the history needs. So a timeout is only for a first sign of life.
std::vector<client::Outcome> ask_to_verify(const NodeCheck& check, admin::Connection& connection,
                                           const std::vector<std::size_t>& endpoints) {
  if (!check.asks_first) return connection.ask("verify", endpoints, kVerifyTimeout);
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

}  // namespace

Result<std::vector<VerifiedChain>> verify_nodes(admin::Connection& connection,
                                                const std::vector<std::size_t>& endpoints,
                                                const NodeCheck& check) {
  check.progress("waiting while the nodes check their histories");
  const auto answers = ask_to_verify(check, connection, endpoints);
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
  RETURN_IF_ERROR(compare_chains(chains, hash_at));
  for (std::size_t i = 0; check.applies_blocks && i < chains.size(); ++i)
    check_outcomes(connection, endpoints[i], chains[i], check.progress);
  check_derived_files(connection, endpoints, check, chains);
  return chains;
}

}  // namespace paxledger::verify
