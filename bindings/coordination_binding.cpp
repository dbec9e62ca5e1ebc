// The calls of the client for watches, leases and locks.
#include "client/bus/topics.hpp"
#include "client/coordination/cache.hpp"
#include "client/coordination/overview.hpp"
#include "client_binding.hpp"
#include "errors.hpp"

namespace paxledger::bindings {
namespace py = pybind11;
namespace {

using Watch = Handle<client::Watch>;
using Hold = Handle<client::Hold>;

// --- watches ------------------------------------------------------------------------------------

Watch make_watch(ClientBinding& owner, const client::WatchQuery& query, double timeout,
                 int endpoint) {
  return Watch(
      std::make_shared<client::Watch>(owner.client(), query, options_of(timeout, endpoint)));
}

std::pair<py::list, std::optional<Revision>> take_changes(Watch& self, bool whole) {
  enter();
  const auto before = self->through();
  py::list changes;
  for (const client::Change& change : value_or_raise(self->take(whole))) {
    changes.append(
        py::make_tuple(fields_of(change.entry), change.deleted, change.expired,
                       change.previous ? py::object(fields_of(*change.previous)) : py::none()));
  }
  return {changes, before};
}

void define_watch(py::module_& module) {
  py::class_<client::WatchQuery>(module, "WatchQuery")
      .def(py::init<kv::KeyRange, std::optional<Revision>, bool, bool>())
      .def("select", [](client::WatchQuery& self, const std::vector<py::bytes>& sorted_keys) {
        for (const py::bytes& key : sorted_keys) self.keys.emplace_back(std::string_view(key));
      });
  py::class_<Watch> watch(module, "Watch", "cpp/client/coordination/watch.hpp.");
  watch.def(py::init(&make_watch))
      .def("take", &take_changes, "[(entry, deleted, expired, previous)], and through() before.")
      .def("through", [](Watch& self) { return self->through(); })
      .def("close", [](Watch& self) {
        if (!self.is_forked()) self->close();
      });
  define_call(
      watch, "start", +[](Watch& self, const Call& call) { self->start(call.done); });
  define_call(
      watch, "when_ready", +[](Watch& self, const Call& call) { self->when_ready(call.done); });
}

// No Python object is made under the mutex of a cache: a garbage collection could give up the GIL.
using Cache = Handle<client::Cache>;
using Copy = const client::Cache::Copy&;

std::optional<SharedBytes> cached_value(Cache& self, Key key) {
  return value_or_raise(self->read([&](Copy copy) {
    const auto found = copy.values.find(std::string_view(key));
    return found == copy.values.end() ? std::nullopt : std::optional<SharedBytes>(found->second);
  }));
}

std::vector<std::pair<SharedBytes, SharedBytes>> cached_items(Cache& self) {
  using Items = decltype(cached_items(self));
  return value_or_raise(
      self->read([](Copy copy) { return Items(copy.values.begin(), copy.values.end()); }));
}

void define_cache(py::module_& module) {
  py::class_<Cache> cache(module, "Cache", "cpp/client/coordination/cache.hpp.");
  cache.def(py::init([](ClientBinding& owner, const kv::KeyRange& range,
                        std::optional<Duration> max_age, double timeout) {
    return Cache(
        std::make_shared<client::Cache>(owner.client(), range, max_age, options_of(timeout)));
  }));
  cache.def("size", [](Cache& self) {
    return value_or_raise(self->read([](Copy copy) { return copy.values.size(); }));
  });
  cache.def("revision", [](Cache& self) { return value_or_raise(self->revision()); });
  cache.def("get", &cached_value)
      .def("items", &cached_items)
      .def("close",
           [](Cache& self) {
             if (!self.is_forked()) self->close();
           })
      .def_property_readonly("forked", &Cache::is_forked);
  const auto when_reached = [](Cache& self, const Call& call, Revision revision) {
    self->when_reached(revision, call.done);
  };
  define_call(cache, "when_reached", +when_reached, "revision");
  define_call(
      cache, "load", +[](Cache& self, const Call& call) { self->load(call.done); });
}

// --- leases and locks ---------------------------------------------------------------------------

void hold_lease(Hold& self, const Call& call, std::uint64_t ttl_ms) {
  self->grant(ttl_ms, call, call.done);
}

void hold_lock(Hold& self, const Call& call, Key name, const std::optional<py::bytes>& value,
               std::uint64_t ttl_ms, std::optional<Duration> max_wait) {
  client::acquire(*self, name, value, ttl_ms, max_wait, call.done);
}

void release_held(Hold& self, const Call& call) {
  client::release_held(*self, call.done);
}

py::tuple claim_of(Hold& self) {
  const auto [key, token, lease, message] = self->claim();
  return py::make_tuple(py::bytes(key), token, lease, message);
}

py::class_<Hold> define_hold(py::module_& module) {
  py::class_<Hold> hold(module, "Hold", "cpp/client/coordination/hold.hpp.");
  hold.def(py::init(
      [](ClientBinding& owner) { return Hold(std::make_shared<client::Hold>(owner.client())); }));
  hold.def("claim", &claim_of)
      .def("left", [](Hold& self) { return seconds_of(self->left()); })
      .def("is_in_doubt", [](Hold& self) { return self->is_in_doubt(); })
      .def("ending", [](Hold& self) { return self->ending(); })
      .def_property_readonly("forked", &Hold::is_forked);
  define_call(hold, "grant", hold_lease, "ttl_ms");
  define_call(hold, "lock", hold_lock, "name", "value", "ttl_ms", "patience");
  define_call(hold, "release_held", release_held);
  define_call(
      hold, "release", +[](Hold& self, const Call& call) { self->release(call.done); });
  define_call(
      hold, "when_ended", +[](Hold& self, const Call& call) { self->when_ended(call.done); });
  return hold;
}

void grant(ClientBinding& self, const Call& call, std::uint64_t ttl_ms) {
  self.client().execute(kv::GrantLease(ttl_ms), call, call.done);
}

void renew(ClientBinding& self, const Call& call, LeaseId lease) {
  self.client().renew(lease, call, call.done);
}

void revoke_lease(ClientBinding& self, const Call& call, LeaseId lease) {
  self.client().execute(kv::RevokeLease(lease), call, call.done);
}

void list_leases(ClientBinding& self, const Call& call) {
  client::list_leases(self.client(), call, call.done);
}

void read_leader(ClientBinding& self, const Call& call, Key name) {
  client::read_leader(self.client(), name, call, call.done);
}

}  // namespace

void define_coordination(py::module_& module, ClientClass& client) {
  define_watch(module);
  define_cache(module);
  auto hold = define_hold(module);
  define_topics(module, client, hold);
  define_bus(module, client);
  module.def("check_name", [](std::string_view what, Key name) {
    value_or_raise(recipes::check_name(what, name));
  });
  module.def("leaders_of", [](Key name) { return client::leaders_of(name); });
  define_call(client, "grant", grant, "ttl_ms");
  define_call(client, "renew", renew, "lease");
  define_call(client, "revoke", revoke_lease, "lease");
  define_call(client, "leases", list_leases);
  define_call(client, "leader", read_leader, "name");
}

}  // namespace paxledger::bindings
