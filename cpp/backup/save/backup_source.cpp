#include "backup/save/backup_source.hpp"

#include <algorithm>
#include <numeric>
#include <thread>
#include <utility>

#include "backup/concat.hpp"
#include "backup/files/history_backup.hpp"
#include "base/try.hpp"
#include "client/keys/block_reader.hpp"
#include "client/keys/scan.hpp"
#include "client/proofs/signer_keys.hpp"
#include "kv/state_keys.hpp"

namespace paxledger::backup {
namespace {

// Checks that the history continues the remembered checkpoint. Errors: pruned, only if more than
// half of the endpoints say so; those of a verified read.
Result<client::Proven> check_history(client::Verifier& verifier) {
  auto first = verifier.get(kv::kCountersKey);
  if (first || first.error().code != ErrorCode::pruned) return first;
  const std::size_t endpoints = verifier.client().options().endpoints.size();
  std::size_t pruned = 0;
  for (std::size_t endpoint = 0; endpoint < endpoints; ++endpoint) {
    auto proven = verifier.get(kv::kCountersKey, {.endpoint = endpoint});
    if (proven || proven.error().code == ErrorCode::unverified) return proven;
    if (proven.error().code == ErrorCode::pruned) ++pruned;
  }
  if (pruned > endpoints / 2) return first;
  return Error{ErrorCode::no_quorum, "too few nodes confirm this: " + first.error().message};
}

}  // namespace

Result<BackupSource> BackupSource::open(const Nodes& nodes,
                                        std::shared_ptr<client::Verifier> verifier,
                                        const Observer& observer) {
  BackupSource source(nodes, observer);
  source.verifier_ = std::move(verifier);
  observer.progress("waiting for a checkpoint");
  if (source.survey_nodes()) {
    const auto opened = source.open_unlogged();
    if (opened) return source;
    // There may be room again, or nodes of an earlier release may have a checkpoint of all writes.
    if (opened.error().code == ErrorCode::unverified || !source.open_logged()) {
      return opened.error();
    }
    return source;
  }
  const auto opened = source.open_logged();
  if (opened) return source;
  // A node finds that its disk is full only when it tries to write.
  if (opened.error().code == ErrorCode::unverified || !source.survey_nodes()) return opened.error();
  RETURN_IF_ERROR(source.open_unlogged());
  return source;
}

bool BackupSource::survey_nodes() {
  const std::vector<control::NodeReport> nodes = nodes_->read_status();
  endpoints_.clear();
  for (std::size_t endpoint = 0; endpoint < nodes.size(); ++endpoint) {
    const control::NodeReport& node = nodes[endpoint];
    if (!node.is_reachable) continue;
    endpoints_.push_back(endpoint);
    if (node.first_block == 1U && !node.non_voting) keeps_first_block_ = true;
  }
  std::ranges::stable_partition(endpoints_,
                                [&](std::size_t each) { return nodes[each].is_ready(); });
  // Nodes behind a slow link miss the short deadline of a status.
  if (2 * endpoints_.size() <= nodes.size()) {
    keeps_first_block_ = keeps_first_block_ || endpoints_.empty();
    endpoints_.resize(nodes.size());
    std::iota(endpoints_.begin(), endpoints_.end(), std::size_t{0});
  }
  return control::full_disks_stop_writes(nodes);
}

Result<void> BackupSource::open_logged() {
  // The scan cannot make this check: it also ends with `pruned` if nodes drop the state it reads.
  const auto linked = check_history(*verifier_);
  trust_ = verifier_->trust();
  if (linked) {
    // That check may have used an old checkpoint. A seal shows that there is one with all writes.
    RETURN_IF_ERROR(fetch_seal());
    return {};
  }
  if (linked.error().code != ErrorCode::pruned || trust_.note.empty()) return linked.error();
  skip_history_check(linked.error());
  verifier_ = std::make_shared<client::Verifier>(nodes_->client, trust_.keys);
  return {};
}

Result<void> BackupSource::open_unlogged() {
  RETURN_IF_ERROR(verifier_->remembered_height());  // This reads the file.
  trust_ = verifier_->trust();
  if (!trust_.keys) {
    ASSIGN_OR_RETURN(keys, client::fetch_keys_without_checkpoint(nodes_->client));
    trust_.keys = std::move(keys);
  }
  auto state = sign_unlogged_state(*nodes_, endpoints_, trust_);
  if (!state && state.error().code == ErrorCode::pruned) {
    skip_history_check(state.error());
    state = sign_unlogged_state(*nodes_, endpoints_, {.keys = trust_.keys});
  }
  if (!state) return state.error();
  RETURN_IF_ERROR(check_is_newer(state->checkpoint.height));
  observer_->note("the nodes cannot write, so they have signed their state without logging it");
  unlogged_ = std::move(*state);
  return {};
}

void BackupSource::skip_history_check(const Error& reason) {
  observer_->note("warning: checking only the signatures of this backup: " + reason.message);
  is_history_checked_ = false;
}

Result<void> BackupSource::check_is_newer(Height height) const {
  if (is_history_checked_ || height > trust_.checkpoint.height) return {};
  return Error{ErrorCode::unverified,
               concat("the node says that checkpoint ", trust_.checkpoint.height.value(),
                      " is too old, but offers checkpoint ", height.value(),
                      ": the history was rolled back, or the node lies")};
}

Result<std::shared_ptr<client::Spool>> BackupSource::fetch_state() {
  if (unlogged_) return fetch_unlogged_state(nodes_->client, *unlogged_, *observer_);
  const auto progress = [this](std::size_t keys) {
    observer_->progress(concat("fetching: ", keys, " keys"));
  };
  const client::Query query{
      .progress = progress, .verifier = verifier_, .range = kv::KeyRange{}, .keep_proofs = true};
  ASSIGN_OR_RETURN(scanned, client::scan(nodes_->client, query));
  RETURN_IF_ERROR(check_is_newer(scanned.height));
  return scanned.pages;
}

Result<std::string> BackupSource::fetch_seal() {
  if (unlogged_) return unlogged_->seal;
  const auto prove = [this](const auto& done) { verifier_->prove(sealed_range(), {}, done); };
  ASSIGN_OR_RETURN(proven, client::await<Result<client::Proven>>(prove));
  RETURN_IF_ERROR(check_is_newer(proven.checkpoint.height));
  return std::string(proven.page.proof.view());
}

Result<void> BackupSource::read_blocks(
    Height first, Height last, const std::function<Result<void>(const ledger::Block&)>& take) {
  using std::chrono::steady_clock;
  client::Client& client = nodes_->client;
  auto progressed_at = steady_clock::now();
  Result<void> taken;
  const auto sink = [&](const ledger::Block& block, const client::Outcomes& /*outcomes*/) {
    taken = take(block);
    if (taken) first = first.next();
    progressed_at = steady_clock::now();
    return taken;
  };
  while (first <= last) {
    const Height before = first;
    std::string reasons;
    for (const std::size_t endpoint : endpoints_) {
      const auto read = client::read_blocks(client, {.endpoint = endpoint}, first, last, sink);
      if (read) return {};
      RETURN_IF_ERROR(observer_->check_not_cancelled());
      if (!taken && taken.error().code != ErrorCode::unverified) return taken;
      if (read.error().code == ErrorCode::pruned) continue;
      reasons += concat("; ", nodes_->names[endpoint], ": ", read.error().message);
    }
    if (first > before) continue;
    if (!taken) return taken;
    if (reasons.empty()) {
      return Error{ErrorCode::pruned, concat("the nodes have pruned block ", first.value(),
                                             ", which the backup needs next")};
    }
    if (steady_clock::now() - progressed_at >= client.options().deadline) {
      return Error{ErrorCode::not_found, concat("no node can read the first of the blocks ",
                                                first.value(), " to ", last.value(), reasons)};
    }
    std::this_thread::sleep_for(kBackupRetryPause);
  }
  return {};
}

}  // namespace paxledger::backup
