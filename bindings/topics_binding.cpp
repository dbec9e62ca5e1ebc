// The calls of the client for topics and their groups.
#include "client/bus/inbox.hpp"
#include "client/bus/member.hpp"
#include "client/bus/publish_stream.hpp"
#include "client/bus/topic_edits.hpp"
#include "client_binding.hpp"
#include "errors.hpp"
#include "guards.hpp"

namespace paxledger::bindings {
namespace py = pybind11;
namespace {

using Member = Handle<client::Member>;
using Fetch = Handle<client::Fetch>;
using HeldMessage = Handle<client::Hold>;

// --- topics -------------------------------------------------------------------------------------

void publish(client::Topic& self, const Call& call, ClientBinding& owner, const py::bytes& value,
             std::uint64_t delay_ms, Key id, std::uint64_t id_ms, Guards guards) {
  const auto finish = [done = call.done](client::Outcome outcome) {
    if (outcome.ok()) {
      done(outcome.revision);
    } else {
      done(std::move(outcome));
    }
  };
  self.publish(owner.client(), {{}, value, delay_ms, id, id_ms}, call, finish, guards_of(guards));
}

using Stream = Handle<client::PublishStream>;

Stream make_stream(ClientBinding& owner, const client::Topic& topic, std::uint64_t delay_ms,
                   Guards guards, double timeout_s) {
  return Stream(std::make_shared<client::PublishStream>(
      owner.client(), client::PublishStream::Settings{topic.prefix(), delay_ms,
                                                      options_of(timeout_s), guards_of(guards)}));
}

void when_stream_has_room(Stream& self, const Call& call) {
  self->when_room(call.done);
}

void when_stream_is_written(Stream& self, const Call& call) {
  self->when_written(call.done);
}

void retain(client::Topic& self, const Call& call, ClientBinding& owner, std::uint64_t keep,
            std::uint64_t keep_for_ms, bool until_acked, bool is_default) {
  client::change_retention(owner.client(), self, {keep, keep_for_ms, until_acked, is_default},
                           call.done);
}

void count_messages(client::Topic& self, const Call& call, ClientBinding& owner) {
  self.count(owner.client(), call, call.done);
}

void edit_group(client::Topic& self, const Call& call, ClientBinding& owner, Key group,
                std::uint8_t action, std::uint64_t first, std::uint64_t second) {
  client::change_group(owner.client(), self, group, {client::Topic::Action{action}, first, second},
                       call.done);
}

void list_dead(client::Topic& self, const Call& call, ClientBinding& owner, Key group,
               Revision first) {
  self.dead(owner.client(), group, first, call.done);
}

void purge_topic(client::Topic& self, const Call& call, ClientBinding& owner) {
  self.purge(owner.client(), call.done);
}

void remove_topic(client::Topic& self, const Call& call, ClientBinding& owner) {
  self.remove(owner.client(), call, call.done);
}

void list_delayed(client::Topic& self, const Call& call, ClientBinding& owner, Key start) {
  self.delayed(owner.client(), start, call.done);
}

void cancel_delayed(client::Topic& self, const Call& call, ClientBinding& owner, Revision number,
                    std::uint64_t due) {
  self.cancel(owner.client(), number, due, call.done);
}

void list_topics(ClientBinding& self, const Call& call, Key prefix) {
  client::list_topics(self.client(), prefix, call, call.done);
}

void define_topic(py::module_& module) {
  py::class_<client::Topic> topic(module, "Topic", "cpp/client/bus/topics.hpp.");
  topic.def(py::init<Key>()).def("all_keys", &client::Topic::all_keys);
  define_call(topic, "publish", publish, "client", "value", "delay_ms", "id", "id_ms", "guards");
  define_call(topic, "retain", retain, "client", "keep", "keep_for_ms", "until_acked",
              "is_default");
  define_call(topic, "count", count_messages, "client");
  define_call(topic, "edit_group", edit_group, "client", "group", "action", "first", "second");
  define_call(topic, "dead", list_dead, "client", "group", "first");
  define_call(topic, "purge", purge_topic, "client");
  define_call(topic, "remove", remove_topic, "client");
  define_call(topic, "delayed", list_delayed, "client", "start");
  define_call(topic, "cancel", cancel_delayed, "client", "number", "due");

  py::class_<Stream> stream(module, "PublishStream", "cpp/client/bus/publish_stream.hpp.");
  stream.def(py::init(&make_stream))
      .def("add", [](Stream& self, const py::bytes& value) { return self->add(value); })
      .def("written", [](Stream& self) { return self->written(); });
  define_call(stream, "when_room", when_stream_has_room);
  define_call(stream, "when_written", when_stream_is_written);
}

// --- members ------------------------------------------------------------------------------------

Member make_member(ClientBinding& owner, Key topic, Key group,
                   const client::MemberSettings& settings) {
  return Member(client::Member::open(owner.client(), topic, group, settings));
}

void fetch_messages(Member& self, const Call& call, Fetch& fetch,
                    std::optional<Duration> max_wait) {
  self->fetch(fetch.shared(), max_wait, call.done);
}

void cancel_fetch(Member& self, const Call& call, Fetch& fetch) {
  self->cancel(fetch.shared(), call.done);
}

void close_member(Member& self, const Call& call) {
  if (self.is_forked()) {
    call.done();
  } else {
    self->close(call.done);
  }
}

// Python makes an object for a message of a fetch only if it needs one, and otherwise names it by
// its index. A fetch that has ended does not change, so a fork can read its messages too.
const std::shared_ptr<client::Message>& message_at(const Fetch& fetch, std::size_t index) {
  return fetch.frozen().messages.at(index);
}

using Indices = std::vector<std::size_t>;

void settle_all(Member& self, const Call& call,
                const std::vector<std::pair<const Fetch*, Indices>>& chosen, std::uint8_t verdict,
                bool is_final) {
  client::Messages messages;
  for (const auto& [fetch, indices] : chosen) {
    if (fetch == nullptr) throw py::type_error("expected a message of a group");
    for (const std::size_t index : indices) messages.push_back(message_at(*fetch, index));
  }
  self->settle(messages, {.kind = client::Verdict::Kind{verdict}, .is_final = is_final}, call.done);
}

void define_fetch(py::module_& module) {
  py::class_<Fetch> fetch(module, "Fetch");
  fetch.def(py::init([](std::size_t count) {
    return Fetch(std::make_shared<client::Fetch>(client::Fetch{count}));
  }));
  fetch.def("size", [](Fetch& self) { return self->messages.size(); });
  fetch.def("hold", [](const Fetch& self, std::size_t index) {
    return self.sibling<client::Hold>(message_at(self, index));
  });
  fetch.def("claim", [](const Fetch& self, std::size_t index) {
    const auto [key, token, lease, number] = message_at(self, index)->claim();
    return py::make_tuple(py::bytes(key), token, lease, number);
  });
  fetch.def("number",
            [](const Fetch& self, std::size_t index) { return message_at(self, index)->number(); });
  fetch.def("attempt", [](const Fetch& self, std::size_t index) {
    return message_at(self, index)->attempt();
  });
  const auto value = [](const Fetch& self, std::size_t index, bool counts_as_seen) {
    client::Message& message = *message_at(self, index);
    if (counts_as_seen) message.see();
    return py::bytes(message.value());
  };
  fetch.def("value", value);
}

void settle_message(HeldMessage& self, const Call& call, std::uint8_t verdict,
                    std::optional<std::uint64_t> delay_ms, const py::bytes& error, bool is_final,
                    bool is_batched) {
  message_of(self)->settle({client::Verdict::Kind{verdict}, delay_ms, error, is_final, is_batched},
                           call.done);
}

void reply_to_message(HeldMessage& self, const Call& call, Value value) {
  message_of(self)->reply(value, call.done);
}

void define_member(py::module_& module, py::class_<HeldMessage>& hold) {
  using Number = std::uint64_t;
  py::class_<client::MemberSettings>(module, "MemberSettings")
      .def(py::init<Number, bool, std::uint32_t, Number, Number, Number, std::uint32_t, bool,
                    std::optional<Number>, bool>());
  define_fetch(module);

  py::class_<Member> member(module, "Member", "cpp/client/bus/member.hpp.");
  member.def(py::init(&make_member))
      .def("stop", [](Member& self) { self->stop(); })
      .def("is_idle", [](Member& self) { return self->is_idle(); })
      .def("note_busy", [](Member& self) { self->note_busy(); })
      .def("take_warnings",
           [](Member& self) {
             py::list warnings;
             for (const std::string& each : self->take_warnings())
               warnings.append(text_for_people(each));
             return warnings;
           })
      .def("obstacle", [](Member& self) { return text_for_people(self->obstacle().value_or("")); });
  define_call(member, "fetch", fetch_messages, "fetch", "patience");
  define_call(member, "cancel", cancel_fetch, "fetch");
  define_call(member, "settle", settle_all, "messages", "verdict", "is_final");
  define_call(member, "close", close_member);

  hold.def("is_overdue", [](HeldMessage& self) { return message_of(self)->is_overdue(); })
      .def("is_past_deadline",
           [](HeldMessage& self) { return message_of(self)->is_past_deadline(); })
      .def("extend", [](HeldMessage& self, Number milliseconds) {
        value_or_raise(message_of(self)->extend(milliseconds));
      });
  define_call(hold, "settle", settle_message, "verdict", "delay_ms", "error", "is_final",
              "is_batched");
  define_call(hold, "reply", reply_to_message, "value");
}

// --- inboxes ------------------------------------------------------------------------------------

using Inbox = Handle<client::Inbox>;
using SourceId = client::Inbox::SourceId;

using SourceIds = std::vector<SourceId>;

std::tuple<Fetch, SourceIds, py::list, SourceIds> take_arrivals(Inbox& self, std::size_t count) {
  enter();
  const client::Inbox::Arrivals arrivals = self->take(count);
  Fetch fetch(std::make_shared<client::Fetch>());
  SourceIds sources;
  for (const auto& [source, message] : arrivals.messages) {
    sources.push_back(source);
    fetch->messages.push_back(message);
  }
  py::list failures;
  for (const auto& [source, error] : arrivals.failures)
    failures.append(py::make_tuple(source, bindings::to_python(client::Outcome::of(error))));
  return {std::move(fetch), sources, failures, arrivals.signalled};
}

void define_inbox(py::module_& module) {
  py::class_<Inbox> inbox(module, "Inbox", "cpp/client/bus/inbox.hpp.");
  inbox.def(
      py::init([](ClientBinding& owner) { return Inbox(client::Inbox::open(owner.client())); }));
  inbox.def("add", [](Inbox& self, SourceId id, Member& member, int priority) {
    self->add(id, *member, priority);
  });
  inbox.def("signal_when_ready", [](Inbox& self, SourceId id, Handle<client::Watch>& watch) {
    self->signal_when_ready(id, *watch);
  });
  inbox.def("remove", [](Inbox& self, SourceId id) { self->remove(id); })
      .def("set_prefetch", [](Inbox& self, std::size_t count) { self->set_prefetch(count); })
      .def("signal", [](Inbox& self, SourceId id) { self->signal(id); })
      .def("take", &take_arrivals,
           "The messages, their sources, [(source, outcome)], and the signalled.")
      .def("close", [](Inbox& self) {
        if (!self.is_forked()) self->close();
      });
  const auto when_ready = [](Inbox& self, const Call& call) { self->when_ready(call.done); };
  define_call(inbox, "when_ready", +when_ready);
}

}  // namespace

std::shared_ptr<client::Message> message_of(const Handle<client::Hold>& hold) {
  auto message = std::dynamic_pointer_cast<client::Message>(hold.shared());
  if (!message) throw py::type_error("expected a message of a group");
  return message;
}

void define_topics(py::module_& module, ClientClass& client,
                   py::class_<Handle<client::Hold>>& hold) {
  define_topic(module);
  define_member(module, hold);
  define_inbox(module);
  define_call(client, "topics", list_topics, "prefix");
}

}  // namespace paxledger::bindings
