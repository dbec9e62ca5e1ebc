// The calls of the client for watches, leases, locks and topics.
#include <pybind11/stl.h>
#include <pybind11/stl/filesystem.h>

#include "client/coordination/hold.hpp"
#include "client/coordination/overview.hpp"
#include "client/coordination/watch.hpp"
#include "client/keys/guarded_write.hpp"
#include "client/proofs/receipt.hpp"
#include "client_binding.hpp"
#include "errors.hpp"
#include "recipes/group.hpp"
#include "recipes/lock.hpp"

namespace paxledger::bindings {
namespace py = pybind11;
namespace {

using Begun = ClientBinding::Started;
using MaybeNumber = std::optional<std::uint64_t>;

// An object of the client that Python refers to. In a fork its mutex may be locked for ever, so it
// is neither used nor destroyed there.
template <class Object>
class OwnProcess {
 public:
  explicit OwnProcess(std::shared_ptr<Object> object)
      : object_(std::make_unique<std::shared_ptr<Object>>(std::move(object))) {}
  OwnProcess(OwnProcess&&) noexcept = default;
  OwnProcess& operator=(OwnProcess&&) = delete;
  ~OwnProcess() {
    if (is_forked()) std::ignore = object_.release();
  }

  [[nodiscard]] bool is_forked() const { return generation_ != fork_generation; }
  Object* operator->() const {
    enter();
    if (is_forked()) raise_named("ForkedError", "this belongs to the process before the fork");
    return object_->get();
  }

