// Loads of Paxledger's own C++ library, with its default settings.
//
//   paxledger_client_load put     --file=F --key=K   --messages=N --warm-up=N
//   paxledger_client_load publish --file=F --topic=T --messages=N --warm-up=N
//   paxledger_client_load replay  --file=F --topic=T --messages=N
//   paxledger_client_load bus     --file=F --topic=T --messages=N --bytes=N --contents=FILE
//   --steps=N
//
// F is the cluster.yaml.
#include <algorithm>

#include "native_load.hpp"
#include "paxledger/client.hpp"

namespace paxledger::bench {
namespace {

constexpr std::size_t kMessagesPerFetch = 1000;
// publish_many() needs all its messages in memory.
constexpr std::uint64_t kBytesPerCall = 32'000'000;

Client connected(const Options& options) {
  return Client(options.text("file"), {.timeout = kPatience});
}

// Overwrites one key, and waits for each answer.
void put(const Options& options) {
  Client db = connected(options);
  const std::string key = options.text("key");
  one_by_one(options, [&](const std::string& message) { db.put(key, message); });
  if (db.get(key) != numbered(options.number("warm-up") + options.number("messages")))
    fail("the key does not have the last value");
}

// Waits for each answer.
void publish(const Options& options) {
  Client db = connected(options);
  const Topic topic = db.topic(options.text("topic"));
  one_by_one(options, [&](const std::string& message) { topic.publish(message); });
}

// Reads and acknowledges the messages 1 to `count`, a batch at a time.
void read(const Topic& topic, const SubscribeOptions& how, std::uint64_t count,
          std::size_t size = kMessageBytes) {
  Subscription subscription = topic.subscribe(how);
  for (Sequence arrived(size); arrived.last() < count;) {
    const std::vector<Message> messages = subscription.fetch(kMessagesPerFetch, kPatience);
    if (messages.empty()) fail("no message came after " + std::to_string(arrived.last()));
    for (const Message& message : messages) arrived.add(message.value);
    if (how.group || how.subscriber) subscription.ack(messages);
  }
  subscription.close();
}

// Reads a topic from its first message on, also beyond its retention.
void replay(const Options& options) {
  Client db = connected(options);
  const Topic topic = db.topic(options.text("topic"));
  const std::uint64_t count = options.number("messages");
  step([&] { read(topic, {.since = Moment(0)}, count); });
}

void publish_stream(const Topic& topic, const Contents& contents, std::uint64_t count,
                    std::uint64_t per_call) {
  for (std::uint64_t number = 0; number < count;) {
    std::vector<std::string> values(std::min(per_call, count - number));
    for (std::string& value : values) value = contents.message(++number);
    topic.publish_many(values);
  }
}

// The first steps of bench/bus_native.py. The messages are not finished until the last one.
void bus(const Options& options) {
  Client db = connected(options);
  const Topic topic = db.topic(options.text("topic"));
  const std::uint64_t count = options.number("messages");
  const std::uint64_t size = options.number("bytes");
  const std::uint64_t steps = options.number("steps");
  const Contents contents(options);
  topic.add_group("workers");
  step([&] { publish_stream(topic, contents, count, kBytesPerCall / size); });
  if (steps > 1) step([&] { read(topic, {}, count, size); });
  if (steps > 2) step([&] { read(topic, {.subscriber = "reader"}, count, size); });
  if (steps > 3) step([&] { read(topic, {.group = "workers"}, count, size); });
  const GroupStatus left = topic.groups().at("workers");
  if (left.waiting + left.held != (steps > 3 ? 0 : count))
    fail("the group has other messages left");
}

}  // namespace
}  // namespace paxledger::bench

int main(int count, char** values) {
  namespace bench = paxledger::bench;
  const bench::Loads loads = {{"put", bench::put},
                              {"publish", bench::publish},
                              {"replay", bench::replay},
                              {"bus", bench::bus}};
  bench::run(loads, {values + 1, values + count});
}
