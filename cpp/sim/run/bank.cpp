#include "sim/run/bank.hpp"

#include <algorithm>

#include "core/kv/transactions/transaction_results.hpp"

namespace paxledger::sim {
namespace {

using Target = kv::Condition::Target;
using Relation = kv::Condition::Relation;

// Far above the random numbers with which other clients open their sessions.
constexpr std::uint64_t kBankOpenings = std::uint64_t{1} << 41;

std::uint64_t balance_of(const kv::Entry& account) {
  return std::stoull(std::string(account.value));
}

void add_put(kv::TransactionWriter& writer, std::string_view key, std::uint64_t balance) {
  writer.then({kv::Step::Kind::put, {key}, std::to_string(balance)});
}

void add_unchanged(kv::TransactionWriter& writer, const kv::Entry& account) {
  writer.when({Target::revision, Relation::equal, {account.key}, account.revision.value()});
}

}  // namespace

void Bank::wake(World& world) {
  for (Teller& teller : tellers_) {
    const bool has_work = !teller.transaction.empty() || begun_ < work_.operations;
    if (has_work && (teller.request == RequestKey() || world.now() > teller.asked_until))
      ask(teller, world);
  }
}

void Bank::ask(Teller& teller, World& world) {
  const auto& nodes = world.nodes();
  const NodeId node = nodes[prng_.below(nodes.size())];
  if (!world.running(node)) return;
  const Duration timeout =
      work_.travel_time + std::chrono::milliseconds(prng_.between(5, work_.timeout_ms_max));
  teller.asked_until = world.now() + timeout;
  teller.request = world.next_request();  // the answer may come within the call
  if (teller.session == SessionId(0)) {
    (void)world.propose(
        node,
        {kv::OpenSession{work_.session_ms}, SessionId(kBankOpenings + teller.request.value())},
        timeout);
  } else if (!teller.transaction.empty()) {
    const std::string bytes = teller.transaction;
    const kv::Command command{kv::Transaction{bytes}, teller.session, teller.sequence,
                              Sequence(teller.sequence.value() - 1)};
    (void)world.propose(node, command, timeout);
    const NodeId other = nodes[prng_.below(nodes.size())];
    if (prng_.chance(1, 4) && world.running(other)) (void)world.propose(other, command, timeout);
  } else {
    const auto accounts = kv::KeyRange::of_prefix(kBankPrefix);
    teller.scan = kv::TransactionWriter()
                      .then({.keys = kv::Keys::of(accounts), .reverse = prng_.chance(1, 2)})
                      .encode();
    engine::View view{SharedBytes(teller.scan)};
    if (prng_.chance(1, 3))
      view.revision =
          Revision(seen_.value() - prng_.below(std::min<std::uint64_t>(seen_.value(), 12) + 1));
    teller.floor = view.revision.value_or(seen_);
    (void)world.view(node, view, timeout);
  }
}

std::string Bank::answered(const Answered& answered) {
  const auto teller = std::ranges::find(tellers_, answered.request.key, &Teller::request);
  if (teller == tellers_.end()) return {};
  teller->request = {};
  const auto& result = std::get<kv::CommandResult>(answered.reply.what);
  const bool is_final = result.code == ErrorCode::ok || result.code == ErrorCode::too_large;
  if (result.code == ErrorCode::session_expired) *teller = {};
  if (!is_final) return {};
  if (teller->session == SessionId(0)) {
    teller->session = kv::decode_session_id(result.value.view());
    return {};
  }
  if (result.code == ErrorCode::ok && result.revision < teller->floor) {
    return "order: a transaction is at revision " + std::to_string(result.revision.value()) +
           " though " + std::to_string(teller->floor.value()) + " was seen before it began";
  }
  seen_ = std::max(seen_, result.revision);
  if (teller->transaction.empty()) return take_scan(*teller, result);
  teller->transaction.clear();
  return {};
}

std::string Bank::take_scan(Teller& teller, const kv::CommandResult& result) {
  const auto scanned = kv::decode_results(teller.scan, result.value.view());
  if (!scanned) return "read: " + scanned.error().message;
  const std::vector<kv::Entry> accounts = scanned->results.front().decode_entries();
  std::uint64_t total = 0;
  for (const kv::Entry& account : accounts) total += balance_of(account);
  if (!accounts.empty() && total != kTotal) {
    return "transfer: the accounts have " + std::to_string(total) + " at revision " +
           std::to_string(result.revision.value());
  }
  ++begun_;
  teller.transaction = plan(accounts, result.revision);
  teller.sequence = teller.sequence.next();
  teller.floor = seen_;
  return {};
}

std::string Bank::plan(const std::vector<kv::Entry>& accounts, Revision revision) {
  const std::string group = std::string(kBankPrefix) + (prng_.chance(1, 2) ? "a/" : "b/");
  const std::string other = group + std::to_string(prng_.below(4));
  const auto all = kv::KeyRange::of_prefix(kBankPrefix);
  kv::TransactionWriter writer;
  writer.otherwise({.keys = kv::Keys::of(all), .keys_only = true, .count = true, .limit = 1});
  if (accounts.empty()) {
    add_put(writer.when({Target::count, Relation::equal, kv::Keys::of(all)}), other, kTotal);
    return writer.encode();
  }
  const kv::Entry& own = accounts[prng_.below(accounts.size())];
  if (!own.key.starts_with(group) && prng_.chance(1, 3)) {
    const auto merged = kv::KeyRange::of_prefix(group);
    std::uint64_t count = 0;
    std::uint64_t sum = balance_of(own);
    const bool counts = prng_.chance(1, 3);  // else only the range of revisions finds a new key
    for (const kv::Entry& account : accounts) {
      if (!merged.contains(account.key)) continue;
      ++count;
      sum += balance_of(account);
      if (!counts) add_unchanged(writer, account);
    }
    add_unchanged(writer, own);
    if (counts) writer.when({Target::count, Relation::equal, kv::Keys::of(merged), count});
    writer.when({Target::revision, Relation::at_most, kv::Keys::of(merged), revision.value()});
    add_put(writer.then({kv::Step::Kind::remove, kv::Keys::of(merged)}), own.key, sum);
    return writer.encode();
  }
  // No condition would keep a second run from changing the version.
  if (own.key == other) {
    kv::TransactionWriter same;
    add_put(same.when({Target::value, Relation::equal, {own.key}, 0, own.value}), own.key,
            balance_of(own));
    return kv::TransactionWriter()
        .then({kv::Step::Kind::transaction, {}, same.encode()})
        .then({.keys = {own.key}})
        .encode();
  }
  const auto found = std::ranges::find(accounts, other, &kv::Entry::key);
  const kv::Entry target = found == accounts.end() ? kv::Entry{other, "0"} : *found;
  const std::uint64_t amount = prng_.below(balance_of(own) + 1);
  add_unchanged(writer, own);
  add_unchanged(writer, target);
  add_put(writer, own.key, balance_of(own) - amount);
  add_put(writer, other, balance_of(target) + amount);
  return writer.encode();
}

}  // namespace paxledger::sim
