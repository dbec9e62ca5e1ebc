// Loads of Paxledger's own C++ library, with its default settings.
//
//   paxledger_client_load put     --file=F --key=K   --messages=N --warm-up=N
//   paxledger_client_load publish --file=F --topic=T --messages=N --warm-up=N
//   paxledger_client_load replay  --file=F --topic=T --messages=N
//
// F is the cluster.yaml.
#include "native_load.hpp"
#include "paxledger/client.hpp"

namespace paxledger::bench {
namespace {

constexpr std::size_t kMessagesPerFetch = 1000;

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
  topic.retain({.count = 1000});  // The front gives a new topic the same retention.
  one_by_one(options, [&](const std::string& message) { topic.publish(message); });
}

// Reads a topic from its first message on, also beyond its retention.
void replay(const Options& options) {
  Client db = connected(options);
  const Topic topic = db.topic(options.text("topic"));
  const std::uint64_t count = options.number("messages");
  step([&] {
    Subscription subscription = topic.subscribe({.since = Moment(0)});
    for (Sequence arrived; arrived.last() < count;) {
      const std::vector<Message> messages = subscription.fetch(kMessagesPerFetch, kPatience);
      if (messages.empty()) fail("no message came after " + std::to_string(arrived.last()));
      for (const Message& message : messages) arrived.add(message.value);
    }
  });
}

}  // namespace
}  // namespace paxledger::bench

int main(int count, char** values) {
  namespace bench = paxledger::bench;
  const bench::Loads loads = {
      {"put", bench::put}, {"publish", bench::publish}, {"replay", bench::replay}};
  bench::run(loads, {values + 1, values + count});
}
