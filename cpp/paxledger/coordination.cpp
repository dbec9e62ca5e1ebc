// The calls for watches and leases.
#include "paxledger/coordination.hpp"

#include <algorithm>
#include <cmath>
#include <deque>

#include "client/coordination/hold.hpp"
#include "client/coordination/watch.hpp"
#include "paxledger/client_state.hpp"

namespace paxledger {
namespace {

using Seconds = std::chrono::duration<double>;
using Until = std::optional<client::Clock::time_point>;

Until until_of(const std::optional<Seconds>& timeout) {
  return timeout ? Until(client::Clock::now() + *call_of(timeout).deadline) : std::nullopt;
}

void check_process(pid_t owner) {
  if (owner != ::getpid()) throw ForkedError("this belongs to the process before the fork");
}

void throw_unless_ok(const client::Outcome& outcome, const std::string& context) {
  if (!outcome.ok())
    throw_error(outcome.code, context + outcome.error().message, outcome.outcome_unknown);
}

Change change_from(const kv::WatchedChange& watched) {
  const auto& [key, value, created, revision, version, lease] = watched.entry;
  Change change{.key = std::string(key),
                .value = std::string(value),
                .revision = revision.value(),
                .deleted = watched.deleted,
                .created = created.value(),
                .version = version,
                .lease = lease.value(),
                .expired = watched.expired};
  if (const auto& old = watched.previous) {
    change.previous =
        Entry{change.key,   std::string(old->value), old->revision.value(), 0, old->created.value(),
              old->version, old->lease.value()};
  }
  return change;
}

}  // namespace

std::uint64_t milliseconds_of(std::chrono::duration<double> ttl) {
  const double milliseconds = std::round(ttl.count() * 1000);
  const bool fits = milliseconds >= 0 && milliseconds < 1e18;
  const std::uint64_t whole = fits ? static_cast<std::uint64_t>(milliseconds) : 0;
  if (kv::check_ttl(whole)) return whole;
  throw BadRequest("ttl must be 0.1 seconds to 365 days, not " + std::to_string(ttl.count()) +
                   " seconds");
}

// --- watches ------------------------------------------------------------------------------------

struct Watch::State {
  std::shared_ptr<client::Watch> watch;
  const pid_t owner = ::getpid();
  std::deque<Change> changes{};
  client::WatchPage last{};  // the page that they end with, without its changes

  // Returns false if the time is up.
  bool fetch(const Until& until) {
    check_process(owner);
    auto page = watch->wait(until ? std::optional(*until - client::Clock::now()) : std::nullopt);
    if (!page && page.error().code == ErrorCode::shutting_down)
      throw ClosedError(page.error().message);
    if (!page) throw_error(page.error().code, "watch: " + page.error().message);
    if (!*page) return false;
    last = std::move(**page);
    const SharedBytes bytes = std::exchange(last.changes, {});
    for (const auto& change : value_or_throw(kv::decode_changes(bytes.view())))
      changes.push_back(change_from(change));
    return true;
  }
};

Watch::Watch(std::unique_ptr<State> state) : state_(std::move(state)) {}
Watch::Watch(Watch&& other) noexcept = default;

Watch& Watch::operator=(Watch&& other) noexcept {
  Watch replaced(std::move(other));
  std::swap(state_, replaced.state_);
  return *this;
}

Watch::~Watch() {
  if (state_ && state_->owner != ::getpid()) std::ignore = state_.release();
}

std::optional<Change> Watch::next(std::optional<std::chrono::duration<double>> timeout) {
  if (state_->changes.empty() && !state_->fetch(until_of(timeout))) return std::nullopt;
  Change change = std::move(state_->changes.front());
  state_->changes.pop_front();
  return change;
}

std::vector<Change> Watch::next_batch(std::optional<std::chrono::duration<double>> timeout) {
  const Until until = until_of(timeout);
  auto& changes = state_->changes;
  while (changes.empty() || state_->last.is_cut) {
    if (!state_->fetch(until)) return {};
    // The page that ends a large revision may go on with others.
    if (!state_->last.is_initial && changes.front().revision != changes.back().revision) break;
  }
  const auto end = std::ranges::find_if(changes, [&](const Change& change) {
    return !state_->last.is_initial && change.revision != changes.front().revision;
  });
  std::vector<Change> batch(std::make_move_iterator(changes.begin()), std::make_move_iterator(end));
  changes.erase(changes.begin(), end);
  return batch;
}

std::optional<std::uint64_t> Watch::revision() const {
  check_process(state_->owner);
  if (!state_->changes.empty()) {
    return state_->last.is_initial ? std::nullopt
                                   : std::optional(state_->changes.front().revision - 1);
  }
  const auto through = state_->watch->through();
  return through ? std::optional(through->value()) : std::nullopt;
}

void Watch::close() {
  if (state_ && state_->owner == ::getpid()) state_->watch->close();
}

Watch Client::watch(const op::Keys& keys, const WatchOptions& options) {
  const std::string context = context_of("watch", keys.start);
  if (!keys.stop && keys.start.empty())
    throw BadRequest(context + "invalid key: must not be empty");
  const auto range =
      keys.stop ? kv::KeyRange{keys.start, *keys.stop} : kv::KeyRange::of_key(keys.start);
  auto watch = std::make_shared<client::Watch>(
      *usable().client,
      client::WatchQuery{range, revision_of(options.after), options.initial, options.previous},
      call_of(options.timeout));
  throw_unless_ok(client::as_future<client::Outcome>([&](auto done) { watch->start(done); }).get(),
                  context);
  return Watch(std::make_unique<Watch::State>(Watch::State{std::move(watch)}));
}

// --- leases -------------------------------------------------------------------------------------

struct Lease::State {
  std::shared_ptr<client::Hold> hold;
  std::uint64_t id = 0;
  const pid_t owner = ::getpid();

