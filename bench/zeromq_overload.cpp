// Plain ZeroMQ programs that may lose messages. The last step of a load prints how many it lacks.
//
//   paxledger_zeromq_overload burst         --in=A --out=A --messages=N --rate=N
//   paxledger_zeromq_overload slow-readers  --in=A --out=A --messages=N --bytes=N --readers=N
//   paxledger_zeromq_overload large-senders --in=A --out=A --bytes=N --senders=N
//
// A load still fails if a message is doubled, or overtakes another of its sender.
#include <algorithm>
#include <future>
#include <limits>

#include "zeromq_sockets.hpp"

namespace paxledger::bench {
namespace {

// The number of the messages that follow a load. When one arrives, all before it that have not are
// lost.
constexpr std::uint64_t kEndMark = std::numeric_limits<std::uint32_t>::max();

// A SUB socket that counts what arrives. With several senders, these take the numbers in turns.
class CountingReader {
 public:
  CountingReader(zmq::socket_t socket, std::string_view prefix, std::size_t message_bytes,
                 std::size_t senders = 1)
      : socket_(std::move(socket)), message_bytes_(message_bytes), last_by_sender_(senders) {
    socket_.set(zmq::sockopt::subscribe, prefix);
  }

  // Takes the probes that have arrived, and tells whether there ever was one.
  bool has_probe() {
    zmq::message_t message;
    while (socket_.recv(message, zmq::recv_flags::dontwait)) has_probe_ = true;
    return has_probe_;
  }

  void read_one() {
    const zmq::message_t message = receive(socket_);
    const std::uint64_t number = number_of(message.to_string_view(), message.size());
    if (number == kProbe) return;
    if (number == kEndMark) {
      ++end_marks_;
      return;
    }
    if (message.size() != message_bytes_) fail("a message has the wrong size");
    std::uint64_t& last = last_by_sender_[number % last_by_sender_.size()];
    if (number <= last)
      fail("message " + std::to_string(number) + " came after " + std::to_string(last));
    last = number;
    ++arrived_;
  }

  void read_all() {
    while (!has_ended()) read_one();
  }

  [[nodiscard]] bool has_ended() const { return end_marks_ >= last_by_sender_.size(); }
  [[nodiscard]] std::uint64_t arrived() const { return arrived_; }

 private:
  zmq::socket_t socket_;
  std::size_t message_bytes_;
  std::vector<std::uint64_t> last_by_sender_;
  std::uint64_t arrived_ = 0;
  std::uint64_t end_marks_ = 0;
  bool has_probe_ = false;
};

// Repeats the end mark until the reading is done, because a mark may be lost too.
void mark_end(zmq::socket_t& sender, std::future<void> reading) {
  while (reading.wait_for(kProbeInterval) != std::future_status::ready)
    send(sender, numbered(kEndMark));
  reading.get();
}

// In the first step, a PUB socket sends at --rate. In the second, the reader gets the rest.
void burst(const Options& options) {
  const std::uint64_t messages = options.number("messages");
  zmq::context_t readers_context;
  CountingReader reader(connected(readers_context, socket_type::sub, options, "out"), "",
                        kMessageBytes);
  zmq::context_t context;
  zmq::socket_t sender = connected(context, socket_type::pub, options, "in");
  probe(sender, [&] { return reader.has_probe(); });

  auto reading = std::async(std::launch::async, [&] { reader.read_all(); });
  step([&] { send_stream(sender, messages, options.number("rate")); });
  counted_step([&] {
    mark_end(sender, std::move(reading));
    return messages - reader.arrived();
  });
}

// Each reader takes one message in its turn, so that all advance together.
void read_in_turns(std::vector<CountingReader>& readers) {
  while (!std::ranges::all_of(readers, &CountingReader::has_ended)) {
    for (CountingReader& reader : readers) {
      if (!reader.has_ended()) reader.read_one();
    }
  }
}

// The readers stall at places that are spread over the first half of the messages.
void stall_at_places(std::vector<CountingReader>& readers, std::uint64_t messages) {
  for (std::size_t i = 0; i < readers.size(); ++i) {
    const std::uint64_t place = messages / 2 * i / readers.size();
    while (!readers[i].has_ended() && readers[i].arrived() < place) readers[i].read_one();
  }
}

// In the first step, readers with a prefix stall in a series of large messages. A further one at
// --in gets all, so they are stored. In the second, the others catch up.
void slow_readers(const Options& options) {
  const std::uint64_t messages = options.number("messages");
  const std::size_t bytes = options.number("bytes");
  const std::string prefix(1, '\0');  // Every number begins with it.
  zmq::context_t readers_context;
  CountingReader witness(connected(readers_context, socket_type::sub, options, "in"), "", bytes);
  std::vector<CountingReader> readers;
  for (std::uint64_t i = 0; i < options.number("readers"); ++i)
    readers.emplace_back(connected(readers_context, socket_type::sub, options, "out"), prefix,
                         bytes);
  zmq::context_t context;
  zmq::socket_t sender = connected(context, socket_type::push, options, "in");
  probe(sender, [&] {
    return witness.has_probe() && std::ranges::all_of(readers, &CountingReader::has_probe);
  });

  step([&] {
    for (std::uint64_t number = 1; number <= messages; ++number)
      send(sender, numbered(number, std::string(bytes, 'v')));
    mark_end(sender, std::async(std::launch::async, [&] {
               witness.read_all();
               stall_at_places(readers, messages);
             }));
  });
  counted_step([&] {
    mark_end(sender, std::async(std::launch::async, [&] { read_in_turns(readers); }));
    std::uint64_t lost = 0;
    for (const CountingReader& reader : readers) lost += messages - reader.arrived();
    return lost;
  });
}

// In the first step, PUSH sockets send one large message each, all at once. In the second, one
// reader gets them.
void large_senders(const Options& options) {
  const std::size_t count = options.number("senders");
  const std::size_t bytes = options.number("bytes");
  zmq::context_t readers_context;
  CountingReader reader(connected(readers_context, socket_type::sub, options, "out"), "", bytes,
                        count);
  zmq::context_t context;
  std::vector<zmq::socket_t> senders;
  std::vector<zmq::message_t> messages;
  for (std::size_t i = 0; i < count; ++i) {
    senders.push_back(connected(context, socket_type::push, options, "in"));
    messages.emplace_back(numbered(i + 1, std::string(bytes, 'v')));
  }
  probe(senders.back(), [&] { return reader.has_probe(); });

  step([&] {
    for (std::size_t i = 0; i < count; ++i) {
      if (!senders[i].send(messages[i], zmq::send_flags::none)) fail("a sender's queue is full");
    }
  });
  counted_step([&] {
    for (zmq::socket_t& sender : senders) send(sender, numbered(kEndMark));
    reader.read_all();
    return count - reader.arrived();
  });
}

}  // namespace
}  // namespace paxledger::bench

int main(int count, char** values) {
  namespace bench = paxledger::bench;
  const bench::Loads loads = {{"burst", bench::burst},
                              {"slow-readers", bench::slow_readers},
                              {"large-senders", bench::large_senders}};
  bench::run(loads, {values + 1, values + count});
}
