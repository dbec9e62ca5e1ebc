#include "operations/backup/save/backup_source.hpp"

#include <algorithm>
#include <numeric>
#include <thread>
#include <utility>

#include "base/try.hpp"
#include "client/history/block_reader.hpp"
#include "client/keys/scan.hpp"
#include "client/proofs/signer_keys.hpp"
#include "core/kv/state_keys.hpp"
#include "operations/backup/concat.hpp"
#include "operations/backup/files/history_backup.hpp"

namespace paxledger::backup {
namespace {

// Checks that the history continues the remembered checkpoint. Errors: pruned, only if more than
// half of the endpoints say so; those of a verified read.
Result<client::Proven> check_history(client::Verifier& verifier, const client::CallOptions& call) {
  auto first = verifier.get(kv::kCountersKey, call);
  if (first || first.error().code != ErrorCode::pruned) return first;
  const std::size_t endpoints = verifier.client().options().endpoints.size();
  std::size_t pruned = 0;
  for (std::size_t endpoint = 0; endpoint < endpoints; ++endpoint) {
    auto proven = verifier.get(kv::kCountersKey, {call.deadline, endpoint});
    if (proven || proven.error().code == ErrorCode::unverified) return proven;
    if (proven.error().code == ErrorCode::pruned) ++pruned;
  }
  if (pruned > endpoints / 2) return first;
  return Error{ErrorCode::no_quorum, "too few nodes confirm this: " + first.error().message};
}

// Tells whether the error says nothing about the blocks that the node has.
bool is_silence(const Error& error) {
  return error.code == ErrorCode::timeout || error.code == ErrorCode::io ||
         error.code == ErrorCode::shutting_down || has_timed_out(error);
}

// Only an answer can end a file. After mere silence, the next run continues it.
Error unread_blocks(Height first, Height last, bool has_answer, const std::string& reasons) {
  const std::string blocks = concat("the blocks ", first.value(), " to ", last.value(), reasons);
  if (has_answer) return {ErrorCode::not_found, "no node can read the first of " + blocks};
  return {ErrorCode::timeout, "no node sends " + blocks};
}

}  // namespace

Result<BackupSource> BackupSource::open(const Nodes& nodes,
                                        std::shared_ptr<client::Verifier> verifier,
                                        const Observer& observer) {
  BackupSource source(nodes, observer);
  source.verifier_ = std::move(verifier);
  observer.progress("waiting for a checkpoint");
  const auto open = [&source](const client::CallOptions& call) { return source.open_once(call); };
  RETURN_IF_ERROR(ask_with_retries(nodes.client, observer, open));
  return source;
}

Result<void> BackupSource::open_once(const client::CallOptions& call) {
  if (survey_nodes()) {
    auto opened = open_unlogged();
    if (opened || opened.error().code == ErrorCode::unverified) return opened;
    // There may be room again.
    if (open_logged(call)) return {};
    return opened;
  }
  auto opened = open_logged(call);
  // A node finds that its disk is full only when it tries to write.
  if (opened || opened.error().code == ErrorCode::unverified || !survey_nodes()) return opened;
  return open_unlogged();
}

bool BackupSource::survey_nodes() {
  const std::vector<health::NodeReport> nodes = nodes_->read_status();
  endpoints_.clear();
  for (std::size_t endpoint = 0; endpoint < nodes.size(); ++endpoint) {
    const health::NodeReport& node = nodes[endpoint];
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
  return health::full_disks_stop_writes(nodes);
}

Result<void> BackupSource::open_logged(const client::CallOptions& call) {
  // The scan cannot make this check: it also ends with `pruned` if nodes drop the state it reads.
  const auto linked = check_history(*verifier_, call);
  trust_ = verifier_->trust();
  if (linked) {
    // That check may have used an old checkpoint. A seal shows that there is one with all writes.
    RETURN_IF_ERROR(prove_seal(call));
    return {};
  }
  if (linked.error().code != ErrorCode::pruned || trust_.note.empty()) return linked.error();
  skip_history_check(linked.error());
  verifier_ = std::make_shared<client::Verifier>(nodes_->client, trust_.keys);
  return {};
}

Result<void> BackupSource::open_unlogged() {
  RETURN_IF_ERROR(verifier_->remembered_height());  // loads the verifier's file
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
  const auto scan = [&](const client::CallOptions& call) {
    return client::scan(nodes_->client, query, call);
  };
  ASSIGN_OR_RETURN(scanned, ask_with_retries(nodes_->client, *observer_, scan));
  RETURN_IF_ERROR(check_is_newer(scanned.height));
  return scanned.pages;
}

Result<std::string> BackupSource::fetch_seal() {
  if (unlogged_) return unlogged_->seal;
  const auto prove = [this](const client::CallOptions& call) { return prove_seal(call); };
  return ask_with_retries(nodes_->client, *observer_, prove);
}

Result<std::string> BackupSource::prove_seal(const client::CallOptions& call) {
  const auto prove = [&](const auto& done) { verifier_->prove(sealed_range(), call, done); };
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
  NodeChoice choice(endpoints_, client.options().deadline);
  while (first <= last) {
    const Height before = first;
    std::string reasons;
    bool has_answer = false;
    NodeChoice::Answered answered;
    while (const auto call = choice.next(answered)) {
      const Height asked = first;
      const auto read = client::read_blocks(client, *call, first, last, sink);
      if (read) return {};
      RETURN_IF_ERROR(observer_->check_not_cancelled());
      if (!taken && taken.error().code != ErrorCode::unverified) return taken;
      if (first > asked) choice.note_progress(*call);
      choice.note(*call, read, answered);
      if (!is_silence(read.error())) has_answer = true;
      if (read.error().code == ErrorCode::pruned || has_timed_out(read.error())) continue;
      reasons += concat("; ", nodes_->names[*call->endpoint], ": ", read.error().message);
    }
    if (first > before) continue;
    if (!taken) return taken;
    if (choice.silence()) reasons += "; " + choice.silence()->message;
    if (reasons.empty()) {
      return Error{ErrorCode::pruned, concat("the nodes have pruned block ", first.value(),
                                             ", which the backup needs next")};
    }
    if (steady_clock::now() - progressed_at >= client.options().deadline) {
      return unread_blocks(first, last, has_answer, reasons);
    }
    std::this_thread::sleep_for(kBackupRetryPause);
  }
  return {};
}

}  // namespace paxledger::backup
