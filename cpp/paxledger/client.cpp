#include "paxledger/client.hpp"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <mutex>
#include <tuple>
#include <utility>

#include "client/keys/guarded_write.hpp"
#include "client/keys/reads.hpp"
#include "client/keys/scan.hpp"
#include "client/proofs/trust.hpp"
#include "client/proofs/verifier.hpp"
#include "client/transport/client.hpp"
#include "paxledger/client_state.hpp"
#include "paxledger/connection.hpp"

namespace paxledger {

void throw_error(ErrorCode code, const std::string& message, bool unknown) {
  switch (code) {
    case ErrorCode::timeout:
      throw Timeout(message, unknown);
    case ErrorCode::not_found:
      throw NotFound(message);
    case ErrorCode::no_quorum:
      throw NoQuorum(message);
    case ErrorCode::overloaded:
      throw Overloaded(message);
    case ErrorCode::too_large:
      throw TooLarge(message);
    case ErrorCode::session_expired:
      throw SessionExpired(message);
    case ErrorCode::unauthorized:
      throw Unauthorized(message);
    case ErrorCode::bad_request:
      throw BadRequest(message);
    case ErrorCode::shutting_down:
      throw ShuttingDown(message);
    case ErrorCode::repairing:
      throw Repairing(message);
    case ErrorCode::pruned:
      throw Pruned(message);
    case ErrorCode::io:
    case ErrorCode::disk_full:
      throw ProcessError(message);
    case ErrorCode::damaged:
      throw CorruptionError(message);
    case ErrorCode::configuration:
      throw ConfigurationError(message);
    case ErrorCode::unverified:
      throw VerificationError(message);
    case ErrorCode::ok:
    case ErrorCode::compare_failed:
      break;
  }
  throw Exception(message);
}

std::string context_of(std::string_view call, std::string_view key) {
  return std::string(call) + " '" + printable(key) + "': ";
}

namespace {

[[noreturn]] void throw_outcome(const client::Outcome& outcome, std::string_view call,
                                std::string_view key) {
  const std::string context = context_of(call, key);
  if (outcome.code != ErrorCode::compare_failed) {
    throw_error(outcome.code, context + outcome.error().message, outcome.outcome_unknown);
  }
  const std::uint64_t found = outcome.revision.value();
  const std::string state = found == 0 ? "does not exist" : "has revision " + std::to_string(found);
  throw CompareFailed(context + "if_revision does not match: the key " + state, found);
}

Duration deadline_of(std::chrono::duration<double> timeout) {
  // chrono's <= is true for a NaN, that of the numbers is not.
  if (timeout.count() >= 0 && timeout.count() <= 86400) {
    return std::chrono::duration_cast<Duration>(timeout);
  }
  throw BadRequest("timeout must be 0 to 86400 seconds, not " + std::to_string(timeout.count()));
}

}  // namespace

client::CallOptions call_of(const std::optional<std::chrono::duration<double>>& timeout) {
  if (!timeout) return {};
  return {.deadline = deadline_of(*timeout)};
}

kv::Consistency mode_of(Consistency consistency, bool verify) {
  if (consistency == Consistency::linearizable) return kv::Consistency::linearizable;
  if (verify) throw BadRequest("a verified read is linearizable; leave out consistency or verify");
  return consistency == Consistency::local ? kv::Consistency::local : kv::Consistency::ledger;
}

std::optional<Revision> revision_of(std::optional<std::uint64_t> revision) {
  return revision ? std::optional(Revision(*revision)) : std::nullopt;
}

Entry entry_of(const kv::ScanItem& item, Height height) {
  return {std::string(item.key.view()),
          std::string(item.value.view()),
          item.revision.value(),
          height.value(),
          item.created.value(),
          item.version,
          item.lease.value()};
}

struct Scan::Iterator::Pages {
  std::shared_ptr<client::Spool> spool;
  Height height;
  client::Page page{};
  std::size_t next = 0;                  // in the page
  std::shared_ptr<const Entry> entry{};  // the current one; null at the end

