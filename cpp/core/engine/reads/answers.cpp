#include "core/engine/reads/answers.hpp"

#include <algorithm>
#include <utility>

#include "core/engine/membership/topic_gate.hpp"
#include "core/engine/reads/gap_check.hpp"
#include "core/kv/commands/origin.hpp"
#include "core/kv/transactions/evaluation.hpp"
#include "core/ledger/signed_note.hpp"

namespace paxledger::engine {
namespace {

constexpr std::size_t kPageBytesMax = std::size_t{2} << 20;
// For the ReadBacklog, in steps through a tree.
constexpr std::size_t kWorkPerRead = 200;
constexpr std::size_t kWorkPerItem = 4;
constexpr std::size_t kProofBytesPerWork = 8;
constexpr std::uint64_t kWorkPerView = 100;
constexpr std::uint64_t kWorkPerKey = 2;
constexpr std::uint64_t kWorkPerLevel = 4;
constexpr std::uint64_t kBytesPerWork = 256;
constexpr std::uint64_t kWorkPerUndo = 10;
// A state that took more to reach is kept, for it may be asked for again.
constexpr std::uint64_t kCheapUndosMax = 256;

std::string no_longer_kept(Height height) {
  return "this node no longer keeps the state of height " + std::to_string(height.value()) +
         "; start the scan again";
}

PagedStates::Page page_of(Height at, bool has_more) {
  if (at == Height(0)) return PagedStates::Page::first;
  return has_more ? PagedStates::Page::middle : PagedStates::Page::last;
}

std::string in_the_future(std::uint64_t revision, Revision newest) {
  return "revision " + std::to_string(revision) + " is in the future; the newest is " +
         std::to_string(newest.value());
}

// The lowest checkpoint that gives the answer which the newest state gives.
Height checkpoint_needed(const Prove& prove, const Step& step) {
  const Checkpoints& checkpoints = step.checkpoints;
  const Height with_tree =
      checkpoints.has_tree() ? Height(1) : checkpoints.verified_height().next();
  const Height lowest = std::max({with_tree, step.applied.epoch_began(),
                                  std::min(prove.known, step.applied.checkpoint_height())});
  const std::string& key = prove.range.from;
  if (checkpoints.verified() && prove.range == kv::KeyRange::of_key(key)) {
    const auto entry = step.applied.store().find(key);
    if (entry && entry == checkpoints.verified()->tree.find(key)) return lowest;
  }
  return std::max(lowest, step.applied.changed_at());
}

// A poll without a place is how clients check their node. If it waited behind slow reads, they
// would take their watches to another node, and overload that too.
bool is_cheap(const ClientRead& read) {
  const auto* const poll = std::get_if<Poll>(&read.what);
  return std::holds_alternative<Lookup>(read.what) || (poll != nullptr && !poll->query.from);
}

}  // namespace

Answers::Missing Answers::answer(const ClientRead& read, const Step& step) {
  if (is_cheap(read) || !backlog_.is_busy(step.now)) {
    return answer_now(read, false, step);
  }
  postpone(read, false, step);
  return std::nullopt;
}

Answers::Missing Answers::answer_now(const ClientRead& read, bool has_checkpoint,
                                     const Step& step) {
  Result<void> allowed = check_topic_use(read, step.applied.store());
  if (allowed) allowed = check_gaps(read, step.applied.store());
  if (!allowed) {
    const Error& error = allowed.error();
    step.reply(read.request, kv::CommandResult{.code = error.code, .reason = error.reason},
               error.message);
    return std::nullopt;
  }
  const auto* const prove = std::get_if<Prove>(&read.what);
  if (prove != nullptr && prove->is_unlogged) {
    const auto& state = step.checkpoints.unlogged();
    const bool is_current = state && state->height() == step.applied.height();
    if (prove->at == Height(0) && !is_current) return step.applied.height();
  } else if (prove != nullptr && prove->at == Height(0) &&
             !(has_checkpoint && step.checkpoints.has_tree())) {
    const Height needed = checkpoint_needed(*prove, step);
    if (step.checkpoints.verified_height() < needed) return needed;
  }
  std::visit([&](const auto& what) { answer(read, what, step); }, read.what);
  return std::nullopt;
}

void Answers::postpone(const ClientRead& read, bool has_checkpoint, const Step& step) {
  if (backlog_.size() >= step.settings.limits.pending_requests_max) {
    return step.refuse(read, ErrorCode::overloaded, "too many reads wait at this node");
  }
  backlog_.add({read, expiry(read.deadline, step.now), has_checkpoint});
}

void Answers::release_unused(const Step& step) {
  paged_states_.expire(step.now, step.out.released);
  if (backlog_.size() == 0) stop_rewinding(step);
  last_messages_ = {};
}

void Answers::answer(const ClientRead& read, const Lookup& lookup, const Step& step) {
  step.reply(read.request, step.applied.store().read(lookup.key.view()));
}

void Answers::answer(const ClientRead& read, const Scan& scan, const Step& step) {
  const StateCopy newest{{{.height = step.applied.height()}, {}}, step.applied.store().tree()};
  const StateCopy* const state = scan.at == Height(0) ? &newest : paged_states_.find(scan.at);
  if (state == nullptr) return step.refuse(read, ErrorCode::pruned, no_longer_kept(scan.at));
  kv::ScanPage page = kv::scan(state->tree, scan.prefix.view(), scan.after.view(), scan.count_max,
                               std::min(scan.bytes_max, kPageBytesMax));
  backlog_.charge(kWorkPerRead + page.steps + kWorkPerItem * page.items.size(), step.now);
  const bool has_more = page.more;
  step.out.replies.push_back({read.request, std::move(page), state->height(), {}});
  if (has_more || scan.at != Height(0)) {
    paged_states_.keep(*state, page_of(scan.at, has_more), step.now, step.out.released);
  }
}

void Answers::answer(const ClientRead& read, const Prove& prove, const Step& step) {
  if (prove.is_unlogged) {
    const auto& state = step.checkpoints.unlogged();
    const bool is_kept = state && (prove.at == Height(0) || prove.at == state->height());
    if (is_kept) return answer_proof(read, *state, step);
    return step.refuse(read, ErrorCode::pruned, no_longer_kept(prove.at));
  }
  const auto& verified = step.checkpoints.verified();
  if (prove.at == Height(0)) return answer_proof(read, *verified, step);
  const bool is_newest = step.checkpoints.has_tree() && prove.at == verified->height();
  const StateCopy* const state = is_newest ? &*verified : paged_states_.find(prove.at);
  if (state != nullptr && state->is_signed()) return answer_proof(read, *state, step);
  step.refuse(read, ErrorCode::pruned, no_longer_kept(prove.at));
}

bool Answers::await_checkpoint(const ClientRead& read, Height needed, const Step& step) {
  if (waiting_proofs_.size() >= step.settings.limits.pending_requests_max) {
    step.refuse(read, ErrorCode::overloaded, "too many reads wait for a checkpoint");
    return false;
  }
  waiting_proofs_.emplace(expiry(read.deadline, step.now), WaitingProof{read, needed});
  return true;
}

void Answers::refuse_proofs(Instant until, ErrorCode code, std::string_view why, const Step& step) {
  while (!waiting_proofs_.empty() && waiting_proofs_.begin()->first <= until) {
    step.refuse(waiting_proofs_.begin()->second.read, code, std::string(why));
    waiting_proofs_.erase(waiting_proofs_.begin());
  }
}

void Answers::answer_waiting_proofs(const Step& step) {
  std::erase_if(waiting_proofs_, [&](const auto& waiting) {
    if (waiting.second.needed > step.checkpoints.verified_height()) return false;
    if (backlog_.is_busy(step.now)) {
      postpone(waiting.second.read, true, step);
    } else {
      answer_proof(waiting.second.read, *step.checkpoints.verified(), step);
    }
    return true;
  });
}

void Answers::answer_proof(const ClientRead& read, const StateCopy& state, const Step& step) {
  const auto& prove = std::get<Prove>(read.what);
  if (const auto allowed = check_topic_use(prove, state.tree); !allowed) {
    const Error& error = allowed.error();
    return step.reply(read.request, kv::CommandResult{.code = error.code, .reason = error.reason},
                      error.message);
  }
  expects_proofs_until_ = step.now + 25 * step.settings.timing.election_timeout;
  // A proof shows the keys closest to its range. They have the prefix if any key has.
  kv::Tree::Cursor cursor = state.tree.seek(prove.prefix);
  const bool has_prefix = cursor.next().value_or(kv::Entry()).key.starts_with(prove.prefix);
  backlog_.charge(kWorkPerRead + cursor.steps(), step.now);
  if (prove.range != kv::KeyRange::of_key(prove.range.from)) {
    // The search for the first key of a page may be much deeper than its proof.
    backlog_.charge(2 * state.tree.seek(prove.range.from).steps(), step.now);
  }
  if (!has_prefix) {
    return step.refuse(read, ErrorCode::unauthorized,
                       "no key begins with \"" + printable(prove.prefix) +
                           "\", and the proof of that would show a key of another user");
  }
  auto consistency = prove_consistency(state, prove.known);
  if (!consistency) {
    return step.refuse(read, consistency.error().code, consistency.error().message);
  }
  const kv::KeyRange page =
      kv::first_page(state.tree, prove.range, std::min(prove.bytes_max, kPageBytesMax));
  SharedBytes proof(kv::encode_proof({ledger::to_note(state.record), page,
                                      kv::prove_range(state.tree, page), std::move(*consistency)}));
  backlog_.charge(proof.size() / kProofBytesPerWork, step.now);
  step.out.replies.push_back(
      {read.request, kv::CommandResult{ErrorCode::ok, {}, std::move(proof)}, state.height(), {}});
  // Other readers must not get a state that only this node has signed.
  if (prove.is_unlogged) return;
  // The client may ask for the next page, or for another range.
  if (page != kv::KeyRange::of_key(page.from) || page != prove.range) {
    paged_states_.keep(state, page_of(prove.at, page != prove.range), step.now, step.out.released);
  }
}

void Answers::answer(const ClientRead& read, const View& view, const Step& step) {
  const kv::Tree& present = step.applied.store().tree();
  const Revision newest = step.applied.store().revision();
  const Revision revision = view.revision.value_or(newest);
  if (revision > newest) {
    return step.refuse(read, ErrorCode::bad_request, in_the_future(revision.value(), newest));
  }
  if (revision < newest) {
    const auto own = kv::Origin::of(present).check(revision);
    if (!own) return step.refuse(read, own.error().code, own.error().message);
  }
  if (const StateCopy* const kept = view.revision ? paged_states_.find(revision) : nullptr) {
    const bool more = answer_view(read, kept->tree, revision, step);
    return paged_states_.keep(StateCopy(*kept),
                              more ? PagedStates::Page::middle : PagedStates::Page::last, step.now,
                              step.out.released, revision);
  }
  const auto keep = [&](kv::Tree tree) {
    paged_states_.keep({{{.height = step.applied.height()}, {}}, std::move(tree)},
                       PagedStates::Page::first, step.now, step.out.released, revision);
  };
  if (revision == newest) {
    if (answer_view(read, present, revision, step)) keep(present);
    return;
  }
  const kv::RecentChanges& recent = step.applied.recent_changes();
  if (revision < recent.oldest()) {
    // The node's ClientService takes this refusal as the sign to read the page from disk.
    return step.refuse(read, ErrorCode::pruned,
                       "revision " + std::to_string(revision.value()) +
                           " is too old to scan; this node can go back to " +
                           std::to_string(recent.oldest().value()));
  }
  const std::uint64_t position = recent.position_of(revision);
  if (!rewind_to(position, step)) return backlog_.put_back({read, expiry(read.deadline, step.now)});
  kv::Tree tree = std::move(std::exchange(rewinding_, std::nullopt)->tree);
  if (answer_view(read, tree, revision, step) || recent.end() - position > kCheapUndosMax) {
    keep(std::move(tree));
  }
}

bool Answers::rewind_to(std::uint64_t position, const Step& step) {
  const kv::RecentChanges& recent = step.applied.recent_changes();
  if (rewinding_ && rewinding_->position < position) stop_rewinding(step);
  if (!rewinding_) rewinding_ = {step.applied.store().tree(), recent.end()};
  const std::uint64_t undos =
      std::min(rewinding_->position - position, ReadBacklog::kWorkMax / kWorkPerUndo);
  recent.rewind(*rewinding_, rewinding_->position - undos);
  backlog_.charge(undos * kWorkPerUndo, step.now);
  return rewinding_->position == position;
}

void Answers::stop_rewinding(const Step& step) {
  if (rewinding_) step.out.released.push_back(std::exchange(rewinding_, std::nullopt)->tree);
}

bool Answers::answer_view(const ClientRead& read, const kv::Tree& tree, Revision revision,
                          const Step& step) {
  const auto& view = std::get<View>(read.what);
  auto [result, work, more] = kv::evaluate(view.transaction.view(), tree, view.page_bytes);
  backlog_.charge(kWorkPerView + work.steps + kWorkPerLevel * work.levels +
                      kWorkPerKey * work.keys + work.bytes / kBytesPerWork +
                      view.transaction.size(),
                  step.now);
  result.revision = revision;
  // The value of a failure is the reason.
  step.reply(read.request, result,
             std::string(result.code == ErrorCode::ok ? "" : result.value.view()));
  return more && view.page_bytes != 0 && result.code == ErrorCode::ok;
}

void Answers::answer(const ClientRead& read, const Poll& poll, const Step& step) {
  constexpr std::uint64_t kWorkPerPoll = 20;
  constexpr std::uint64_t kChangeBytesPerWork = 128;
  const auto reply = [&](kv::ChangePage page) { step.reply(read.request, std::move(page)); };
  const Revision newest = step.applied.store().revision();
  const kv::PastPlace present{newest.next(), {}};
  if (!poll.query.from) return reply({{}, present});
  const Revision first = poll.query.from->revision;
  if (first > present.revision) {
    return step.refuse(read, ErrorCode::bad_request, in_the_future(first.value() - 1, newest));
  }
  if (poll.is_turn) return answer_turn(read, poll, step);
  if (poll.messages) return answer_messages(read, poll, step);
  if (auto own = kv::Origin::of(step.applied.store().tree()).check_watch(*poll.query.from); !own) {
    return step.refuse(read, own.error().code, own.error().message);
  }
  if (first <= step.applied.recent_changes().oldest()) {
    // The client must hear first how far its place has moved.
    if (poll.has_waited) return reply({{}, *poll.query.from});
    return step.reply(read.request, kv::CommandResult{ErrorCode::pruned, newest, {}},
                      "it is not among the recent changes");
  }
  std::uint64_t work = kWorkPerPoll;
  const kv::ChangePage& page = watches_.page(poll, step.applied.recent_changes(), newest, work);
  backlog_.charge(work + page.changes.size() / kChangeBytesPerWork, step.now);
  const bool waits = page.changes.empty() && page.next == present && step.now < poll.waits_until;
  if (waits) {
    watches_.add(read);
  } else {
    reply(page);
  }
}

void Answers::answer_turn(const ClientRead& read, const Poll& poll, const Step& step) {
  constexpr std::uint64_t kWorkPerTurn = 100;
  const kv::StateMachine& store = step.applied.store();
  const bool may_wait = step.now < poll.waits_until;
  IdleMembers& idle_members = watches_.idle_members;
  if (may_wait && !poll.has_waited && idle_members.has_line(poll.query.range.from))
    return idle_members.add(read);
  backlog_.charge(kWorkPerTurn, step.now);
  const auto group = kv::GroupKeys::of(poll.query.range.from);
  const std::vector<Revision> ready = kv::ready_messages(store.tree(), group, 1);
  if (may_wait && ready.empty()) return idle_members.add(read);
  kv::ChangePageWriter page;
  if (!ready.empty()) page.add({{.key = group.prefix, .revision = store.revision()}});
  step.reply(read.request, page.finish(store.revision()));
}

void Answers::answer(const ClientRead& read, const kv::TopicQuery& query, const Step& step) {
  constexpr std::uint64_t kWorkPerByte = 20;
  const kv::StateMachine& store = step.applied.store();
  const SharedBytes page(kv::encode_topic_page(store.topics(query), query.is_detailed));
  backlog_.charge(kWorkPerByte * page.size(), step.now);
  step.reply(read.request, kv::CommandResult{ErrorCode::ok, store.revision(), page});
}

void Answers::answer(const ClientRead& read, const kv::LeaseQuery& query, const Step& step) {
  constexpr std::uint64_t kWorkPerLease = 10;
  std::uint64_t work = 0;
  const kv::StateMachine& store = step.applied.store();
  const kv::LeasePage page = kv::list_leases(store.tree(), store.leases(), query, work);
  backlog_.charge(kWorkPerLease * (1 + work), step.now);
  const SharedBytes encoded(kv::encode_lease_page(page));
  step.reply(read.request, kv::CommandResult{ErrorCode::ok, store.revision(), encoded});
}

// In an exploration, nothing is rewound.
void Answers::hash_into(StateHasher& hasher) const {
  const auto& [backlog, paged_states, rewinding, watches, proofs, expects_proofs_until, messages] =
      *this;
  hasher.add(backlog, paged_states, watches, expects_proofs_until, proofs.size());
  for (const auto& [expires, proof] : proofs) hasher.add(expires, proof.read.request, proof.needed);
}

}  // namespace paxledger::engine
