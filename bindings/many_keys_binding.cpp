// The calls of the client for transactions, many keys and the history.
#include <pybind11/stl.h>
#include <pybind11/stl/filesystem.h>

#include <algorithm>
#include <utility>

#include "client/keys/reads.hpp"
#include "client/proofs/receipt.hpp"
#include "client_binding.hpp"
#include "transaction_binding.hpp"

namespace paxledger::bindings {
namespace py = pybind11;
namespace {

using client::CallOptions;
using Number = std::optional<std::uint64_t>;
using Started = ClientBinding::Started;

std::string copy_of(const py::bytes& bytes) {
  return bytes;
}

template <class Id>
std::optional<Id> id_of(Number number) {
  return number ? std::optional(Id(*number)) : std::nullopt;
}

Started commit(ClientBinding& self, const py::bytes& bytes,
               const std::optional<std::filesystem::path>& receipt, double t, const Queue& q) {
  const std::string_view transaction(bytes);
  if (receipt)
    return self.put_with_receipt(kv::Transaction{transaction}, *receipt, call_of(t, -1, q));
  return self.begin(call_of(t, -1, q), [&](const CallOptions& call, auto done) {
    self.client().commit(transaction, call, client::Client::Callback(std::move(done)));
  });
}

Started put_batch(ClientBinding& self, PutSource& source, double t, const Queue& q) {
  return self.begin(call_of(t, -1, q), [&](const CallOptions& call, auto done) {
    if (source.batch().size() == 0) return done(client::Outcome());
    source.batch().send(self.client(), call, std::move(done));
  });
}

Started entry(ClientBinding& self, const py::bytes& key, int mode, Number revision, Number time,
              double t, int e, const Queue& q) {
  return self.begin(call_of(t, e, q), [&](const CallOptions& call, auto done) {
    if (!revision && !time)
      return client::read_entry(self.client(), copy_of(key), mode_of(mode), call, std::move(done));
    client::read_entry_at(self.client(), copy_of(key),
                          {id_of<Revision>(revision), id_of<Timestamp>(time)}, call,
                          std::move(done));
  });
}

Started get_many(ClientBinding& self, const std::vector<py::bytes>& names, int mode,
                 Number revision, double t, int e, const Queue& q) {
  std::vector<std::string> keys(names.size());
  std::ranges::transform(names, keys.begin(), copy_of);
  return self.begin(call_of(t, e, q), [&](const CallOptions& call, auto done) {
    client::get_many(self.client(), std::move(keys), mode_of(mode), id_of<Revision>(revision), call,
                     std::move(done));
  });
}

Started count(ClientBinding& self, const py::bytes& from, const py::bytes& to, int mode,
              Number revision, double t, int e, const Queue& q) {
  return self.begin(call_of(t, e, q), [&](const CallOptions& call, auto done) {
    client::count(self.client(), {copy_of(from), copy_of(to)}, mode_of(mode),
                  id_of<Revision>(revision), call, std::move(done));
  });
}

Started scan(ClientBinding& self, const py::bytes& prefix, const py::bytes& from,
             const py::bytes& to, int mode, std::size_t limit, bool verify, bool reverse,
             bool keys_only, Number revision, bool streams, double t, int e, const Queue& q) {
  return self.scan({.prefix = copy_of(prefix),
                    .mode = mode_of(mode),
                    .limit = limit,
                    .bounds = {copy_of(from), copy_of(to)},
                    .keys_only = keys_only,
                    .reverse = reverse,
                    .revision = id_of<Revision>(revision),
                    .streams = streams},
                   verify, call_of(t, e, q));
}

// Also once the client is closed.
Started await_spool(ClientBinding& self, client::Spool& spool, bool until_finished,
                    const Queue& q) {
  if (self.is_forked()) self.check_usable();
  return ClientBinding::start_call(call_of(-1, -1, q), [&](const CallOptions& /*call*/, auto done) {
    spool.when_ready(until_finished, [done] { done(client::Outcome()); });
  });
}

// `place` is a revision and a key; from an earlier page, also the tie to its cluster.
Started history(ClientBinding& self, const py::bytes& from, const py::bytes& to,
                const std::optional<py::typing::Tuple<py::object, py::ellipsis>>& place,
                std::uint64_t after, std::uint32_t count_max, double t, int e, const Queue& q) {
  kv::PastQuery query{
      .range = {copy_of(from), copy_of(to)}, .after = Revision(after), .count_max = count_max};
  if (place)
    query.from = {Revision((*place)[0].cast<std::uint64_t>()), (*place)[1].cast<std::string>()};
  return self.begin(call_of(t, e, q), [&](const CallOptions& call, auto done) {
    CallOptions tied = call.tied();
    if (place && place->size() > 2)
      tied.tie = (*place)[2].cast<std::shared_ptr<client::ClusterTie>>();
    self.client().history(std::move(query), tied,
                          [tie = tied.tie, done](Result<wire::HistoryReply> reply) {
                            done(HistoryPage{std::move(reply), tie});
                          });
  });
}

}  // namespace

void define_many_keys(ClientClass& client) {
  using py::arg;
  const auto timeout = arg("timeout") = -1.0;
  const auto endpoint = arg("endpoint") = -1;
  const auto queue = arg("queue") = py::none();
  const py::class_<client::ClusterTie, std::shared_ptr<client::ClusterTie>> tie(client, "_Tie");
  client.def("commit", &commit, arg("transaction"), arg("receipt"), timeout, queue)
      .def("put_batch", &put_batch, arg("source"), timeout, queue)
      .def("entry", &entry, arg("key"), arg("mode"), arg("revision"), arg("time"), timeout,
           endpoint, queue)
      .def("get_many", &get_many, arg("keys"), arg("mode"), arg("revision"), timeout, endpoint,
           queue)
      .def("count", &count, arg("start"), arg("stop"), arg("mode"), arg("revision"), timeout,
           endpoint, queue)
      .def("scan", &scan, arg("prefix"), arg("start"), arg("stop"), arg("mode"), arg("limit"),
           arg("verify"), arg("reverse"), arg("keys_only"), arg("revision"), arg("streams"),
           timeout, endpoint, queue, "The pages of one state, as a Spool.")
      .def("await_spool", &await_spool, arg("spool"), arg("until_finished"), queue)
      .def("history", &history, arg("start"), arg("stop"), arg("place"), arg("after"),
           arg("count_max"), timeout, endpoint, queue);
}

}  // namespace paxledger::bindings
