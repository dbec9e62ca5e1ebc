// Plain ZeroMQ programs on the system's libzmq. They run unchanged against the front and zmq_proxy.
//
//   paxledger_zeromq_load flood   --in=A --out=A --messages=N --readers=N --rate=N
//   paxledger_zeromq_load stall   --in=A --out=A --messages=N --readers=N
//   paxledger_zeromq_load workers --in=A --out=A --messages=N --workers=N --bytes=N --contents=FILE
//   paxledger_zeromq_load publish --in=A --messages=N --warm-up=N
//   paxledger_zeromq_load request --in=A --out=A --messages=N --warm-up=N
//   paxledger_zeromq_load flood-proxy   --in=A --out=A
//   paxledger_zeromq_load burst-proxy   --in=A --out=A
//   paxledger_zeromq_load request-proxy --in=A --out=A
//
// zeromq_sockets.hpp has the options of the sockets.
#include <algorithm>
#include <atomic>
#include <future>

#include "zeromq_sockets.hpp"

namespace paxledger::bench {
namespace {

constexpr int kMessagesPerTurn = 1000;

// SUB sockets that one thread reads in turns.
class Readers {
 public:
  // The reader reads up to the message `last`, and then stalls.
  void add(const Options& options, const std::string& side, std::uint64_t last) {
    readers_.push_back(
        {.socket = connected(context_, socket_type::sub, options, side), .last = last});
    readers_.back().socket.set(zmq::sockopt::subscribe, "");
  }

  bool all_have_probe() {
    for (Reader& reader : readers_) read_some(reader);
    return std::ranges::all_of(readers_, &Reader::has_probe);
  }

  // Returns when each reader has its last message.
  void read() {
    for (;;) {
      std::vector<Reader*> reading;
      std::vector<zmq::pollitem_t> items;
      for (Reader& reader : readers_) {
        if (reader.arrived.last() == reader.last) continue;
        reading.push_back(&reader);
        items.push_back({reader.socket.handle(), 0, ZMQ_POLLIN, 0});
      }
      if (reading.empty()) return;
      if (zmq::poll(items, kPatience) == 0)
        fail("no message came after " + std::to_string(reading.front()->arrived.last()));
      for (std::size_t i = 0; i < items.size(); ++i) {
        if (items[i].revents != 0) read_some(*reading[i]);
      }
    }
  }

  // Lets the stalled readers continue up to this message.
  void resume(std::uint64_t last) {
    for (Reader& reader : readers_) reader.last = last;
  }

 private:
  struct Reader {
    zmq::socket_t socket;
    std::uint64_t last = 0;
    Sequence arrived{};
    bool has_probe = false;
  };

  static void read_some(Reader& reader) {
    zmq::message_t message;
    for (int i = 0; i < kMessagesPerTurn && reader.arrived.last() < reader.last; ++i) {
      if (!reader.socket.recv(message, zmq::recv_flags::dontwait)) return;
      if (reader.arrived.last() == 0 && number_of(message.to_string_view()) == kProbe) {
        reader.has_probe = true;
      } else {
        reader.arrived.add(message.to_string_view());
      }
    }
  }

  zmq::context_t context_;
  std::vector<Reader> readers_;
};

// One step, in which a PUSH socket sends --messages to the readers. A rate of 0 means no limit.
void push_to(Readers& readers, const Options& options, std::uint64_t per_second) {
  zmq::context_t context;  // The sender has its own, as in another program.
  zmq::socket_t sender = connected(context, socket_type::push, options, "in");
  probe(sender, [&] { return readers.all_have_probe(); });
  step([&] {
    const std::jthread reading([&] { readers.read(); });
    send_stream(sender, options.number("messages"), per_second);
  });
}

// Every reader reads as fast as it can.
void flood(const Options& options) {
  Readers readers;
  for (std::uint64_t i = 0; i < options.number("readers"); ++i)
    readers.add(options, "out", options.number("messages"));
  push_to(readers, options, options.number("rate"));
}

// In the first step, the readers stall at places that are spread over the first half of the
// messages. A further one at --in gets all, so they are stored. In the second, the others catch up.
void stall(const Options& options) {
  const std::uint64_t messages = options.number("messages");
  const std::uint64_t stalled = options.number("readers");
  Readers readers;
  readers.add(options, "in", messages);
  for (std::uint64_t i = 0; i < stalled; ++i)
    readers.add(options, "out", 1 + (messages / 2 * i / stalled));
  push_to(readers, options, 0);
  readers.resume(messages);
  step([&] { readers.read(); });
}

// PULL sockets, each with a thread and a context of its own, as in separate programs.
class Workers {
 public:
  explicit Workers(const Options& options)
      : message_bytes_(options.number("bytes")),
        has_arrived_(options.number("messages") + 1),
        missing_(options.number("messages")),
        without_probe_(options.number("workers")) {
    for (std::uint64_t i = 0; i < options.number("workers"); ++i)
      threads_.emplace_back([&](const std::stop_token& stop) { work(options, stop); });
  }

