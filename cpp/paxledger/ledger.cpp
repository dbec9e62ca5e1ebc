// The calls for the chain, its signers and single nodes.
#include "client/history/block_reader.hpp"
#include "client/proofs/signer_keys.hpp"
#include "core/ledger/chain.hpp"
#include "paxledger/client_state.hpp"

namespace paxledger {
namespace {

Block block_of(const ledger::Block& stored, const client::Outcomes& outcomes) {
  const ledger::BlockHeader& header = stored.header;
  Block block{header.height.value(), stored.hash.hex(), time_of(header.proposal.timestamp), {}};
  for (const auto bytes : value_or_throw(ledger::split_ops(stored.ops.view(), header.op_count))) {
    const auto command = kv::parse_command(bytes);
    const auto show = [](std::string_view part) { return printable(part); };
    block.commands.push_back({std::string(bytes), command ? kv::text_of(*command, show) : "",
                              outcomes ? outcomes->at(block.commands.size()).text() : ""});
  }
  return block;
}

}  // namespace

void Client::chain(const std::function<void(const Block&)>& visit, const ChainOptions& options) {
  client::Client& client = state()->core();
  const auto wanted = state()->call_to(options.timeout, options.node);
  const auto call = value_or_throw(client::find_chain_source(client, wanted), "chain: ").call;
  const Height head = value_or_throw(client::read_height(client, call), "chain: ");
  const Height first = options.first
                           ? Height(*options.first)
                           : value_or_throw(client::read_first_height(client, call), "chain: ");
  std::optional<ledger::Chain> chain;
  if (first == Height(1) && client.options().cluster) chain.emplace(*client.options().cluster);
  const auto take = [&](const ledger::Block& block, const client::Outcomes& outcomes) {
    if (!chain) chain.emplace(Height(first.value() - 1), block.header.previous);
    auto linked = chain->append(block);
    if (linked) visit(block_of(block, outcomes));
    return linked;
  };
  const Height last = std::min(head, Height(options.last.value_or(UINT64_MAX)));
  const auto read = client::read_blocks(client, call, first, last, take);
  if (!read) check(client::Outcome::of(read.error()), "chain: ");
}

std::string Client::admin(std::uint32_t node, std::string_view action, std::string_view argument,
                          const CallOptions& options) {
  const auto answer = run(context_of("admin", action), [&](const auto& done) {
    state()->core().admin(action, argument, state()->call_to(call_of(options).deadline, node),
                          done);
  });
  return std::string(answer.value.view());
}

std::string Client::member_keys(const CallOptions& options) {
  return ledger::to_text(value_or_throw(client::fetch_keys(state()->core(), call_of(options))));
}

std::string Client::trusted_keys() const {
  const auto keys = state()->usable().verifier->trust().keys;
  return keys ? ledger::to_text(*keys) : "";
}

std::string Client::checkpoint() const {
  return state()->usable().verifier->trust().note;
}

}  // namespace paxledger
