import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/**
 * A load generator on Kafka's Java client. It reads one command per line from standard input, and
 * prints one line of JSON for each. Producers are idempotent and use acks=all.
 *
 * <pre>
 * bulk         SERVERS TOPIC SECONDS COMMIT_MS  1 KiB records; no transactions if COMMIT_MS is 0
 * keyed        SERVERS TOPIC SECONDS RATE       end-to-end latency of keyed 100-byte records
 * transactions SERVERS TOPIC SECONDS PRODUCERS  commits of ten records on three partitions
 * gap          SERVERS TOPIC SECONDS            longest time between two commits; the
 *                                               transactional id is the topic's name
 * </pre>
 */
public class JavaLoad {
  static final ExecutorService THREADS = Executors.newCachedThreadPool();
  static final byte[] SMALL = new byte[100];

  final String servers;
  final String topic;
  final int seconds;

  JavaLoad(String servers, String topic, int seconds) {
    this.servers = servers;
    this.topic = topic;
    this.seconds = seconds;
  }

  public static void main(String[] arguments) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      try {
        String[] words = line.split(" ");
        var load = new JavaLoad(words[1], words[2], Integer.parseInt(words[3]));
        System.out.println(switch (words[0]) {
          case "bulk" -> load.bulk(Integer.parseInt(words[4]));
          case "keyed" -> load.keyed(Integer.parseInt(words[4]));
          case "transactions" -> load.transactions(Integer.parseInt(words[4]));
          case "gap" -> load.gap();
          default -> throw new IllegalArgumentException("unknown command " + words[0]);
        });
      } catch (Exception thrown) {
        String text = thrown + (thrown.getCause() == null ? "" : ": " + thrown.getCause());
        System.out.println("{\"error\":\"" + text.replaceAll("[\"\\\\\\p{Cntrl}]", " ") + "\"}");
      }
    }
    System.exit(0);
  }

  String bulk(int commitMs) throws Exception {
    boolean transactional = commitMs > 0;
    byte[] value = new byte[1024];
    new Random(7).nextBytes(value);
    var failure = new AtomicReference<Exception>();
    Callback callback = (metadata, error) -> { if (error != null) failure.set(error); };
    try (var producer = producer(transactional ? "bulk" : null, 5, 512 * 1024)) {
      int partitions = producer.partitionsFor(topic).size();
      if (transactional) producer.beginTransaction();
      producer.send(new ProducerRecord<>(topic, value)).get();
      double started = now();
      double committed = started;
      long records = 0;
      while (now() - started < seconds) {
        int partition = (int) (records / 64 % partitions);
        for (int i = 0; i < 64; i++, records++) {
          producer.send(new ProducerRecord<>(topic, partition, null, value), callback);
        }
        if (transactional && (now() - committed) * 1e3 >= commitMs) {
          producer.commitTransaction();
          producer.beginTransaction();
          committed = now();
        }
      }
      if (transactional) producer.commitTransaction();
      else producer.flush();
      if (failure.get() != null) throw failure.get();
      return "{\"records\":" + records + ",\"seconds\":" + (now() - started) + "}";
    }
  }

  /** Leaves out the first fifth of the records, as kload does. */
  String keyed(int rate) throws Exception {
    int want = rate * seconds;
    Map<String, Object> config = Map.of("bootstrap.servers", servers, "fetch.max.wait.ms", 100);
    try (var producer = producer(null, 0, 16 * 1024);
        var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      producer.send(new ProducerRecord<>(topic, SMALL)).get();
      var partitions = consumer.partitionsFor(topic).stream()
          .map(each -> new TopicPartition(topic, each.partition())).toList();
      consumer.assign(partitions);
      consumer.seekToEnd(partitions);
      partitions.forEach(consumer::position);
      double started = now();
      var sending = THREADS.submit(() -> {
        for (int i = 0; i < want; i++) {
          LockSupport.parkNanos((long) ((started + (double) i / rate - now()) * 1e9));
          byte[] value = ByteBuffer.allocate(SMALL.length).putDouble(now()).array();
          producer.send(new ProducerRecord<>(topic, ("key-" + i).getBytes(), value));
        }
      });
      double[] ms = new double[want];
      for (int seen = 0; seen < want; ) {
        if (now() - started > seconds + 30) {
          throw new TimeoutException("only " + seen + " of " + want + " records were consumed");
        }
        for (var record : consumer.poll(Duration.ofMillis(100))) {
          double sent = ByteBuffer.wrap(record.value()).getDouble();
          // The record that opened the connection has no time.
          if (sent != 0) ms[seen++] = (now() - sent) * 1e3;
        }
      }
      sending.get();
      double[] kept = Arrays.stream(ms).skip(want / 5).sorted().toArray();
      return "{\"records\":" + want + ",\"p50\":" + kept[kept.length / 2]
          + ",\"p99\":" + kept[kept.length * 99 / 100]
          + ",\"p999\":" + kept[kept.length * 999 / 1000] + ",\"max\":" + kept[kept.length - 1] + "}";
    }
  }

  /** Reports the commits as "records". */
  String transactions(int producers) throws Exception {
    var ready = new CountDownLatch(producers);
    var tasks = new ArrayList<Callable<Double>>();
    for (int index = 0; index < producers; index++) {
      String id = "producer-" + index;
      tasks.add(() -> {
        try (var producer = producer(id, 5, 16 * 1024)) {
          commitTen(producer);
          ready.countDown();
          if (!ready.await(60, TimeUnit.SECONDS)) throw new TimeoutException("a producer did not start");
          double started = now();
          long commits = 0;
          for (; now() - started < seconds; commits++) commitTen(producer);
          return commits / (now() - started);
        }
      });
    }
    double rate = 0;
    for (var result : THREADS.invokeAll(tasks)) rate += result.get();
    return "{\"records\":" + rate * seconds + ",\"seconds\":" + seconds + "}";
  }

  String gap() {
    try (var producer = producer(topic, 5, 16 * 1024)) {
      commitTen(producer);
      double started = now();
      double longest = 0;
      for (double last = started; last - started < seconds; last = now()) {
        commitTen(producer);
        longest = Math.max(longest, now() - last);
      }
      return "{\"longestGapSeconds\":" + longest + "}";
    }
  }

  void commitTen(Producer<byte[], byte[]> producer) {
    producer.beginTransaction();
    for (int i = 0; i < 10; i++) producer.send(new ProducerRecord<>(topic, i % 3, null, SMALL));
    producer.commitTransaction();
  }

  Producer<byte[], byte[]> producer(String transactionalId, int lingerMs, int batchBytes) {
    var config = new HashMap<String, Object>(Map.of(
        "bootstrap.servers", servers, "acks", "all", "linger.ms", lingerMs, "batch.size", batchBytes));
    if (transactionalId != null) config.put("transactional.id", transactionalId);
    var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer());
    try {
      if (transactionalId != null) producer.initTransactions();
    } catch (RuntimeException thrown) {
      producer.close(Duration.ZERO);
      throw thrown;
    }
    return producer;
  }

  static double now() {
    return System.nanoTime() / 1e9;
  }
}
