// Opens and closes a client.
#include "paxledger/client.hpp"

#include <algorithm>
#include <cstdio>
#include <exception>

#include "paxledger/client_state.hpp"
#include "paxledger/connection.hpp"

namespace paxledger {
namespace {

Duration failover_of(Seconds time) {
  // chrono's <= is true for a NaN, but its > is not.
  if (time > Seconds::zero() && time >= client::kWatchFailoverMin &&
      time <= client::kWatchFailoverMax)
    return *duration_of(time);
  throw BadRequest("watch_failover must be 3 to 600 seconds, not " + std::to_string(time.count()));
}

}  // namespace

Client::Client(const std::string& address, const ClientOptions& options)
    : Client(std::vector<std::string>{address}, options) {}

Client::Client(std::initializer_list<std::string> addresses, const ClientOptions& options)
    : Client(std::vector<std::string>(addresses), options) {}

Client::Client(const std::vector<std::string>& addresses, const ClientOptions& options)
    : state_(std::make_shared<ClientState>()) {
  client::Options connection =
      value_or_throw(connection_to(addresses, options.cluster, state_->nodes));
  connection.deadline = *duration_of(options.timeout);
  connection.balance = options.balance;
  connection.watch_failover = failover_of(options.watch_failover);
  std::optional<ledger::ClusterKeys> keys;
  if (!options.keys.empty()) keys = value_or_throw(client::read_keys(options.keys));
  // The program may change its working directory later.
  std::filesystem::path trust_file;
  if (!options.trust_file.empty()) trust_file = std::filesystem::absolute(options.trust_file);
  auto client = value_or_throw(client::Client::connect(std::move(connection)));
  auto verifier = std::make_shared<client::Verifier>(*client, std::move(keys), trust_file);
  state_->open = new OpenClient{.client = std::move(client), .verifier = std::move(verifier)};
}

Client::Client(Client&& other) noexcept = default;

Client& Client::operator=(Client&& other) noexcept {
  Client replaced(std::move(other));
  std::swap(state_, replaced.state_);
  return *this;
}

Client::~Client() {
  try {
    close();
  } catch (const std::exception& error) {
    const std::string line = std::string("paxledger: a write has failed unseen: ") + error.what() +
                             ". Call get() of its future, or close() of the client\n";
    std::fputs(line.c_str(), stderr);
    if (std::uncaught_exceptions() == 0) std::terminate();
  }
}

void Client::close() {
  if (state_) state_->is_closed = true;
  if (!state_ || state_->open.load()->is_forked()) return;
  OpenClient& open = *state_->open;
  std::exception_ptr unseen;
  std::call_once(open.closed, [&open, &unseen] {
    open.writes->await_all();
    unseen = open.writes->take_unseen_failure();
    std::unique_lock lock(open.mutex);
    const auto scans = std::exchange(open.scans, {});
    const auto subscribers = std::exchange(open.subscribers, {});
    lock.unlock();
    for (const auto& each : subscribers) {
      const auto subscription = each.lock();
      if (subscription) client::await([&](const auto& done) { subscription->close(done); });
    }
    for (const auto& scan : scans) {
      const auto spool = scan.lock();
      if (!spool) continue;
      client::await<bool>(
          [&](const auto& done) { spool->when_ready(true, [done] { done(true); }); });
    }
    open.client->close();
  });
  if (unseen) std::rethrow_exception(unseen);
}

const std::shared_ptr<ClientState>& Client::state() const {
  if (!state_) throw ClosedError("the client is closed");
  return state_;
}

ClientState::~ClientState() {
  if (OpenClient* const last = open; last != nullptr && !last->is_forked()) delete last;
}

OpenClient& ClientState::usable() {
  OpenClient* found = open;
  if (found->is_forked() && !is_closed) {
    auto own = std::make_unique<OpenClient>();
    own->client = value_or_throw(client::Client::connect(found->client->options()));
    own->verifier = found->verifier->successor(*own->client);
    // Another thread may have connected first. The parent's connection is leaked: a fork must not
    // free it.
    if (open.compare_exchange_strong(found, own.get())) found = own.release();
  }
  if (is_closed) throw ClosedError("the client is closed");
  return *found;
}

client::CallOptions ClientState::call_to(std::optional<Seconds> timeout,
                                         std::optional<std::uint32_t> node) const {
  if (!node) return {duration_of(timeout)};
  const auto found = std::ranges::find(nodes, *node);
  if (found == nodes.end()) throw BadRequest("unknown node: " + std::to_string(*node));
  return {duration_of(timeout), static_cast<std::size_t>(found - nodes.begin())};
}

}  // namespace paxledger
