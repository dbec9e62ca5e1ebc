#include "cli/recovery/unlogged_state.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <map>
#include <utility>

#include "base/try.hpp"
#include "cli/cluster/status_command.hpp"
#include "cli/recovery/history_backup.hpp"
#include "cli/recovery/joint_note.hpp"

namespace paxledger::cli {
namespace {

std::future<client::Outcome> ask_unlogged(client::Client& client, std::size_t endpoint,
                                          const kv::KeyRange& range, Height known, Height at,
                                          bool is_local = true) {
  const Json argument{{"from", to_hex(range.from)},
                      {"to", to_hex(range.to)},
                      {"known", known.value()},
                      {"at", at.value()},
                      {"local", is_local}};
  return client.admin("prove", argument.dump(), {.endpoint = endpoint});
}

Result<kv::Proof> proof_in(const client::Outcome& answer) {
  return answer.ok() ? kv::decode_proof(answer.value.view()) : answer.error();
}

// `proofs` has the answer of each endpoint. Errors: not_found, if no state has a majority.
Result<UnloggedState> find_agreed_state(const std::map<std::size_t, kv::Proof>& proofs,
                                        const client::Trust& trust) {
  Error failure{ErrorCode::not_found, "no majority"};
  for (const auto& candidate : proofs) {
    kv::Proof proof = candidate.second;
    JointNote note(std::string(ledger::text_of_note(proof.note)), *trust.keys);
    UnloggedState state;
    for (const auto& [endpoint, other] : proofs) {
      if (note.add(other.note)) state.endpoints.push_back(endpoint);
    }
    proof.note = note.text();
    state.note = proof.note;
    state.seal = kv::encode_proof(proof);
    const auto checkpoint = ledger::verify_note(state.note, *trust.keys);
    if (!checkpoint || !Seal::of(state.seal)) continue;
    state.checkpoint = *checkpoint;
    if (trust.note.empty() || trust.checkpoint == *checkpoint ||
        ledger::verify_extends(trust.checkpoint, *checkpoint, proof.consistency)) {
      return state;
    }
    failure = {ErrorCode::unverified,
               fmt::format("the state of the nodes does not continue the remembered checkpoint. "
                           "Keep both as evidence.\n\nRemembered:\n{}\nReceived:\n{}",
                           trust.note, state.note)};
  }
  return failure;
}

bool has_any_leader(Connection& connection) {
  return std::ranges::any_of(node_status(connection), [](const Json& node) {
    return get_or(node, "leader", std::uint32_t{0}) != 0;
  });
}

// A node acknowledges only what it has applied. So no write is missing if no voter is ahead.
bool is_newest_of_all(const UnloggedState& state, const std::map<std::size_t, kv::Proof>& proofs,
                      std::size_t voters) {
  const Revision revision = Seal::of(state.seal)->revision;
  return proofs.size() >= voters && std::ranges::all_of(proofs, [revision](const auto& each) {
           const std::string bytes = kv::encode_proof(each.second);
           const auto seal = Seal::of(bytes);
           return seal && seal->revision <= revision;
         });
}

}  // namespace

Result<UnloggedState> sign_unlogged_state(Connection& connection,
                                          const std::vector<std::size_t>& endpoints,
                                          const client::Trust& trust) {
  // An election adds a block even on full disks, so the nodes may sign at different heights.
  constexpr int kRoundsMax = 3;
  const std::size_t voters = trust.keys->keys.size();
  std::string said;
  bool is_local = !has_any_leader(connection);
  for (int round = 0; round < kRoundsMax; ++round) {
    std::map<std::size_t, std::future<client::Outcome>> answers;
    for (const std::size_t endpoint : endpoints) {
      answers[endpoint] = ask_unlogged(*connection.client, endpoint, sealed_range(),
                                       trust.checkpoint.height, Height(0), is_local);
    }
    std::map<std::size_t, kv::Proof> proofs;
    std::size_t pruned = 0;
    said.clear();
    for (auto& [endpoint, answer] : answers) {
      auto proof = proof_in(answer.get());
      said += fmt::format("; {}: {}", connection.name(endpoint),
                          proof ? "has signed" : proof.error().message);
      if (proof) {
        proofs[endpoint] = std::move(*proof);
      } else if (proof.error().code == ErrorCode::pruned && 2 * ++pruned > voters) {
        return proof.error();
      }
    }
    auto state = find_agreed_state(proofs, trust);
    if (state && is_local) state->is_current = is_newest_of_all(*state, proofs, voters);
    if (state || state.error().code != ErrorCode::not_found) return state;
    if (2 * proofs.size() > voters) continue;
    if (is_local) break;
    is_local = true;
  }
  return Error{ErrorCode::io,
               fmt::format("nothing was saved: the disks are full, and the backup lacks the "
                           "signatures of one state by {} of the {} trusted keys{}",
                           voters / 2 + 1, voters, said)};
}

Result<std::shared_ptr<client::Spool>> fetch_unlogged_state(client::Client& client,
                                                            const UnloggedState& state) {
  auto pages = std::make_shared<client::Spool>();
  PageChecker checker(std::nullopt, {});
  kv::KeyRange rest;
  std::string failure;
  for (const std::size_t endpoint : state.endpoints) {
    for (;;) {
      auto page =
          proof_in(ask_unlogged(client, endpoint, rest, Height(0), state.checkpoint.height).get());
      if (!page) {
        failure = page.error().message;
        break;
      }
      page->note = state.note;
      const SharedBytes proof(kv::encode_proof(*page));
      RETURN_IF_ERROR(checker.add(proof.view()));
      RETURN_IF_ERROR(pages->push({.proof = proof}));
      if (checker.is_complete()) return pages;
      show_progress(fmt::format("fetching: {} keys", checker.summary().keys));
      rest.from = page->range.to;
    }
  }
  return Error{ErrorCode::io,
               fmt::format("nothing was saved: no node sends the keys from \"{}\" on: {}",
                           printable(rest.from), failure)};
}

}  // namespace paxledger::cli
