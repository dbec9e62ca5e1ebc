#include "cli/recovery/backup_source.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "base/try.hpp"
#include "cli/cluster/full_disks.hpp"
#include "cli/cluster/status_command.hpp"
#include "cli/recovery/history_backup.hpp"
#include "client/keys/block_reader.hpp"
#include "client/keys/scan.hpp"
#include "client/proofs/signer_keys.hpp"
#include "kv/state_keys.hpp"

namespace paxledger::cli {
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

Result<BackupSource> BackupSource::open(Connection& connection, const std::string& keys_file) {
  BackupSource source(connection);
  ASSIGN_OR_RETURN(verifier, connection.verifier(keys_file));
  source.verifier_ = std::move(verifier);
  show_progress("waiting for a checkpoint");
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
  const std::vector<Json> nodes = node_status(*connection_);
  endpoints_.clear();
  for (std::size_t endpoint = 0; endpoint < nodes.size(); ++endpoint) {
    if (!get_or(nodes[endpoint], "reachable", false)) continue;
    endpoints_.push_back(endpoint);
    const bool has_first = get_or(nodes[endpoint], "first_block", UINT64_MAX) == 1;
    if (has_first && !get_or(nodes[endpoint], "non_voting", false)) keeps_first_block_ = true;
  }
  std::ranges::stable_partition(endpoints_,
                                [&](std::size_t each) { return is_ready(nodes[each]); });
  // Nodes behind a slow link miss the short deadline of a status.
  if (2 * endpoints_.size() <= nodes.size()) {
    keeps_first_block_ = keeps_first_block_ || endpoints_.empty();
    endpoints_ = *connection_->select(std::nullopt);
  }
  return lacks_room(nodes);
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
  verifier_ = std::make_shared<client::Verifier>(*connection_->client, trust_.keys);
  return {};
}

Result<void> BackupSource::open_unlogged() {
  RETURN_IF_ERROR(verifier_->remembered_height());  // This reads the file.
  trust_ = verifier_->trust();
  if (!trust_.keys) {
    ASSIGN_OR_RETURN(keys, client::fetch_keys_without_checkpoint(*connection_->client));
    trust_.keys = std::move(keys);
  }
  auto state = sign_unlogged_state(*connection_, endpoints_, trust_);
  if (!state && state.error().code == ErrorCode::pruned) {
    skip_history_check(state.error());
    state = sign_unlogged_state(*connection_, endpoints_, {.keys = trust_.keys});
  }
  if (!state) return state.error();
  RETURN_IF_ERROR(check_is_newer(state->checkpoint.height));
  say("the nodes cannot write, so they have signed their state without logging it");
  unlogged_ = std::move(*state);
  return {};
}

void BackupSource::skip_history_check(const Error& reason) {
  say("warning: checking only the signatures of this backup: " + reason.message);
  is_history_checked_ = false;
}

Result<void> BackupSource::check_is_newer(Height height) const {
  if (is_history_checked_ || height > trust_.checkpoint.height) return {};
  return Error{ErrorCode::unverified,
               fmt::format("the node says that checkpoint {} is too old, but offers checkpoint "
                           "{}: the history was rolled back, or the node lies",
                           trust_.checkpoint.height.value(), height.value())};
}

Result<std::shared_ptr<client::Spool>> BackupSource::fetch_state() {
  if (unlogged_) return fetch_unlogged_state(*connection_->client, *unlogged_);
  const auto progress = [](std::size_t keys) {
    show_progress(fmt::format("fetching: {} keys", keys));
  };
  const client::Query query{
      .progress = progress, .verifier = verifier_, .range = kv::KeyRange{}, .keep_proofs = true};
  ASSIGN_OR_RETURN(scanned, client::scan(*connection_->client, query));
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
  client::Client& client = *connection_->client;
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
      if (!taken && taken.error().code != ErrorCode::unverified) return taken;
      if (read.error().code == ErrorCode::pruned) continue;
      reasons += fmt::format("; {}: {}", connection_->name(endpoint), read.error().message);
    }
    if (first > before) continue;
    if (!taken) return taken;
    if (reasons.empty()) {
      return Error{ErrorCode::pruned,
                   fmt::format("the nodes have pruned block {}, which the backup needs next",
                               first.value())};
    }
    if (steady_clock::now() - progressed_at >= client.options().deadline) {
      return Error{ErrorCode::not_found,
                   fmt::format("no node can read the first of the blocks {} to {}{}", first.value(),
                               last.value(), reasons)};
    }
    std::this_thread::sleep_for(kBackupRetryPause);
  }
  return {};
}

}  // namespace paxledger::cli
