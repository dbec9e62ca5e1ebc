// The calls of the client for keys and transactions.
#include "client/bus/topics.hpp"
#include "client_binding.hpp"
#include "errors.hpp"
#include "guards.hpp"
#include "transaction_binding.hpp"

namespace paxledger::bindings {
namespace py = pybind11;
namespace {

using Receipt = const std::optional<std::filesystem::path>&;
using MaybeRevision = std::optional<Revision>;

// Python passes a ReadMode as a number, because converting the enum would run Python code.
kv::Consistency mode_of(std::uint8_t number) {
  return std::min(kv::Consistency{number}, kv::Consistency::ledger);
}

client::WriteTerms terms_of(ClientBinding& self, Guards guards, Receipt receipt) {
  return {guards_of(guards), self.verifier_if(receipt.has_value()), receipt};
}

client::RangeDeletion deletion_of(const kv::KeyRange& range) {
  return {range, "pass topics_and_locks=True"};
}

void check_deletion(const kv::KeyRange& range, const std::optional<py::bytes>& prefix) {
  const auto view = prefix ? std::optional(std::string_view(*prefix)) : std::nullopt;
  value_or_raise(
      client::check_deletion_is_bounded(range, view, "use delete_all() or op.delete(all=True)"));
}

void check_ordered_operand(Value operand) {
  value_or_raise(client::check_ordered_operand(operand, "pass as_bytes=True"));
}

// Returns a put, or a delete if there is no value.
kv::Step step_of(Key key, const std::optional<py::bytes>& value, LeaseId lease,
                 std::uint64_t ttl_ms) {
  if (!value) return {kv::Step::Kind::remove, {key}};
  return {.kind = kv::Step::Kind::put,
          .keys = {key},
          .value = *value,
          .lease = lease,
          .ttl_ms = ttl_ms};
}

// --- writes -------------------------------------------------------------------------------------

// The fast way, for a put without options.
void plain_put(ClientBinding& self, const Call& call, Key key, Value value) {
  self.client().execute(kv::Put{key, value}, call, [done = call.done](client::Outcome outcome) {
    if (outcome.ok()) {
      done(outcome.revision);
    } else {
      done(std::move(outcome));
    }
  });
}

void write_key(ClientBinding& self, const Call& call, Key key,
               const std::optional<py::bytes>& value, LeaseId lease, std::uint64_t ttl_ms,
               MaybeRevision revision, Guards guards, Receipt receipt) {
  client::write_key(self.client(), step_of(key, value, lease, ttl_ms), revision,
                    terms_of(self, guards, receipt), call, call.done);
}

void increment(ClientBinding& self, const Call& call, Key key, std::int64_t amount,
               std::uint64_t ttl_ms, Guards guards) {
  client::increment(self.client(), {key, amount}, ttl_ms, guards_of(guards), call, call.done);
}

void remove_range(ClientBinding& self, const Call& call, const kv::KeyRange& range, bool is_checked,
                  Guards guards) {
  client::WriteTerms terms{guards_of(guards)};
  if (is_checked) terms.deletions.push_back(deletion_of(range));
  client::remove_range(self.client(), range, terms, call, call.done);
}

void commit(ClientBinding& self, const Call& call, Value transaction,
            const std::vector<kv::KeyRange>& checked_ranges, Guards guards, Receipt receipt) {
  client::WriteTerms terms = terms_of(self, guards, receipt);
  for (const kv::KeyRange& range : checked_ranges) terms.deletions.push_back(deletion_of(range));
  client::commit(self.client(), transaction, terms, call, call.done);
}

void put_batch(ClientBinding& self, const Call& call, PutSource& source, Guards guards) {
  client::Client& client = self.client();
  if (source.batch().size() == 0) {
    call.done();
  } else {
    source.batch().send(client, call, call.done, guards_of(guards));
  }
}

// --- reads --------------------------------------------------------------------------------------

void read_key(ClientBinding& self, const Call& call, Key key, std::uint8_t mode,
              MaybeRevision revision, std::optional<std::uint64_t> time, bool verify,
              bool is_entry) {
  const kv::Moment moment{revision, std::optional<Timestamp>(time)};
  client::read_key(self.client(), {key, mode_of(mode), moment, self.verifier_if(verify), is_entry},
                   call, call.done);
}

std::vector<std::string> copies_of(const std::vector<py::bytes>& keys) {
  std::vector<std::string> copies(keys.size());
  std::ranges::transform(keys, copies.begin(), [](Key key) -> std::string { return key; });
  return copies;
}

void get_many(ClientBinding& self, const Call& call, const std::vector<py::bytes>& keys,
              std::uint8_t mode, MaybeRevision revision) {
  client::get_many(self.client(), copies_of(keys), mode_of(mode), revision, call, call.done);
}

void count(ClientBinding& self, const Call& call, const kv::KeyRange& range, std::uint8_t mode,
           MaybeRevision revision) {
  client::count(self.client(), range, mode_of(mode), revision, call, call.done);
}

void scan(ClientBinding& self, const Call& call, Key prefix, const kv::KeyRange& bounds,
          std::uint8_t mode, std::size_t limit, bool keys_only, bool reverse,
          MaybeRevision revision, bool verify) {
  client::Query query{prefix, mode_of(mode), limit, bounds, keys_only, reverse, revision};
  query.streams = true;
  query.verifier = self.verifier_if(verify);
  client::scan(self.client(), std::move(query), call, call.done);
}

// --- transactions that are functions ------------------------------------------------------------

struct Attempt {
  std::shared_ptr<ClientBinding> owner;
  Handle<client::Attempt> core;
};

Attempt first_attempt(const std::shared_ptr<ClientBinding>& owner, Guards guards,
                      Duration retry_for, double timeout) {
  const auto until = client::Clock::now() + retry_for;
  return {owner, Handle<client::Attempt>(std::make_shared<client::Attempt>(
                     terms_of(*owner, guards, {}).guards, until, options_of(timeout)))};
}

void get_in(Attempt& self, const Call& call, const std::vector<py::bytes>& keys) {
  self.core->get_many(self.owner->client(), copies_of(keys), call.done);
}

void scan_in(Attempt& self, const Call& call, const kv::KeyRange& bounds, std::size_t limit,
             bool keys_only, bool reverse) {
  const client::Query query{
      .limit = limit, .bounds = bounds, .keys_only = keys_only, .reverse = reverse};
  self.core->scan(self.owner->client(), query, call.done);
}

void commit_attempt(Attempt& self, const Call& call) {
  self.core->commit(self.owner->client(), call.done);
}

void define_attempt(py::module_& module) {
  py::class_<Attempt> attempt(module, "Attempt", "cpp/client/keys/attempt.hpp.");
  attempt.def(py::init(&first_attempt));
  attempt.def("write",
              [](Attempt& self, Key key, const std::optional<py::bytes>& value, LeaseId lease,
                 std::uint64_t ttl_ms) { self.core->write(step_of(key, value, lease, ttl_ms)); });
  attempt.def("increment", [](Attempt& self, Key key, std::int64_t amount, std::uint64_t ttl_ms) {
    value_or_raise(self.core->increment(key, amount, ttl_ms));
  });
  attempt.def("remove_range", [](Attempt& self, const kv::KeyRange& range, bool is_checked) {
    self.core->write({kv::Step::Kind::remove, kv::Keys::of(range)});
    if (is_checked) self.core->check_before_commit(deletion_of(range));
  });
  attempt.def("ack", [](Attempt& self, const Handle<client::Hold>& message) {
    self.core->include(message_of(message)->acknowledgement());
  });
  attempt.def("publish", [](Attempt& self, Key topic, Value value, std::uint64_t delay_ms, Key id,
                            std::uint64_t id_ms) {
    self.core->publish({kv::TopicKeys(topic).prefix, value, delay_ms, id, id_ms});
  });
  attempt.def("next", [](Attempt& self) {
    return Attempt{self.owner, Handle<client::Attempt>(self.core->next())};
  });
  define_call(attempt, "get_many", get_in, "keys");
  define_call(attempt, "scan", scan_in, "bounds", "limit", "keys_only", "reverse");
  define_call(attempt, "commit", commit_attempt);
}

}  // namespace

void define_keys(py::module_& module, ClientClass& client) {
  define_attempt(module);
  module.def("check_deletion", &check_deletion, py::arg("bounds"), py::arg("prefix"));
  module.def("check_ordered_operand", &check_ordered_operand, py::arg("operand"));
  define_call(client, "put", plain_put, "key", "value");
  define_call(client, "write_key", write_key, "key", "value", "lease", "ttl_ms", "revision",
              "guards", "receipt");
  define_call(client, "increment", increment, "key", "amount", "ttl_ms", "guards");
  define_call(client, "remove_range", remove_range, "bounds", "is_checked", "guards");
  define_call(client, "commit", commit, "transaction", "checked_ranges", "guards", "receipt");
  define_call(client, "put_batch", put_batch, "source", "guards");
  define_call(client, "read_key", read_key, "key", "mode", "revision", "time", "verify",
              "is_entry");
  define_call(client, "get_many", get_many, "keys", "mode", "revision");
  define_call(client, "count", count, "bounds", "mode", "revision");
  define_call(client, "scan", scan, "prefix", "bounds", "mode", "limit", "keys_only", "reverse",
              "revision", "verify");
}

}  // namespace paxledger::bindings
