// Plain ZeroMQ programs on the system's libzmq. They run unchanged against the front and zmq_proxy.
//
//   paxledger_zeromq_load flood   --in=A --out=A --messages=N --readers=N --rate=N
//   paxledger_zeromq_load stall   --in=A --out=A --messages=N --readers=N
//   paxledger_zeromq_load publish --in=A --messages=N --warm-up=N
//   paxledger_zeromq_load request --in=A --out=A --messages=N --warm-up=N
//   paxledger_zeromq_load flood-proxy   --in=A --out=A
//   paxledger_zeromq_load request-proxy --in=A --out=A
//
// Senders connect to the address --in, and readers to --out. Their queues have the default sizes.
#include <algorithm>
#include <thread>
#include <zmq.hpp>

#include "native_load.hpp"

namespace paxledger::bench {
namespace {

using zmq::socket_type;

constexpr std::uint64_t kProbe = 0;  // the number of the messages that precede a load
constexpr std::chrono::milliseconds kProbeInterval(50);
constexpr int kMessagesPerTurn = 1000;

zmq::socket_t connected(zmq::context_t& context, socket_type type, const std::string& address) {
  const auto patience_ms = static_cast<int>(std::chrono::milliseconds(kPatience).count());
  zmq::socket_t socket(context, type);
  socket.set(zmq::sockopt::linger, 0);
  socket.set(zmq::sockopt::rcvtimeo, patience_ms);
  socket.set(zmq::sockopt::sndtimeo, patience_ms);
  socket.connect(address);
  return socket;
}

void send(zmq::socket_t& socket, std::string_view message) {
  if (!socket.send(zmq::buffer(message))) fail("nobody takes the next message");
}

std::string receive(zmq::socket_t& socket) {
  zmq::message_t message;
  if (!socket.recv(message)) fail("no message has come in time");
  return message.to_string();
}

// SUB sockets that one thread reads in turns.
class Readers {
 public:
  // The reader reads up to the message `last`, and then stalls.
  void add(const std::string& address, std::uint64_t last) {
    readers_.push_back({.socket = connected(context_, socket_type::sub, address), .last = last});
    readers_.back().socket.set(zmq::sockopt::subscribe, "");
  }

  // Sends probes until each reader has got one, which shows that its subscription is in effect.
  void probe(zmq::socket_t& sender) {
    const auto deadline = Clock::now() + kPatience;
    while (!std::ranges::all_of(readers_, &Reader::has_probe)) {
      if (Clock::now() > deadline) fail("a reader gets no messages");
      send(sender, numbered(kProbe));
      std::this_thread::sleep_for(kProbeInterval);
      for (Reader& reader : readers_) read_some(reader);
    }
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
  const std::uint64_t count = options.number("messages");
  zmq::context_t context;  // The sender has its own, as in another program.
  zmq::socket_t sender = connected(context, socket_type::push, options.text("in"));
  readers.probe(sender);
  step([&] {
    const std::jthread reading([&] { readers.read(); });
    const auto began = Clock::now();
    for (std::uint64_t number = 1; number <= count; ++number) {
      if (per_second != 0) {
        const Seconds due(static_cast<double>(number) / static_cast<double>(per_second));
        std::this_thread::sleep_until(began + due);
      }
      send(sender, numbered(number));
    }
  });
}

// Every reader reads as fast as it can.
void flood(const Options& options) {
  Readers readers;
  for (std::uint64_t i = 0; i < options.number("readers"); ++i)
    readers.add(options.text("out"), options.number("messages"));
  push_to(readers, options, options.number("rate"));
}

// In the first step, the readers stall at places that are spread over the first half of the
// messages. A further one at --in gets all, so they are stored. In the second, the others catch up.
void stall(const Options& options) {
  const std::uint64_t messages = options.number("messages");
  const std::uint64_t stalled = options.number("readers");
  Readers readers;
  readers.add(options.text("in"), messages);
  for (std::uint64_t i = 0; i < stalled; ++i)
    readers.add(options.text("out"), 1 + (messages / 2 * i / stalled));
  push_to(readers, options, 0);
  readers.resume(messages);
  step([&] { readers.read(); });
}

// A REQ socket publishes, and gets the number under which each message is stored.
void publish(const Options& options) {
  zmq::context_t context;
  zmq::socket_t sender = connected(context, socket_type::req, options.text("in"));
  std::uint64_t last_revision = 0;
  one_by_one(options, [&](const std::string& message) {
    send(sender, message);
    const std::uint64_t revision = std::stoull(receive(sender));
    if (revision <= last_revision) fail("the numbers of the stored messages do not rise");
    last_revision = revision;
  });
}

// A REQ socket asks, and a REP socket replies with the same message.
void request(const Options& options) {
  const std::uint64_t count = options.number("warm-up") + options.number("messages");
  zmq::context_t workers_context;
  zmq::socket_t worker = connected(workers_context, socket_type::rep, options.text("out"));
  const std::jthread working([&] {
    for (Sequence arrived; arrived.last() < count;) {
      const std::string message = receive(worker);
      arrived.add(message);
      send(worker, message);
    }
  });
  zmq::context_t context;
  zmq::socket_t requester = connected(context, socket_type::req, options.text("in"));
  one_by_one(options, [&](const std::string& message) {
    send(requester, message);
    if (receive(requester) != message) fail("a reply does not belong to its request");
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

void request_proxy(const Options& options) {
  proxy(options, socket_type::router, socket_type::dealer);
}

}  // namespace
}  // namespace paxledger::bench

int main(int count, char** values) {
  namespace bench = paxledger::bench;
  const bench::Loads loads = {{"flood", bench::flood},
                              {"stall", bench::stall},
                              {"publish", bench::publish},
                              {"request", bench::request},
                              {"flood-proxy", bench::flood_proxy},
                              {"request-proxy", bench::request_proxy}};
  bench::run(loads, {values + 1, values + count});
}
