#include "client/keys/reads.hpp"

#include <memory>
#include <utility>

#include "base/try.hpp"
#include "client/transport/async_calls.hpp"
#include "client/transport/request.hpp"
#include "core/kv/transactions/transaction_results.hpp"

namespace paxledger::client {
namespace {

// Finds the last change of a key up to a moment. A node bounds the work of one request, so it may
// only answer with the place at which to continue.
Async<Outcome> look_up(Client& client, kv::PastQuery query, Budget budget) {
  const AsyncCalls calls(client);
  for (;;) {
    const CallOptions call = budget.left();
    Result<wire::HistoryReply> reply = co_await calls.history(query, call);
    if (!reply) co_return Outcome::of(reply.error());
    if (reply->page.next) {
      query.from = std::move(reply->page.next);
      query.time.reset();
      continue;
    }
    const auto& changes = reply->page.changes;
    if (changes.empty() || !changes.front().value) {
      co_return Outcome{.code = ErrorCode::not_found, .height = reply->height};
    }
    const kv::PastChange& change = changes.front();
    co_return Outcome{.revision = change.revision,
                      .height = reply->height,
                      .value = *change.value,
                      .created = change.created,
                      .version = change.version,
                      .lease = change.lease};
  }
}

// Reads a key with all fields of its entry.
void read_entry(Client& client, std::string_view key, kv::Consistency mode, const CallOptions& call,
                Client::Callback done) {
  if (mode == kv::Consistency::ledger) return client.get(key, mode, call, std::move(done));
  SharedBytes get(kv::TransactionWriter().then({.keys = {key}}).encode());
  client.view({.consistency = mode, .transaction = std::move(get)}, call,
              [done = std::move(done)](Outcome outcome) {
                if (!outcome.ok()) return done(std::move(outcome));
                const SharedBytes entries = kv::first_entries(outcome.value);
                done(outcome_of(items_of(entries.view(), entries), outcome.height));
              });
}

void read_entry_at(Client& client, std::string_view key, kv::Moment moment, const CallOptions& call,
                   Client::Callback done) {
  if (const auto fits = check_sizes(key, {}); !fits) return done(Outcome::of(fits.error()));
  kv::PastQuery query{.range = kv::KeyRange::of_key(key), .time = moment.time, .is_lookup = true};
  if (moment.revision) query.from = {*moment.revision, {}};
  spawn(look_up(client, std::move(query), Budget(client, call.tied())), std::move(done));
}

// Encodes reads of the keys from index `first` on, as many as fit into one request.
SharedBytes encode_gets(const std::vector<std::string>& keys, std::size_t first) {
  constexpr std::size_t kKeysMax = 4096;
  constexpr std::size_t kBytesMax = std::size_t{256} << 10;
  kv::TransactionWriter gets;
  const std::size_t end = std::min(keys.size(), first + kKeysMax);
  for (std::size_t i = first; i < end && gets.size() < kBytesMax; ++i) {
    gets.then({.keys = {keys[i]}});
  }
  return SharedBytes(gets.encode());
}

Async<Result<Entries>> read_many(Client& client, std::vector<std::string> keys,
                                 kv::Consistency mode, std::optional<Revision> revision,
                                 CallOptions call) {
  const AsyncCalls calls(client);
  wire::ViewRequest request{.consistency = mode, .revision = revision, .is_page = true};
  Entries found;
  for (;;) {
    request.transaction = encode_gets(keys, found.items.size());
    const Outcome outcome = co_await calls.view(request, call);
    if (!outcome.ok()) co_return outcome.error();
    CO_ASSIGN_OR_RETURN(page,
                        kv::decode_results(request.transaction.view(), outcome.value.view(), true));
    if (page.results.empty() && !keys.empty()) {
      co_return Error{ErrorCode::bad_request, "the node gave an empty page"};
    }
    if (found.items.empty()) found = {outcome.revision, outcome.height, {}};
    for (const kv::StepResult& result : page.results) {
      auto items = items_of(result.entries, outcome.value);
      found.items.push_back(items.empty() ? std::nullopt : std::optional(std::move(items.front())));
    }
    if (found.items.size() == keys.size()) co_return std::move(found);
    // Later pages read the same state. If another node answers, it waits until it has that state.
    request.revision = found.revision;
    request.consistency = kv::Consistency::linearizable;
  }
}

}  // namespace

std::vector<kv::ScanItem> items_of(std::string_view entries, const SharedBytes& reply) {
  const auto slice = [&reply](std::string_view part) {
    if (part.empty()) return SharedBytes();
    return reply.slice(static_cast<std::size_t>(part.data() - reply.view().data()), part.size());
  };
  std::vector<kv::ScanItem> items;
  for (ByteReader in(entries); !in.empty();) {
    const kv::Entry entry = kv::read_entry(in);
    if (items.empty())
      items.reserve(std::min(entries.size() / entry.encoded_size(), std::size_t{4096}));
    items.push_back({slice(entry.key), slice(entry.value), entry.revision, entry.created,
                     entry.version, entry.lease});
  }
  return items;
}

void read_key(Client& client, const KeyRead& read, const CallOptions& call, Client::Callback done) {
  const auto refuse = [&done](const char* why) {
    done(Outcome::of({ErrorCode::bad_request, why}));
  };
  const auto& [key, mode, moment, verifier, is_entry] = read;
  if (moment.revision && moment.time) return refuse("name either a revision or a time");
  if (moment.revision || moment.time) {
    if (verifier || mode != kv::Consistency::linearizable)
      return refuse("a read of the past takes neither verify nor consistency");
    return read_entry_at(client, key, moment, call, std::move(done));
  }
  if (verifier) {
    return verifier->get(key, call, [done](const auto& proven) { done(outcome_of(proven)); });
  }
  // Client::get() refuses a key that is too long, without a copy.
  if (is_entry && key.size() <= kv::kKeyBytesMax)
    return read_entry(client, key, mode, call, std::move(done));
  client.get(key, mode, call, std::move(done));
}

void get_many(Client& client, std::vector<std::string> keys, kv::Consistency mode,
              std::optional<Revision> revision, const CallOptions& call, Done<Entries> done) {
  spawn(read_many(client, std::move(keys), mode, revision, call.tied()), std::move(done));
}

void count(Client& client, const kv::KeyRange& range, kv::Consistency mode,
           std::optional<Revision> revision, const CallOptions& call, Client::Callback done) {
  const SharedBytes transaction(kv::TransactionWriter()
                                    .then({.keys = kv::Keys::of(range), .count = true, .limit = 0})
                                    .encode());
  client.view({.consistency = mode, .transaction = transaction, .revision = revision}, call,
              [transaction, done = std::move(done)](Outcome outcome) {
                if (!outcome.ok()) return done(std::move(outcome));
                const auto results = kv::decode_results(transaction.view(), outcome.value.view());
                if (!results) return done(Outcome::of(results.error()));
                outcome.count = results->results.front().count;
                done(std::move(outcome));
              });
}

}  // namespace paxledger::client