  [[nodiscard]] client::Outcome release() const {
    return client::as_future<client::Outcome>([&](auto done) { hold->release(done); }).get();
  }
};

Lease::Lease(std::unique_ptr<State> state) : state_(std::move(state)) {}
Lease::Lease(Lease&& other) noexcept = default;

Lease& Lease::operator=(Lease&& other) noexcept {
  Lease replaced(std::move(other));
  std::swap(state_, replaced.state_);
  return *this;
}

Lease::~Lease() {
  if (!state_) return;
  state_->owner == ::getpid() ? void(state_->release()) : void(std::ignore = state_.release());
}

std::uint64_t Lease::id() const {
  return state_->id;
}

std::chrono::duration<double> Lease::remaining() const {
  check_process(state_->owner);
  return state_->hold->left();
}

bool Lease::wait_lost(std::optional<std::chrono::duration<double>> timeout) const {
  check_process(state_->owner);
  const Until until = until_of(timeout);
  while (!state_->hold->ending()) {
    const auto ended = client::as_future<bool>(
        [&](auto done) { state_->hold->when_ended([done] { done(true); }); });
    if (!until) ended.wait();
    if (until && ended.wait_until(*until) != std::future_status::ready) break;
  }
  return state_->hold->ending().has_value();
}

void Lease::revoke() {
  check_process(state_->owner);
  throw_unless_ok(state_->release(), "revoke: ");
}

Lease Client::lease(std::chrono::duration<double> ttl, const CallOptions& options) {
  const std::uint64_t ttl_ms = milliseconds_of(ttl);
  const client::CallOptions call = call_of(options.timeout);
  const auto hold = std::make_shared<client::Hold>(*usable().client);
  throw_unless_ok(
      client::as_future<client::Outcome>([&](auto done) { hold->grant(ttl_ms, call, done); }).get(),
      "lease: ");
  return Lease(std::make_unique<Lease::State>(Lease::State{hold, hold->claim().lease.value()}));
}

std::uint64_t Client::grant(std::chrono::duration<double> ttl, const CallOptions& options) {
  const auto outcome =
      usable()
          .client->execute(kv::GrantLease(milliseconds_of(ttl)), call_of(options.timeout))
          .get();
  throw_unless_ok(outcome, "grant: ");
  return kv::decode_lease_ids(outcome.value.view()).at(0).value();
}

void Client::renew(std::uint64_t lease, const CallOptions& options) {
  client::Client& client = *usable().client;
  const client::CallOptions call = call_of(options.timeout);
  throw_unless_ok(client::as_future<client::Outcome>([&](auto done) {
                    client.renew(LeaseId(lease), call, done);
                  }).get(),
                  "renew: ");
}

bool Client::revoke(std::uint64_t lease, const CallOptions& options) {
  const auto outcome =
      usable().client->execute(kv::RevokeLease(LeaseId(lease)), call_of(options.timeout)).get();
  if (outcome.code != ErrorCode::not_found) throw_unless_ok(outcome, "revoke: ");
  return outcome.ok();
}

std::vector<LeaseStatus> Client::leases(const CallOptions& options) {
  client::Client& client = *usable().client;
  const client::CallOptions call = call_of(options.timeout).tied();
  std::vector<LeaseStatus> all;
  kv::LeaseQuery query;
  do {
    kv::LeasePage page = value_or_throw(client::as_future<Result<kv::LeasePage>>([&](auto done) {
                                          client.leases(query, call, done);
                                        }).get(),
                                        "leases: ");
    for (kv::LeaseInfo& lease : page.leases) {
      all.push_back({lease.id.value(), std::chrono::milliseconds(lease.ttl_ms),
                     std::chrono::milliseconds(lease.left_ms), std::move(lease.owner),
                     lease.key_count, std::move(lease.keys)});
    }
    query.first = page.next;
  } while (query.first != kNoLease);
  return all;
}

}  // namespace paxledger
