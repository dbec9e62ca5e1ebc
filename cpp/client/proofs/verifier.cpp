#include "client/proofs/verifier.hpp"

#include <pthread.h>

#include <utility>

#include "base/try.hpp"
#include "client/proofs/signer_keys.hpp"
#include "client/transport/async_calls.hpp"
#include "client/transport/files.hpp"
#include "client/transport/request.hpp"

namespace paxledger::client {
namespace {

constexpr Duration kLockRetry = std::chrono::milliseconds(1);

// Guards what verifiers publish. No other thread holds it during a fork, so the child can read
// that.
std::mutex& published_mutex() {
  static std::mutex mutex;
  const auto unlock = [] { mutex.unlock(); };
  static const int failure = ::pthread_atfork([] { mutex.lock(); }, unlock, unlock);
  invariant(failure == 0, "there is memory for a fork handler");
  return mutex;
}

Error refused_proof(const Client& client, std::size_t endpoint, const std::string& why) {
  return {ErrorCode::unverified,
          "refused the proof of " + client.options().endpoints[endpoint] + ": " + why};
}

// Callers would take these codes for a proven result, so never pass them on from a node.
bool is_result(ErrorCode code) {
  return code == ErrorCode::not_found || code == ErrorCode::compare_failed;
}

// Checks an answer against its own checkpoint, which it does not check.
Result<Proven> read_proof(const Client& client, const kv::KeyRange& asked, const Outcome& answer) {
  const auto refused = [&](const std::string& why) {
    return refused_proof(client, answer.endpoint, why);
  };
  if (!answer.ok()) return is_result(answer.code) ? refused("it is missing") : answer.error();
  const auto proof = kv::decode_proof(answer.value.view());
  if (!proof) return refused(proof.error().message);
  const auto checkpoint = ledger::parse_note(proof->note);
  if (!checkpoint) return refused(checkpoint.error().message);
  const kv::KeyRange& range = proof->range;
  const bool is_whole = range.to == asked.to;
  const bool is_part = range.to > range.from && asked.ends_after(range.to);
  if (range.from != asked.from || !(is_whole || is_part)) return refused("it is for other keys");
  const auto entries = kv::verify_range(proof->tree, checkpoint->state, range);
  if (!entries) return refused(entries.error().message);
  if (!is_whole && entries->empty()) return refused("it has no entry, but promises more");
  Page page{.proof = answer.value};
  page.items.reserve(entries->size());
  for (const kv::Entry& entry : *entries) {
    page.items.push_back({SharedBytes::copy_of(entry.key), SharedBytes::copy_of(entry.value),
                          entry.revision, entry.created, entry.version, entry.lease});
  }
  return Proven{*checkpoint, proof->note,     proof->consistency,
                range,       std::move(page), answer.endpoint};
}

}  // namespace

Outcome outcome_of(const Result<Proven>& proven) {
  return proven ? outcome_of(proven->page.items, proven->checkpoint.height)
                : Outcome::of(proven.error());
}

Outcome outcome_of(const std::vector<kv::ScanItem>& found, Height height) {
  if (found.empty()) return {.code = ErrorCode::not_found, .height = height};
  const kv::ScanItem& item = found.front();
  return {.revision = item.revision,
          .height = height,
          .value = item.value,
          .created = item.created,
          .version = item.version,
          .lease = item.lease};
}

// The state of one call of prove().
struct Verifier::Call {
  kv::KeyRange range;
  Budget budget;
  std::uint64_t number = 0;  // An older call has a lower number.
  Trust known;               // what the verifier trusted when the call last asked a node
  bool has_learned_keys = false;
};

Verifier::Verifier(Client& client, std::optional<ledger::ClusterKeys> keys,
                   std::filesystem::path file)
    : client_(client),
      keys_given_(keys),
      file_(std::move(file)),
      published_{.keys = keys},
      trust_{.keys = std::move(keys)} {}

std::shared_ptr<Verifier> Verifier::successor(Client& client) const {
  auto next = std::make_shared<Verifier>(client, keys_given_, file_);
  if (file_.empty()) next->published_ = next->trust_ = trust();
  return next;
}

Trust Verifier::trust() const {
  const std::lock_guard lock(published_mutex());
  return published_;
}

std::vector<std::string> Verifier::evidence() const {
  const std::lock_guard lock(published_mutex());
  return evidence_;
}

void Verifier::publish() {
  const std::lock_guard lock(published_mutex());
  published_ = trust_;
}

Result<Height> Verifier::remembered_height() {
  const std::lock_guard lock(mutex_);
  RETURN_IF_ERROR(reload());
  return trust_.checkpoint.height;
}

void Verifier::get(std::string_view key, const CallOptions& call, Done<Proven> done) {
  if (const auto fits = check_sizes(key, {}); !fits) return done(fits.error());
  prove(kv::KeyRange::of_key(key), call, std::move(done));
}

Result<Proven> Verifier::get(std::string_view key, const CallOptions& call) {
  return await<Result<Proven>>([&](const auto& done) { get(key, call, done); });
}

void Verifier::prove(kv::KeyRange range, const CallOptions& call, Done<Proven> done) {
  run_call({.range = std::move(range), .budget = Budget(client_, call), .number = ++calls_},
           std::move(done));
}

void Verifier::prove_at(Height height, const std::string& note, const kv::KeyRange& range,
                        const CallOptions& call, Done<Proven> done) {
  client_.prove(
      {.from = SharedBytes(range.from), .to = SharedBytes(range.to), .at = height}, call,
      [&client = client_, note, range, done = std::move(done)](const Outcome& answer) {
        auto proven = read_proof(client, range, answer);
        if (!proven || proven->note == note) return done(std::move(proven));
        done(refused_proof(client, answer.endpoint, "its pages are of different checkpoints"));
      });
}

Detached Verifier::run_call(Call call, Done<Proven> done) {
  const auto self = shared_from_this();
  Result<Proven> proven = co_await ask_until_accepted(call);
  {
    const std::lock_guard lock(mutex_);
    repeating_.erase(call.number);
  }
  done(std::move(proven));
}

Async<Result<Proven>> Verifier::ask_until_accepted(Call& call) {
  const AsyncCalls calls(client_);
  if (!file_.empty()) co_await switch_to_file_thread(client_);
  for (;;) {
    CO_RETURN_IF_ERROR(load_trust_into(call));
    if (!call.known.keys) {
      CO_RETURN_IF_ERROR(co_await learn_keys(call));
      continue;
    }

    const wire::ProveRequest request{.from = SharedBytes(call.range.from),
                                     .to = SharedBytes(call.range.to),
                                     .known = call.known.checkpoint.height};
    const CallOptions rest = call.budget.left();
    const Outcome answer = co_await calls.prove(request, rest);
    if (!file_.empty()) co_await switch_to_file_thread(client_);
    if (answer.code == ErrorCode::pruned && !call.known.note.empty()) {
      co_return checkpoint_too_old(call.known, answer.endpoint);
    }

    CO_ASSIGN_OR_RETURN(proven, read_proof(client_, call.range, answer));
    CO_ASSIGN_OR_RETURN(verdict, co_await judge_under_file_lock(call, proven));
    if (verdict == Verdict::accepted) co_return std::move(proven);
    if (verdict == Verdict::learn_keys) CO_RETURN_IF_ERROR(co_await learn_keys(call));
  }
}

Result<void> Verifier::load_trust_into(Call& call) {
  const std::lock_guard lock(mutex_);
  RETURN_IF_ERROR(reload());
  call.known = trust_;
  return {};
}

Pending<Result<void>> Verifier::learn_keys(Call& call) {
  return Pending<Result<void>>([this, &call](Done<void> done) {
    std::unique_lock lock(mutex_);
    awaiting_keys_.push_back({&call, std::move(done)});
    if (awaiting_keys_.size() > 1) return;
    lock.unlock();
    fetch_keys_for_waiters(call.budget.left());
  });
}

Detached Verifier::fetch_keys_for_waiters(CallOptions call) {
  const auto self = shared_from_this();
  const auto fetch = [&](const Done<ledger::ClusterKeys>& done) {
    fetch_keys(client_, call, done);
  };
  auto keys = co_await result_of<Result<ledger::ClusterKeys>>(fetch);
  if (!file_.empty()) co_await switch_to_file_thread(client_);
  if (!keys && is_result(keys.error().code)) {
    keys = Error{ErrorCode::unverified, "a node refused to name the keys of the voters"};
  }

  std::unique_lock lock(mutex_);
  if (keys && !trust_.keys) trust_.keys = *keys;
  if (keys) fill_missing_keys(*trust_.keys, *keys);
  publish();
  const std::vector<KeyWaiter> waiters = std::exchange(awaiting_keys_, {});
  lock.unlock();

  for (const KeyWaiter& waiter : waiters) {
    waiter.call->has_learned_keys = keys.ok();
    // The fetch had the deadline of the first call. The others may have time for another one.
    const bool may_retry =
        &waiter != &waiters.front() && waiter.call->budget.left().deadline > Duration::zero();
    if (keys || may_retry) {
      waiter.done({});
    } else {
      waiter.done(keys.error());
    }
  }
}

Pending<Result<Verifier::Verdict>> Verifier::judge_under_file_lock(const Call& call,
                                                                   const Proven& proven) {
  return Pending<Result<Verdict>>([this, &call, &proven](Done<Verdict> done) {
    if (file_.empty()) return done(judge(call, proven, {}));
    awaiting_lock_.push_back({&call, &proven, std::move(done)});
    if (awaiting_lock_.size() == 1) try_file_lock();
  });
}

// Tries the lock once for all calls that need it, and again later while some have time left.
void Verifier::try_file_lock() {
  std::vector<std::pair<Done<Verdict>, Result<Verdict>>> judged;
  {
    const auto held = lock_beside(file_, Duration::zero());
    const Result<void> writable = held ? Result<void>() : held.error();
    const bool is_taken = !held && held.error().code == ErrorCode::timeout;
    for (LockWaiter& each : std::exchange(awaiting_lock_, {})) {
      if (is_taken && client_.is_closing()) {
        judged.emplace_back(each.done, Error{ErrorCode::shutting_down, "the client was closed"});
      } else if (is_taken && each.call->budget.left().deadline > Duration::zero()) {
        awaiting_lock_.push_back(std::move(each));
      } else {
        judged.emplace_back(each.done, judge(*each.call, *each.proven, writable));
      }
    }
  }
  if (!awaiting_lock_.empty()) {
    client_.on_file_thread([self = shared_from_this()] { self->try_file_lock(); }, kLockRetry);
  }
  for (const auto& [done, verdict] : judged) done(verdict);
}

Result<Verifier::Verdict> Verifier::judge(const Call& call, const Proven& proven,
                                          const Result<void>& writable) {
  const std::lock_guard lock(mutex_);
  const ClusterId cluster = proven.checkpoint.cluster;
  if (cluster != trust_.keys->cluster || cluster != client_.options().cluster.value_or(cluster)) {
    return refused_proof(
        client_, proven.endpoint,
        "it is from another cluster than the keys. If the cluster was created anew or restored, " +
            (keys_given_ ? "get its keys with `paxledger member keys`" : how_to_forget()));
  }
  if (proven.note != signed_note_) {
    if (const auto valid = ledger::verify_note(proven.note, *trust_.keys); !valid) {
      const bool may_learn = !keys_given_ && !call.has_learned_keys;
      if (may_learn && !missing_keys(*trust_.keys).empty()) return Verdict::learn_keys;
      return refused_proof(client_, proven.endpoint,
                           valid.error().message +
                               ". If nodes or their keys were changed on purpose, run `paxledger "
                               "member keys > new.pub` on a machine of the cluster, and pass that "
                               "file as the keys, or to `paxledger member trust`. If the cluster "
                               "was created anew, " +
                               how_to_forget());
    }
    signed_note_ = proven.note;
  }
  const Trust& known = call.known;
  if (!known.note.empty() && known.checkpoint != proven.checkpoint &&
      !ledger::verify_extends(known.checkpoint, proven.checkpoint, proven.consistency)) {
    return conflict(known, proven);
  }
  return remember(call, proven, writable);
}

Result<Verifier::Verdict> Verifier::remember(const Call& call, const Proven& proven,
                                             const Result<void>& writable) {
  if (!writable && !tolerates(writable.error())) return writable.error();
  RETURN_IF_ERROR(reload());
  if (signed_note_.empty()) return Verdict::ask_again;  // the file has other keys now
  // Nothing shows whether given keys are newer than the stored ones: a thief can sign with old
  // keys.
  const auto keys = keys_given_ && stored_keys_ ? stored_keys_ : trust_.keys;
  if (proven.checkpoint != trust_.checkpoint) {
    if (proven.checkpoint == call.known.checkpoint) return Verdict::accepted;
    // Another call has brought a checkpoint meanwhile, and nothing links the two. The oldest call
    // that has to ask again goes first; else a stream of others could overtake it for ever.
    const bool is_overtaken = trust_.checkpoint != call.known.checkpoint;
    if (is_overtaken || (!repeating_.empty() && *repeating_.begin() < call.number)) {
      repeating_.insert(call.number);
      return Verdict::ask_again;
    }
  } else if (file_.empty() || keys == stored_keys_) {
    return Verdict::accepted;
  }
  if (!file_.empty() && writable) {
    const auto written = write_trust(file_, {keys, proven.checkpoint, proven.note});
    if (!written && !tolerates(written.error())) return written.error();
    if (written) stored_keys_ = keys;
  }
  trust_.checkpoint = proven.checkpoint;
  trust_.note = proven.note;
  publish();
  return Verdict::accepted;
}

bool Verifier::tolerates(const Error& error) {
  if (!warn_ || error.code != ErrorCode::io) return false;
  if (!std::exchange(has_warned_, true)) warn_(error);
  return true;
}

// Takes what other processes have remembered.
Result<void> Verifier::reload() {
  if (file_.empty()) return {};
  ASSIGN_OR_RETURN(stored, read_trust(file_));
  if (trust_.keys && stored.keys && trust_.keys->cluster != stored.keys->cluster) {
    return Error{ErrorCode::unverified,
                 "the remembered checkpoint is from another cluster than the keys. If the cluster "
                 "was created anew or restored, " +
                     how_to_forget()};
  }
  if (!keys_given_ && stored.keys && stored.keys != stored_keys_) {
    trust_.keys = stored.keys;
    signed_note_.clear();
  }
  stored_keys_ = stored.keys;
  if (stored.checkpoint.height > trust_.checkpoint.height) {
    trust_.checkpoint = stored.checkpoint;
    trust_.note = std::move(stored.note);
  }
  publish();
  return {};
}

Error Verifier::checkpoint_too_old(const Trust& known, std::size_t endpoint) const {
  return {ErrorCode::pruned, client_.options().endpoints[endpoint] +
                                 " says that the remembered checkpoint, at height " +
                                 std::to_string(known.checkpoint.height.value()) +
                                 ", is too old to prove that the history continues it. "
                                 "If the other nodes say so too, and you trust them, " +
                                 how_to_forget() +
                                 ". Keep that checkpoint, since a forger could say the same: "
                                 "`python3 -m paxledger.audit DATA_DIR --checkpoint FILE` checks "
                                 "that the blocks of a node continue it"};
}

// python/paxledger/errors.py finds the two notes by their headings.
Error Verifier::conflict(const Trust& known, const Proven& proven) {
  const std::lock_guard lock(published_mutex());
  evidence_ = {known.note, proven.note};
  const Height before = known.checkpoint.height;
  const Height now = proven.checkpoint.height;
  Error error = refused_proof(
      client_, proven.endpoint,
      "its checkpoint at height " + std::to_string(now.value()) +
          " does not continue the remembered one at height " + std::to_string(before.value()) +
          ". The history was " + (now < before ? "rolled back" : "rewritten or forked") +
          ", or this node lies. Keep the two signed checkpoints below as evidence. If the cluster "
          "was created anew on purpose, " +
          how_to_forget() + ".\n\nRemembered:\n" + known.note + "\nReceived:\n" + proven.note);
  error.reason = Reason::history_changed;
  return error;
}

std::string Verifier::how_to_forget() const {
  return file_.empty() ? "use a new client" : "move " + file_.string() + " aside and start again";
}

}  // namespace paxledger::client
