#include "operations/backup/save/unlogged_state.hpp"

#include <algorithm>
#include <future>
#include <map>
#include <utility>

#include "base/try.hpp"
#include "core/kv/tree/proof.hpp"
#include "operations/backup/concat.hpp"
#include "operations/backup/files/history_backup.hpp"
#include "operations/backup/save/joint_note.hpp"
#include "operations/backup/save/timeouts.hpp"

namespace paxledger::backup {
namespace {

std::future<client::Outcome> ask_unlogged(client::Client& client, const client::CallOptions& call,
                                          const kv::KeyRange& range, Height known, Height at,
                                          bool is_local = true) {
  // No value in this JSON needs escaping.
  const std::string argument =
      concat(R"({"from":")", to_hex(range.from), R"(","to":")", to_hex(range.to), R"(","known":)",
             known.value(), R"(,"at":)", at.value(), R"(,"local":)", is_local ? "true" : "false",
             R"(,"runs":true})");
  return client.admin("prove", argument, call);
}

Result<kv::Proof> proof_in(const client::Outcome& answer) {
  if (!answer.ok()) return answer.error();
  return kv::decode_proof(answer.value.view());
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
               concat("the state of the nodes does not continue the remembered checkpoint. Keep "
                      "both as evidence.\n\nRemembered:\n",
                      trust.note, "\nReceived:\n", state.note)};
  }
  return failure;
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

Result<UnloggedState> sign_unlogged_state(const Nodes& nodes,
                                          const std::vector<std::size_t>& endpoints,
                                          const client::Trust& trust) {
  // An election adds a block even on full disks, so the nodes may sign at different heights.
  constexpr int kRoundsMax = 3;
  const std::size_t voters = trust.keys->keys.size();
  std::string said;
  bool is_local = std::ranges::none_of(nodes.read_status(), &health::NodeReport::has_leader);
  Duration deadline = nodes.client.options().deadline;
  for (int round = 0; round < kRoundsMax; ++round) {
    std::map<std::size_t, std::future<client::Outcome>> answers;
    for (const std::size_t endpoint : endpoints) {
      answers[endpoint] = ask_unlogged(nodes.client, {deadline, endpoint}, sealed_range(),
                                       trust.checkpoint.height, Height(0), is_local);
    }
    std::map<std::size_t, kv::Proof> proofs;
    std::size_t pruned = 0;
    bool has_timeout = false;
    said.clear();
    for (auto& [endpoint, answer] : answers) {
      auto proof = proof_in(answer.get());
      said +=
          concat("; ", nodes.names[endpoint], ": ", proof ? "has signed" : proof.error().message);
      if (proof) {
        proofs[endpoint] = std::move(*proof);
      } else if (proof.error().code == ErrorCode::pruned) {
        ++pruned;
        if (2 * pruned > voters) return proof.error();
      } else if (has_timed_out(proof.error())) {
        has_timeout = true;
      }
    }
    auto state = find_agreed_state(proofs, trust);
    if (state && is_local) state->is_current = is_newest_of_all(*state, proofs, voters);
    if (state || state.error().code != ErrorCode::not_found) return state;
    if (has_timeout) deadline *= 2;
    if (2 * proofs.size() > voters) continue;
    if (is_local && !has_timeout) break;
    is_local = true;
  }
  return Error{ErrorCode::io, concat("nothing was saved: the disks are full, and the backup lacks "
                                     "the signatures of one state by ",
                                     voters / 2 + 1, " of the ", voters, " trusted keys", said)};
}

Result<std::shared_ptr<client::Spool>> fetch_unlogged_state(client::Client& client,
                                                            const UnloggedState& state,
                                                            const Observer& observer) {
  auto pages = std::make_shared<client::Spool>();
  PageChecker checker(std::nullopt, {});
  kv::KeyRange rest;
  std::string failure;
  for (const std::size_t endpoint : state.endpoints) {
    const auto ask = [&](client::CallOptions call) {
      call.endpoint = endpoint;
      return proof_in(ask_unlogged(client, call, rest, Height(0), state.checkpoint.height).get());
    };
    for (;;) {
      auto page = ask_with_retries(client, observer, ask);
      if (!page) {
        failure = page.error().message;
        break;
      }
      page->note = state.note;
      const SharedBytes proof(kv::encode_proof(*page));
      RETURN_IF_ERROR(checker.add(proof.view()));
      RETURN_IF_ERROR(pages->push({.proof = proof}));
      if (checker.is_complete()) return pages;
      observer.progress(concat("fetching: ", checker.summary().keys, " keys"));
      rest.from = page->range.to;
    }
  }
  return Error{ErrorCode::io, concat("nothing was saved: no node sends the keys from \"",
                                     printable(rest.from), "\" on: ", failure)};
}

}  // namespace paxledger::backup
