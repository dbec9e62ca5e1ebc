#include "client/keys/reads.hpp"

#include <memory>
#include <utility>

#include "client/transport/request.hpp"
#include "kv/transactions/transaction_results.hpp"

namespace paxledger::client {
namespace {

void look_up(Client& client, kv::PastQuery query, const Budget& budget, Client::Callback done) {
  client.history(
      query, budget.left(),
      [&client, query, budget, done = std::move(done)](Result<wire::HistoryReply> reply) mutable {
        if (!reply) return done(Outcome::of(reply.error()));
        if (reply->page.next) {
          query.from = std::move(reply->page.next);
          query.time.reset();
          return look_up(client, std::move(query), budget, std::move(done));
        }
        const auto& changes = reply->page.changes;
        if (changes.empty() || !changes.front().value) {
          return done({.code = ErrorCode::not_found, .height = reply->height});
        }
        const kv::PastChange& change = changes.front();
        done({.revision = change.revision,
              .height = reply->height,
              .value = *change.value,
              .created = change.created,
              .version = change.version,
              .lease = change.lease});
      });
}

void read_entry(Client& client, std::string key, kv::Consistency mode, const CallOptions& call,
                Client::Callback done) {
  if (mode == kv::Consistency::ledger) return client.get(key, mode, call, std::move(done));
  SharedBytes get(kv::TransactionWriter().then({.keys = {key}}).encode());
  client.view({.consistency = mode, .transaction = std::move(get)}, call,
              [&client, key = std::move(key), mode, budget = Budget(client, call),
               done = std::move(done)](Outcome outcome) {
                if (is_too_old(outcome.error())) return client.get(key, mode, budget.left(), done);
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
  look_up(client, std::move(query), Budget(client, call.tied()), std::move(done));
}

struct ManyKeys : std::enable_shared_from_this<ManyKeys> {
  Client* client = nullptr;
  std::vector<std::string> keys;
  kv::Consistency mode = kv::Consistency::linearizable;
  std::optional<Revision> revision;
  CallOptions call;
  Done<Entries> done;
  Entries found;

  void ask() {
    constexpr std::size_t kKeysMax = 4096;
    constexpr std::size_t kBytesMax = std::size_t{256} << 10;
    kv::TransactionWriter gets;
    const std::size_t end = std::min(keys.size(), found.items.size() + kKeysMax);
    for (std::size_t i = found.items.size(); i < end && gets.size() < kBytesMax; ++i) {
      gets.then({.keys = {keys[i]}});
    }
    const SharedBytes transaction(gets.encode());
    client->view(
        {.consistency = mode, .transaction = transaction, .revision = revision, .is_page = true},
        call, [self = shared_from_this(), transaction](const Outcome& outcome) {
          self->take(transaction, outcome);
        });
  }

  void take(const SharedBytes& transaction, const Outcome& outcome) {
    const auto page = outcome.ok()
                          ? kv::decode_results(transaction.view(), outcome.value.view(), true)
                          : outcome.error();
    if (!page) return done(page.error());
    if (page->results.empty() && !keys.empty()) {
      return done(Error{ErrorCode::bad_request, "the node gave an empty page"});
    }
    if (found.items.empty()) found = {outcome.revision, outcome.height, {}};
    for (const kv::StepResult& result : page->results) {
      auto items = items_of(result.entries, outcome.value);
      found.items.push_back(items.empty() ? std::nullopt : std::optional(std::move(items.front())));
    }
    if (found.items.size() == keys.size()) return done(std::move(found));
    revision = found.revision;
    mode = kv::Consistency::linearizable;  // if the node is another one, it waits for the revision
    ask();
  }
};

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
  if (is_entry) return read_entry(client, std::string(key), mode, call, std::move(done));
  client.get(key, mode, call, std::move(done));
}

void get_many(Client& client, std::vector<std::string> keys, kv::Consistency mode,
              std::optional<Revision> revision, const CallOptions& call, Done<Entries> done) {
  const auto reading = std::make_shared<ManyKeys>();
  reading->client = &client;
  reading->keys = std::move(keys);
  reading->mode = mode;
  reading->revision = revision;
  reading->call = call.tied();
  reading->done = std::move(done);
  reading->ask();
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