  [[nodiscard]] bool all_have_probe() const { return without_probe_ == 0; }

  // Returns when each message has reached a worker.
  void await_all() {
    const std::future<void> done = done_.get_future();
    std::uint64_t before = missing_;
    while (done.wait_for(kPatience) != std::future_status::ready) {
      if (missing_ == before) fail(std::to_string(before) + " messages do not come");
      before = missing_;
    }
  }

 private:
  void work(const Options& options, const std::stop_token& stop) {
    zmq::context_t context;
    zmq::socket_t socket = connected(context, socket_type::pull, options, "out");
    socket.set(zmq::sockopt::rcvtimeo, static_cast<int>(kProbeInterval.count()));
    bool has_probe = false;
    for (zmq::message_t message; !stop.stop_requested();) {
      if (!socket.recv(message)) continue;
      if (number_of(message.to_string_view(), message.size()) != kProbe) {
        count(number_of(message.to_string_view(), message_bytes_));
      } else if (!std::exchange(has_probe, true)) {
        --without_probe_;
      }
    }
  }

  void count(std::uint64_t number) {
    if (missing_ == 0) return;  // The first worker that ends leaves its last jobs to the others.
    if (has_arrived_.at(number).exchange(true))
      fail("message " + std::to_string(number) + " came twice");
    if (--missing_ == 0) done_.set_value();
  }

  std::size_t message_bytes_;
  std::vector<std::atomic<bool>> has_arrived_;  // by the number of the message
  std::atomic<std::uint64_t> missing_;
  std::atomic<std::uint64_t> without_probe_;
  std::promise<void> done_;
  std::vector<std::jthread> threads_;
};

// A PUSH socket sends as fast as it can, and the workers share the messages.
void pipeline(const Options& options) {
  const std::uint64_t count = options.number("messages");
  const Contents contents(options);
  Workers workers(options);
  zmq::context_t context;
  zmq::socket_t sender = connected(context, socket_type::push, options, "in");
  probe(sender, [&] { return workers.all_have_probe(); });
  step([&] {
    for (std::uint64_t number = 1; number <= count; ++number)
      send(sender, contents.message(number));
    workers.await_all();
  });
}

// A REQ socket publishes, and gets the number under which each message is stored.
void publish(const Options& options) {
  zmq::context_t context;
  zmq::socket_t sender = connected(context, socket_type::req, options, "in");
  std::uint64_t last_revision = 0;
  one_by_one(options, [&](const std::string& message) {
    send(sender, message);
    const std::uint64_t revision = std::stoull(receive(sender).to_string());
    if (revision <= last_revision) fail("the numbers of the stored messages do not rise");
    last_revision = revision;
  });
}

// A REQ socket asks, and a REP socket replies with the same message.
void request(const Options& options) {
  const std::uint64_t count = options.number("warm-up") + options.number("messages");
  zmq::context_t workers_context;
  zmq::socket_t worker = connected(workers_context, socket_type::rep, options, "out");
  const std::jthread working([&] {
    for (Sequence arrived; arrived.last() < count;) {
      const std::string message = receive(worker).to_string();
      arrived.add(message);
      send(worker, message);
    }
  });
  zmq::context_t context;
  zmq::socket_t requester = connected(context, socket_type::req, options, "in");
  one_by_one(options, [&](const std::string& message) {
    send(requester, message);
    if (receive(requester).to_string_view() != message)
      fail("a reply does not belong to its request");
  });
}

void proxy(const Options& options, socket_type in_type, socket_type out_type) {
  zmq::context_t context;
  zmq::socket_t in(context, in_type);
  zmq::socket_t out(context, out_type);
  out.set(zmq::sockopt::sndhwm, 0);  // With the default queue, PUB would drop messages.
  in.bind(options.text("in"));
  out.bind(options.text("out"));
  zmq::proxy(in, out);
}

void flood_proxy(const Options& options) {
  proxy(options, socket_type::pull, socket_type::pub);
}

void burst_proxy(const Options& options) {
  proxy(options, socket_type::xsub, socket_type::xpub);
}

void request_proxy(const Options& options) {
  proxy(options, socket_type::router, socket_type::dealer);
}

}  // namespace
}  // namespace paxledger::bench

int main(int count, char** values) {
  namespace bench = paxledger::bench;
  const bench::Loads loads = {{"flood", bench::flood},
                              {"stall", bench::stall},
                              {"workers", bench::pipeline},
                              {"publish", bench::publish},
                              {"request", bench::request},
                              {"flood-proxy", bench::flood_proxy},
                              {"burst-proxy", bench::burst_proxy},
                              {"request-proxy", bench::request_proxy}};
  bench::run(loads, {values + 1, values + count});
}