  void advance() {
    while (next == page.items.size() && !spool->empty()) {
      page = value_or_throw(spool->pop());
      next = 0;
    }
    entry = nullptr;
    if (next == page.items.size()) return;
    entry = std::make_shared<Entry>(entry_of(page.items[next++], height));
  }
};

Scan::Iterator& Scan::Iterator::operator++() {
  pages_->advance();
  entry_ = pages_->entry;
  return *this;
}

Scan::Iterator Scan::Iterator::operator++(int) {
  Iterator before = *this;
  ++*this;
  return before;
}

Scan::Scan(std::shared_ptr<Pages> pages) : pages_(std::move(pages)) {
  pages_->advance();
}

Scan::Iterator Scan::begin() const {
  Iterator first;
  first.pages_ = pages_;
  if (pages_) first.entry_ = pages_->entry;
  return first;
}

client::Outcome Client::State::read(std::string_view key, const ReadOptions& options,
                                    bool is_entry) const {
  const kv::Consistency mode = mode_of(options.consistency, options.verify);
  const client::CallOptions call = call_of(options.timeout);
  const bool is_past = options.revision || options.at;
  if (is_past && (options.verify || mode != kv::Consistency::linearizable ||
                  (options.revision && options.at))) {
    throw BadRequest(
        "a read of the past takes a revision or a time, and neither verify nor consistency");
  }
  if (options.verify) return client::outcome_of(verifier->get(key, call));
  if (!is_past && !is_entry) return client->get(key, mode, call).get();
  client::Moment moment{revision_of(options.revision), {}};
  if (options.at) {
    const auto since = options.at->time_since_epoch() / std::chrono::microseconds(1);
    moment.time = Timestamp(static_cast<std::uint64_t>(std::max<std::int64_t>(since, 0)));
  }
  return client::as_future<client::Outcome>([&](auto done) {
           is_past ? client::read_entry_at(*client, key, moment, call, done)
                   : client::read_entry(*client, std::string(key), mode, call, done);
         })
      .get();
}

Client::Client(const std::string& address, const ClientOptions& options)
    : Client(std::vector<std::string>{address}, options) {}

Client::Client(std::initializer_list<std::string> addresses, const ClientOptions& options)
    : Client(std::vector<std::string>(addresses), options) {}

Client::Client(const std::vector<std::string>& addresses, const ClientOptions& options)
    : state_(std::make_unique<State>()) {
  client::Options connection = value_or_throw(connection_to(addresses, options.cluster));
  connection.deadline = deadline_of(options.timeout);
  std::optional<ledger::ClusterKeys> keys;
  if (!options.keys.empty()) keys = value_or_throw(client::read_keys(options.keys));
  // The program may change its working directory later.
  std::filesystem::path trust_file;
  if (!options.trust_file.empty()) trust_file = std::filesystem::absolute(options.trust_file);
  state_->client = value_or_throw(client::Client::connect(std::move(connection)));
  state_->verifier =
      std::make_shared<client::Verifier>(*state_->client, std::move(keys), std::move(trust_file));
}

Client::Client(Client&& other) noexcept = default;

Client& Client::operator=(Client&& other) noexcept {
  Client replaced(std::move(other));
  std::swap(state_, replaced.state_);
  return *this;
}

Client::~Client() {
  close();
  // A fork has none of the threads that the destructors would wait for.
  if (state_ && state_->is_forked()) std::ignore = state_.release();
}

void Client::close() {
  if (!state_ || state_->is_forked()) return;
  std::call_once(state_->closed, [this] {
    std::unique_lock lock(state_->mutex);
    const auto scans = std::exchange(state_->scans, {});
    lock.unlock();
    for (const auto& scan : scans) {
      const auto spool = scan.lock();
      if (!spool) continue;
      client::as_future<bool>([&](auto done) {
        spool->when_ready(true, [done] { done(true); });
      }).wait();
    }
    state_->client->close();
  });
}

Client::State& Client::usable() const {
  if (state_ && state_->is_forked()) {
    throw ForkedError("this client was opened before a fork; open another one in this process");
  }
  if (!state_ || state_->client->is_closing()) throw ClosedError("the client is closed");
  return *state_;
}

std::uint64_t Client::put(std::string_view key, std::string_view value,
                          const WriteOptions& options) {
  kv::Put command{key, value};
  if (options.if_revision) command.if_revision = Revision(*options.if_revision);
  client::Client& client = *usable().client;
  client::Outcome outcome;
  if (options.lease == 0 && !options.ttl) {
    outcome = client.execute(command, call_of(options.timeout)).get();
  } else {
    const kv::Step step{.kind = kv::Step::Kind::put,
                        .keys = {key},
                        .value = value,
                        .lease = LeaseId(options.lease),
                        .ttl_ms = options.ttl ? milliseconds_of(*options.ttl) : 0};
    const std::string bytes = value_or_throw(client::KeyWrite{step, command.if_revision}.encode(),
                                             context_of("put", key));
    outcome = client::key_outcome(bytes, client.commit(bytes, call_of(options.timeout)).get());
  }
  if (!outcome.ok()) throw_outcome(outcome, "put", key);
  return outcome.revision.value();
}

bool Client::remove(std::string_view key, const WriteOptions& options) {
  // To the cluster, 0 means no condition.
  if (options.if_revision == 0U) {
    throw BadRequest(context_of("remove", key) + "if_revision must be at least 1");
  }
  const kv::Remove command{key, Revision(options.if_revision.value_or(0))};
  const auto outcome = usable().client->execute(command, call_of(options.timeout)).get();
  if (!outcome.ok() && outcome.code != ErrorCode::not_found) throw_outcome(outcome, "remove", key);
  return outcome.ok();
}

std::optional<std::string> Client::get(std::string_view key, const ReadOptions& options) {
  const client::Outcome outcome = usable().read(key, options, false);
  if (outcome.code == ErrorCode::not_found) return std::nullopt;
  if (!outcome.ok()) throw_outcome(outcome, "get", key);
  return std::string(outcome.value.view());
}

Entry Client::entry(std::string_view key, const ReadOptions& options) {
  const client::Outcome outcome = usable().read(key, options, true);
  if (!outcome.ok()) throw_outcome(outcome, "get", key);
  return {std::string(key),       std::string(outcome.value.view()), outcome.revision.value(),
          outcome.height.value(), outcome.created.value(),           outcome.version,
          outcome.lease.value()};
}

Scan Client::scan(std::string_view prefix, const ScanOptions& options) {
  State& state = usable();
  const std::string context = context_of("scan", prefix);
  if (options.limit == 0U) throw BadRequest(context + "limit must be at least 1");
  client::Query query{.prefix = std::string(prefix),
                      .mode = mode_of(options.consistency, options.verify),
                      .limit = options.limit.value_or(SIZE_MAX),
                      .bounds = {options.start, options.stop},
                      .keys_only = options.keys_only,
                      .reverse = options.reverse,
                      .revision = revision_of(options.revision),
                      .streams = true,
                      .verifier = options.verify ? state.verifier : nullptr};
  client::Scanned scanned = value_or_throw(
      client::scan(*state.client, std::move(query), call_of(options.timeout)), context);
  if (!scanned.pages->is_ready(true)) {
    const std::lock_guard lock(state.mutex);
    std::erase_if(state.scans, [](const auto& scan) { return scan.expired(); });
    state.scans.push_back(scanned.pages);
  }
  return Scan(std::make_shared<Scan::Pages>(Scan::Pages{std::move(scanned.pages), scanned.height}));
}

}  // namespace paxledger
