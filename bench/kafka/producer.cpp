// Publishes a stream to Kafka with librdkafka, which is faster than Kafka's Java producer.
//
//   kafka_producer publish --servers=HOST:PORT,… --messages=N --warm-up=N --bytes=N --contents=FILE
//
// It first publishes --warm-up messages to the topic "warm", so that Java has compiled the brokers.
#include <librdkafka/rdkafka.h>

#include <array>

#include "../native_load.hpp"

namespace paxledger::bench {
namespace {

rd_kafka_t* connected(const Options& options) {
  std::array<char, 512> problem{};
  rd_kafka_conf_t* const settings = rd_kafka_conf_new();
  const std::map<std::string, std::string> values = {
      {"bootstrap.servers", options.text("servers")},
      {"enable.idempotence", "true"},
      {"message.max.bytes",
       std::to_string(std::max<std::uint64_t>(1'000'000, options.number("bytes") + 1000))},
      {"delivery.report.only.error", "true"}};
  for (const auto& [name, value] : values) {
    if (rd_kafka_conf_set(settings, name.c_str(), value.c_str(), problem.data(), problem.size()) !=
        RD_KAFKA_CONF_OK)
      fail(problem.data());
  }
  rd_kafka_conf_set_dr_msg_cb(settings, [](rd_kafka_t*, const rd_kafka_message_t* message, void*) {
    fail(rd_kafka_err2str(message->err));
  });
  rd_kafka_t* const producer =
      rd_kafka_new(RD_KAFKA_PRODUCER, settings, problem.data(), problem.size());
  if (producer == nullptr) fail(problem.data());
  return producer;
}

// Returns when the brokers have confirmed all messages.
void publish_stream(rd_kafka_t* producer, const char* name, const Contents& contents,
                    std::uint64_t count) {
  rd_kafka_topic_t* const topic = rd_kafka_topic_new(producer, name, nullptr);
  for (std::uint64_t number = 1; number <= count; ++number) {
    std::string message = contents.message(number);
    while (rd_kafka_produce(topic, 0, RD_KAFKA_MSG_F_COPY, message.data(), message.size(), nullptr,
                            0, nullptr) != 0) {
      if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL)
        fail(rd_kafka_err2str(rd_kafka_last_error()));
      rd_kafka_poll(producer, 1);
    }
  }
  constexpr int kFlushMsMax = 600'000;
  if (rd_kafka_flush(producer, kFlushMsMax) != RD_KAFKA_RESP_ERR_NO_ERROR)
    fail("messages are unconfirmed");
  rd_kafka_topic_destroy(topic);
}

void publish(const Options& options) {
  rd_kafka_t* const producer = connected(options);
  const Contents contents(options);
  publish_stream(producer, "warm", contents, options.number("warm-up"));
  // The topic is made on demand, which takes a second.
  rd_kafka_topic_t* const topic = rd_kafka_topic_new(producer, "bench", nullptr);
  for (bool has_leader = false; !has_leader;) {
    const rd_kafka_metadata_t* found = nullptr;
    if (rd_kafka_metadata(producer, 0, topic, &found, 10'000) != RD_KAFKA_RESP_ERR_NO_ERROR)
      fail("no metadata");
    has_leader = found->topics[0].partition_cnt > 0 && found->topics[0].partitions[0].leader > 0;
    rd_kafka_metadata_destroy(found);
    rd_kafka_poll(producer, 100);
  }
  step([&] { publish_stream(producer, "bench", contents, options.number("messages")); });
}

}  // namespace
}  // namespace paxledger::bench

int main(int count, char** values) {
  paxledger::bench::run({{"publish", paxledger::bench::publish}}, {values + 1, values + count});
}
