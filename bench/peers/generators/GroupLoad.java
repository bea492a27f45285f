import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import java.util.function.BooleanSupplier;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

/**
 * Loads for Kafka 4's groups, with the Java client's default settings. It reads one command per line
 * from standard input, and prints one line of JSON for each.
 *
 * <pre>
 * fill  SERVERS TOPIC RECORDS        writes 100-byte records
 * share SERVERS TOPIC RECORDS        eight workers of a new share group accept the topic's records
 * join  SERVERS TOPIC MEMBERS JOINS  forms a consumer group, and then adds one member at a time
 * </pre>
 */
public class GroupLoad {
  static final ExecutorService THREADS = Executors.newCachedThreadPool();
  static final Duration POLL = Duration.ofMillis(200);
  static final int WORKERS = 8;
  static final int SEND_PERIOD_MS = 200;

  final String servers;
  final String topic;
  final String group = "group-" + UUID.randomUUID();
  final List<Future<?>> tasks = new ArrayList<>();
  volatile boolean running = true;

  /** By partition. */
  final Map<Integer, Object> owners = new ConcurrentHashMap<>();
  final Map<Integer, Double> longestDelays = new ConcurrentHashMap<>();

  GroupLoad(String servers, String topic) {
    this.servers = servers;
    this.topic = topic;
  }

  public static void main(String[] arguments) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      String[] words = line.split(" ");
      var load = new GroupLoad(words[1], words[2]);
      int count = Integer.parseInt(words[3]);
      String result = switch (words[0]) {
        case "fill" -> load.fill(count);
        case "share" -> load.share(count);
        case "join" -> load.join(count, Integer.parseInt(words[4]));
        default -> throw new IllegalArgumentException("unknown command " + words[0]);
      };
      load.running = false;
      for (var task : load.tasks) task.get();
      System.out.println(result);
    }
    System.exit(0);
  }

  static {
    // The clients' threads would keep the JVM running after a failure.
    Thread.setDefaultUncaughtExceptionHandler((thread, thrown) -> {
      thrown.printStackTrace();
      System.exit(1);
    });
  }

  String fill(int records) throws Exception {
    try (var producer = producer()) {
      int partitions = producer.partitionsFor(topic).size();
      byte[] value = new byte[100];
      for (int i = 0; i < records; i++) {
        producer.send(new ProducerRecord<>(topic, i % partitions, null, value));
      }
    }
    return "{}";
  }

  /** Counts confirmed acknowledgements. The start and the tail, where workers are idle, are not timed. */
  String share(int records) throws Exception {
    try (var admin = Admin.create(Map.of("bootstrap.servers", servers))) {
      var earliest = new ConfigEntry("share.auto.offset.reset", "earliest");
      admin.incrementalAlterConfigs(Map.of(
          new ConfigResource(ConfigResource.Type.GROUP, group),
          List.of(new AlterConfigOp(earliest, AlterConfigOp.OpType.SET)))).all().get();
    }
    var acknowledged = new AtomicLong();
    Map<String, Object> config = Map.of("bootstrap.servers", servers, "group.id", group);
    for (int i = 0; i < WORKERS; i++) {
      tasks.add(THREADS.submit(() -> {
        try (var worker = new KafkaShareConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
          worker.setAcknowledgementCommitCallback((offsets, error) -> {
            if (error == null) offsets.values().forEach(each -> acknowledged.addAndGet(each.size()));
          });
          worker.subscribe(List.of(topic));
          while (running) worker.poll(POLL);
        }
      }));
    }
    double started = await(() -> acknowledged.get() >= records * 0.25);
    long before = acknowledged.get();
    double ended = await(() -> acknowledged.get() >= records * 0.85);
    return "{\"rate\":" + (acknowledged.get() - before) / (ended - started) + "}";
  }

  /** A group has settled when every partition has an owner, and every member has its share. */
  String join(int members, int joins) throws Exception {
    try (var producer = producer()) {
      int partitions = producer.partitionsFor(topic).size();
      for (int i = 0; i < members; i++) {
        addMember();
        // Spreads the members' heartbeats.
        Thread.sleep(50);
      }
      var sending = THREADS.submit(() -> send(producer, partitions));
      await(() -> isBalanced(partitions, members) && longestDelays.size() == partitions);
      var results = new ArrayList<String>();
      for (int i = 1; i <= joins; i++) {
        Thread.sleep(700);
        int size = members + i;
        var before = Map.copyOf(owners);
        longestDelays.clear();
        double started = now();
        addMember();
        double seconds = await(() -> isBalanced(partitions, size)) - started;
        // A partition that is still paused has not reported its delay yet.
        Thread.sleep(2 * SEND_PERIOD_MS);
        await(() -> longestDelays.size() == partitions);
        double delay = before.keySet().stream().filter(each -> before.get(each) == owners.get(each))
            .mapToDouble(longestDelays::get).max().orElseThrow();
        results.add("{\"joinSettle\":" + seconds + ",\"joinPause\":" + delay * 1e3 + "}");
      }
      running = false;
      sending.get();
      return results.toString();
    }
  }

  boolean isBalanced(int partitions, int members) {
    var counts = new HashMap<Object, Integer>();
    owners.values().forEach(owner -> counts.merge(owner, 1, Integer::sum));
    return owners.size() == partitions && counts.size() == members
        && Collections.max(counts.values()) - Collections.min(counts.values()) <= 1;
  }

  Void send(Producer<byte[], byte[]> producer, int partitions) throws Exception {
    while (running) {
      byte[] value = ByteBuffer.allocate(100).putDouble(now()).array();
      for (int i = 0; i < partitions; i++) producer.send(new ProducerRecord<>(topic, i, null, value));
      Thread.sleep(SEND_PERIOD_MS);
    }
    return null;
  }

  void addMember() {
    Map<String, Object> config =
        Map.of("bootstrap.servers", servers, "group.id", group, "group.protocol", "consumer");
    tasks.add(THREADS.submit(() -> {
      try (var member = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
        member.subscribe(List.of(topic), new ConsumerRebalanceListener() {
          public void onPartitionsAssigned(Collection<TopicPartition> assigned) {
            assigned.forEach(each -> owners.put(each.partition(), member));
          }

          public void onPartitionsRevoked(Collection<TopicPartition> revoked) {
            revoked.forEach(each -> owners.remove(each.partition(), member));
          }
        });
        while (running) {
          for (var record : member.poll(POLL)) {
            longestDelays.merge(record.partition(), now() - ByteBuffer.wrap(record.value()).getDouble(), Math::max);
          }
        }
      }
    }));
  }

  Producer<byte[], byte[]> producer() {
    return new KafkaProducer<>(Map.of("bootstrap.servers", servers), new ByteArraySerializer(), new ByteArraySerializer());
  }

  /** Returns the time at which the condition held. Throws if a client has failed. */
  double await(BooleanSupplier condition) throws Exception {
    while (!condition.getAsBoolean()) {
      for (var task : tasks) if (task.isDone()) task.get();
      Thread.sleep(5);
    }
    return now();
  }

  static double now() {
    return System.nanoTime() / 1e9;
  }
}
