// The calls for leases, and for locks, which are leases with a key.
#include "client/coordination/overview.hpp"
#include "paxledger/client_state.hpp"

namespace paxledger {

struct Lease::State {
  State(ClientState& its_owner, std::shared_ptr<client::Hold> its_hold)
      : owner(its_owner.shared_from_this()), hold(std::move(its_hold)) {}
  ~State() {
    if (!releases || hold.is_forked() || !hold->needs_release()) return;
    stop_guarding();
    client::await([this](const auto& done) { hold->release(done); });
  }

  // Waits for the pending writes of the guarded thread.
  void stop_guarding() {
    if (is_guarding.exchange(false)) owner->open.load()->writes->await_those_of(guarded_thread);
  }

  // Only the first call reports a loss.
  void release(client::Hold& held, const std::string& context) {
    stop_guarding();
    const bool reports_loss = releases && !was_released.exchange(true);
    run(context, [&](const auto& done) {
      if (reports_loss) return client::release_held(held, done);
      held.release(done);
    });
  }

  std::shared_ptr<ClientState> owner;
  Own<client::Hold> hold;
  std::uint64_t id = 0;
  bool releases = false;
  std::atomic<bool> was_released = false;
  // Only a lock has these.
  std::atomic<bool> is_guarding = false;
  std::thread::id guarded_thread;
};

std::optional<Lock> ClientState::hold(const std::string& context, const StartHold& start) {
  const auto held = std::make_shared<client::Hold>(core());
  const client::Outcome outcome = client::await([&](const auto& done) { start(*held, done); });
  if (outcome.code == ErrorCode::not_found) return std::nullopt;
  check(outcome, context);
  return lock_of(held, true);
}

Lock ClientState::lock_of(std::shared_ptr<client::Hold> held, bool releases) {
  auto state = std::make_shared<Lease::State>(*this, std::move(held));
  state->releases = releases;
  state->id = state->hold->lease().value();
  return Lock(std::move(state));
}

client::Hold& ClientState::hold_of(const Lease& lease) {
  if (!lease.state_) throw ClosedError("the lease or the lock was moved from");
  return *lease.state_->hold;
}

ClientState& ClientState::owner_of(const Lease& lease) {
  return *lease.state_->owner;
}

std::uint64_t Lease::id() const {
  return state_->id;
}

Seconds Lease::remaining() const {
  return ClientState::hold_of(*this).left();
}

bool Lease::wait_lost(std::optional<Seconds> timeout) const {
  client::Hold& hold = ClientState::hold_of(*this);
  return client::block_until([&] { return hold.ending().has_value(); },
                             [&](const auto& ended) { hold.when_ended(ended); },
                             duration_of(timeout));
}

void Lease::revoke() {
  client::Hold& hold = ClientState::hold_of(*this);
  state_->release(hold, "revoke: ");
}

Lease Client::lease(Seconds ttl, const CallOptions& options) {
  const auto start = [&](client::Hold& hold, const auto& done) {
    hold.grant(milliseconds_of(ttl), call_of(options), done);
  };
  return ClientState::lease_of(state()->hold("lease: ", start).value());
}

std::uint64_t Client::grant(Seconds ttl, const CallOptions& options) {
  const auto outcome = run("grant: ", [&](const auto& done) {
    state()->core().execute(kv::GrantLease(milliseconds_of(ttl)), call_of(options), done);
  });
  return kv::decode_lease_ids(outcome.value.view()).at(0).value();
}

void Client::renew(std::uint64_t lease, const CallOptions& options) {
  run("renew: ",
      [&](const auto& done) { state()->core().renew(LeaseId(lease), call_of(options), done); });
}

bool Client::revoke(std::uint64_t lease, const CallOptions& options) {
  const auto end = state()->core().execute(kv::RevokeLease(LeaseId(lease)), call_of(options)).get();
  if (end.code != ErrorCode::not_found) check(end, "revoke: ");
  return end.ok();
}

std::vector<LeaseStatus> Client::leases(const CallOptions& options) {
  auto page = fetch<kv::LeasePage>("leases: ", [&](const auto& done) {
    client::list_leases(state()->core(), call_of(options), done);
  });
  std::vector<LeaseStatus> all;
  all.reserve(page.leases.size());
  for (kv::LeaseInfo& lease : page.leases) {
    all.push_back({lease.id.value(), std::chrono::milliseconds(lease.ttl_ms),
                   std::chrono::milliseconds(lease.left_ms), std::move(lease.owner),
                   lease.key_count, std::move(lease.keys)});
  }
  return all;
}

// --- locks --------------------------------------------------------------------------------------

namespace {

std::optional<Lock> acquire(ClientState& state, std::string_view name,
                            std::optional<std::string_view> value, const LockOptions& options) {
  check_name("lock", name);
  auto lock = state.hold(context_of("lock", name), [&](client::Hold& hold, const auto& done) {
    client::acquire(hold, name, value, milliseconds_of(options.ttl), duration_of(options.timeout),
                    done);
  });
  if (lock) ClientState::guard_this_thread(*lock);
  return lock;
}

Lock in_time(std::optional<Lock> lock, std::string_view name) {
  if (!lock) throw Timeout(context_of("lock", name) + "not acquired in time", false);
  return std::move(*lock);
}

}  // namespace

std::vector<std::weak_ptr<Lease::State>>& ClientState::locks_of_thread() {
  thread_local std::vector<std::weak_ptr<Lease::State>> locks;
  return locks;
}

void ClientState::guard_this_thread(const Lock& lock) {
  lock.state_->guarded_thread = std::this_thread::get_id();
  lock.state_->is_guarding = true;
  std::erase_if(locks_of_thread(), [](const auto& each) { return each.expired(); });
  locks_of_thread().push_back(lock.state_);
}

std::vector<client::Guard> ClientState::guards(const std::vector<const Lock*>& named,
                                               bool unguarded) const {
  std::vector<client::Guard> guards;
  for (const Lock* lock : named) {
    if (lock == nullptr) throw BadRequest("guard must be a lock, not null");
    guards.push_back(hold_of(*lock).guard());
  }
  if (unguarded) return guards;
  for (const auto& each : locks_of_thread()) {
    const auto lock = each.lock();
    if (!lock || lock->owner.get() != this || !lock->is_guarding || lock->hold.is_forked())
      continue;
    const auto is_it = [&lock](const Lock* other) { return other->state_ == lock; };
    if (std::ranges::any_of(named, is_it)) continue;
    guards.push_back(lock->hold->guard());
    guards.back().lost.message += ". To write without the lock, pass {.unguarded = true}";
  }
  return guards;
}

void Lock::release() {
  client::Hold& hold = ClientState::hold_of(*this);
  state_->release(hold, "release: ");
}

std::uint64_t Lock::token() const {
  return ClientState::hold_of(*this).claim().token.value();
}

std::string Lock::key() const {
  return ClientState::hold_of(*this).claim().key;
}

void Lock::check() const {
  if (!held()) throw LockLost(state_->hold->guard().lost.message);
}

Lock Client::lock(std::string_view name, const LockOptions& options) {
  return in_time(acquire(*state(), name, std::nullopt, options), name);
}

std::optional<Lock> Client::try_lock(std::string_view name, LockOptions options) {
  if (!options.timeout) options.timeout = Seconds(0);
  return acquire(*state(), name, std::nullopt, options);
}

Election Client::election(std::string_view name) {
  check_name("lock", name);
  return {state(), name};
}

Lock Election::lead(std::string_view value, const LockOptions& options) const {
  return in_time(acquire(*client_, name_, value, options), name_);
}

std::optional<std::string> Election::leader() const {
  const auto read = client::await(
      [this](const auto& done) { client::read_leader(client_->core(), name_, {}, done); });
  if (read.code == ErrorCode::not_found) return std::nullopt;
  check(read, context_of("leader", name_));
  return std::string(read.value.view());
}

Watch Election::observe() const {
  return client_->watch(client::leaders_of(name_), {}, true);
}

}  // namespace paxledger
