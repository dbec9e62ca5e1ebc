#include "paxledger/client.hpp"

#include <unistd.h>

#include <filesystem>
#include <mutex>
#include <tuple>
#include <utility>

#include "client/client.hpp"
#include "client/scan.hpp"
#include "client/trust.hpp"
#include "client/verifier.hpp"
#include "paxledger/connection.hpp"

namespace paxledger {
namespace {

[[noreturn]] void throw_error(ErrorCode code, const std::string& message, bool unknown = false) {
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

template <class T>
T value_or_throw(Result<T> result, const std::string& context = {}) {
  if (!result) throw_error(result.error().code, context + result.error().message);
  return std::move(*result);
}

// What a message begins with, such as "put 'alice': ".
std::string context_of(std::string_view call, std::string_view key) {
  return std::string(call) + " '" + printable(key) + "': ";
}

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

client::CallOptions call_of(const std::optional<std::chrono::duration<double>>& timeout) {
  if (!timeout) return {};
  return {.deadline = deadline_of(*timeout)};
}

kv::Consistency mode_of(Consistency consistency, bool verify) {
  if (consistency == Consistency::linearizable) return kv::Consistency::linearizable;
  if (verify) throw BadRequest("a verified read is linearizable; leave out consistency or verify");
  return consistency == Consistency::local ? kv::Consistency::local : kv::Consistency::ledger;
}

}  // namespace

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
    const kv::ScanItem& item = page.items[next++];
    entry =
        std::make_shared<Entry>(Entry{std::string(item.key.view()), std::string(item.value.view()),
                                      item.revision.value(), height.value()});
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

struct Client::State {
  const pid_t owner = ::getpid();
  std::unique_ptr<client::Client> client;
  std::shared_ptr<client::Verifier> verifier;
  std::once_flag closed;

  [[nodiscard]] bool is_forked() const { return owner != ::getpid(); }

  [[nodiscard]] client::Outcome read(std::string_view key, const ReadOptions& options) const {
    const kv::Consistency mode = mode_of(options.consistency, options.verify);
    const client::CallOptions call = call_of(options.timeout);
    if (options.verify) return client::outcome_of(verifier->get(key, call));
    return client->get(key, mode, call).get();
  }
};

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
  std::call_once(state_->closed, [this] { state_->client->close(); });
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
  const auto outcome = usable().client->execute(command, call_of(options.timeout)).get();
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
  const client::Outcome outcome = usable().read(key, options);
  if (outcome.code == ErrorCode::not_found) return std::nullopt;
  if (!outcome.ok()) throw_outcome(outcome, "get", key);
  return std::string(outcome.value.view());
}

Entry Client::entry(std::string_view key, const ReadOptions& options) {
  const client::Outcome outcome = usable().read(key, options);
  if (!outcome.ok()) throw_outcome(outcome, "get", key);
  return {std::string(key), std::string(outcome.value.view()), outcome.revision.value(),
          outcome.height.value()};
}

Scan Client::scan(std::string_view prefix, const ScanOptions& options) {
  const State& state = usable();
  const std::string context = context_of("scan", prefix);
  if (options.limit == 0U) throw BadRequest(context + "limit must be at least 1");
  client::Query query{.prefix = std::string(prefix),
                      .mode = mode_of(options.consistency, options.verify),
                      .limit = options.limit.value_or(SIZE_MAX),
                      .verifier = options.verify ? state.verifier : nullptr};
  client::Scanned scanned = value_or_throw(
      client::scan(*state.client, std::move(query), call_of(options.timeout)), context);
  return Scan(std::make_shared<Scan::Pages>(Scan::Pages{std::move(scanned.pages), scanned.height}));
}

}  // namespace paxledger
