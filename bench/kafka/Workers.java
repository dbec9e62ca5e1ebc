// Shares a topic of Kafka among the members of a share group, in one step of bench/native_load.py.
//
//   java Workers SERVERS MESSAGES WARM_UP MEMBERS
//
// The step ends when each message has reached a member. Before it, one member reads WARM_UP messages
// of the topic "warm", so that Java has compiled it, and all members join.
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicIntegerArray;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public final class Workers {
  private static final String TOPIC = "bench";
  private static final int PROBE = 0; // the number of the messages that precede the load
  private static final long PATIENCE_SECONDS = 120;

  private final AtomicIntegerArray deliveries; // by the number of the message
  private final CountDownLatch missing;
  private final CountDownLatch withoutProbe;

  private Workers(int messages, int members) {
    deliveries = new AtomicIntegerArray(messages + 1);
    missing = new CountDownLatch(messages);
    withoutProbe = new CountDownLatch(members);
  }

  private static void fail(Object problem) {
    System.err.println("the load has failed: " + problem);
    Runtime.getRuntime().halt(1);
  }

  /** Each poll acknowledges the batch before it, and does not wait for that. */
  private void work() {
    var member = new KafkaShareConsumer<byte[], byte[]>(Readers.settings("workers"));
    member.subscribe(List.of(TOPIC));
    boolean hasProbe = false;
    while (true) {
      for (var record : member.poll(Duration.ofSeconds(1))) {
        final int number = (int) ByteBuffer.wrap(record.value()).getLong();
        if (number != PROBE) {
          if (deliveries.incrementAndGet(number) > 1) fail("message " + number + " came twice");
          missing.countDown();
        } else if (!hasProbe) {
          hasProbe = true;
          withoutProbe.countDown();
        }
      }
    }
  }

  /** Sends probes until each member has got one, which shows that it has joined. */
  private void probe() throws InterruptedException {
    final long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(PATIENCE_SECONDS);
    var settings = Map.<String, Object>of("bootstrap.servers", Readers.servers);
    var serializer = new ByteArraySerializer();
    try (var producer = new KafkaProducer<>(settings, serializer, serializer)) {
      while (!withoutProbe.await(50, TimeUnit.MILLISECONDS)) {
        if (System.nanoTime() > deadline) fail("a member gets no messages");
        producer.send(new ProducerRecord<>(TOPIC, new byte[Long.BYTES]));
      }
    }
  }

  private void awaitAll() throws InterruptedException {
    long before = missing.getCount();
    while (!missing.await(PATIENCE_SECONDS, TimeUnit.SECONDS)) {
      if (missing.getCount() == before) fail(before + " messages do not come");
      before = missing.getCount();
    }
  }

  public static void main(String[] words) throws InterruptedException {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
    Readers.servers = words[0];
    final int members = Integer.parseInt(words[3]);
    var workers = new Workers(Integer.parseInt(words[1]), members);
    for (int i = 0; i < members; ++i) {
      var thread = new Thread(workers::work);
      thread.setDaemon(true);
      thread.start();
    }
    Readers.worker("warm", Long.parseLong(words[2])).run();
    workers.probe();

    System.out.println("ready");
    new Scanner(System.in).nextLine();
    final long began = System.nanoTime();
    workers.awaitAll();
    System.out.println((System.nanoTime() - began) / 1e9);
  }
}
