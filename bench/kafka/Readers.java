// Reads a topic of Kafka with its Java clients, in the steps of bench/native_load.py.
//
//   java Readers SERVERS MESSAGES WARM_UP STEPS
//
// The steps are a replay, a consumer that commits its offset, and a share group; STEPS says how many
// of them run. All of them first read WARM_UP messages of the topic "warm", so that Java has
// compiled them.
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Scanner;
import java.util.function.BiConsumer;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

public final class Readers {
  private static final Duration POLL = Duration.ofSeconds(1);
  private static final long PATIENCE_NANOS = 120_000_000_000L;
  private static final long COMMIT_NANOS = 100_000_000L;
  static String servers;

  /** Checks that the messages 1, 2, 3, … arrive once each, and in their order. */
  private static final class Sequence {
    long last;
    private long arrivedAt = System.nanoTime();

    void add(Iterable<ConsumerRecord<byte[], byte[]>> records) {
      final long before = last;
      for (var record : records) {
        if (ByteBuffer.wrap(record.value()).getLong() != ++last) {
          throw new IllegalStateException("message " + last + " is missing or out of order");
        }
      }
      if (last > before) {
        arrivedAt = System.nanoTime();
      } else if (System.nanoTime() - arrivedAt > PATIENCE_NANOS) {
        throw new IllegalStateException("no message came after " + last);
      }
    }
  }

  static Properties settings(String group) {
    var settings = new Properties();
    settings.put("bootstrap.servers", servers);
    settings.put("key.deserializer", ByteArrayDeserializer.class);
    settings.put("value.deserializer", ByteArrayDeserializer.class);
    settings.put("max.poll.records", 1000);
    if (group != null) settings.put("group.id", group);
    return settings;
  }

  /** With a group, it commits its offset as often as a named subscriber stores its place. */
  private static void consume(String topic, long count, String group) {
    var settings = settings(group);
    settings.put("enable.auto.commit", false);
    try (var consumer = new KafkaConsumer<byte[], byte[]>(settings)) {
      var partition = new TopicPartition(topic, 0);
      consumer.assign(List.of(partition));
      consumer.seek(partition, 0);
      long committedAt = System.nanoTime();
      for (var arrived = new Sequence(); arrived.last < count; ) {
        arrived.add(consumer.poll(POLL));
        if (group == null || System.nanoTime() - committedAt < COMMIT_NANOS) continue;
        consumer.commitAsync();
        committedAt = System.nanoTime();
      }
      if (group != null) consumer.commitSync();
    }
  }

  /** Returns a member that has joined its share group, and has the first messages. */
  private static KafkaShareConsumer<byte[], byte[]> join(String topic, Sequence arrived) {
    final String group = "workers-" + topic;
    var fromStart = new ConfigEntry("share.auto.offset.reset", "earliest");
    try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", servers))) {
      admin
          .incrementalAlterConfigs(
              Map.of(
                  new ConfigResource(ConfigResource.Type.GROUP, group),
                  List.of(new AlterConfigOp(fromStart, AlterConfigOp.OpType.SET))))
          .all()
          .get();
      Thread.sleep(1000); // until each broker has the setting
    } catch (Exception error) {
      throw new IllegalStateException(error);
    }
    var member = new KafkaShareConsumer<byte[], byte[]>(settings(group));
    member.subscribe(List.of(topic));
    while (arrived.last == 0) arrived.add(member.poll(POLL));
    return member;
  }

  /** Acknowledges each batch, and waits for that. Joining takes seconds, which do not count. */
  static Runnable worker(String topic, long count) {
    var arrived = new Sequence();
    var member = join(topic, arrived);
    return () -> {
      for (member.commitSync(); arrived.last < count; member.commitSync()) {
        arrived.add(member.poll(POLL));
      }
      member.close();
    };
  }

  public static void main(String[] words) {
    servers = words[0];
    final long count = Long.parseLong(words[1]);
    final long warmUp = Long.parseLong(words[2]);
    final int steps = Integer.parseInt(words[3]);
    var input = new Scanner(System.in);
    BiConsumer<String, Long> replay = (topic, messages) -> consume(topic, messages, null);
    BiConsumer<String, Long> named = (topic, messages) -> consume(topic, messages, "reader");
    replay.accept("warm", warmUp);
    if (steps > 1) named.accept("warm", warmUp);
    if (steps > 2) worker("warm", warmUp).run();
    for (int step = 0; step < steps; ++step) {
      System.out.println("ready");
      input.nextLine();
      final var reader = step == 0 ? replay : named;
      final Runnable work = step < 2 ? () -> reader.accept("bench", count) : worker("bench", count);
      final long began = System.nanoTime();
      work.run();
      System.out.println((System.nanoTime() - began) / 1e9);
    }
  }
}