 private:
  unsigned generation_ = fork_generation;
  std::unique_ptr<std::shared_ptr<Object>> object_;
};

using WatchHandle = OwnProcess<client::Watch>;
using HoldHandle = OwnProcess<client::Hold>;

const Queue kNoQueue;

// For what may go on once the client is closed.
template <class Start>
Begun begin_anyway(const Queue& queue, Start start) {
  return ClientBinding::start_call(
      call_of(-1, -1, queue), [&](const client::CallOptions& /*call*/, auto done) { start(done); });
}

// --- watches ------------------------------------------------------------------------------------

py::tuple fields_of(const kv::Entry& entry) {
  return py::make_tuple(py::bytes(entry.key), py::bytes(entry.value), entry.revision.value(),
                        entry.created.value(), entry.version, entry.lease.value());
}

py::object pop_page(const WatchHandle& watch) {
  const auto page = watch->pop();
  if (!page && page.error().code == ErrorCode::shutting_down)
    raise_named("ClosedError", page.error().message);
  if (!page) raise_error({page.error().code, "watch: " + page.error().message});
  if (!*page) return py::none();
  py::list changes;
  for (const kv::WatchedChange& change :
       value_or_raise(kv::decode_changes((*page)->changes.view()))) {
    changes.append(
        py::make_tuple(fields_of(change.entry), change.deleted, change.expired,
                       change.previous ? py::object(fields_of(*change.previous)) : py::none()));
  }
  return py::make_tuple(changes, (*page)->is_initial, (*page)->is_cut);
}

void define_watch(py::module_& module) {
  const auto queue = py::arg("queue") = py::none();
  py::class_<WatchHandle>(module, "Watch", "cpp/client/coordination/watch.hpp.")
      .def(py::init([](ClientBinding& client, const py::bytes& start, const py::bytes& stop,
                       MaybeNumber after, bool initial, bool previous, double timeout,
                       int endpoint) {
             client.check_usable();
             client::WatchQuery query{{start, stop}, {}, initial, previous};
             if (after) query.after = Revision(*after);
             const ClientBinding::Call call = call_of(timeout, endpoint, kNoQueue);
             return WatchHandle(std::make_shared<client::Watch>(client.client(), std::move(query),
                                                                call.options()));
           }),
           py::arg("client"), py::arg("start"), py::arg("stop"), py::arg("after"),
           py::arg("initial"), py::arg("previous"), py::arg("timeout"), py::arg("endpoint"))
      .def(
          "start",
          [](const WatchHandle& self, const Queue& q) {
            return begin_anyway(q, [&](auto done) { self->start(done); });
          },
          queue)
      .def(
          "when_ready",
          [](const WatchHandle& self, const Queue& q) {
            return begin_anyway(
                q, [&](auto done) { self->when_ready([done] { done(client::Outcome()); }); });
          },
          queue)
      .def("pop", &pop_page,
           "([(entry, deleted, expired, previous)], is_initial, is_cut), or None.")
      .def("through",
           [](const WatchHandle& self) {
             const auto revision = self->through();
             return revision ? MaybeNumber(revision->value()) : std::nullopt;
           })
      .def("close", [](const WatchHandle& self) {
        if (!self.is_forked()) self->close();
      });
}

// --- holds --------------------------------------------------------------------------------------

Begun run_hold(const HoldHandle& hold, std::unique_ptr<recipes::Recipe> recipe,
               std::optional<double> patience, double timeout, const Queue& queue) {
  const auto longest = patience ? std::optional(duration_of(*patience, "timeout")) : std::nullopt;
  return ClientBinding::start_call(call_of(timeout, -1, queue),
                                   [&](const client::CallOptions& call, auto done) {
                                     hold->run(std::move(recipe), longest, call, done);
                                   });
}

void define_recipes(py::class_<HoldHandle>& hold) {
  using py::arg;
  const auto queue = arg("queue") = py::none();
  hold.def(
          "lock",
          [](const HoldHandle& self, const py::bytes& name, const py::bytes& value,
             std::uint64_t ttl_ms, std::optional<double> patience, const Queue& q) {
            return run_hold(self, std::make_unique<recipes::LockWaiter>(name, value, ttl_ms),
                            patience, -1, q);
          },
          arg("name"), arg("value"), arg("ttl_ms"), arg("patience"), queue)
      .def(
          "consume",
          [](const HoldHandle& self, std::shared_ptr<recipes::Member> member, bool only_joins,
             std::optional<double> patience, const Queue& q) {
            return run_hold(self,
                            std::make_unique<recipes::Consumer>(std::move(member), only_joins),
                            patience, -1, q);
          },
          arg("member"), arg("only_joins"), arg("patience"), queue)
      .def(
          "publish",
          [](const HoldHandle& self, const py::bytes& topic, const py::bytes& value,
             std::shared_ptr<recipes::KnownRetention> known, double t, const Queue& q) {
            return run_hold(self,
                            std::make_unique<recipes::Publisher>(recipes::Topic(topic), value,
                                                                 std::move(known)),
                            {}, t, q);
          },
          arg("topic"), arg("value"), arg("known"), arg("timeout"), queue)
      .def(
          "retain",
          [](const HoldHandle& self, const py::bytes& topic, std::uint64_t keep,
             std::uint64_t keep_for_ms, const Queue& q) {
            return run_hold(self,
                            std::make_unique<recipes::Publisher>(
                                recipes::Topic(topic), recipes::Retention{keep, keep_for_ms}),
                            {}, -1, q);
          },
          arg("topic"), arg("keep"), arg("keep_for_ms"), queue);
}

void define_hold(py::module_& module) {
  using py::arg;
  const auto queue = arg("queue") = py::none();
  py::class_<recipes::KnownRetention, std::shared_ptr<recipes::KnownRetention>>(module,
                                                                                "KnownRetention")
      .def(py::init<>());
  py::class_<recipes::Member, std::shared_ptr<recipes::Member>>(module, "Member")
      .def(py::init([](const py::bytes& topic, const py::bytes& group, std::uint64_t ttl_ms,
                       bool skips_old) {
             return recipes::Member{
                 {recipes::Topic(topic), group}, client::own_name(), ttl_ms, skips_old};
           }),
           arg("topic"), arg("group"), arg("ttl_ms"), arg("skips_old"));
  py::class_<HoldHandle> hold(module, "Hold", "cpp/client/coordination/hold.hpp.");
  define_recipes(hold);
  hold.def(py::init([](ClientBinding& client) {
             client.check_usable();
             return HoldHandle(std::make_shared<client::Hold>(client.client()));
           }),
           arg("client"))
      .def(
          "grant",
          [](const HoldHandle& self, std::uint64_t ttl_ms, double t, const Queue& q) {
            return ClientBinding::start_call(call_of(t, -1, q),
                                             [&](const client::CallOptions& call, auto done) {
                                               self->grant(ttl_ms, call, done);
                                             });
          },
          arg("ttl_ms"), arg("timeout"), queue)
      .def(
          "release",
          [](const HoldHandle& self, const Queue& q) {
            return begin_anyway(q, [&](auto done) { self->release(done); });
          },
          queue)
      .def(
          "when_ended",
          [](const HoldHandle& self, const Queue& q) {
            return begin_anyway(
                q, [&](auto done) { self->when_ended([done] { done(client::Outcome()); }); });
          },
          queue)
      .def("forget", [](const HoldHandle& self) { self->forget(); })
      .def("left", [](const HoldHandle& self) { return seconds_of(self->left()); })
      .def("ending", [](const HoldHandle& self) { return self->ending(); })
      .def(
          "claim",
          [](const HoldHandle& self) {
            const auto [key, token, lease, open_key, message, value, attempt] = self->claim();
            return py::make_tuple(py::bytes(key), token.value(), lease.value(), py::bytes(open_key),
                                  message.value(), py::bytes(value), attempt);
          },
          "The fields of recipes::Claim.")
      .def_property_readonly("forked", &HoldHandle::is_forked);
}

// --- calls of the client ------------------------------------------------------------------------

// Without a value, a delete.
Begun write_key(ClientBinding& self, const py::bytes& key, const std::optional<py::bytes>& value,
                MaybeNumber revision, std::uint64_t lease, std::uint64_t ttl_ms,
                const std::optional<std::tuple<py::bytes, std::uint64_t, std::uint64_t>>& guard,
                const std::optional<std::filesystem::path>& receipt, double t, const Queue& q) {
  client::KeyWrite write{{.kind = value ? kv::Step::Kind::put : kv::Step::Kind::remove,
                          .keys = {std::string_view(key)},
                          .value = value ? std::string_view(*value) : "",
                          .lease = LeaseId(lease),
                          .ttl_ms = ttl_ms}};
  if (revision) write.if_revision = Revision(*revision);
  const recipes::Claim claim =
      guard ? recipes::Claim{std::get<0>(*guard), Revision(std::get<1>(*guard)),
                             LeaseId(std::get<2>(*guard))}
            : recipes::Claim();
  if (guard) write.guard = claim.guard();
  write.guard_lease = claim.lease;
  const auto bytes = write.encode();
  return self.begin(call_of(t, -1, q), [&](const client::CallOptions& call, auto done) {
    if (!bytes)
      return done(client::Outcome{.code = bytes.error().code, .message = bytes.error().message});
    const auto finish = [bytes = *bytes, done](client::Outcome outcome) {
      done(client::key_outcome(bytes, std::move(outcome)));
    };
    if (!receipt) return self.client().commit(*bytes, call, finish);
    client::put_with_receipt(self.verifier(), kv::Transaction{*bytes}, *receipt, call,
                             [finish](client::ReceiptOutcome end) {
                               if (end.put.ok())
                                 end.put.message = end.receipt ? "" : end.receipt.error().message;
                               finish(std::move(end.put));
                             });
  });
}

}  // namespace

void define_coordination(py::module_& module, ClientClass& client) {
  using py::arg;
  define_watch(module);
  define_hold(module);
  module.def(
      "check_name",
      [](const std::string& what, const py::bytes& name) {
        value_or_raise(recipes::check_name(what, std::string_view(name)));
      },
      arg("what"), arg("name"));
  module.def(
      "own_name", [] { return py::bytes(client::own_name()); }, "Host and process, as JSON.");
  const auto timeout = arg("timeout") = -1.0;
  const auto queue = arg("queue") = py::none();
  client
      .def("write_key", &write_key, arg("key"), arg("value"), arg("revision"), arg("lease"),
           arg("ttl_ms"), arg("guard"), arg("receipt"), timeout, queue)
      .def(
          "grant",
          [](ClientBinding& self, std::uint64_t ttl_ms, double t, const Queue& q) {
            return self.execute(kv::GrantLease(ttl_ms), call_of(t, -1, q));
          },
          arg("ttl_ms"), timeout, queue)
      .def(
          "revoke",
          [](ClientBinding& self, std::uint64_t lease, double t, const Queue& q) {
            return self.execute(kv::RevokeLease(LeaseId(lease)), call_of(t, -1, q));
          },
          arg("lease"), timeout, queue)
      .def(
          "renew",
          [](ClientBinding& self, std::uint64_t lease, double t, const Queue& q) {
            return self.begin(call_of(t, -1, q), [&](const client::CallOptions& call, auto done) {
              self.client().renew(LeaseId(lease), call, done);
            });
          },
          arg("lease"), timeout, queue)
      .def(
          "leases",
          [](ClientBinding& self, std::uint64_t first, double t, const Queue& q) {
            return self.begin(call_of(t, -1, q), [&](const client::CallOptions& call, auto done) {
              self.client().leases({LeaseId(first)}, call, done);
            });
          },
          arg("first"), timeout, queue);
}

}  // namespace paxledger::bindings
