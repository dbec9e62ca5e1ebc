// The calls of the client for subscriptions without a group, subscribers, replies and frames.
#include "client/bus/inbox.hpp"
#include "client/bus/replies.hpp"
#include "client/bus/subscription.hpp"
#include "client_binding.hpp"
#include "core/recipes/frames.hpp"
#include "errors.hpp"

namespace paxledger::bindings {
namespace py = pybind11;
namespace {

using Subscription = Handle<client::Subscription>;
using Replies = Handle<client::Replies>;
using Start = const std::optional<kv::Moment>&;

// --- subscriptions ------------------------------------------------------------------------------

Subscription open_subscription(ClientBinding& owner, Key topic, bool is_prefix, Start since,
                               const std::optional<py::bytes>& subscriber, std::uint64_t ttl_ms) {
  client::SubscriptionQuery query{topic, is_prefix, since, std::nullopt, ttl_ms};
  if (subscriber) query.subscriber = std::string(*subscriber);
  return Subscription(value_or_raise(client::Subscription::open(owner.client(), std::move(query))));
}

py::list take_messages(Subscription& self, std::size_t count) {
  enter();
  py::list messages;
  while (messages.size() < count) {
    auto taken = self->take();
    if (!taken && !messages.empty()) break;  // The error is final, so the next call has it too.
    const auto message = value_or_raise(std::move(taken));
    if (!message) break;
    messages.append(py::make_tuple(message->number, message->round, py::bytes(message->topic),
                                   py::bytes(message->value)));
  }
  return messages;
}

void signal_when_ready(Subscription& self, Handle<client::Inbox>& inbox,
                       client::Inbox::SourceId id) {
  self->when_ready([weak = inbox->weak_from_this(), id] {
    if (const auto open = weak.lock()) open->signal(id);
  });
}

void close_subscription(Subscription& self, const Call& call) {
  if (self.is_forked()) {
    call.done();
  } else {
    self->close(call.done);
  }
}

void define_subscription(py::module_& module) {
  py::class_<Subscription> type(module, "Subscription", "cpp/client/bus/subscription.hpp.");
  type.def(py::init(&open_subscription))
      .def("take", &take_messages, "[(number, round, topic, value)], without waiting.")
      .def("signal_when_ready", &signal_when_ready)
      .def("ack", [](Subscription& self, Revision number, std::uint64_t round) {
        value_or_raise(self->ack(number, round));
      });
  const auto start = [](Subscription& self, const Call& call) { self->start(call.done); };
  const auto when_ready = [](Subscription& self, const Call& call) { self->when_ready(call.done); };
  define_call(type, "start", +start);
  define_call(type, "when_ready", +when_ready);
  define_call(type, "close", close_subscription);
}

// --- subscribers --------------------------------------------------------------------------------

void add_subscriber(ClientBinding& self, const Call& call, Key topic, Key name, Start start) {
  client::create_subscriber(self.client(), {topic, name}, start, call.done);
}

void rewind_subscriber(ClientBinding& self, const Call& call, Key topic, Key name, Start start) {
  client::rewind_subscriber(self.client(), {topic, name}, start, call.done);
}

void delete_subscriber(ClientBinding& self, const Call& call, Key topic, Key name) {
  client::remove_subscriber(self.client(), {topic, name}, call.done);
}

void list_subscribers(ClientBinding& self, const Call& call, Key prefix) {
  client::list_subscribers(self.client(), {.prefix = prefix}, call, call.done);
}

// --- replies ------------------------------------------------------------------------------------

// One wait for a reply. Its answer may be read once the wait has ended.
struct ReplyWait {
  Replies replies;
  client::Replies::Ticket ticket = 0;
  std::shared_ptr<client::Answer> answer = std::make_shared<client::Answer>();
};

void wait_for_reply(ReplyWait& self, const Call& call, Revision request,
                    std::optional<Duration> timeout) {
  const auto keep = [kept = self.answer, done = call.done](client::Answer answer) {
    *kept = std::move(answer);
    done(kept->outcome);
  };
  self.ticket = self.replies->wait(request, timeout, keep);
}

void cancel_wait(ReplyWait& self, const Call& call) {
  self.replies->cancel(self.ticket);
  call.done();
}

py::tuple answer_of(const ReplyWait& self) {
  const client::Answer& answer = *self.answer;
  return py::make_tuple(static_cast<int>(answer.kind), answer.value, answer.is_taken);
}

void define_replies(py::module_& module) {
  py::class_<Replies>(module, "Replies", "cpp/client/bus/replies.hpp.")
      .def(py::init([](ClientBinding& owner, Key topic) {
        return Replies(std::make_shared<client::Replies>(owner.client(), topic));
      }));
  py::class_<ReplyWait> wait(module, "ReplyWait");
  wait.def(py::init([](const Replies& replies) { return ReplyWait{Replies(replies.shared())}; }))
      .def("answer", &answer_of, "(kind, value, is_taken) of client::Answer.");
  define_call(wait, "wait", wait_for_reply, "request", "patience");
  define_call(wait, "cancel", cancel_wait);
}

// --- frames -------------------------------------------------------------------------------------

py::bytes encode_frames(const std::vector<py::bytes>& frames) {
  if (frames.empty() || frames.size() > recipes::kFramesMax) {
    throw py::value_error("a message has 1 to " + std::to_string(recipes::kFramesMax) +
                          " frames, not " + std::to_string(frames.size()));
  }
  const std::vector<std::string_view> views(frames.begin(), frames.end());
  if (recipes::encoded_size(views) > UINT32_MAX) throw py::value_error("the frames exceed 4 GiB");
  std::string value;
  recipes::append_frames(value, views);
  return value;
}

std::vector<py::bytes> decode_frames(Value value) {
  std::vector<std::string_view> views;
  recipes::decode_frames(value, views);
  return {views.begin(), views.end()};
}

}  // namespace

void define_bus(py::module_& module, ClientClass& client) {
  define_subscription(module);
  define_replies(module);
  define_call(client, "add_subscriber", add_subscriber, "topic", "name", "start");
  define_call(client, "rewind_subscriber", rewind_subscriber, "topic", "name", "start");
  define_call(client, "delete_subscriber", delete_subscriber, "topic", "name");
  define_call(client, "subscribers", list_subscribers, "prefix");
  module.def("encode_frames", &encode_frames, py::arg("frames"), "Raises ValueError.");
  module.def("decode_frames", &decode_frames, py::arg("value"));
}

}  // namespace paxledger::bindings
